/** Separates commands that a cluster refuses because of one key from failures of the cluster. */
import type { Reason } from '../rdb-error.ts';
import type { Words } from '../redis/command-buffer.ts';
import { ReplyError } from '../redis/reply-parser.ts';
import { commandOverheadBytes, wordFrameBytes, wordOverheadBytes } from './limits.ts';

/** Returns the reason if the reply is an error about the command or its key. Other errors concern the cluster. */
export function refusalIn(reply: unknown): string | undefined {
  if (!(reply instanceof ReplyError)) return undefined;
  if (!/^(ERR|WRONGTYPE|NOGROUP|BUSYGROUP) /.test(reply.message)) return undefined;
  // The rest of the message contains the arguments, so it is different for each key.
  return reply.message.replace(/, with args beginning with.*/, '');
}

/** Classifies an error reply that ends an import. */
export function reasonOfReply(reply: string): Reason {
  if (reply.startsWith('OOM')) return 'OUT_OF_MEMORY';
  if (reply.startsWith('UNKNOWN ')) return 'OUTCOME_UNKNOWN';
  return /^(CLUSTERDOWN|NOREPLICAS|TRYAGAIN) /.test(reply) ? 'UNAVAILABLE' : 'INVALID';
}

/** Returns an error in place of the reply if the command is so long that a node would close the connection. */
export function refuseLongCommand(words: Words, valueBytesMax: number): ReplyError | undefined {
  let [longest, sum] = [0, 0];
  for (const word of words) {
    const { length } = word instanceof Uint8Array ? word : String(word);
    longest = Math.max(longest, length);
    sum += length + wordFrameBytes;
  }
  const fits =
    longest <= valueBytesMax + wordOverheadBytes && sum <= valueBytesMax + commandOverheadBytes;
  return fits ? undefined : new ReplyError(`ERR a value is longer than ${valueBytesMax} bytes`);
}
