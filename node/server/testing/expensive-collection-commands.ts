/** The most expensive known arguments for the commands on collections: many elements, and the longest collections. */
import { engineLimits } from '../../engine/limits.ts';
import { encode } from './raw-client.ts';

type Words = readonly string[];

/** A part of an example. Only its commands are measured. */
export interface Stage {
  /** Creates the collections. Stages with the same function need the same collections. */
  readonly fill?: () => Buffer;
  readonly commands: () => Buffer;
}

const argumentsMax = engineLimits.commandArgumentsMax - 1;
const names = (count: number, prefix: string): string[] =>
  Array.from({ length: count }, (_, index) => `${prefix}${(index * 7919) % 1_000_003}`);

const one = (...words: Words): Buffer => encode(words);
const repeat = (count: number, ...words: Words): Buffer => {
  const command = encode(words);
  return Buffer.concat(Array.from({ length: count }, () => command));
};

/** Returns a builder of examples that need the collections of `makeFill`. */
function onFilled(makeFill: () => Buffer): (...commands: readonly Buffer[]) => Stage[] {
  let bytes: Buffer | undefined;
  const fill = (): Buffer => {
    bytes ??= makeFill();
    return bytes;
  };
  return (...commands) => [{ fill, commands: () => Buffer.concat(commands) }];
}

/** For the commands that fill collections: first measures how they replace the full ones. */
const withFilling = (stages: readonly Stage[]): Stage[] =>
  stages.flatMap((stage) => [{ ...stage, commands: stage.fill ?? stage.commands }, stage]);

/** Makes the longest hash that one command can return. Each command adds as many fields as possible. */
const fullHash = (): Buffer =>
  Buffer.concat([
    one('DEL', '{t}hash'),
    ...Array.from({ length: 8 }, (_, part) => {
      const fields = names((argumentsMax - 1) >> 1, `${part}f`);
      return one('HSET', '{t}hash', ...fields.flatMap((field) => [field, '12345']));
    }),
  ]);

/** Fills sets. Numbers are the shortest members, so the sets have the most of them. */
const fullSet = (key: string, members: number): Buffer => {
  const all = Array.from({ length: members }, (_, index) => String((index * 7919) % 1_000_003));
  const parts: Buffer[] = [one('DEL', key)];
  while (all.length > 0) parts.push(one('SADD', key, ...all.splice(0, argumentsMax - 1)));
  return Buffer.concat(parts);
};
const bothSets = (): Buffer => {
  const members = engineLimits.setOperationElementsMax / 2;
  return Buffer.concat([fullSet('{t}set', members), fullSet('{t}set2', members)]);
};

/** Fills a list with the shortest elements, so that it has the most of them. */
const fullList = (parts = 15): Buffer =>
  Buffer.concat([
    one('DEL', '{t}list'),
    repeat(parts, 'RPUSH', '{t}list', ...Array.from({ length: argumentsMax - 1 }, () => 'x')),
  ]);

const onList = onFilled(fullList);
/** The longest list that one command can return. */
const onListedList = onFilled(() => fullList(8));
/** Fills a sorted set to its limit. Most of its scores have many digits. */
const fullSortedSet = (parts = 14): Buffer =>
  Buffer.concat([
    one('DEL', '{t}zset'),
    ...Array.from({ length: parts }, (_, part) => {
      const members = names((argumentsMax - 1) >> 1, `${part}`);
      const pairs = members.flatMap((member, index) => [`${(index + 0.1) / 7}e-200`, member]);
      return one('ZADD', '{t}zset', ...pairs);
    }),
  ]);

