/**
 * Some writes run in parts, on several slots or shards. Most errors promise that nothing was written.
 * So the error of one part is only the reply if no part can have written.
 */
import { isErrorReply } from './reply-end.ts';

const zero = Buffer.from(':0\r\n');
const unknown = Buffer.from('-UNKNOWN ');

export const isUnknown = (reply: Uint8Array): boolean =>
  unknown.equals(reply.subarray(0, unknown.length));

/** Returns the error of a write whose parts have these replies. Undefined: no part has failed. */
export function errorOfWrite(replies: readonly Uint8Array[]): Uint8Array | undefined {
  const error = replies.find(isUnknown) ?? replies.find(isErrorReply);
  if (error === undefined || isUnknown(error)) return error;
  const hasWritten = replies.some((reply) => !isErrorReply(reply) && !zero.equals(reply));
  if (!hasWritten) return error;
  return Buffer.concat([unknown, Buffer.from('some keys have changed: '), error.subarray(1)]);
}
