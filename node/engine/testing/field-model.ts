/** A plain model of hashes whose fields expire, and random commands for it. */
import { expect } from 'chai';
import * as fc from 'fast-check';
import { listOf, type Reply } from './parse-reply.ts';

interface Field {
  value: string;
  /** Absolute, in milliseconds; undefined: never. */
  expiresAt: number | undefined;
}
type Hash = Map<string, Field>;

const key = fc.constantFrom('{t}a', '{t}b');
const field = fc.constantFrom('a', 'b', 'c', 'd', 'e', '17', 'f'.repeat(20), 'g'.repeat(40));
const value = fc.constantFrom('1', '22', 'x', 'y'.repeat(30));
const time = fc.constantFrom('0', '1', '5000', '10000', '20000', '90000');
const condition = fc.constantFrom([], [], ['NX'], ['XX'], ['GT'], ['LT']);
const fields = fc.array(field, { minLength: 1, maxLength: 4 });
const pairs = fc.array(fc.tuple(field, value), { minLength: 1, maxLength: 4 });
const change = fc.oneof(
  fc.constant([]),
  time.map((ms) => ['PX', ms]),
);

/** Commands with their arguments. */
export const fieldCommand: fc.Arbitrary<readonly string[]> = fc.oneof(
  fc.tuple(key, pairs).map(([name, some]) => ['HSET', name, ...some.flat()]),
  fc.tuple(key, field, value).map((words) => ['HSETNX', ...words]),
  fc.tuple(key, field).map((words) => ['HINCRBY', ...words, '3']),
  fc.tuple(key, fields).map(([name, some]) => ['HDEL', name, ...some]),
  fc.tuple(key, fields).map(([name, some]) => ['HMGET', name, ...some]),
  fc.tuple(fc.constantFrom('HGET', 'HEXISTS', 'HSTRLEN'), key, field).map((words) => [...words]),
  fc.tuple(fc.constantFrom('HGETALL', 'HKEYS', 'HVALS', 'HLEN'), key).map((words) => [...words]),
  fc.tuple(key, fc.constantFrom('3', '100', '-5')).map((words) => ['HRANDFIELD', ...words]),
  key.map((name) => ['HRANDFIELD', name]),
  key.map((name) => ['HSCAN', name, '0']),
  fc.constant(['RENAME', '{t}a', '{t}b']),
  fc.constant(['COPY', '{t}a', '{t}b', 'REPLACE']),
  fc
    .tuple(fc.constantFrom('HPTTL', 'HPEXPIRETIME', 'HPERSIST', 'HGETDEL'), key, fields)
    .map(([command, name, some]) => [command, name, 'FIELDS', `${some.length}`, ...some]),
  ...[0, 1, 2].map(() =>
    fc
      .tuple(key, time, condition, fields)
      .map(([name, ms, only, some]) => [
        'HPEXPIRE',
        name,
        ms,
        ...only,
        'FIELDS',
        `${some.length}`,
        ...some,
      ]),
  ),
  fc
    .tuple(key, fc.oneof(change, fc.constant(['PERSIST'])), fields)
    .map(([name, how, some]) => ['HGETEX', name, ...how, 'FIELDS', `${some.length}`, ...some]),
  fc
    .tuple(
      key,
      fc.constantFrom([], ['FNX'], ['FXX']),
      fc.oneof(change, fc.constant(['KEEPTTL'])),
      pairs,
    )
    .map(([name, only, how, some]) => [
      'HSETEX',
      name,
      ...only,
      ...how,
      'FIELDS',
      `${some.length}`,
      ...some.flat(),
    ]),
);

const sorted = (reply: Reply): string[] => listOf(reply).map(String).sort();

export class FieldModel {
  readonly #hashes = new Map<string, Hash>();
  #nowMs = 0;

  /** Returns the live fields of all keys. */
  liveKeys(nowMs: number): string[] {
    this.#expire(nowMs);
    return [...this.#hashes.keys()];
  }

  #expire(nowMs: number): void {
    this.#nowMs = nowMs;
    for (const [name, hash] of this.#hashes) {
      for (const [one, { expiresAt = Number.POSITIVE_INFINITY }] of hash) {
        if (expiresAt <= nowMs) hash.delete(one);
      }
      if (hash.size === 0) this.#hashes.delete(name);
    }
  }

  /** Runs a command, and checks the reply of the engine. `stored`: HLEN, which can count expired fields. */
  check(words: readonly string[], reply: Reply, nowMs: number): void {
    this.#expire(nowMs);
    const [command = '', name = '', ...rest] = words;
    const hash: Hash = this.#hashes.get(name) ?? new Map<string, Field>();
    this.#hashes.set(name, hash);
    const expected = this.#run(command, hash, rest, reply);
    if (hash.size === 0) this.#hashes.delete(name);
    if (expected !== undefined) expect(reply, words.join(' ')).to.deep.equal(expected);
  }

