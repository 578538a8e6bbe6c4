/**
 * DEL, UNLINK, EXISTS, TOUCH and MGET with more keys than one command can have. Many applications list their keys, and then
 * read or delete all of them with one command. The port `any` runs it in steps, and other commands can run in between.
 */
import type { CommandRow } from '../../engine/redis-commands.ts';
import type { RunnerOptions } from '../command-runner.ts';
import { isError } from './ask-leader.ts';
import { ClientChunk } from './client-chunk.ts';
import { forwardingLimits } from './limits.ts';
import { errorOfWrite } from './partial-writes.ts';
import { readChunk } from './read-chunk.ts';
import type { RequestRouter } from './request-router.ts';
import { addNumbers, numberOf } from './split-command.ts';

export interface StepsOptions {
  readonly runner: RunnerOptions;
  readonly router: RequestRouter;
  readonly row: CommandRow;
}

const carriageReturn = 0x0d;
const lineFeed = 0x0a;
const noReply = new Uint8Array(0);
const noRoom = Buffer.from(
  '-ERR there is no room for so many keys or their values: send several commands\r\n',
);

/**
 * Returns the reply, or the first error. The keys of earlier steps stay deleted then.
 * `command` is a whole, valid frame. Its bytes can change as soon as this function has returned.
 */
export async function runInSteps(options: StepsOptions, command: Uint8Array): Promise<Uint8Array> {
  const { runner, router, row } = options;
  const { allowance, time } = runner.context;
  const { length } = command;
  if (!allowance.takeBytes('heap', length)) return noRoom;
  const replies: Uint8Array[] = [];
  let heldBytes = 0;
  try {
    for (const step of cutIntoSteps(row.name, Buffer.from(command))) {
      await time.nextTurn();
      // The next step would wait for room that this command holds.
      if (heldBytes > forwardingLimits.anyRepliesBytes && router.isCrowded) return noRoom;
      const reply = runner.owner.isClosed ? noReply : await runStep(options, step);
      if (isError(reply)) {
        return row.flags.includes('write') ? (errorOfWrite([...replies, reply]) ?? reply) : reply;
      }
      replies.push(reply);
      router.hold(reply.length);
      heldBytes += reply.length;
    }
    return row.name === 'MGET' ? joinArrays(replies) : addNumbers(replies, []);
  } finally {
    router.release(heldBytes);
    allowance.giveBack('heap', length);
  }
}

function joinArrays(arrays: readonly Uint8Array[]): Buffer {
  let count = 0;
  const elements = arrays.map((array) => {
    const start = array.indexOf(lineFeed) + 1;
    count += numberOf(array.subarray(0, start));
    return array.subarray(start);
  });
  return Buffer.concat([Buffer.from(`*${count}\r\n`), ...elements]);
}

function* cutIntoSteps(name: string, command: Buffer): Generator<Buffer> {
  let at = argumentEnd(command, command.indexOf(lineFeed) + 1);
  while (at < command.length) {
    const start = at;
    let keys = 0;
    for (; keys < forwardingLimits.stepKeys && at < command.length; keys++) {
      at = argumentEnd(command, at);
    }
    const head = Buffer.from(`*${keys + 1}\r\n$${name.length}\r\n${name}\r\n`);
    yield Buffer.concat([head, command.subarray(start, at)]);
  }
}

function argumentEnd(command: Buffer, start: number): number {
  const lineEnd = command.indexOf(carriageReturn, start);
  return lineEnd + 2 + Number(command.toString('latin1', start + 1, lineEnd)) + 2;
}

/** The reply is empty if the client has gone. */
function runStep({ runner, router }: StepsOptions, step: Buffer): Promise<Uint8Array> {
  const { client, owner } = runner;
  const { protocol, database } = client;
  const chunk = ClientChunk.take();
  readChunk(runner, router, chunk, step, 0);
  return new Promise((resolve) => {
    chunk.run({
      ...{ router, protocol, database, owner, keys: undefined },
      onReplies: ({ replies, length, heldBytes, rest }) => {
        router.release(heldBytes);
        if (rest === undefined) {
          resolve(Buffer.from(replies.subarray(0, length)));
        } else if (owner.isClosed) {
          rest.abandon();
          resolve(noReply);
        } else {
          rest.continue();
        }
      },
    });
  });
}
