/** The port `any` collects whole replies before it sends them, so their length has a bound. */

import { frameEnd } from '../frame.ts';
import { forwardingLimits } from './limits.ts';
import { replyEnd } from './reply-end.ts';

const problem = `the replies have more than ${forwardingLimits.collectedReplyBytesMax} bytes`;
const advice = 'request fewer values at once';

/** The errors of a request that only reads, and of one with a write. */
export const repliesTooLong = {
  read: Buffer.from(`-ERR ${problem}: ${advice}\r\n`),
  write: Buffer.from(`-ERR ${problem}, and a write can have happened: ${advice}\r\n`),
} as const;

/** Returns the replies to all `commands` but the last one, whose reply is incomplete or missing. */
export function dropLastReply(replies: readonly Uint8Array[], commands: Uint8Array): Buffer {
  const all = Buffer.concat(replies);
  let end = 0;
  const { length } = commands;
  for (let at = frameEnd(commands, 0, length); at < length; at = frameEnd(commands, at, length)) {
    end = replyEnd(all, end);
  }
  return Buffer.from(all.subarray(0, end));
}
