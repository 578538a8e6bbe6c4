/** Finds the keys of commands that a live source has executed, and how a cluster can execute them. */
import { keyToSlot } from '@r-db/proto/slots.ts';
import { RdbError } from '../rdb-error.ts';
import type { DatabaseMap } from './database-map.ts';
import { commandWordsMax } from './limits.ts';

/** Commands about connections, messages and scripts. They change no keys. */
const withoutKeys = new Set('PING REPLCONF MULTI EXEC PUBLISH SPUBLISH SCRIPT'.split(' '));

/** Commands with one key, which follows the name. */
const oneKey = new Set(
  [
    'SET SETEX PSETEX SETNX GETSET GETDEL GETEX APPEND SETRANGE SETBIT BITFIELD PFADD',
    'INCR DECR INCRBY DECRBY INCRBYFLOAT HSET HMSET HSETNX HDEL HINCRBY HINCRBYFLOAT',
    'SADD SREM LPUSH RPUSH LPUSHX RPUSHX LPOP RPOP LSET LINSERT LREM LTRIM',
    'ZADD ZINCRBY ZREM ZREMRANGEBYRANK ZREMRANGEBYSCORE ZREMRANGEBYLEX ZPOPMIN ZPOPMAX',
    'XDEL XSETID XACK XCLAIM XDELEX XACKDEL',
    'EXPIRE PEXPIRE EXPIREAT PEXPIREAT PERSIST',
  ].flatMap((names) => names.split(' ')),
);

/** Commands with two keys, which follow the name. They need both in one slot. */
const twoKeys = new Set('RENAME RENAMENX SMOVE LMOVE RPOPLPUSH'.split(' '));

const commandOf = (words: readonly Buffer[]): string => String(words[0]).toUpperCase();

/** Whether the effect of the command is the same for all earlier values of its keys. */
export function overwritesKeys(words: readonly Buffer[]): boolean {
  const command = commandOf(words);
  if (command !== 'SET') return ['DEL', 'UNLINK', 'MSET', 'SETEX', 'PSETEX'].includes(command);
  return words.slice(3).every((option) => /^([EP]X(AT)?|\d+)$/i.test(String(option)));
}

/** It must be true for each command in `oneKey` that can give its key an expiry. */
export function canSetExpiry(words: readonly Buffer[]): boolean {
  const command = commandOf(words);
  return command === 'SET' ? words.length > 3 : /EXPIRE|[GS]ETEX/.test(command);
}

/** Whether the command can change or move the fields of a hash. */
export const usesFields = (words: readonly Buffer[]): boolean =>
  /^(H|RENAME)/.test(commandOf(words));

/**
 * Whether the command of one master could cost the keys of others. A flush would delete them. After a key
 * has moved between masters, the `DEL` of the old one can arrive last. Valkey 9 replicates such moves with `CLUSTER`.
 */
export const harmsOtherMasters = (words: readonly Buffer[]): boolean =>
  ['FLUSHALL', 'FLUSHDB', 'RESTORE-ASKING', 'CLUSTER'].includes(commandOf(words));

/** Commands that the port `any` splits. */
const manyKeys = new Set('DEL UNLINK'.split(' '));

export type Execution =
  /** It changes no data. */
  | { readonly kind: 'ignore' }
  /** It chooses the database of the next commands. */
  | { readonly kind: 'select'; readonly database: number }
  /** It deletes all keys, of a database or of all. */
  | { readonly kind: 'flush' }
  /** The cluster can execute it as it is, or with the other `words`. */
  | {
      readonly kind: 'execute';
      readonly keys: readonly Buffer[];
      readonly words?: readonly Buffer[];
    }
  /** It writes data of other keys, possibly to another database. The source must send the changed keys again. */
  | {
      readonly kind: 'transfer';
      readonly changed: readonly { readonly database: number; readonly key: Buffer }[];
    }
  /** The cluster might lack the command, or the keys are in several slots. So the source must send the keys again. */
  | { readonly kind: 'copy' };

/**
 * `words`: name and arguments of the command. `database` and the result have the cluster's numbers.
 * Throws INVALID if the command names no valid database.
 */
