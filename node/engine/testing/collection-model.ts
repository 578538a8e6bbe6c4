/** A plain model of hashes and sets, and random commands for it. */
import { expect } from 'chai';
import * as fc from 'fast-check';
import { listOf, type Reply } from './parse-reply.ts';

/** A set is a map whose values are empty. */
interface Collection {
  readonly elements: Map<string, string>;
  expireAtMs: number;
}

/** Hashes and sets have different keys. All are in one slot. */
const hashes = ['{t}h1', '{t}h2'] as const;
const sets = ['{t}s1', '{t}s2', '{t}s3'] as const;

const word = fc.oneof(
  { weight: 8, arbitrary: fc.integer({ min: 0, max: 80 }).map((number) => `f${number}`) },
  { weight: 4, arbitrary: fc.integer({ min: -200, max: 70_000 }).map(String) },
  { weight: 1, arbitrary: fc.integer({ min: 1, max: 9 }).map((digit) => `${digit}`.repeat(300)) },
);
const value = fc.oneof(
  { weight: 9, arbitrary: word },
  { weight: 1, arbitrary: fc.integer({ min: 1, max: 40_000 }).map((length) => 'v'.repeat(length)) },
);
const words = fc.oneof(
  fc.array(word, { minLength: 1, maxLength: 4 }),
  fc.array(word, { minLength: 1, maxLength: 60 }),
);
const pairs = fc.oneof(
  fc.array(fc.tuple(word, value), { minLength: 1, maxLength: 3 }),
  fc.array(fc.tuple(word, word), { minLength: 1, maxLength: 60 }),
);
const hash = fc.constantFrom(...hashes);
const set = fc.constantFrom(...sets);
const count = fc.integer({ min: 0, max: 30 }).map(String);

const hashCommand = fc.oneof(
  {
    weight: 6,
    arbitrary: fc.tuple(hash, pairs).map(([key, some]) => ['HSET', key, ...some.flat()]),
  },
  { weight: 4, arbitrary: fc.tuple(hash, words).map(([key, some]) => ['HDEL', key, ...some]) },
  fc.tuple(hash, words).map(([key, some]) => ['HMGET', key, ...some]),
  fc.tuple(fc.constantFrom('HGET', 'HEXISTS', 'HSTRLEN'), hash, word),
  fc.tuple(fc.constantFrom('HGETALL', 'HLEN', 'HKEYS', 'HVALS', 'HSCAN'), hash),
  fc.tuple(fc.constant('HSETNX'), hash, word, value),
  fc.tuple(fc.constant('HINCRBY'), hash, word, fc.constantFrom('1', '-300', '70000')),
  fc.tuple(fc.constant('HRANDFIELD'), hash, count),
);
const setCommand = fc.oneof(
  { weight: 6, arbitrary: fc.tuple(set, words).map(([key, some]) => ['SADD', key, ...some]) },
  { weight: 4, arbitrary: fc.tuple(set, words).map(([key, some]) => ['SREM', key, ...some]) },
  fc.tuple(set, words).map(([key, some]) => ['SMISMEMBER', key, ...some]),
  fc.tuple(fc.constantFrom('SMEMBERS', 'SCARD', 'SSCAN'), set),
  fc.tuple(fc.constantFrom('SPOP', 'SRANDMEMBER'), set, count),
  fc.tuple(fc.constant('SMOVE'), set, set, word),
  fc.tuple(fc.constantFrom('SUNION', 'SINTER', 'SDIFF'), set, set),
  fc.tuple(fc.constantFrom('SUNIONSTORE', 'SINTERSTORE', 'SDIFFSTORE'), set, set, set),
);
const keyCommand = fc.oneof(
  fc.tuple(fc.constantFrom('DEL', 'PERSIST', 'EXISTS'), fc.oneof(hash, set)),
  fc.tuple(fc.constant('PEXPIRE'), fc.oneof(hash, set), fc.constantFrom('1', '20000')),
  ...[hash, set].flatMap((key) => [
    fc.tuple(fc.constant('RENAME'), key, key),
    fc.tuple(fc.constant('COPY'), key, key, fc.constant('REPLACE')),
  ]),
);
export const collectionCommand: fc.Arbitrary<string[]> = fc.oneof(
  { weight: 5, arbitrary: hashCommand },
  { weight: 5, arbitrary: setCommand },
  { weight: 1, arbitrary: keyCommand },
);

