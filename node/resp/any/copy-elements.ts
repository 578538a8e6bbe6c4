/**
 * Copies a collection that is too long for one step. Its elements go into a temporary key, about a thousand at a time,
 * while other clients use the collection. If it has not changed meanwhile, the copy gets its final name. So nobody sees a
 * part of it under this name.
 */
import { randomUUID } from 'node:crypto';
import { slotCount } from '@r-db/proto/limits.ts';
import { crc16, keyToSlot } from '@r-db/proto/slots.ts';
import { messages } from '../../engine/reply-texts.ts';
import { serverLimits } from '../../runtime/limits.ts';
import {
  askLeader,
  isError,
  isNull,
  type Place,
  readVersion,
  type StepsCall,
  type Words,
} from './ask-leader.ts';
import { elementsOf } from './reply-end.ts';
import { numberOf } from './split-command.ts';

/** How often a collection can change while it is copied. */
const attemptsMax = 3;
const { copiedElements, copiedArgumentsMax, unfinishedCopyMs } = serverLimits;

/** The reply of HPEXPIRETIME for a field that doesn't exist. */
const noField = -2;

const zero = Buffer.from(':0\r\n');
const alwaysChanged = Buffer.from(
  '-TRYAGAIN the collection changes all the time, try again later\r\n',
);
const { LONG_LIST, LONG_COPY, LONG_REPLY, LONG_TRANSACTION } = messages;
const longReplies = [LONG_LIST, LONG_COPY, LONG_REPLY, LONG_TRANSACTION].map((text) =>
  Buffer.from(text),
);

/** Whether a command was refused because a collection is too long for one step. */
export const isTooLong = (reply: Buffer): boolean => longReplies.some((text) => text.equals(reply));

/** By type: the commands that read a part of a collection, and that add elements. */
const commandsOfType: ReadonlyMap<string, { readonly reads: string; readonly adds: string }> =
  new Map([
    ['+list\r\n', { reads: 'LRANGE', adds: 'RPUSH' }],
    ['+set\r\n', { reads: 'SSCAN', adds: 'SADD' }],
    ['+hash\r\n', { reads: 'HSCAN', adds: 'HSET' }],
    ['+zset\r\n', { reads: 'ZSCAN', adds: 'ZADD' }],
  ]);

/** Returns the texts in an array of bulk strings. */
const textsOf = (reply: Uint8Array): Uint8Array[] => [...elementsOf(reply)].map(textOf);
const textOf = (reply: Uint8Array): Uint8Array =>
  reply.subarray(reply.indexOf(0x0a) + 1, reply.length - 2);

/**
 * Copies a collection. Returns the version that was copied, or the reply if there is nothing more to do. `replaces`:
 * whether an existing key is replaced.
 */
export async function copyElements(
  call: StepsCall,
  from: Place,
  to: Place,
  replaces: boolean,
): Promise<string | Buffer> {
  for (let attempt = 0; attempt < attemptsMax; attempt++) {
    const version = await readVersion(call, from);
    if (typeof version !== 'string') return isNull(version) ? zero : version;
    const existing = replaces ? zero : await askLeader(call, to, ['EXISTS', to.key]);
    if (!existing.equals(zero)) return isError(existing) ? existing : zero;
    const copy = temporaryPlace(to);
    const problem = await fill(call, from, copy);
    const result = problem ?? (await finish(call, { from, version, copy, to, replaces }));
    if (result === 'copied') return version;
    await askLeader(call, copy, ['DEL', copy.key]);
    if (result !== 'changed') return result;
  }
  return alwaysChanged;
}

/** Returns an unused key in the slot of another one. */
function temporaryPlace({ key, database }: Place): Place {
  const name = Buffer.from(`{aaaaa}r_db-copy:${randomUUID()}`);
  const slot = keyToSlot(key);
  // The tag changes in place, because thousands of them are tried.
  for (let tag = 0; database === 0 && crc16(name, 1, 6) % slotCount !== slot; tag++) {
    for (let place = 0; place < 5; place++) name[1 + place] = 0x61 + ((tag >> (4 * place)) & 15);
  }
  return { key: name, database };
}