const onHash = onFilled(fullHash);
/** Most of these fields are far apart in memory. An even number is left for pairs of fields and values. */
const some = ['0f', '1f'].flatMap((prefix) => names((argumentsMax >> 1) - 4, prefix));
const onExpiringHash = onFilled(() =>
  Buffer.concat([
    fullHash(),
    one('HEXPIRE', '{t}hash', '9999', 'FIELDS', `${some.length}`, ...some),
  ]),
);
const onSet = onFilled(() => fullSet('{t}set', 200_000));
/** The longest set that one command can return. */
const onListedSet = onFilled(() => fullSet('{t}set2', engineLimits.listedElementsMax));
const onSets = onFilled(bothSets);
/** Sorts as many elements as possible, and reads as many other keys as possible. */
const sorted = (name: string) => {
  const { sortedElementsMax, sortedLookupsMax } = engineLimits;
  const commands = Buffer.concat([
    repeat(5, name, '{t}set'),
    repeat(5, name, '{t}set', 'ALPHA'),
    repeat(5, name, '{t}set2', 'BY', '{t}*', 'ALPHA'),
    repeat(5, name, '{t}set2', 'GET', '{t}*'),
  ]);
  return onFilled(() =>
    Buffer.concat([fullSet('{t}set', sortedElementsMax), fullSet('{t}set2', sortedLookupsMax)]),
  )(commands);
};
const onSortedSet = onFilled(fullSortedSet);
/** The longest sorted set that one command can return. */
const onListedSortedSet = onFilled(() => fullSortedSet(8));
/** A sorted set that is as long as ZUNION and its relatives accept. */
const onShortSortedSet = onFilled(() => fullSortedSet(4));
/** Adds the most look-ups in a long sorted set to an example. `words` are in front of the number of keys. */
const withLookups = (example: readonly Stage[], ...words: Words) => {
  const { scoreOperationElementsMax, scoreLookupElements } = engineLimits;
  const count = Math.floor(scoreOperationElementsMax / (1 + scoreLookupElements));
  const lookups = onSortedSet(
    one('DEL', '{t}few'),
    // All these members are in the result.
    one('SADD', '{t}few', ...names(count, words[0]?.startsWith('ZDIFF') ? 'absent' : '0')),
    repeat(5, ...words, '2', '{t}few', '{t}zset'),
  );
  return [...example, ...lookups];
};
/** Fills a sorted set with places in an area of about 90 by 110 kilometres. */
const fullPlaces = (): Buffer =>
  Buffer.concat([
    one('DEL', '{t}places'),
    ...Array.from({ length: 16 }, (_, part) => {
      const members = names(Math.floor((argumentsMax - 1) / 3), `${part}f`);
      const places = members.flatMap((member, index) => {
        const number = part * 3000 + index;
        return [`${13 + ((number * 0.618034) % 1)}`, `${38 + ((number * 0.754878) % 1)}`, member];
      });
      return one('GEOADD', '{t}places', ...places);
    }),
  ]);
const onPlaces = onFilled(fullPlaces);
const placesCenter = ['13.5', '38.5'];
/** A circle with nearly as many members as a search can find. */
const fullCircle = ['23.5', 'km'];
const inFullCircle = ['FROMLONLAT', ...placesCenter, 'BYRADIUS', ...fullCircle];
const placeDetails = ['WITHDIST', 'WITHCOORD', 'WITHHASH', 'DESC'];
/** Fills a stream to its limit, with the shortest entries. */
const fullStream = (): Buffer =>
  Buffer.concat([
    one('DEL', '{t}stream'),
    ...Array.from({ length: 12 }, (_, part) =>
      one('XADD', '{t}stream', `${part + 1}-1`, ...names(argumentsMax - 4, `${part}f`)),
    ),
    repeat(2000, 'XADD', '{t}stream', '*', 'a', ''),
  ]);
const manyIds = Array.from({ length: argumentsMax - 3 }, (_, index) => `${index + 1}`);
/** Fills a group with entries that are not acknowledged. */
const fullGroup = (): Buffer =>
  Buffer.concat([
    one('DEL', '{t}stream'),
    ...manyIds.map((id) => one('XADD', '{t}stream', id, 'a', '')),
    one('XGROUP', 'CREATE', '{t}stream', 'g', '0'),
    one('XREADGROUP', 'GROUP', 'g', 'c', 'STREAMS', '{t}stream', '>'),
  ]);
