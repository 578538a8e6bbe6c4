/**
 * Copies a collection that is too long for one step. Its elements go into a temporary key, about a thousand at a time,
 * while other clients use the collection. If it has not changed meanwhile, the copy gets its final name. So nobody sees a
 * part of it under this name.
 */
import { messages } from '../../engine/reply-texts.ts';
import {
  askLeader,
  isError,
  isNull,
  type Place,
  readVersion,
  type StepsCall,
  type Words,
} from './ask-leader.ts';
import { forwardingLimits } from './limits.ts';
import { elementsOf } from './reply-end.ts';
import { numberOf } from './split-command.ts';
import { type CopiedVersions, type CopyOrder, isTooLong, storeByRenaming } from './store-copy.ts';

/** How often a collection can change while it is copied. */
const attemptsMax = 3;
const { copiedElements, copiedArgumentsMax, unfinishedCopyMs } = forwardingLimits;

/** The reply of HPEXPIRETIME for a field that doesn't exist. */
const noField = -2;

const zero = Buffer.from(':0\r\n');
const alwaysChanged = Buffer.from(
  '-TRYAGAIN the collection changes all the time, try again later\r\n',
);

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

/** Copies a collection. Returns the reply to the client if nothing was copied. */
export async function copyElements(
  call: StepsCall,
  order: CopyOrder,
): Promise<CopiedVersions | Buffer> {
  const { from, to, replaces } = order;
  for (let attempt = 0; attempt < attemptsMax; attempt++) {
    const version = await readVersion(call, from);
    if (typeof version !== 'string') return isNull(version) ? zero : version;
    const existing = replaces ? zero : await askLeader(call, to, ['EXISTS', to.key]);
    if (!existing.equals(zero)) return isError(existing) ? existing : zero;
    const outcome = await storeByRenaming(call, order, version, (copy) => fill(call, from, copy));
    if (outcome !== 'changed') return outcome;
  }
  return alwaysChanged;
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
    for (let index = 0, count: number = copiedArgumentsMax; index < part.length;) {
      const some = part.slice(index, index + count);
      const expiries = commands.adds === 'HSET' ? await readExpiries(call, from, copy, some) : [];
      if (expiries instanceof Uint8Array) return expiries;
      const added = await askLeader(
        ...([call, copy, ['MULTI'], ['EXISTS', copy.key]] as const),
        [commands.adds, copy.key, ...some],
        // If this node dies, the copy disappears.
        ...[['PEXPIRE', copy.key, `${unfinishedCopyMs}`], ...expiries, ['EXEC']],
      );
      if (isTooLong(added) && some.length > 2) {
        // The first fields of a copy crowd into few pages, and each expiry copies its page. Pairs must stay together.
        count = Math.ceil(some.length / 4) * 2;
        continue;
      }
      const replies = isError(added) ? [added] : [...elementsOf(added)];
      const failed = replies.find(isError);
      if (failed !== undefined) return Buffer.from(failed);
      // A full node can evict the copy, and FLUSHDB removes it, too.
      if (hasBegun && zero.equals(replies[0] ?? zero)) return 'changed';
      hasBegun = true;
      index += some.length;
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
