/** The commands that create a key of a backup in another cluster. */
import { partBytes } from '@r-db/client/import/limits.ts';
import type { Words } from '@r-db/client/redis/command-buffer.ts';
import { ReplyError } from '@r-db/client/redis/reply-parser.ts';
import { unreachable } from '@r-db/proto/unreachable.ts';
import { ask, askList, listIn } from './ask-shard.ts';
import { elementsAtOnce, payloadBytesMax } from './limits.ts';
import type { LoadedKey, LoadedShard } from './loaded-shard.ts';
import { streamCommands } from './stream-commands.ts';

interface TargetCluster {
  /** Longer collections are written in parts. */
  readonly wholeBytesMax: number;
  /** Only such a cluster can evict a key between two parts, because the expiry follows the last one. */
  readonly evictsAllKeys: boolean;
}

const lengthCommands = { hash: 'HLEN', set: 'SCARD', zset: 'ZCARD', list: 'LLEN', stream: 'XLEN' };

/** The parts after an eviction create the key again. Applications would take that rest for the whole collection. */
const removeIfShorter =
  "if redis.call(ARGV[1], KEYS[1]) < tonumber(ARGV[2]) then redis.call('UNLINK', KEYS[1]) end";

/**
 * Yields the commands for a key. They can run twice: the first one replaces the key. A collection that is
 * too long for `DUMP`, or has more than `wholeBytesMax`, needs several commands.
 */
export function* commandsOf(
  shard: LoadedShard,
  entry: LoadedKey,
  { wholeBytesMax, evictsAllKeys }: TargetCluster = {
    wholeBytesMax: payloadBytesMax,
    evictsAllKeys: false,
  },
): Generator<Words> {
  const { key, type, value, expireAtMs } = entry;
  if (type === 'string') {
    const expiry = expireAtMs === undefined ? [] : ['PXAT', expireAtMs];
    yield ['SET', key, value ?? new Uint8Array(), ...expiry];
    return;
  }
  const dumped = ask(shard, ['DUMP', key]);
  if (dumped instanceof Buffer && dumped.length <= wholeBytesMax) {
    yield ['RESTORE', key, expireAtMs ?? 0, dumped, 'REPLACE', 'ABSTTL'];
    return;
  }
  // All fields of this hash have expired.
  if (dumped === null) return;
  yield ['DEL', key];
  let length = 0;
  for (const words of elementCommands(shard, entry)) {
    length += countElements(words);
    yield words;
  }
  if (evictsAllKeys) yield ['EVAL', removeIfShorter, 1, key, lengthCommands[type], length];
  // An expiry can remove fields at once, so it must follow the check of the length.
  if (type === 'hash') yield* fieldExpiries(shard, key);
  if (expireAtMs !== undefined) yield ['PEXPIREAT', key, expireAtMs];
}

/** Returns how many elements a command adds. `HLEN` of the backup would also count its expired fields. */
function countElements([name, , ...words]: Words): number {
  if (name === 'HSET' || name === 'ZADD') return words.length / 2;
  if (name === 'SADD' || name === 'RPUSH') return words.length;
  return name === 'XADD' ? 1 : 0;
}

function* elementCommands(shard: LoadedShard, { key, type }: LoadedKey): Generator<Words> {
  switch (type) {
    case 'hash':
      for (const pairs of scanElements(shard, 'HSCAN', key)) yield ['HSET', key, ...pairs];
      return;
    case 'set':
      for (const members of scanElements(shard, 'SSCAN', key)) yield ['SADD', key, ...members];
      return;
    case 'zset':
      for (const pairs of scanElements(shard, 'ZSCAN', key)) {
        const swapped = pairs.map((_, index) => pairs[index ^ 1] ?? new Uint8Array());
        yield ['ZADD', key, ...swapped];
      }
      return;
    case 'list':
      for (const elements of listElements(shard, key)) yield ['RPUSH', key, ...elements];
      return;
    case 'stream':
      yield* streamCommands(shard, key);
      return;
    case 'string':
      throw new Error('a string needs no elements');
    default:
      unreachable(type);
  }
}

function* fieldExpiries(shard: LoadedShard, key: Uint8Array): Generator<Words> {
  for (const pairs of scanElements(shard, 'HSCAN', key)) {
    const fields = pairs.filter((_, index) => index % 2 === 0);
    const times = askList(shard, ['HPEXPIRETIME', key, 'FIELDS', fields.length, ...fields]);
    for (const [index, field] of fields.entries()) {
      const timeMs = Number(times[index]);
      if (timeMs > 0) yield ['HPEXPIREAT', key, timeMs, 'FIELDS', 1, field];
    }
  }
}

function* scanElements(shard: LoadedShard, command: string, key: Uint8Array): Generator<Buffer[]> {
  let cursor: string | Buffer = '0';
  do {
    const [next, elements] = askList(shard, [command, key, cursor, 'COUNT', elementsAtOnce]);
    cursor = next as Buffer;
    // A reply has whole pages, and one page can have more elements than a command.
    yield* divideWords(elements as Buffer[]);
  } while (cursor.toString() !== '0');
}

/** Yields parts that need little memory in the cluster. Pairs, such as a field and its value, stay together. */
function* divideWords(words: readonly Buffer[]): Generator<Buffer[]> {
  let part: Buffer[] = [];
  let bytes = 0;
  for (const word of words) {
    part.push(word);
    bytes += word.length;
    if (part.length % 2 === 1 || (bytes < partBytes && part.length < 2 * elementsAtOnce)) continue;
    yield part;
    [part, bytes] = [[], 0];
  }
  if (part.length > 0) yield part;
}

function* listElements(shard: LoadedShard, key: Uint8Array): Generator<Buffer[]> {
  for (let start = 0; ;) {
    const elements = readRange(shard, key, { start, count: elementsAtOnce });
    if (elements.length === 0) return;
    yield* divideWords(elements);
    start += elements.length;
  }
}

/** Returns fewer than `count` elements if they are too long for one reply. */
function readRange(
  shard: LoadedShard,
  key: Uint8Array,
  { start, count }: { readonly start: number; readonly count: number },
): Buffer[] {
  const words = ['LRANGE', key, start, start + count - 1];
  const reply = ask(shard, words);
  if (reply instanceof ReplyError && count > 1) {
    return readRange(shard, key, { start, count: Math.floor(count / 2) });
  }
  return listIn(reply, words) as Buffer[];
}