const countedIds = ['IDS', `${manyIds.length - 2}`, ...manyIds.slice(2)];
/** Adds groups in which the same entries are pending, until all groups have nearly the most bytes. */
const manyGroups = (): Buffer =>
  Buffer.concat(
    names(200, 'h').flatMap((group) => [
      one('XGROUP', 'CREATE', '{t}stream', group, '0'),
      one('XREADGROUP', 'GROUP', group, 'c', 'COUNT', '100', 'STREAMS', '{t}stream', '>'),
    ]),
  );
const onGroup = onFilled(fullGroup);
const onStream = onFilled(fullStream);
const many = names(argumentsMax - 1, '3f');

export const expensiveCollectionCommands: Readonly<Record<string, readonly Stage[]>> = {
  HSET: withFilling(onHash(repeat(20, 'HSET', '{t}hash', 'x', '1'))),
  HMSET: onHash(repeat(20, 'HMSET', '{t}hash', ...many.slice(1))),
  HSETNX: onHash(repeat(20, 'HSETNX', '{t}hash', 'y', '1')),
  HGET: onHash(repeat(200, 'HGET', '{t}hash', 'nosuch')),
  HMGET: onHash(repeat(10, 'HMGET', '{t}hash', ...many)),
  HGETALL: onHash(repeat(10, 'HGETALL', '{t}hash')),
  HDEL: onHash(one('HDEL', '{t}hash', ...many), repeat(20, 'HDEL', '{t}hash', 'nosuch')),
  HEXISTS: onHash(repeat(200, 'HEXISTS', '{t}hash', 'nosuch')),
  HKEYS: onHash(repeat(10, 'HKEYS', '{t}hash')),
  HVALS: onHash(repeat(10, 'HVALS', '{t}hash')),
  HLEN: onHash(repeat(200, 'HLEN', '{t}hash')),
  HSTRLEN: onHash(repeat(200, 'HSTRLEN', '{t}hash', 'nosuch')),
  HINCRBY: onHash(repeat(20, 'HINCRBY', '{t}hash', 'n', '1')),
  HINCRBYFLOAT: onHash(repeat(20, 'HINCRBYFLOAT', '{t}hash', 'n', '1e4900')),
  HRANDFIELD: onHash(
    repeat(5, 'HRANDFIELD', '{t}hash', String(-engineLimits.randomElementsMax), 'WITHVALUES'),
    repeat(5, 'HRANDFIELD', '{t}hash', '100000', 'WITHVALUES'),
  ),
  HSCAN: onHash(
    repeat(5, 'HSCAN', '{t}hash', '0', 'COUNT', '1000000'),
    repeat(5, 'HSCAN', '{t}hash', '0', 'COUNT', '1000000', 'MATCH', '*1*2*3*4*5*6*7*'),
    repeat(50, 'HSCAN', '{t}hash', '5'),
  ),
  ...Object.fromEntries(
    ['HEXPIRE', 'HPEXPIRE', 'HEXPIREAT', 'HPEXPIREAT'].map((name) => [
      name,
      onHash(one(name, '{t}hash', '9999999999', 'FIELDS', `${some.length}`, ...some)),
    ]),
  ),
  ...Object.fromEntries(
    ['HTTL', 'HPTTL', 'HEXPIRETIME', 'HPEXPIRETIME', 'HPERSIST', 'HGETDEL'].map((name) => [
      name,
      onExpiringHash(repeat(5, name, '{t}hash', 'FIELDS', `${some.length}`, ...some)),
    ]),
  ),
  HGETEX: onHash(repeat(5, 'HGETEX', '{t}hash', 'EX', '99', 'FIELDS', `${some.length}`, ...some)),
  HSETEX: onExpiringHash(
    one('HSETEX', '{t}hash', 'EX', '99', 'FIELDS', `${some.length / 2}`, ...some),
    one('HSETEX', '{t}hash', 'FXX', 'FIELDS', `${some.length / 2}`, ...some),
  ),
  SADD: withFilling(
    onSet(repeat(20, 'SADD', '{t}set', 'x'), repeat(10, 'SADD', '{t}set', ...many)),
  ),
  SREM: onSet(repeat(20, 'SREM', '{t}set', ...many)),
  SISMEMBER: onSet(repeat(200, 'SISMEMBER', '{t}set', 'nosuch')),
  SMISMEMBER: onSet(repeat(10, 'SMISMEMBER', '{t}set', ...many)),
  SMEMBERS: onSet(repeat(10, 'SMEMBERS', '{t}set')),
  SCARD: onSet(repeat(200, 'SCARD', '{t}set')),
  SPOP: [
    ...onSet(repeat(20, 'SPOP', '{t}set')),
    ...onListedSet(repeat(3, 'SPOP', '{t}set2', '30000')),
  ],
  SRANDMEMBER: [
    ...onSet(
      repeat(20, 'SRANDMEMBER', '{t}set'),
      repeat(5, 'SRANDMEMBER', '{t}set', String(-engineLimits.randomLookupsMax)),
    ),
    ...onListedSet(
      repeat(5, 'SRANDMEMBER', '{t}set2', String(-engineLimits.randomElementsMax)),
      repeat(5, 'SRANDMEMBER', '{t}set2', '100000'),
    ),
  ],
  SMOVE: onSets(one('SMOVE', '{t}set', '{t}set2', '7919'), one('SMOVE', '{t}set', '{t}x', '7919')),
  SSCAN: onSet(
    repeat(5, 'SSCAN', '{t}set', '0', 'COUNT', '1000000'),
    repeat(50, 'SSCAN', '{t}set', '5'),
  ),
  SUNION: onSets(repeat(5, 'SUNION', '{t}set', '{t}set2')),
  SINTER: onSets(repeat(5, 'SINTER', '{t}set', '{t}set2')),
  SDIFF: onSets(repeat(5, 'SDIFF', '{t}set', '{t}set2')),
  SUNIONSTORE: onSets(repeat(5, 'SUNIONSTORE', '{t}x', '{t}set', '{t}set2')),
  SINTERSTORE: onSets(repeat(5, 'SINTERSTORE', '{t}x', '{t}set', '{t}set2')),
  SDIFFSTORE: onSets(repeat(5, 'SDIFFSTORE', '{t}x', '{t}set', '{t}set2')),
  SORT: sorted('SORT'),
  SORT_RO: sorted('SORT_RO'),
  SINTERCARD: onSets(repeat(5, 'SINTERCARD', '2', '{t}set', '{t}set2')),
  LPUSH: onList(repeat(20, 'LPUSH', '{t}list', 'x'), one('LPUSH', '{t}list', ...many)),
  RPUSH: withFilling(onList(repeat(20, 'RPUSH', '{t}list', 'x'), one('RPUSH', '{t}list', ...many))),
  LPUSHX: onList(repeat(20, 'LPUSHX', '{t}list', 'x')),
  RPUSHX: onList(repeat(20, 'RPUSHX', '{t}list', 'x')),
  LPOP: onListedList(repeat(20, 'LPOP', '{t}list'), repeat(4, 'LPOP', '{t}list', '100000')),
  RPOP: onListedList(repeat(20, 'RPOP', '{t}list'), repeat(4, 'RPOP', '{t}list', '100000')),
  LLEN: onList(repeat(200, 'LLEN', '{t}list')),
  LRANGE: onListedList(repeat(10, 'LRANGE', '{t}list', '0', '-1')),
  LINDEX: onList(repeat(100, 'LINDEX', '{t}list', '-1')),
  LSET: onList(repeat(20, 'LSET', '{t}list', '-1', 'y')),
  LINSERT: onList(repeat(20, 'LINSERT', '{t}list', 'AFTER', 'x', 'y')),
  LREM: onList(repeat(20, 'LREM', '{t}list', '-1', 'x'), one('LREM', '{t}list', '0', 'x')),
  LTRIM: onList(repeat(20, 'LTRIM', '{t}list', '0', '-2')),
  LPOS: onList(
    repeat(10, 'LPOS', '{t}list', 'nosuch'),
    repeat(5, 'LPOS', '{t}list', 'x', 'RANK', '-1', 'COUNT', '0'),
  ),
  LMOVE: onList(
    repeat(20, 'LMOVE', '{t}list', '{t}list', 'RIGHT', 'LEFT'),
    repeat(20, 'LMOVE', '{t}list', '{t}x', 'RIGHT', 'LEFT'),
  ),
  RPOPLPUSH: onList(repeat(20, 'RPOPLPUSH', '{t}list', '{t}list')),
  BLPOP: onList(repeat(20, 'BLPOP', '{t}list', '0')),
  BRPOP: onList(repeat(20, 'BRPOP', '{t}list', '0')),
  BLMOVE: onList(repeat(20, 'BLMOVE', '{t}list', '{t}list', 'RIGHT', 'LEFT', '0')),
  BRPOPLPUSH: onList(repeat(20, 'BRPOPLPUSH', '{t}list', '{t}list', '0')),
  BLMPOP: onList(repeat(4, 'BLMPOP', '0', '1', '{t}list', 'RIGHT', 'COUNT', '15000')),
  LMPOP: onListedList(repeat(4, 'LMPOP', '1', '{t}list', 'RIGHT', 'COUNT', '100000')),
  ZADD: withFilling(
    onSortedSet(
      repeat(20, 'ZADD', '{t}zset', '1', 'x', '2', 'y'),
      repeat(
        20,
        'ZADD',
        '{t}zset',
        ...many.slice(0, 8000).flatMap((name, index) => (index % 2 ? [name] : [String(index)])),
      ),
    ),
  ),
  ZINCRBY: onSortedSet(repeat(20, 'ZINCRBY', '{t}zset', '0.1', 'x')),
  ZREM: onSortedSet(repeat(20, 'ZREM', '{t}zset', ...many)),
  ZCARD: onSortedSet(repeat(200, 'ZCARD', '{t}zset')),
  ZSCORE: onSortedSet(repeat(200, 'ZSCORE', '{t}zset', 'nosuch')),
  ZMSCORE: onSortedSet(repeat(10, 'ZMSCORE', '{t}zset', ...names(argumentsMax - 1, '3'))),
  ZRANK: onSortedSet(repeat(100, 'ZRANK', '{t}zset', 'nosuch')),
  ZREVRANK: onSortedSet(repeat(100, 'ZREVRANK', '{t}zset', 'nosuch')),
  ZCOUNT: onSortedSet(repeat(100, 'ZCOUNT', '{t}zset', '-inf', '+inf')),
  ZLEXCOUNT: onSortedSet(repeat(50, 'ZLEXCOUNT', '{t}zset', '[0', '+')),
  ZRANGE: onListedSortedSet(repeat(5, 'ZRANGE', '{t}zset', '0', '-1', 'REV', 'WITHSCORES')),
  ZRANGESTORE: onListedSortedSet(repeat(10, 'ZRANGESTORE', '{t}x', '{t}zset', '0', '-1')),
  ZREVRANGE: onListedSortedSet(repeat(5, 'ZREVRANGE', '{t}zset', '0', '-1', 'WITHSCORES')),
  ZRANGEBYSCORE: onListedSortedSet(repeat(5, 'ZRANGEBYSCORE', '{t}zset', '0', '1', 'WITHSCORES')),
  ZREVRANGEBYSCORE: onListedSortedSet(
    repeat(5, 'ZREVRANGEBYSCORE', '{t}zset', '1', '0', 'WITHSCORES'),
  ),
  ZRANGEBYLEX: onListedSortedSet(repeat(5, 'ZRANGEBYLEX', '{t}zset', '[0', '+')),
  ZREVRANGEBYLEX: onListedSortedSet(repeat(5, 'ZREVRANGEBYLEX', '{t}zset', '+', '[0')),
  ZREMRANGEBYRANK: onSortedSet(repeat(20, 'ZREMRANGEBYRANK', '{t}zset', '1', '1')),
  ZREMRANGEBYSCORE: onSortedSet(repeat(5, 'ZREMRANGEBYSCORE', '{t}zset', '-inf', '+inf')),
  ZREMRANGEBYLEX: onSortedSet(repeat(5, 'ZREMRANGEBYLEX', '{t}zset', '[5', '+')),
  ZPOPMIN: onSortedSet(repeat(20, 'ZPOPMIN', '{t}zset'), repeat(2, 'ZPOPMIN', '{t}zset', '20000')),
  ZPOPMAX: onSortedSet(repeat(20, 'ZPOPMAX', '{t}zset'), repeat(2, 'ZPOPMAX', '{t}zset', '20000')),
  ZUNION: onShortSortedSet(repeat(2, 'ZUNION', '1', '{t}zset', 'WEIGHTS', '-3', 'WITHSCORES')),
  ZINTER: withLookups(
    onShortSortedSet(repeat(2, 'ZINTER', '1', '{t}zset', 'WEIGHTS', '-3', 'WITHSCORES')),
    'ZINTER',
  ),
  ZDIFF: withLookups(onShortSortedSet(repeat(2, 'ZDIFF', '1', '{t}zset', 'WITHSCORES')), 'ZDIFF'),
  ZINTERCARD: withLookups(onShortSortedSet(repeat(2, 'ZINTERCARD', '1', '{t}zset')), 'ZINTERCARD'),
  ZUNIONSTORE: onShortSortedSet(repeat(2, 'ZUNIONSTORE', '{t}x', '1', '{t}zset', 'WEIGHTS', '-3')),
  ZINTERSTORE: withLookups(
    onShortSortedSet(repeat(2, 'ZINTERSTORE', '{t}x', '1', '{t}zset', 'WEIGHTS', '-3')),
    'ZINTERSTORE',
    '{t}x',
  ),
  ZDIFFSTORE: withLookups(
    onShortSortedSet(repeat(2, 'ZDIFFSTORE', '{t}x', '1', '{t}zset')),
    'ZDIFFSTORE',
    '{t}x',
  ),
  ZMPOP: onSortedSet(repeat(2, 'ZMPOP', '1', '{t}zset', 'MAX', 'COUNT', '20000')),
  BZPOPMIN: onSortedSet(repeat(20, 'BZPOPMIN', '{t}zset', '0')),
  BZPOPMAX: onSortedSet(repeat(20, 'BZPOPMAX', '{t}zset', '0')),
  BZMPOP: onSortedSet(repeat(2, 'BZMPOP', '0', '1', '{t}zset', 'MIN', 'COUNT', '20000')),
  ZRANDMEMBER: onListedSortedSet(
    repeat(5, 'ZRANDMEMBER', '{t}zset', String(-engineLimits.randomElementsMax), 'WITHSCORES'),
    repeat(5, 'ZRANDMEMBER', '{t}zset', '100000', 'WITHSCORES'),
  ),
  ZSCAN: onSortedSet(repeat(5, 'ZSCAN', '{t}zset', '0', 'COUNT', '1000000')),
  GEOADD: withFilling(onPlaces(repeat(20, 'GEOADD', '{t}places', '1', '2', 'x'))),
  GEODIST: onPlaces(repeat(200, 'GEODIST', '{t}places', '0f0', '1f0')),
  GEOHASH: onPlaces(repeat(5, 'GEOHASH', '{t}places', ...many)),
  GEOPOS: onPlaces(repeat(5, 'GEOPOS', '{t}places', ...many)),
  GEOSEARCH: onPlaces(
    repeat(5, 'GEOSEARCH', '{t}places', ...inFullCircle, ...placeDetails),
    repeat(5, 'GEOSEARCH', '{t}places', ...inFullCircle, 'COUNT', '4096'),
    repeat(5, 'GEOSEARCH', '{t}places', 'FROMMEMBER', '0f0', 'BYBOX', '40', '40', 'km', 'ASC'),
  ),
  GEOSEARCHSTORE: onPlaces(
    repeat(2, 'GEOSEARCHSTORE', '{t}x', '{t}places', ...inFullCircle, 'STOREDIST'),
  ),
  GEORADIUS: onPlaces(
    repeat(5, 'GEORADIUS', '{t}places', ...placesCenter, ...fullCircle, ...placeDetails),
    repeat(2, 'GEORADIUS', '{t}places', ...placesCenter, ...fullCircle, 'STORE', '{t}x'),
  ),
  GEORADIUS_RO: onPlaces(repeat(5, 'GEORADIUS_RO', '{t}places', ...placesCenter, ...fullCircle)),
  GEORADIUSBYMEMBER: onPlaces(
    repeat(5, 'GEORADIUSBYMEMBER', '{t}places', '0f0', '20', 'km', ...placeDetails),
  ),
  GEORADIUSBYMEMBER_RO: onPlaces(
    repeat(5, 'GEORADIUSBYMEMBER_RO', '{t}places', '0f0', '20', 'km', ...placeDetails),
  ),
  XADD: withFilling(
    onStream(
      repeat(20, 'XADD', '{t}stream', '*', 'a', 'b'),
      repeat(5, 'XADD', '{t}stream', 'MAXLEN', '5', '*', 'a', 'b'),
    ),
  ),
  XLEN: onStream(repeat(200, 'XLEN', '{t}stream')),
  XRANGE: onStream(
    repeat(5, 'XRANGE', '{t}stream', '-', '+', 'COUNT', '7'),
    repeat(5, 'XRANGE', '{t}stream', '13', '+'),
  ),
  XREVRANGE: onStream(repeat(5, 'XREVRANGE', '{t}stream', '+', '13')),
  XDEL: onStream(
    one('XDEL', '{t}stream', ...Array.from({ length: argumentsMax - 1 }, (_, id) => `${id}`)),
  ),
  XTRIM: onStream(repeat(5, 'XTRIM', '{t}stream', 'MINID', '2')),
  XREAD: onStream(
    repeat(5, 'XREAD', 'STREAMS', '{t}stream', '0'),
    one(
      'XREAD',
      'STREAMS',
      ...Array.from({ length: 8000 }, (_, index) => (index < 4000 ? '{t}stream' : '13')),
    ),
  ),
  XGROUP: onGroup(
    repeat(20, 'XGROUP', 'CREATE', '{t}stream', 'h', '0'),
    repeat(5, 'XGROUP', 'DELCONSUMER', '{t}stream', 'g', 'c'),
  ),
  XREADGROUP: withFilling(
    onGroup(
      repeat(20, 'XREADGROUP', 'GROUP', 'g', 'c', 'STREAMS', '{t}stream', '0'),
      repeat(20, 'XREADGROUP', 'GROUP', 'g', 'd', 'COUNT', '1', 'STREAMS', '{t}stream', '>'),
    ),
  ),
  XACK: onGroup(
    one('XACK', '{t}stream', 'g', ...manyIds),
    repeat(20, 'XACK', '{t}stream', 'g', '1'),
  ),
  XDELEX: onGroup(
    manyGroups(),
    one('XDELEX', '{t}stream', 'ACKED', ...countedIds),
    one('XDELEX', '{t}stream', 'DELREF', ...countedIds),
  ),
  XACKDEL: onGroup(manyGroups(), one('XACKDEL', '{t}stream', 'g', 'DELREF', ...countedIds)),
  XPENDING: onGroup(
    repeat(20, 'XPENDING', '{t}stream', 'g'),
    repeat(5, 'XPENDING', '{t}stream', 'g', '-', '+', '100000'),
  ),
  XCLAIM: onGroup(
    one('XCLAIM', '{t}stream', 'g', 'd', '0', ...manyIds.slice(4), 'FORCE'),
    one('XCLAIM', '{t}stream', 'g', 'd', '0', ...manyIds.slice(4), 'JUSTID'),
  ),
  XAUTOCLAIM: onGroup(repeat(5, 'XAUTOCLAIM', '{t}stream', 'g', 'd', '0', '0', 'COUNT', '100000')),
  XINFO: onGroup(
    repeat(5, 'XINFO', 'STREAM', '{t}stream', 'FULL', 'COUNT', '0'),
    repeat(5, 'XINFO', 'STREAM', '{t}stream', 'FULL', 'COUNT', '8000'),
    repeat(20, 'XINFO', 'CONSUMERS', '{t}stream', 'g'),
  ),
  XSETID: onStream(repeat(5, 'XSETID', '{t}stream', '99999999999999')),
};
