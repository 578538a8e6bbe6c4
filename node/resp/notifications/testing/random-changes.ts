/** Random commands that change keys, the same ones for each seed, and the events that a server publishes for them. */
import { seededRandom } from '@r-db/proto/seeded-random.ts';
import { readReply } from '../../../server/testing/expect-replies.ts';
import { encode, RawClient } from '../../../server/testing/raw-client.ts';

/** A command and its events, each with its key. */
export interface Step {
  readonly words: readonly string[];
  readonly events: readonly string[];
}

const keys = ['{k}a', '{k}b', '{k}c'];
const marker = '{k}end';
/** So far away that no key expires while the test runs. */
const later = '4102444800';

/** By the type of the first key. Each step first takes a type, so that most commands find a key of their type. */
type Make = (pick: <T>(list: readonly T[]) => T, key: () => string) => readonly string[];
const members = ['1', '2', '3', 'x'];
const scores = ['1', '2', '-1'];
const ends = ['LEFT', 'RIGHT'];

const commands: Readonly<Record<string, readonly Make[]>> = {
  string: [
    (pick, key) => ['SET', key(), pick(members)],
    (pick, key) => ['SET', key(), pick(members), 'EX', '1000'],
    (pick, key) => ['SET', key(), pick(members), pick(['NX', 'XX', 'GET'])],
    (_, key) => ['SET', key(), '1', 'KEEPTTL'],
    (_, key) => ['SETEX', key(), '1000', '1'],
    (_, key) => ['PSETEX', key(), '1000000', '1'],
    (_, key) => ['SETNX', key(), '1'],
    (_, key) => ['GETSET', key(), '1'],
    (_, key) => ['GETDEL', key()],
    (pick, key) => ['GETEX', key(), ...pick([[], ['EX', '1000'], ['PERSIST'], ['EXAT', '1']])],
    (_, key) => ['MSET', key(), '1', key(), '2'],
    (_, key) => ['MSETNX', key(), '1', key(), '2'],
    (pick, key) => [pick(['INCR', 'DECR']), key()],
    (pick, key) => [pick(['INCRBY', 'DECRBY', 'INCRBYFLOAT']), key(), '2'],
    (pick, key) => ['APPEND', key(), pick(['', '1'])],
    (pick, key) => ['SETRANGE', key(), '2', pick(['', '1'])],
    (pick, key) => ['SETBIT', key(), '3', pick(['0', '1'])],
    (pick, key) => ['BITOP', pick(['AND', 'OR']), key(), key(), key()],
    (pick, key) => ['BITFIELD', key(), pick(['GET', 'SET']), 'u8', '0', '1'].slice(0, 6),
    (pick, key) => ['PFADD', key(), pick(members)],
    (_, key) => ['PFMERGE', key(), key()],
  ],
  list: [
    (pick, key) => [pick(['LPUSH', 'RPUSH', 'LPUSHX', 'RPUSHX']), key(), '1', '2'],
    (pick, key) => [pick(['LPOP', 'RPOP']), key()],
    (pick, key) => [pick(['LPOP', 'RPOP']), key(), '2'],
    (pick, key) => ['LSET', key(), '0', pick(members)],
    (pick, key) => ['LINSERT', key(), 'BEFORE', pick(members), '3'],
    (pick, key) => ['LREM', key(), '0', pick(members)],
    (pick, key) => ['LTRIM', key(), '1', pick(['1', '3'])],
    (pick, key) => [
      'LMOVE',
      key(),
      key(),
      ...pick([
        ['LEFT', 'RIGHT'],
        ['RIGHT', 'LEFT'],
      ]),
    ],
    (_, key) => ['RPOPLPUSH', key(), key()],
    (pick, key) => ['LMPOP', '2', key(), key(), pick(ends)],
    (pick, key) => [pick(['BLPOP', 'BRPOP']), key(), '0.001'],
    (_, key) => ['SORT', key(), 'ALPHA', 'STORE', key()],
  ],
  set: [
    (pick, key) => ['SADD', key(), pick(members), pick(members)],
    (pick, key) => ['SREM', key(), pick(members), pick(members)],
    // All members, because each server would choose others.
    (_, key) => ['SPOP', key(), '9'],
    (pick, key) => ['SMOVE', key(), key(), pick(members)],
    (pick, key) => [pick(['SUNIONSTORE', 'SINTERSTORE', 'SDIFFSTORE']), key(), key(), key()],
  ],
  hash: [
    (pick, key) => [pick(['HSET', 'HMSET']), key(), pick(members), pick(members)],
    (pick, key) => ['HSETNX', key(), pick(members), '1'],
    (pick, key) => ['HDEL', key(), pick(members), pick(members)],
    (pick, key) => [pick(['HINCRBY', 'HINCRBYFLOAT']), key(), pick(members), '1'],
  ],
  'sorted set': [
    (pick, key) => ['ZADD', key(), pick(scores), pick(members), pick(scores), pick(members)],
    (pick, key) => ['ZADD', key(), 'INCR', pick(scores), pick(members)],
    (pick, key) => ['ZINCRBY', key(), pick(scores), pick(members)],
    (pick, key) => ['ZREM', key(), pick(members), pick(members)],
    (pick, key) => [pick(['ZPOPMIN', 'ZPOPMAX']), key()],
    (pick, key) => ['ZMPOP', '2', key(), key(), pick(['MIN', 'MAX'])],
    (pick, key) => ['ZREMRANGEBYRANK', key(), '0', pick(['0', '-1'])],
    (pick, key) => ['ZREMRANGEBYSCORE', key(), '-1', pick(scores)],
    (_, key) => ['ZRANGESTORE', key(), key(), '0', '1'],
    (pick, key) => [pick(['ZUNIONSTORE', 'ZINTERSTORE', 'ZDIFFSTORE']), key(), '2', key(), key()],
  ],
  stream: [
    (_, key) => ['XADD', key(), '*', 'a', '1'],
    (_, key) => ['XADD', key(), 'MAXLEN', '1', '*', 'a', '1'],
    (_, key) => ['XTRIM', key(), 'MAXLEN', '1'],
    (_, key) => ['XGROUP', 'CREATE', key(), 'g', '0', 'MKSTREAM'],
    (pick, key) => ['XGROUP', pick(['CREATECONSUMER', 'DELCONSUMER']), key(), 'g', 'x'],
    (pick, key) => [
      'XGROUP',
      ...pick([
        ['SETID', key(), 'g', '0'],
        ['DESTROY', key(), 'g'],
      ]),
    ],
    (_, key) => ['XREADGROUP', 'GROUP', 'g', 'x', 'STREAMS', key(), '0'],
    (_, key) => ['XACK', key(), 'g', '1-1'],
  ],
};

