/**
 * Some writes run in parts, on several slots or shards. Most errors promise that nothing was written.
 * So the error of one part is only the reply if no part can have written.
 */
import { messages } from '../../engine/reply-texts.ts';
import { isErrorReply, replyEnd } from './reply-end.ts';
import { repliesTooLong } from './too-long-replies.ts';

const zero = Buffer.from(':0\r\n');
const unknown = Buffer.from('-UNKNOWN ');
const refusal = new RegExp(`^(?:${messages.EXEC_BECAUSE}|-)(?=NOREPLICAS |OOM )`);
const earlierAttempt = Buffer.from('-UNKNOWN an earlier attempt can still take effect: ');

/** Whether the reply is an error after which the write can have happened. */
export const isUnknown = (reply: Uint8Array): boolean =>
  unknown.equals(reply.subarray(0, unknown.length)) || repliesTooLong.write.equals(reply);

/** Returns the error of a write whose parts have these replies. Undefined: no part has failed. */
export function errorOfWrite(replies: readonly Uint8Array[]): Uint8Array | undefined {
  const error = replies.find(isUnknown) ?? replies.find(isErrorReply);
  if (error === undefined || isUnknown(error)) return error;
  const hasWritten = replies.some((reply) => !isErrorReply(reply) && !zero.equals(reply));
  if (!hasWritten) return error;
  return Buffer.concat([unknown, Buffer.from('some keys have changed: '), error.subarray(1)]);
}

/** Turns each NOREPLICAS and OOM among these replies into UNKNOWN, with the same reason. */
export function markRefusalsUnknown(replies: Uint8Array): Uint8Array {
  const parts: Uint8Array[] = [];
  let copiedTo = 0;
  for (let at = 0; at < replies.length;) {
    const reply = replies.subarray(at, replyEnd(replies, at));
    const start = isErrorReply(reply) && refusal.exec(Buffer.from(reply).toString('latin1'));
    if (start) {
      parts.push(replies.subarray(copiedTo, at), earlierAttempt);
      copiedTo = at + start[0].length;
    }
    at += reply.length;
  }
  return parts.length === 0 ? replies : Buffer.concat([...parts, replies.subarray(copiedTo)]);
}
