/**
 * The most expensive known arguments for every command. They are for a node with `keyCount` keys
 * `{t}0`, `{t}1`, and so on. `stalls.test.ts` fails if a command is missing.
 */
import { createHash } from 'node:crypto';
import { engineLimits } from '../../engine/limits.ts';
import {
  all,
  argumentsMax,
  keys,
  listen,
  mebibytes,
  one,
  pipeline,
  stars,
} from './example-builders.ts';
import { expensiveCollectionCommands, type Stage } from './expensive-collection-commands.ts';
import { expensivePubsub } from './expensive-pubsub-commands.ts';
import { encode } from './raw-client.ts';

const { transactionArgumentsMax } = engineLimits;
/** `cache.set_many` of Django with as many keys as MSET. Longer transactions have more time. */
const shortTransactionArguments = 20_481;
const longKey = `{t}${'a'.repeat(60_000)}`;

const long = one('SET', '{t}long', mebibytes(8));

const longest = one('SET', '{t}longest', mebibytes(16));

/** The result of DUMP for a string that is 64 bytes shorter than the longest one. It ends with version 11 and the CRC64. */
const longestPayload = Buffer.concat([
  Buffer.from('008000ffffc0', 'hex'),
  mebibytes(16).subarray(64),
  Buffer.from('0b00f4df4d25d3a6a2e9', 'hex'),
]);

const readingScript = 'return redis.call("GET", KEYS[1])';
const shaOf = (script: string): string => createHash('sha1').update(script).digest('hex');

const fieldChanges = (words: number): string[] =>
  Array.from({ length: (words - 1) >> 2 }, (_, index) => [
    'INCRBY',
    'i63',
    `#${index}`,
    '1',
  ]).flat();
const fieldReads = (words: number): string[] =>
  Array.from({ length: Math.floor((words - 1) / 3) }, (_, index) => [
    'GET',
    'u63',
    `#${index}`,
  ]).flat();

/** Scripts that would run for a long time. */
const expensiveScripts = [
  'while true do end',
  'while true do redis.call("GET", KEYS[1]) end',
  'while true do redis.call("BITCOUNT", "{t}longest") end',
  'local t = {} while true do t[#t + 1] = {#t} end',
  'return (("a"):rep(100)):find((".-"):rep(30) .. "b")',
  'local t = {} for i = 1, 1e5 do t[i] = -i end table.sort(t)',
  'return cjson.encode(cjson.decode("[" .. ("[1],"):rep(1e5) .. "1]"))',
  'while true do redis.call("INCR", KEYS[1] .. ":i") end',
  'redis.call("INCR", KEYS[1] .. ":i") while true do end',
  'return {ok = ("\\n"):rep(1e6)}',
  'local s = ("f"):rep(1e6) while true do tonumber(s, 16) end',
  // Only this one is committed.
  'for i = 1, 30000 do redis.call("INCR", KEYS[1] .. ":" .. i) end',
];

/** Repeats a command until the transaction has all arguments. */
const longestTransaction = (wordsOf: (key: string) => string[]) =>
  all(
    one('MULTI'),
    pipeline(Math.floor(transactionArgumentsMax / wordsOf('').length), wordsOf),
    one('EXEC'),
  );

/** These have more time than other commands. Several in a pipeline must not share a turn. */
export const longScripts = new Map([
  ...expensiveScripts.map((script) => {
    const calls = pipeline(3, (key) => ['EVAL', script, '1', key]);
    return [script, script.includes('longest') ? all(longest, calls) : calls] as const;
  }),
  ...Object.entries({
    'the longest transaction of GET': longestTransaction((key) => ['GET', key]),
    'the longest transaction of SET': longestTransaction((key) => ['SET', key, 'value']),
  }),
]);

/** Transactions that continue in overtime, by their command. */
export const longTransactions = {
  EVAL: longestTransaction((key) => ['EVAL', 'redis.call("set", KEYS[1], 1)', '1', key]),
  HSET: longestTransaction((key) => ['HSET', `${key}:h`, 'f', 'v']),
  ZINCRBY: longestTransaction((key) => ['ZINCRBY', '{t}ranks', '1', key]),
};

