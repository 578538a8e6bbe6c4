import { EventEmitter } from 'node:events';
import type { ServerHttp2Stream } from 'node:http2';
import { setImmediate as nextTurn } from 'node:timers/promises';
import { expect } from 'chai';
import { describe, it } from 'mocha';
import type { CallShare } from './call-memory.ts';
import { attachShare } from './held-calls.ts';
import { refusedCallsMax, refusedCallsOfConnection } from './limits.ts';
import { RefusedCalls } from './refused-calls.ts';

async function openCalls(refused: RefusedCalls, count: number, { isCounted = false } = {}) {
  let isClosed = false;
  const destroy = (): void => {
    isClosed = true;
  };
  const session = { destroy };
  const streams = Array.from({ length: count }, () => {
    const stream = Object.assign(new EventEmitter(), { session }) as unknown as ServerHttp2Stream;
    if (isCounted) attachShare(stream, {} as CallShare);
    refused.watchStream(stream);
    return stream;
  });
  await nextTurn();
  return { isClosed, streams };
}

describe('refused calls beyond their bound', () => {
  it('close only connections that add many, and only until their errors are sent', async () => {
    const refused = new RefusedCalls();
    const first = await openCalls(refused, refusedCallsMax);
    expect(first.isClosed).to.equal(false);
    expect((await openCalls(refused, refusedCallsOfConnection)).isClosed).to.equal(false);
    expect((await openCalls(refused, 100, { isCounted: true })).isClosed).to.equal(false);
    const { isClosed, streams } = await openCalls(refused, 100);
    expect([isClosed, streams.every((one) => refused.isClosing(one))]).to.deep.equal([true, true]);
    for (const stream of first.streams) stream.emit('close');
    await nextTurn();
    expect((await openCalls(refused, 100)).isClosed).to.equal(false);
  });
});