export function planExecution(
  words: readonly Buffer[],
  database: number,
  databaseMap: DatabaseMap,
): Execution {
  const [name = '', first, second] = words;
  const command = name.toString().toUpperCase();
  const databaseIn = (word: Buffer | string | undefined) =>
    databaseMap.toCluster(parseDatabase(word));
  if (withoutKeys.has(command)) return { kind: 'ignore' };
  if (command === 'SELECT') return { kind: 'select', database: databaseIn(first) };
  if (command === 'FLUSHALL' || command === 'FLUSHDB') return { kind: 'flush' };
  const key = findDestination(command, words);
  if (key !== undefined) return { kind: 'transfer', changed: [{ database, key }] };
  if (first === undefined || words.length > commandWordsMax) return { kind: 'copy' };
  if (command === 'MOVE') {
    const changed = [database, databaseIn(second)].map((one) => ({ database: one, key: first }));
    return { kind: 'transfer', changed };
  }
  if (command === 'COPY' && second !== undefined) {
    const options = words.slice(3).map((word) => word.toString().toUpperCase());
    const at = options.lastIndexOf('DB');
    const target = at < 0 ? database : databaseIn(options[at + 1]);
    return { kind: 'transfer', changed: [{ database: target, key: second }] };
  }
  if (command === 'XADD' || command === 'XTRIM') return planTrimming(words);
  if (oneKey.has(command)) return { kind: 'execute', keys: [first] };
  if (manyKeys.has(command)) return { kind: 'execute', keys: words.slice(1) };
  if (command === 'XGROUP' && second !== undefined) return { kind: 'execute', keys: [second] };
  if (command === 'MSET') {
    return { kind: 'execute', keys: words.slice(1).filter((_, index) => index % 2 === 0) };
  }
  const isTogether =
    twoKeys.has(command) &&
    second !== undefined &&
    (database > 0 || keyToSlot(first) === keyToSlot(second));
  return isTogether ? { kind: 'execute', keys: [first, second] } : { kind: 'copy' };
}

/** With another number, a source could write into the databases below `--database-offset`. */
function parseDatabase(word: Buffer | string | undefined): number {
  if (/^\d{1,10}$/.test(String(word))) return Number(word);
  throw new RdbError('INVALID', 'the source has sent a command with an invalid database number');
}

/** The position of the first option, in commands with the option STORE. */
const firstOptions = new Map(Object.entries({ SORT: 2, GEORADIUS: 6, GEORADIUSBYMEMBER: 5 }));

/**
 * Returns the key in which a command stores its result. The other keys don't change, and can be large.
 * Valkey's `COMMAND GETKEYS` is wrong for some of these commands, such as `SORT a STORE store DESC`.
 */
function findDestination(command: string, words: readonly Buffer[]): Buffer | undefined {
  if (/^([SZ](INTER|UNION|DIFF)STORE|ZRANGESTORE|GEOSEARCHSTORE|PFMERGE)$/.test(command)) {
    return words[1];
  }
  if (command === 'BITOP') return words[2];
  let destination: Buffer | undefined;
  for (let index = firstOptions.get(command) ?? words.length; index < words.length; index++) {
    const option = String(words[index]).toUpperCase();
    if (option === 'STORE' || option === 'STOREDIST') destination = words[++index];
    else if (option === 'BY' || option === 'GET') index++;
  }
  return destination;
}

/** Plans XADD or XTRIM. The cluster refuses some of their options, such as ACKED or IDMP. */
function planTrimming(words: readonly Buffer[]): Execution {
  const wordAt = (index: number): string => words[index]?.toString().toUpperCase() ?? '';
  for (let index = 2; ; index++) {
    const word = wordAt(index);
    // The source sends the exact result of `~`, but keeps LIMIT, which only replicas accept without `~`.
    if (word === 'LIMIT') return planTrimming(words.toSpliced(index, 2));
    if (['MAXLEN', 'MINID'].includes(word)) {
      index += ['=', '~'].includes(wordAt(index + 1)) ? 2 : 1;
    } else if (word !== 'NOMKSTREAM') {
      // The ID of XADD ends the options, and it begins with no letter.
      if (/^[A-Z]/.test(word)) return { kind: 'copy' };
      return { kind: 'execute', keys: words.slice(1, 2), words };
    }
  }
}