/** All have other lengths, and none begins with another one. */
const prefixes = Array.from({ length: 250 }, (_, index) => [
  'PREFIX',
  `${'p'.repeat(index)}${index === 249 ? 'p' : 'x'}`,
]).flat();

export const expensiveCommands: Readonly<Record<string, (() => Buffer) | readonly Stage[]>> = {
  GET: all(
    long,
    pipeline(20_000, (key) => ['GET', key]),
    one('GET', '{t}long'),
  ),
  SET: all(
    pipeline(20_000, (key) => ['SET', `${key}:new`, 'value']),
    long,
  ),
  SETNX: pipeline(20_000, (key) => ['SETNX', `${key}:new`, 'value']),
  SETEX: pipeline(20_000, (key) => ['SETEX', `${key}:new`, '1000', 'value']),
  PSETEX: pipeline(20_000, (key) => ['PSETEX', `${key}:new`, '1000000', 'value']),
  GETSET: all(long, one('GETSET', '{t}long', mebibytes(8))),
  GETDEL: all(
    long,
    one('GETDEL', '{t}long'),
    pipeline(10_000, (key) => ['GETDEL', `${key}:new`]),
  ),
  GETEX: all(
    long,
    one('GETEX', '{t}long', 'EX', '1000'),
    pipeline(10_000, (key) => ['GETEX', key, 'EX', '1000']),
  ),
  MGET: () => encode(['MGET', ...keys(argumentsMax)]),
  MSET: () => encode(['MSET', ...keys(argumentsMax / 2, ':m').flatMap((key) => [key, 'value'])]),
  DEL: () => encode(['DEL', ...keys(argumentsMax, ':m')]),
  UNLINK: () => encode(['UNLINK', ...keys(argumentsMax, ':m')]),
  TOUCH: () => encode(['TOUCH', ...keys(argumentsMax)]),
  EXISTS: () => encode(['EXISTS', ...keys(argumentsMax)]),
  INCR: pipeline(10_000, (key) => ['INCR', `${key}:n`]),
  DECR: pipeline(10_000, (key) => ['DECR', `${key}:n`]),
  INCRBY: pipeline(10_000, (key) => ['INCRBY', `${key}:n`, '5']),
  DECRBY: pipeline(10_000, (key) => ['DECRBY', `${key}:n`, '5']),
  APPEND: all(
    long,
    pipeline(20, () => ['APPEND', '{t}long', 'x']),
  ),
  GETRANGE: all(
    long,
    pipeline(20, () => ['GETRANGE', '{t}long', '1', '-1']),
  ),
  SUBSTR: all(
    long,
    pipeline(20, () => ['SUBSTR', '{t}long', '1', '-1']),
  ),
  SETRANGE: all(
    long,
    pipeline(20, () => ['SETRANGE', '{t}long', '5', 'x']),
  ),
  STRLEN: pipeline(20_000, (key) => ['STRLEN', key]),
  SETBIT: all(
    long,
    pipeline(20, (key) => ['SETBIT', '{t}long', String(key.length), '1']),
    one('SETBIT', '{t}longest', String(2 ** 27 - 1), '1'),
    one('SETBIT', '{t}longest', '7', '1'),
  ),
  GETBIT: pipeline(20_000, (key) => ['GETBIT', key, '5']),
  BITCOUNT: all(
    longest,
    pipeline(20, () => ['BITCOUNT', '{t}longest']),
  ),
  BITPOS: all(
    one('SETBIT', '{t}zeros', String(2 ** 27 - 1), '0'),
    pipeline(20, () => ['BITPOS', '{t}zeros', '1']),
  ),
  BITOP: all(
    longest,
    one('BITOP', 'NOT', '{t}result', '{t}longest'),
    one('BITOP', 'AND', '{t}result', '{t}longest', '{t}longest'),
    () => encode(['BITOP', 'AND', '{t}result', '{t}longest', ...keys(argumentsMax - 3)]),
    one('DEL', '{t}result'),
  ),
  BITFIELD: all(
    longest,
    pipeline(10, () => ['BITFIELD', '{t}longest', 'INCRBY', 'i64', '100', '1']),
    () => encode(['BITFIELD', '{t}f', ...fieldChanges(argumentsMax)]),
  ),
  BITFIELD_RO: () => encode(['BITFIELD_RO', '{t}f', ...fieldReads(argumentsMax)]),
  PFADD: all(
    () => encode(['PFADD', '{t}sparse', ...keys(1000)]),
    () => encode(['PFADD', '{t}sparse', ...Array(argumentsMax - 1).fill('{t}1')]),
    () => encode(['PFADD', '{t}dense', ...keys(argumentsMax - 1)]),
  ),
  PFCOUNT: all(
    () => encode(['PFADD', '{t}dense', ...keys(argumentsMax - 1)]),
    pipeline(500, () => ['PFCOUNT', '{t}dense']),
    () => encode(['PFCOUNT', ...Array(engineLimits.hyperLogLogsMax).fill('{t}dense')]),
  ),
  PFMERGE: all(
    () => encode(['PFADD', '{t}dense', ...keys(argumentsMax - 1)]),
    () => encode(['PFADD', '{t}sparse', ...keys(1000)]),
    pipeline(100, () => ['PFMERGE', '{t}merged', '{t}sparse']),
    () => encode(['PFMERGE', '{t}u', ...Array(engineLimits.hyperLogLogsMax - 1).fill('{t}dense')]),
  ),
  ...expensiveCollectionCommands,
  MULTI: all(
    pipeline(10_000, () => ['MULTI']),
    one('DISCARD'),
  ),
  EXEC: all(
    one('MULTI'),
    pipeline(Math.floor(shortTransactionArguments / 2), (key) => ['GET', key]),
    one('EXEC'),
    one('MULTI'),
    pipeline(Math.floor(shortTransactionArguments / 3), (key) => ['SET', key, 'value']),
    one('EXEC'),
    longest,
    one('MULTI'),
    pipeline(100, () => ['BITCOUNT', '{t}longest']),
    one('EXEC'),
  ),
  DISCARD: all(
    one('MULTI'),
    pipeline(argumentsMax / 2, (key) => ['GET', key]),
    one('DISCARD'),
  ),
  WATCH: all(
    () => encode(['WATCH', ...keys(argumentsMax)]),
    one('MULTI'),
    one('SET', '{t}0', 'value'),
    one('EXEC'),
  ),
  WATCHVERSION: all(
    () => encode(['WATCHVERSION', ...keys((argumentsMax - 1) / 2).flatMap((key) => [key, '1'])]),
    one('UNWATCH'),
  ),
  UNWATCH: pipeline(5000, () => ['UNWATCH']),
  EVAL: all(
    pipeline(5000, (key) => ['EVAL', readingScript, '1', key]),
    pipeline(300, (key) => ['EVAL', `return "${key}"`, '0']),
    one('EVAL', `return {${'1,'.repeat(16_000)}}`, '0'),
  ),
  EVAL_RO: pipeline(5000, (key) => ['EVAL_RO', readingScript, '1', key]),
  EVALSHA: all(
    one('SCRIPT', 'LOAD', readingScript),
    pipeline(5000, (key) => ['EVALSHA', shaOf(readingScript), '1', key]),
  ),
  EVALSHA_RO: all(
    one('SCRIPT', 'LOAD', readingScript),
    pipeline(5000, (key) => ['EVALSHA_RO', shaOf(readingScript), '1', key]),
  ),
  'SCRIPT LOAD': pipeline(300, (key) => ['SCRIPT', 'LOAD', `return "${key}" -- ${stars}`]),
  'SCRIPT EXISTS': () => encode(['SCRIPT', 'EXISTS', ...Array(1000).fill('f'.repeat(40))]),
  'SCRIPT FLUSH': pipeline(1000, () => ['SCRIPT', 'FLUSH']),
  'SCRIPT KILL': pipeline(1000, () => ['SCRIPT', 'KILL']),
  'SCRIPT SHOW': pipeline(1000, () => ['SCRIPT', 'SHOW', 'f'.repeat(40)]),
  ...expensivePubsub,
  'ACL CAT': pipeline(1000, () => ['ACL', 'CAT']),
  'ACL DRYRUN': () => encode(['ACL', 'DRYRUN', 'default', 'SET', ...keys(1000)]),
  'ACL GENPASS': pipeline(5000, () => ['ACL', 'GENPASS', '4096']),
  'ACL GETUSER': pipeline(1000, () => ['ACL', 'GETUSER', 'default']),
  'ACL LIST': pipeline(1000, () => ['ACL', 'LIST']),
  'ACL USERS': pipeline(1000, () => ['ACL', 'USERS']),
  'ACL WHOAMI': pipeline(1000, () => ['ACL', 'WHOAMI']),
  EXPIRE: pipeline(10_000, (key) => ['EXPIRE', key, '1000']),
  PEXPIRE: pipeline(10_000, (key) => ['PEXPIRE', key, '1000000']),
  EXPIREAT: pipeline(10_000, (key) => ['EXPIREAT', key, '99999999999']),
  PEXPIREAT: pipeline(10_000, (key) => ['PEXPIREAT', key, '99999999999999']),
  EXPIRETIME: pipeline(20_000, (key) => ['EXPIRETIME', key]),
  PEXPIRETIME: pipeline(20_000, (key) => ['PEXPIRETIME', key]),
  TTL: pipeline(20_000, (key) => ['TTL', key]),
  PTTL: pipeline(20_000, (key) => ['PTTL', key]),
  PERSIST: pipeline(10_000, (key) => ['PERSIST', key]),
  TYPE: pipeline(20_000, (key) => ['TYPE', key]),
  PING: pipeline(30_000, () => ['PING']),
  ECHO: one('ECHO', mebibytes(8)),
  SCAN: all(
    one('SCAN', '0', 'COUNT', '1000000', 'MATCH', '*9?9*'),
    one('SCAN', '0', 'COUNT', '1000000', 'MATCH', 'nosuch*'),
    one('SET', longKey, 'x'),
    one('SCAN', '0', 'COUNT', '1000000', 'MATCH', `*${'a'.repeat(4000)}b*`),
    one('DEL', longKey),
  ),
  MSETNX: () =>
    encode(['MSETNX', ...keys(argumentsMax / 2, ':nx').flatMap((key) => [key, 'value'])]),
  MSETEX: () => {
    const pairs = keys(argumentsMax / 2 - 2, ':ex').flatMap((key) => [key, 'value']);
    return encode(['MSETEX', String(pairs.length / 2), ...pairs, 'EX', '100']);
  },
  DELEX: all(long, one('DELEX', '{t}long', 'IFEQ', mebibytes(8))),
  DIGEST: all(
    longest,
    pipeline(10, () => ['DIGEST', '{t}longest']),
  ),
  DELIFEQ: all(long, one('DELIFEQ', '{t}long', mebibytes(8))),
  INCRBYFLOAT: all(
    pipeline(100, (key) => ['INCRBYFLOAT', `${key}:f`, '1e4900']),
    pipeline(500, (key) => ['INCRBYFLOAT', `${key}:g`, `0.${'7'.repeat(5000)}`]),
  ),
  INCREX: all(
    pipeline(100, (key) => ['INCREX', `${key}:f`, 'BYFLOAT', '1e4900', 'UBOUND', '1e4901']),
    pipeline(500, (key) => ['INCREX', `${key}:g`, 'BYFLOAT', `0.${'7'.repeat(5000)}`]),
  ),
  LCS: all(
    one('SET', '{t}a', '0123456789'.repeat(815)),
    one('SET', '{t}b', '9876543210'.repeat(815)),
    pipeline(10, () => ['LCS', '{t}a', '{t}b']),
    pipeline(10, () => ['LCS', '{t}a', '{t}b', 'IDX']),
    one('SET', '{t}b', 'x'),
    one('SET', '{t}a', mebibytes(1)),
    pipeline(10, () => ['LCS', '{t}a', '{t}b']),
    pipeline(10, () => ['LCS', '{t}b', '{t}a']),
    pipeline(100, () => ['LCS', '{t}a', '{t}missing']),
  ),
  RENAME: all(
    long,
    pipeline(1000, () => ['RENAME', '{t}long', '{t}long2']),
    pipeline(10_000, (key) => ['RENAME', key, key]),
  ),
  RENAMENX: pipeline(10_000, (key) => ['RENAMENX', key, `${key}:r`]),
  COPY: all(
    long,
    pipeline(10, () => ['COPY', '{t}long', '{t}long2', 'REPLACE']),
  ),
  DUMP: all(
    longest,
    pipeline(10, () => ['DUMP', '{t}longest']),
  ),
  RESTORE: pipeline(10, () => ['RESTORE', '{t}longest', '0', longestPayload, 'REPLACE']),
  'OBJECT ENCODING': pipeline(10_000, (key) => ['OBJECT', 'ENCODING', key]),
  'OBJECT FREQ': pipeline(10_000, (key) => ['OBJECT', 'FREQ', key]),
  'OBJECT IDLETIME': pipeline(10_000, (key) => ['OBJECT', 'IDLETIME', key]),
  'OBJECT REFCOUNT': pipeline(10_000, (key) => ['OBJECT', 'REFCOUNT', key]),
  'OBJECT VERSION': pipeline(10_000, (key) => ['OBJECT', 'VERSION', key]),
  'OBJECT WATCHED': pipeline(10_000, (key) => ['OBJECT', 'WATCHED', key]),
  'MEMORY DOCTOR': pipeline(1000, () => ['MEMORY', 'DOCTOR']),
  'MEMORY MALLOC-STATS': pipeline(1000, () => ['MEMORY', 'MALLOC-STATS']),
  'MEMORY PURGE': pipeline(100, () => ['MEMORY', 'PURGE']),
  'MEMORY STATS': pipeline(200, () => ['MEMORY', 'STATS']),
  'MEMORY USAGE': pipeline(10_000, (key) => ['MEMORY', 'USAGE', key]),
  KEYS: all(one('KEYS', '*'), one('KEYS', '*9?9*')),
  RANDOMKEY: pipeline(1000, () => ['RANDOMKEY']),
  'LATENCY DOCTOR': pipeline(1000, () => ['LATENCY', 'DOCTOR']),
  'LATENCY GRAPH': pipeline(1000, () => ['LATENCY', 'GRAPH', 'command']),
  'LATENCY HISTORY': pipeline(1000, () => ['LATENCY', 'HISTORY', 'command']),
  'LATENCY LATEST': pipeline(1000, () => ['LATENCY', 'LATEST']),
  'LATENCY RESET': pipeline(1000, () => ['LATENCY', 'RESET']),
  'LATENCY HISTOGRAM': pipeline(1000, () => ['LATENCY', 'HISTOGRAM']),
  'CLUSTER MYSHARDID': pipeline(1000, () => ['CLUSTER', 'MYSHARDID']),
  'CLUSTER LINKS': pipeline(1000, () => ['CLUSTER', 'LINKS']),
  'CLUSTER REPLICAS': pipeline(1000, () => ['CLUSTER', 'REPLICAS', 'd'.repeat(40)]),
  'CLUSTER SLAVES': pipeline(1000, () => ['CLUSTER', 'SLAVES', 'd'.repeat(40)]),
  'SLOWLOG GET': pipeline(200, () => ['SLOWLOG', 'GET', '-1']),
  'SLOWLOG LEN': pipeline(1000, () => ['SLOWLOG', 'LEN']),
  'SLOWLOG RESET': pipeline(1000, () => ['SLOWLOG', 'RESET']),
  DBSIZE: pipeline(1000, () => ['DBSIZE']),
  AUTH: pipeline(5000, () => ['AUTH', 'default', 'x'.repeat(500)]),
  HELLO: pipeline(5000, () => ['HELLO']),
  RESET: pipeline(5000, () => ['RESET']),
  QUIT: pipeline(5000, () => ['QUIT']),
  SELECT: pipeline(5000, () => ['SELECT', '0']),
  MOVE: pipeline(5000, (key) => ['MOVE', key, '1']),
  SWAPDB: pipeline(5000, () => ['SWAPDB', '0', '1']),
  ...Object.fromEntries(
    [
      ...['GET-MASTER-ADDR-BY-NAME', 'GET-PRIMARY-ADDR-BY-NAME', 'MASTER', 'PRIMARY'],
      ...['REPLICAS', 'SLAVES', 'SENTINELS', 'CKQUORUM'],
    ].map((name) => [
      `SENTINEL ${name}`,
      pipeline(1000, () => ['SENTINEL', name, 'n'.repeat(1000)]),
    ]),
  ),
  'SENTINEL MASTERS': pipeline(1000, () => ['SENTINEL', 'MASTERS']),
  'SENTINEL PRIMARIES': pipeline(1000, () => ['SENTINEL', 'PRIMARIES']),
  READONLY: pipeline(5000, () => ['READONLY']),
  READWRITE: pipeline(5000, () => ['READWRITE']),
  ASKING: pipeline(5000, () => ['ASKING']),
  WAIT: pipeline(5000, () => ['WAIT', '0', '0']),
  SAVE: pipeline(5000, () => ['SAVE']),
  BGSAVE: pipeline(5000, () => ['BGSAVE', 'SCHEDULE']),
  LASTSAVE: pipeline(5000, () => ['LASTSAVE']),
  BGREWRITEAOF: pipeline(5000, () => ['BGREWRITEAOF']),
  ROLE: pipeline(5000, () => ['ROLE']),
  MONITOR: all(
    one('MONITOR'),
    pipeline(5000, (key) => ['PING', key]),
    one('RESET'),
  ),
  'MODULE LIST': pipeline(5000, () => ['MODULE', 'LIST']),
  LOLWUT: pipeline(5000, () => ['LOLWUT']),
  DEBUG: pipeline(5000, () => ['DEBUG', 'SLEEP', '0']),
  TIME: pipeline(5000, () => ['TIME']),
  INFO: pipeline(200, () => ['INFO']),
  'CLIENT ID': pipeline(5000, () => ['CLIENT', 'ID']),
  'CLIENT INFO': pipeline(2000, () => ['CLIENT', 'INFO']),
  'CLIENT LIST': pipeline(5, () => ['CLIENT', 'LIST']),
  'CLIENT GETNAME': pipeline(5000, () => ['CLIENT', 'GETNAME']),
  'CLIENT SETNAME': pipeline(5000, () => ['CLIENT', 'SETNAME', 'n'.repeat(250)]),
  'CLIENT SETINFO': pipeline(5000, () => ['CLIENT', 'SETINFO', 'lib-name', 'n'.repeat(250)]),
  'CLIENT REPLY': pipeline(5000, () => ['CLIENT', 'REPLY', 'ON']),
  'CLIENT NO-EVICT': pipeline(5000, () => ['CLIENT', 'NO-EVICT', 'ON']),
  'CLIENT CAPA': pipeline(5000, () => ['CLIENT', 'CAPA', 'redirect']),
  'CLIENT NO-TOUCH': pipeline(5000, () => ['CLIENT', 'NO-TOUCH', 'ON']),
  'CLIENT TRACKING': all(
    listen,
    one('CLIENT', 'TRACKING', 'ON', 'BCAST', ...prefixes),
    pipeline(20_000, (key) => ['SET', `${'p'.repeat(250)}${key}`, 'value']),
    one('CLIENT', 'TRACKING', 'OFF'),
    one('CLIENT', 'TRACKING', 'ON'),
    () => encode(['MGET', ...keys(argumentsMax)]),
    () => encode(['DEL', ...keys(argumentsMax, ':new')]),
    // The messages can follow the reply to the next command.
    one('CLIENT', 'TRACKING', 'OFF'),
  ),
  'CLIENT PAUSE': pipeline(500, () => ['CLIENT', 'PAUSE', '0']),
  'CLIENT UNPAUSE': pipeline(500, () => ['CLIENT', 'UNPAUSE']),
  'CLIENT CACHING': pipeline(5000, () => ['CLIENT', 'CACHING', 'YES']),
  'CLIENT TRACKINGINFO': pipeline(5000, () => ['CLIENT', 'TRACKINGINFO']),
  'CLIENT GETREDIR': pipeline(5000, () => ['CLIENT', 'GETREDIR']),
  'CLIENT UNBLOCK': pipeline(5000, () => ['CLIENT', 'UNBLOCK', '1']),
  'CLIENT KILL': one('CLIENT', 'KILL', 'TYPE', 'NORMAL'),
  'CLUSTER SLOTS': pipeline(50, () => ['CLUSTER', 'SLOTS']),
  'CLUSTER SHARDS': pipeline(50, () => ['CLUSTER', 'SHARDS']),
  'CLUSTER NODES': pipeline(50, () => ['CLUSTER', 'NODES']),
  'CLUSTER INFO': pipeline(200, () => ['CLUSTER', 'INFO']),
  'CLUSTER MYID': pipeline(5000, () => ['CLUSTER', 'MYID']),
  'CLUSTER KEYSLOT': pipeline(50, () => ['CLUSTER', 'KEYSLOT', mebibytes(1).subarray(0, 60_000)]),
  'CLUSTER COUNTKEYSINSLOT': one('CLUSTER', 'COUNTKEYSINSLOT', '15891'),
  'CLUSTER GETKEYSINSLOT': one('CLUSTER', 'GETKEYSINSLOT', '15891', '1000000'),
  'COMMAND COUNT': pipeline(5000, () => ['COMMAND', 'COUNT']),
  'COMMAND INFO': () => encode(['COMMAND', 'INFO', ...Array(1000).fill('get')]),
  'COMMAND DOCS': () => encode(['COMMAND', 'DOCS', ...Array(1000).fill('get')]),
  'COMMAND LIST': pipeline(200, () => ['COMMAND', 'LIST', 'FILTERBY', 'PATTERN', stars]),
  'COMMAND GETKEYS': () => encode(['COMMAND', 'GETKEYS', 'DEL', ...keys(1000)]),
  'COMMAND GETKEYSANDFLAGS': () => encode(['COMMAND', 'GETKEYSANDFLAGS', 'DEL', ...keys(1000)]),
  'CONFIG GET': () => encode(['CONFIG', 'GET', ...Array(1000).fill(stars)]),
  'CONFIG RESETSTAT': pipeline(1000, () => ['CONFIG', 'RESETSTAT']),
  'CONFIG SET': pipeline(5000, () => ['CONFIG', 'SET', 'maxclients', '5']),
};

/** Adds 100,000 keys, so that a repeated measurement has keys to delete. */
const refill = all(
  ...Array.from({ length: 25 }, (_, part) => () => {
    const pairs = keys(4000, `:${part}`).flatMap((key) => [key, 'value']);
    return encode(['MSET', ...pairs]);
  }),
);

/** These delete all keys, so they are measured last. */
export const finalCommands: Readonly<Record<string, () => Buffer>> = {
  FLUSHALL: all(refill, one('FLUSHALL')),
  FLUSHDB: all(refill, one('FLUSHDB')),
};

/** Commands that a node refuses, or that are refused in part because of their number. */
export const refusedExamples: ReadonlySet<string> = new Set([
  ...['CLIENT CACHING', 'CONFIG SET', 'MOVE', 'SWAPDB'],
  // The node has no volume.
  ...['SAVE', 'BGSAVE', 'BGREWRITEAOF'],
  ...['SCRIPT KILL', 'SCRIPT SHOW', 'MULTI', 'EXEC', 'EVAL', 'XGROUP'],
  // Earlier examples have deleted or renamed some of their keys.
  ...['RENAME', 'RENAMENX'],
  // It is refused after it has gathered the longest possible reply.
  'KEYS',
]);
