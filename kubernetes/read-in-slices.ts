/**
 * Lets long answers take turns. Otherwise each turn of the event loop parses dozens of them. With
 * little processor time, the renewal of a Lease then misses its deadline.
 */
import { setImmediate as nextTurn } from 'node:timers/promises';
import { answerSliceBytes } from './limits.ts';

/** The turn of the last answer that waits. All answers of a thread share its event loop. */
let lastTurn: Promise<void> = Promise.resolve();

/** Yields the chunks of an answer. Each slice but the first waits for a turn of its own. */
export async function* readInSlices(answer: AsyncIterable<Buffer>): AsyncGenerator<Buffer> {
  let bytes = 0;
  for await (const chunk of answer) {
    bytes += chunk.length;
    if (bytes > answerSliceBytes) {
      bytes = 0;
      lastTurn = lastTurn.then(() => nextTurn());
      await lastTurn;
    }
    yield chunk;
  }
}