/** Adds all elements to the copy. Returns the first error, or `changed` if the copy has lost its earlier elements. */
async function fill(
  call: StepsCall,
  from: Place,
  copy: Place,
): Promise<Buffer | 'changed' | undefined> {
  const type = await askLeader(call, from, ['TYPE', from.key]);
  const commands = commandsOfType.get(type.toString('latin1'));
  if (commands === undefined) return isError(type) ? type : Buffer.from(messages.LONG_LIST);
  let hasBegun = false;
  for await (const part of readParts(call, from, commands.reads)) {
    if (part instanceof Uint8Array) return part;
    for (let index = 0; index < part.length; index += copiedArgumentsMax) {
      const some = part.slice(index, index + copiedArgumentsMax);
      const expiries = commands.adds === 'HSET' ? await readExpiries(call, from, copy, some) : [];
      if (expiries instanceof Uint8Array) return expiries;
      const added = await askLeader(
        ...([call, copy, ['MULTI'], ['EXISTS', copy.key]] as const),
        [commands.adds, copy.key, ...some],
        // If this node dies, the copy disappears.
        ...[['PEXPIRE', copy.key, `${unfinishedCopyMs}`], ...expiries, ['EXEC']],
      );
      const replies = isError(added) ? [added] : [...elementsOf(added)];
      const failed = replies.find(isError);
      if (failed !== undefined) return Buffer.from(failed);
      // A full node can evict the copy, and FLUSHDB removes it, too.
      if (hasBegun && zero.equals(replies[0] ?? zero)) return 'changed';
      hasBegun = true;
    }
  }
  return undefined;
}

/** Yields the arguments that add the elements to another collection, in parts. Or an error, which is the last part. */
async function* readParts(
  call: StepsCall,
  from: Place,
  command: string,
): AsyncGenerator<Words | Buffer> {
  let cursor = '0';
  let count: number = copiedElements;
  for (;;) {
    const isList = command === 'LRANGE';
    const range = isList ? [`${Number(cursor) + count - 1}`] : ['COUNT', `${count}`];
    const reply = await askLeader(call, from, [command, from.key, cursor, ...range]);
    // The elements are long.
    if (isTooLong(reply) && count > 1) {
      count >>= 1;
      continue;
    }
    if (isError(reply)) {
      yield reply;
      return;
    }
    const [next = reply, elements = reply] = isList ? [] : elementsOf(reply);
    const texts = textsOf(elements);
    if (texts.length > 0) yield command === 'ZSCAN' ? swapPairs(texts) : texts;
    else if (isList) return;
    cursor = isList
      ? `${Number(cursor) + texts.length}`
      : Buffer.from(textOf(next)).toString('latin1');
    if (!isList && cursor === '0') return;
  }
}

/** ZSCAN returns a member before its score, and ZADD needs the score first. */
const swapPairs = (words: readonly Uint8Array[]): Uint8Array[] =>
  words.map((_, index) => words[index ^ 1] as Uint8Array);

/** Returns commands that give the fields of a copy the expiries of the original ones. */
async function readExpiries(
  call: StepsCall,
  from: Place,
  copy: Place,
  pairs: Words,
): Promise<Words[] | Buffer> {
  const fields = pairs.filter((_, index) => index % 2 === 0);
  const words = ['HPEXPIRETIME', from.key, 'FIELDS', `${fields.length}`, ...fields];
  const reply = await askLeader(call, from, words);
  if (isError(reply)) return reply;
  return [...elementsOf(reply)].flatMap((element, index) => {
    const expiryMs = numberOf(element);
    const field = fields[index] ?? '';
    // The field has expired since it was read. The version only changes when the sweep removes it.
    if (expiryMs === noField) return [['HDEL', copy.key, field]];
    return expiryMs > 0 ? [['HPEXPIREAT', copy.key, `${expiryMs}`, 'FIELDS', '1', field]] : [];
  });
}

interface FinishedCopy {
  readonly from: Place;
  readonly version: string;
  readonly copy: Place;
  readonly to: Place;
  readonly replaces: boolean;
}

/** Gives the copy its expiry and its name. Returns the reply to the client if it can't. */
async function finish(
  call: StepsCall,
  { from, version, copy, to, replaces }: FinishedCopy,
): Promise<'copied' | 'changed' | Buffer> {
  const expiry = await askLeader(call, from, ['PEXPIRETIME', from.key]);
  const last = await readVersion(call, from);
  if (last !== version) return typeof last === 'string' || isNull(last) ? 'changed' : last;
  const expiryMs = numberOf(expiry);
  const renamed = await askLeader(
    ...([call, copy, ['MULTI']] as const),
    expiryMs > 0 ? ['PEXPIREAT', copy.key, `${expiryMs}`] : ['PERSIST', copy.key],
    [replaces ? 'RENAME' : 'RENAMENX', copy.key, to.key],
    ['EXEC'],
  );
  if (isError(renamed)) return renamed;
  const [, reply = renamed] = elementsOf(renamed);
  // The copy has expired.
  if (isError(reply)) return 'changed';
  return zero.equals(reply) ? zero : 'copied';
}
