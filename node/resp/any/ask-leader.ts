/** Sends commands for one key to its leader, for commands of the port `any` that take several steps. */
import { slotInDatabase } from '../../engine/database-functions.ts';
import { messages } from '../../engine/reply-texts.ts';
import type { ClusterCall, ClusterCommand } from './cluster-call.ts';
import { encodeCommand } from './encode-command.ts';
import { forwardingLimits } from './limits.ts';
import { replyEnd } from './reply-end.ts';

export type Words = readonly (string | Uint8Array)[];

export interface Place {
  readonly key: Uint8Array;
  readonly database: number;
}

const minus = 0x2d;
const abortedBecause = Buffer.from(messages.EXEC_BECAUSE);

/** An empty reply means that the client has gone. */
export const isError = (reply: Uint8Array): boolean => reply.length === 0 || reply[0] === minus;
/** `$-1`, `*-1`. */
export const isNull = (reply: Uint8Array): boolean => reply[1] === minus;

/** The call of a command that takes several steps. */
export interface StepsCall extends ClusterCall {
  /** Length of the longest reply so far. The next steps need its bytes, so the router counts them until the end. */
  heldBytes: number;
}

/** Makes a command whose steps can use `askLeader`. */
export function inSteps(command: (call: StepsCall) => Promise<Uint8Array>): ClusterCommand {
  return (given) => {
    const call = { ...given, heldBytes: 0 };
    return command(call).finally(() => call.router.release(call.heldBytes));
  };
}

/** Sends a command, or a transaction from MULTI to EXEC. Returns the last reply, or the first error. */
export function askLeader(
  call: StepsCall,
  { key, database }: Place,
  ...commands: Words[]
): Promise<Buffer> {
  const { router, isGone, heldBytes } = call;
  const slot = slotInDatabase(key, database);
  return new Promise((resolve) => {
    router.send({
      ...{ firstSlot: slot, lastSlot: slot, database, protocol: 2, count: 1, heldBytes },
      commands: Buffer.concat(commands.map(encodeCommand)),
      // Only requests with writes are always executed by the leader of their shard.
      writes: true,
      get isGone() {
        return isGone();
      },
      onReplies: (replies) => {
        const isLong = replies.length > forwardingLimits.uncountedStepBytes;
        if (isLong) call.heldBytes = Math.max(heldBytes, replies.length);
        router.release(replies.length - (call.heldBytes - heldBytes));
        resolve(decisiveReply(replies));
      },
    });
  });
}

/** The client has sent no MULTI, so it must get the reason of a refused transaction, and no EXECABORT. */
function decisiveReply(replies: Uint8Array): Buffer {
  let reply = replies;
  for (let start = 0; start < replies.length; start += reply.length) {
    reply = replies.subarray(start, replyEnd(replies, start));
    if (isError(reply)) break;
  }
  return reasonOfAbort(reply);
}

/** Returns a copy of the reply. An EXECABORT with a reason becomes an error with only that reason. */
export function reasonOfAbort(reply: Uint8Array): Buffer {
  const isAborted = abortedBecause.equals(reply.subarray(0, abortedBecause.length));
  return Buffer.concat(
    isAborted ? [Buffer.of(minus), reply.subarray(abortedBecause.length)] : [reply],
  );
}

/** Returns the version of a key, or the reply if there is none: an error, or a null. */
export async function readVersion(call: StepsCall, place: Place): Promise<string | Buffer> {
  const found = await askLeader(call, place, ['OBJECT', 'VERSION', place.key]);
  return isError(found) || isNull(found) ? found : digitsOf(found);
}

/** Returns the digits of a version or an expiry, which can exceed a double. `0`: the key has none. */
export function digitsOf(reply: Uint8Array): string {
  return reply[1] === minus ? '0' : Buffer.from(reply).toString('latin1', 1, reply.length - 2);
}
