/** The collections of the benchmark: how they are filled, and the commands that are measured. */
import { bulk, type Call } from '../exchanges.ts';

export const types = ['hash', 'set', 'list', 'zset'] as const;
export type CollectionType = (typeof types)[number];

/** Elements that one command adds while a collection is filled. */
const addedTogether = 100;

/** Returns 16 characters that look random, because a store could save memory with similar texts. */
export function textOf(number: number): string {
  const half = (seed: number): string => {
    let mixed = Math.imul(number ^ seed, 0x9e37_79b1);
    mixed = Math.imul(mixed ^ (mixed >>> 15), 0x85eb_ca6b);
    return ((mixed ^ (mixed >>> 13)) >>> 0).toString(16).padStart(8, '0');
  };
  return half(0) + half(0x5bd1_e995);
}

const fieldValue = (element: number, round = 0): string => textOf(element + (round + 1) * 2 ** 26);

/** Returns the commands that fill a collection with the elements 0 to `elements` - 1. */
export function fillCalls(type: CollectionType, key: string, elements: number): Call[] {
  const calls: Call[] = [];
  for (let first = 0; first < elements; first += addedTogether) {
    const count = Math.min(addedTogether, elements - first);
    const added = Array.from({ length: count }, (_, index) => first + index);
    const words = {
      hash: () => ['HSET', key, ...added.flatMap((one) => [textOf(one), fieldValue(one)])],
      set: () => ['SADD', key, ...added.map(textOf)],
      list: () => ['RPUSH', key, ...added.map(textOf)],
      zset: () => ['ZADD', key, ...added.flatMap((one) => [`${one}`, textOf(one)])],
    }[type]();
    calls.push({ words, reply: `:${type === 'list' ? first + count : count}\r\n` });
  }
  return calls;
}

export interface Operation {
  readonly type: CollectionType;
  /** Whether it uses large collections. */
  readonly isLarge: boolean;
  /** Whether it adds an element, so that its reply depends on the number of earlier calls. */
  readonly isGrowing?: boolean;
  readonly call: (given: Target) => Call;
}

/** An element of a collection. */
export interface Target {
  readonly key: string;
  /** Number of elements after the collection was filled. */
  readonly elements: number;
  readonly element: number;
  readonly round: number;
  /** How often the operation has used this collection before. */
  readonly uses: number;
}

/** Elements that LRANGE returns. */
const rangeLength = 10;

export const operations = {
  HGET: {
    type: 'hash',
    isLarge: true,
    call: ({ key, element }) => ({
      words: ['HGET', key, textOf(element)],
      reply: bulk(fieldValue(element)),
    }),
  },
  SISMEMBER: {
    type: 'set',
    isLarge: true,
    call: ({ key, element }) => ({ words: ['SISMEMBER', key, textOf(element)], reply: ':1\r\n' }),
  },
  ZSCORE: {
    type: 'zset',
    isLarge: true,
    call: ({ key, element }) => ({
      words: ['ZSCORE', key, textOf(element)],
      reply: bulk(`${element}`),
    }),
  },
  LRANGE: {
    type: 'list',
    isLarge: true,
    call: ({ key, element, elements }) => {
      const first = Math.min(element, elements - rangeLength);
      const found = Array.from({ length: rangeLength }, (_, index) => bulk(textOf(first + index)));
      return {
        words: ['LRANGE', key, `${first}`, `${first + rangeLength - 1}`],
        reply: `*${rangeLength}\r\n${found.join('')}`,
      };
    },
  },
  HSET: {
    type: 'hash',
    isLarge: false,
    call: ({ key, element, round }) => ({
      words: ['HSET', key, textOf(element), fieldValue(element, round + 1)],
      reply: ':0\r\n',
    }),
  },
  SADD: {
    type: 'set',
    isLarge: false,
    isGrowing: true,
    call: ({ key, elements, uses }) => ({
      words: ['SADD', key, textOf(elements + uses)],
      reply: ':1\r\n',
    }),
  },
  LPUSH: {
    type: 'list',
    isLarge: false,
    isGrowing: true,
    call: ({ key, elements, uses }) => ({
      words: ['LPUSH', key, textOf(elements + uses)],
      reply: `:${elements + uses + 1}\r\n`,
    }),
  },
  ZADD: {
    type: 'zset',
    isLarge: true,
    call: ({ key, element, round }) => ({
      words: ['ZADD', key, `${element}.${round + 1}`, textOf(element)],
      reply: ':0\r\n',
    }),
  },
} as const satisfies Record<string, Operation>;
export type OperationName = keyof typeof operations;
export const operationNames = Object.keys(operations) as OperationName[];
