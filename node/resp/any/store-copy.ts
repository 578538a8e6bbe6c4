/** The last step of COPY and MOVE on the port `any`: the copy gets its name, and other clients can see it. */
import { slotCount } from '@r-db/proto/limits.ts';
import { crc16, keyToSlot } from '@r-db/proto/slots.ts';
import { createTemporaryKey } from '../../access/temporary-keys.ts';
import { messages } from '../../engine/reply-texts.ts';
import {
  askLeader,
  digitsOf,
  isError,
  isNull,
  type Place,
  readVersion,
  type StepsCall,
} from './ask-leader.ts';
import { forwardingLimits } from './limits.ts';
import { elementsOf } from './reply-end.ts';

export interface CopyOrder {
  readonly from: Place;
  readonly to: Place;
  /** Whether an existing key is replaced. */
  readonly replaces: boolean;
}

/** Versions of two keys with the same value. */
export interface CopiedVersions {
  readonly source: string;
  readonly target: string;
  /** When both keys expire, in milliseconds since the Unix epoch. 0: never. */
  readonly expiryMs: string;
}

/** `changed`: the copy must begin again. A buffer is the reply to the client, if nothing was copied. */
export type CopyOutcome = CopiedVersions | 'changed' | Buffer;

export interface DumpedValue {
  readonly version: string;
  readonly payload: Uint8Array;
  /** Milliseconds since the Unix epoch. 0: the key doesn't expire. */
  readonly expiryMs: string;
}

const zero = Buffer.from(':0\r\n');
const busyKey = Buffer.from('-BUSYKEY');
const { LONG_LIST, LONG_COPY, LONG_REPLY, LONG_TRANSACTION } = messages;
const longReplies = [LONG_LIST, LONG_COPY, LONG_REPLY, LONG_TRANSACTION].map((text) =>
  Buffer.from(text),
);

/** Whether a command was refused because a collection is too long for one step. */
export const isTooLong = (reply: Buffer): boolean => longReplies.some((text) => text.equals(reply));

/** Stores a result of DUMP. The same transaction reads its version, so that is not the version of another client's write. */
export async function storeDump(
  call: StepsCall,
  order: CopyOrder,
  { version, payload, expiryMs }: DumpedValue,
): Promise<CopyOutcome> {
  const { to, replaces } = order;
  const stored = await askLeader(
    ...([call, to, ['MULTI']] as const),
    ['RESTORE', to.key, expiryMs, payload, 'ABSTTL', ...(replaces ? ['REPLACE'] : [])],
    ['OBJECT', 'VERSION', to.key],
    ['EXEC'],
  );
  if (isTooLong(stored)) {
    return await storeByRenaming(call, order, version, async (copy) => {
      const words = ['RESTORE', copy.key, `${forwardingLimits.unfinishedCopyMs}`, payload];
      const restored = await askLeader(call, copy, words);
      return isError(restored) ? restored : undefined;
    });
  }
  if (isError(stored)) return stored;
  const [reply = stored, found = stored] = elementsOf(stored);
  if (busyKey.equals(reply.subarray(0, busyKey.length))) return zero;
  return isError(reply)
    ? Buffer.from(reply)
    : { source: version, target: digitsOf(found), expiryMs };
}

/** `fill` writes the copy into a temporary key, or returns why it can't. The key is renamed if the source still has `version`. */
export async function storeByRenaming(
  call: StepsCall,
  order: CopyOrder,
  version: string,
  fill: (copy: Place) => Promise<Buffer | 'changed' | undefined>,
): Promise<CopyOutcome> {
  const copy = temporaryPlace(order.to);
  const outcome = (await fill(copy)) ?? (await renameCopy(call, order, version, copy));
  const isLeftOver = outcome === 'changed' || Buffer.isBuffer(outcome);
  if (isLeftOver) await askLeader(call, copy, ['DEL', copy.key]);
  return outcome;
}

/** Returns an unused key in the slot of another one. */
function temporaryPlace({ key, database }: Place): Place {
  const name = createTemporaryKey();
  const slot = keyToSlot(key);
  // The tag changes in place, because thousands of them are tried.
  for (let tag = 0; database === 0 && crc16(name, 1, 6) % slotCount !== slot; tag++) {
    for (let place = 0; place < 5; place++) name[1 + place] = 0x61 + ((tag >> (4 * place)) & 15);
  }
  return { key: name, database };
}

/** Gives the copy its expiry and its name. */
async function renameCopy(
  call: StepsCall,
  { from, to, replaces }: CopyOrder,
  version: string,
  copy: Place,
): Promise<CopyOutcome> {
  const expiry = await askLeader(call, from, ['PEXPIRETIME', from.key]);
  if (isError(expiry)) return expiry;
  const last = await readVersion(call, from);
  if (last !== version) return typeof last === 'string' || isNull(last) ? 'changed' : last;
  const expiryMs = digitsOf(expiry);
  const renamed = await askLeader(
    ...([call, copy, ['MULTI']] as const),
    expiryMs !== '0' ? ['PEXPIREAT', copy.key, expiryMs] : ['PERSIST', copy.key],
    [replaces ? 'RENAME' : 'RENAMENX', copy.key, to.key],
    ['OBJECT', 'VERSION', to.key],
    ['EXEC'],
  );
  if (isError(renamed)) return renamed;
  const [, reply = renamed, found = renamed] = elementsOf(renamed);
  // The copy has expired.
  if (isError(reply)) return 'changed';
  return zero.equals(reply) ? zero : { source: version, target: digitsOf(found), expiryMs };
}