  #run(command: string, hash: Hash, rest: readonly string[], reply: Reply): Reply | undefined {
    const [first = '', second = '', third = ''] = rest;
    const values = [...hash].map(([one, { value: text }]) => [one, text]);
    switch (command) {
      case 'HSET': {
        const before = hash.size;
        for (let index = 0; index < rest.length; index += 2) {
          hash.set(rest[index] ?? '', { value: rest[index + 1] ?? '', expiresAt: undefined });
        }
        return hash.size - before;
      }
      case 'HSETNX':
        if (hash.has(first)) return 0;
        hash.set(first, { value: second, expiresAt: undefined });
        return 1;
      case 'HINCRBY': {
        const { value: old, expiresAt } = hash.get(first) ?? { value: '0', expiresAt: undefined };
        if (!/^\d+$/.test(old)) return undefined;
        hash.set(first, { value: `${Number(old) + 3}`, expiresAt });
        return Number(old) + 3;
      }
      case 'HDEL':
        return rest.filter((one) => hash.delete(one)).length;
      case 'HMGET':
        return rest.map((one) => hash.get(one)?.value ?? null);
      case 'HGET':
        return hash.get(first)?.value ?? null;
      case 'HEXISTS':
        return hash.has(first) ? 1 : 0;
      case 'HSTRLEN':
        return hash.get(first)?.value.length ?? 0;
      case 'HLEN':
        expect(reply).to.be.at.least(hash.size);
        return undefined;
      case 'HKEYS':
        expect(sorted(reply)).to.deep.equal([...hash.keys()].sort());
        return undefined;
      case 'HVALS':
        expect(sorted(reply)).to.deep.equal(values.map(([, text]) => text).sort());
        return undefined;
      case 'HGETALL':
        expect(sorted(reply)).to.deep.equal(values.flat().sort());
        return undefined;
      case 'HSCAN':
        expect(sorted((reply as Reply[])[1] as Reply)).to.deep.equal(values.flat().sort());
        return undefined;
      case 'HRANDFIELD': {
        const found = first === '' ? (reply === null ? [] : [String(reply)]) : sorted(reply);
        for (const one of found) expect(hash.has(one), `HRANDFIELD ${one}`).to.equal(true);
        const count =
          first === '-5' && hash.size > 0 ? 5 : Math.min(Number(first || '1'), hash.size);
        expect(found.length).to.equal(Math.max(count, 0));
        return undefined;
      }
      case 'RENAME':
      case 'COPY': {
        // As in Redis, a hash without live fields exists until the sweep removes it.
        if (hash.size === 0 && reply !== 1 && reply !== 'OK') return undefined;
        this.#hashes.set(first, new Map([...hash].map(([one, field]) => [one, { ...field }])));
        if (command === 'RENAME') hash.clear();
        return undefined;
      }
      case 'HPTTL':
      case 'HPEXPIRETIME':
        return rest.slice(2).map((one) => {
          const found = hash.get(one);
          if (found?.expiresAt === undefined) return found === undefined ? -2 : -1;
          return found.expiresAt - (command === 'HPTTL' ? this.#nowMs : 0);
        });
      case 'HPERSIST':
        return rest.slice(2).map((one) => {
          const found = hash.get(one);
          if (found?.expiresAt === undefined) return found === undefined ? -2 : -1;
          found.expiresAt = undefined;
          return 1;
        });
      case 'HGETDEL': {
        // A field can be named twice. Then it is already deleted.
        return rest.slice(2).map((one) => {
          const text = hash.get(one)?.value ?? null;
          hash.delete(one);
          return text;
        });
      }
      case 'HPEXPIRE': {
        const only = second === 'FIELDS' ? '' : second;
        const some = rest.slice(only === '' ? 3 : 4);
        return some.map((one) => this.#expireField(hash, one, only, Number(first)));
      }
      case 'HGETEX': {
        const start = rest.indexOf('FIELDS');
        const some = rest.slice(start + 2);
        return some.map((one) => {
          const text = hash.get(one)?.value ?? null;
          if (first === 'PX') this.#expireField(hash, one, '', Number(second));
          const stored = hash.get(one);
          if (first === 'PERSIST' && stored !== undefined) stored.expiresAt = undefined;
          return text;
        });
      }
      case 'HSETEX': {
        const only = /^F[NX]X$/.test(first) ? first : '';
        const [how, ms] = only === '' ? [first, second] : [second, third];
        const some = rest.slice(rest.indexOf('FIELDS') + 2);
        const names = some.filter((_, index) => index % 2 === 0);
        if (only === 'FNX' && names.some((one) => hash.has(one))) return 0;
        if (only === 'FXX' && !names.every((one) => hash.has(one))) return 0;
        for (let index = 0; index < some.length; index += 2) {
          const one = some[index] ?? '';
          const expiresAt = how === 'KEEPTTL' ? hash.get(one)?.expiresAt : undefined;
          hash.set(one, { value: some[index + 1] ?? '', expiresAt });
          if (how === 'PX') this.#expireField(hash, one, '', Number(ms));
        }
        return 1;
      }
      default:
        throw new Error(`the model has no ${command}`);
    }
  }

  #expireField(hash: Hash, name: string, only: string, ms: number): number {
    const found = hash.get(name);
    if (found === undefined) return -2;
    const { expiresAt } = found;
    const at = this.#nowMs + ms;
    if (only === 'NX' && expiresAt !== undefined) return 0;
    if (only === 'XX' && expiresAt === undefined) return 0;
    if (only === 'GT' && (expiresAt === undefined || at <= expiresAt)) return 0;
    if (only === 'LT' && expiresAt !== undefined && at >= expiresAt) return 0;
    found.expiresAt = at;
    if (ms > 0) return 1;
    hash.delete(name);
    return 2;
  }
}