export class CollectionModel {
  readonly keys = new Map<string, Collection>();

  copy(): CollectionModel {
    const copy = new CollectionModel();
    for (const [key, { elements, expireAtMs }] of this.keys) {
      copy.keys.set(key, { elements: new Map(elements), expireAtMs });
    }
    return copy;
  }

  /** Removes expired keys, and returns all others. */
  liveKeys(nowMs: number): string[] {
    for (const [key, { expireAtMs }] of this.keys) if (expireAtMs <= nowMs) this.keys.delete(key);
    return [...this.keys.keys()];
  }

  elementsOf(key: string): ReadonlyMap<string, string> {
    return this.keys.get(key)?.elements ?? new Map<string, string>();
  }

  #store(key: string, elements: Map<string, string>, expireAtMs = Number.POSITIVE_INFINITY): void {
    if (elements.size === 0) this.keys.delete(key);
    else this.keys.set(key, { elements, expireAtMs });
  }

  /** Changes a collection, which keeps its expiry. Returns how many elements it has gained. */
  #change(key: string, change: (elements: Map<string, string>) => void): number {
    const { elements, expireAtMs } = this.keys.get(key) ?? {
      elements: new Map<string, string>(),
      expireAtMs: Number.POSITIVE_INFINITY,
    };
    const before = elements.size;
    change(elements);
    this.#store(key, elements, expireAtMs);
    return elements.size - before;
  }

  /** Runs a command, and compares its reply. HSCAN and SSCAN have the reply of a whole scan. */
  check(command: readonly string[], reply: Reply, nowMs: number): void {
    this.liveKeys(nowMs);
    const about = command.join(' ').slice(0, 200);
    const expected = this.#run(command, reply, about, nowMs);
    if (!(expected instanceof Set)) expect(reply, about).to.deep.equal(expected);
    else expect(listOf(reply).sort(), about).to.deep.equal([...expected].sort());
  }

  /** Returns the expected reply, or a set if its order doesn't matter. */
  #run(
    command: readonly string[],
    reply: Reply,
    about: string,
    nowMs: number,
  ): Reply | Set<string> {
    const [name = '', key = '', ...rest] = command;
    const elements = this.elementsOf(key);
    const first = rest[0] ?? '';
    switch (name) {
      case 'HSET':
      case 'SADD': {
        const width = name === 'HSET' ? 2 : 1;
        const gained = this.#change(key, (some) => {
          for (let at = 0; at < rest.length; at += width) {
            some.set(rest[at] ?? '', width === 2 ? (rest[at + 1] ?? '') : '');
          }
        });
        return gained;
      }
      case 'HDEL':
      case 'SREM':
        return Math.abs(this.#change(key, (some) => removeAll(some, rest)));
      case 'HSETNX': {
        const isNew = !elements.has(first);
        if (isNew) this.#change(key, (some) => some.set(first, rest[1] ?? ''));
        return isNew ? 1 : 0;
      }
      case 'HINCRBY': {
        const text = elements.get(first) ?? '0';
        if (!/^(0|-?[1-9][0-9]{0,17})$/.test(text)) return '-ERR hash value is not an integer';
        const sum = BigInt(text) + BigInt(rest[1] ?? 0);
        this.#change(key, (some) => some.set(first, String(sum)));
        return Number(sum);
      }
      case 'HGET':
        return elements.get(first) ?? null;
      case 'HMGET':
        return rest.map((one) => elements.get(one) ?? null);
      case 'HEXISTS':
        return elements.has(first) ? 1 : 0;
      case 'SMISMEMBER':
        return rest.map((one) => (elements.has(one) ? 1 : 0));
      case 'HSTRLEN':
        return elements.get(first)?.length ?? 0;
      case 'HLEN':
      case 'SCARD':
        return elements.size;
      case 'HGETALL':
      case 'HSCAN': {
        const list = listOf(reply);
        const found = list.flatMap((one, at) => (at % 2 === 0 ? [`${one}=${list[at + 1]}`] : []));
        const expected = [...elements].map(([field, one]) => `${field}=${one}`);
        expect(found.sort(), about).to.deep.equal(expected.sort());
        return reply;
      }
      case 'HVALS':
        expect(listOf(reply).sort(), about).to.deep.equal([...elements.values()].sort());
        return reply;
      case 'HKEYS':
      case 'SMEMBERS':
      case 'SSCAN':
        return new Set(elements.keys());
      case 'HRANDFIELD':
      case 'SRANDMEMBER':
      case 'SPOP': {
        const list = listOf(reply);
        expect(list.length, about).to.equal(Math.min(Number(first), elements.size));
        expect(new Set(list).size, about).to.equal(list.length);
        for (const one of list) expect(elements.has(one), about).to.equal(true);
        if (name === 'SPOP') this.#change(key, (some) => removeAll(some, list));
        return reply;
      }
      case 'SMOVE': {
        const member = rest[1] ?? '';
        const isThere = elements.has(member);
        if (isThere && first !== key) {
          this.#change(key, (some) => some.delete(member));
          this.#change(first, (some) => some.set(member, ''));
        }
        return isThere ? 1 : 0;
      }
      case 'SUNION':
      case 'SINTER':
      case 'SDIFF':
        return new Set(combine(name, elements, this.elementsOf(first)).keys());
      case 'SUNIONSTORE':
      case 'SINTERSTORE':
      case 'SDIFFSTORE': {
        const [one = '', other = ''] = rest;
        const result = combine(name.slice(0, -5), this.elementsOf(one), this.elementsOf(other));
        this.#store(key, result);
        return result.size;
      }
      case 'DEL':
        return this.keys.delete(key) ? 1 : 0;
      case 'EXISTS':
        return this.keys.has(key) ? 1 : 0;
      case 'PERSIST':
      case 'PEXPIRE': {
        const entry = this.keys.get(key);
        const expires = entry !== undefined && entry.expireAtMs !== Number.POSITIVE_INFINITY;
        if (entry !== undefined) {
          entry.expireAtMs = name === 'PERSIST' ? Number.POSITIVE_INFINITY : nowMs + Number(first);
        }
        return (name === 'PERSIST' ? expires : entry !== undefined) ? 1 : 0;
      }
      case 'RENAME':
      case 'COPY': {
        const entry = this.keys.get(key);
        if (key === first && name === 'COPY') {
          return '-ERR source and destination objects are the same';
        }
        if (entry === undefined) return name === 'COPY' ? 0 : '-ERR no such key';
        if (name === 'RENAME') this.keys.delete(key);
        this.#store(first, new Map(entry.elements), entry.expireAtMs);
        return name === 'COPY' ? 1 : 'OK';
      }
      default:
        throw new Error(`no model for ${name}`);
    }
  }
}

function combine(
  operation: string,
  one: ReadonlyMap<string, string>,
  other: ReadonlyMap<string, string>,
): Map<string, string> {
  if (operation === 'SUNION') return new Map([...one, ...other]);
  return new Map([...one].filter(([key]) => other.has(key) === (operation === 'SINTER')));
}

function removeAll(elements: Map<string, string>, keys: readonly string[]): void {
  for (const key of keys) elements.delete(key);
}