const generic: readonly Make[] = [
  (pick, key) => [pick(['DEL', 'UNLINK']), key(), key()],
  (_, key) => ['DEL', key()],
  (pick, key) => [pick(['EXPIRE', 'PEXPIRE']), key(), pick(['1000000', '-1'])],
  (pick, key) => ['EXPIREAT', key(), pick([later, '1'])],
  (_, key) => ['PERSIST', key()],
  (pick, key) => [pick(['RENAME', 'RENAMENX']), key(), key()],
  (_, key) => ['COPY', key(), key()],
  (_, key) => ['COPY', key(), key(), 'REPLACE'],
  () => ['FLUSHDB'],
];

/** Returns random commands for one type of value. */
export function makeChanges(seed: number, length: number): string[][] {
  const random = seededRandom(seed);
  const pick = <T>(list: readonly T[]): T => list[Math.floor(random() * list.length)] as T;
  const key = (): string => pick(keys);
  const own = pick(Object.values(commands));
  return Array.from({ length }, () => [...pick(random() < 0.2 ? generic : own)(pick, key)]);
}

/** Runs commands, and returns them with their events. Every event comes before those of the next marker. */
export async function observeChanges(
  port: number,
  changes: readonly (readonly string[])[],
): Promise<Step[]> {
  await using listener = await RawClient.connect(port);
  await using client = await RawClient.connect(port);
  for (const words of [['CONFIG', 'SET', 'notify-keyspace-events', 'AKEn'], ['FLUSHALL']]) {
    await client.expect(words, '+OK\r\n');
  }
  listener.command('PSUBSCRIBE', '__key*__:*');
  await readReply(listener);
  const marked = changes.flatMap((words) => [encode(words), encode(['SET', marker, '1'])]);
  client.send(Buffer.concat(marked));
  const steps: Step[] = [];
  for (const words of changes) {
    const events: string[] = [];
    for (let event = ''; event !== `set ${marker}`;) {
      event = await readEvent(listener);
      if (!event.endsWith(marker)) events.push(event);
    }
    steps.push({ words, events });
  }
  return steps;
}

/** Reads both messages of an event. Returns the event and its key. */
async function readEvent(listener: RawClient): Promise<string> {
  const [, , ofKey, event] = (await readReply(listener)) as string[];
  const [, , ofEvent, key] = (await readReply(listener)) as string[];
  if (ofKey !== `__keyspace@0__:${key}` || ofEvent !== `__keyevent@0__:${event}`) {
    throw new Error(`${ofKey} ${event}, but then ${ofEvent} ${key}`);
  }
  return `${event} ${key}`;
}
