/** Valid commands for each type, for tests that cover the whole table of commands. */

/** Makes a key of each type. */
export const makers: Readonly<Record<string, string>> = {
  string: 'SET {t}k abc',
  hash: 'HSET {t}k f abc',
  set: 'SADD {t}k abc',
  list: 'RPUSH {t}k abc',
  'sorted set': 'ZADD {t}k 1.5 abc',
  stream: 'XADD {t}k 1-1 f abc',
};

/** Arguments with which a command of one type accepts the key `{t}k`. */
export const accepted: Readonly<Record<string, readonly string[]>> = {
  string: [
    ...['GET {t}k', 'GETSET {t}k x', 'GETDEL {t}k', 'GETEX {t}k PERSIST', 'INCR {t}k'],
    ...[
      'DECR {t}k',
      'INCRBY {t}k 1',
      'DECRBY {t}k 1',
      'APPEND {t}k x',
      'STRLEN {t}k',
      'DIGEST {t}k',
    ],
    ...['GETRANGE {t}k 0 1', 'SUBSTR {t}k 0 1', 'SETRANGE {t}k 0 x', 'SETRANGE {t}k 0 '],
    ...['DELEX {t}k IFEQ x', 'DELEX {t}k IFNE abc', 'INCREX {t}k', 'INCREX {t}k BYFLOAT 1'],
    ...['DELIFEQ {t}k x', 'INCRBYFLOAT {t}k 1', 'SET {t}k x GET', 'SET {t}k x IFEQ y'],
    ...['SETBIT {t}k 1 1', 'GETBIT {t}k 1', 'BITCOUNT {t}k', 'BITPOS {t}k 1'],
    ...['BITOP NOT {t}x {t}k', 'BITOP AND {t}x {t}y {t}k', 'BITFIELD {t}k GET u8 0'],
    ...['BITFIELD {t}k SET u8 0 1', 'BITFIELD_RO {t}k GET u8 0'],
    ...['PFADD {t}k x', 'PFCOUNT {t}k', 'PFMERGE {t}x {t}k', 'PFCOUNT {t}x {t}k'],
  ],
  hash: [
    ...['HSET {t}k f 1', 'HSET {t}k f 1 g 2', 'HMSET {t}k f 1', 'HSETNX {t}k f 1', 'HGET {t}k f'],
    ...['HMGET {t}k f', 'HGETALL {t}k', 'HDEL {t}k f', 'HEXISTS {t}k f', 'HKEYS {t}k'],
    ...['HVALS {t}k', 'HLEN {t}k', 'HSTRLEN {t}k f', 'HINCRBY {t}k f 1', 'HINCRBYFLOAT {t}k f 1'],
    ...['HEXPIRE', 'HPEXPIRE', 'HEXPIREAT', 'HPEXPIREAT'].map(
      (name) => `${name} {t}k 9 FIELDS 1 f`,
    ),
    ...['HTTL', 'HPTTL', 'HEXPIRETIME', 'HPEXPIRETIME', 'HPERSIST', 'HGETEX', 'HGETDEL'].map(
      (name) => `${name} {t}k FIELDS 1 f`,
    ),
    'HSETEX {t}k FIELDS 1 f 1',
    ...['HRANDFIELD {t}k', 'HRANDFIELD {t}k 2', 'HSCAN {t}k 0'],
  ],
  set: [
    ...['SADD {t}k a', 'SADD {t}k a b', 'SREM {t}k a', 'SISMEMBER {t}k a', 'SMISMEMBER {t}k a'],
    ...['SMEMBERS {t}k', 'SCARD {t}k', 'SPOP {t}k', 'SPOP {t}k 2', 'SRANDMEMBER {t}k'],
    ...['SRANDMEMBER {t}k 2', 'SMOVE {t}k {t}x a', 'SSCAN {t}k 0', 'SUNION {t}x {t}k'],
    ...['SINTER {t}x {t}k', 'SDIFF {t}x {t}k', 'SUNIONSTORE {t}x {t}k', 'SINTERSTORE {t}x {t}k'],
    ...['SDIFFSTORE {t}x {t}k', 'SINTERCARD 2 {t}x {t}k'],
  ],
  list: [
    ...['LPUSH {t}k a', 'RPUSH {t}k a b', 'LPUSHX {t}k a', 'RPUSHX {t}k a', 'LPOP {t}k'],
    ...['LPOP {t}k 2', 'RPOP {t}k', 'LLEN {t}k', 'LRANGE {t}k 0 -1', 'LINDEX {t}k 0'],
    ...['LSET {t}k 0 x', 'LINSERT {t}k BEFORE abc x', 'LREM {t}k 0 abc', 'LTRIM {t}k 0 1'],
    ...['LPOS {t}k abc', 'LMOVE {t}k {t}x LEFT LEFT', 'RPOPLPUSH {t}k {t}x'],
    ...['LMPOP 2 {t}x {t}k LEFT', 'BLPOP {t}k 1', 'BRPOP {t}x {t}k 1'],
    ...['BLMOVE {t}k {t}x LEFT LEFT 1', 'BRPOPLPUSH {t}k {t}x 1', 'BLMPOP 1 1 {t}k LEFT'],
  ],
  'sorted set': [
    ...[
      'ZADD {t}k 1 a',
      'ZADD {t}k 1 a 2 b',
      'ZADD {t}k INCR 1 a',
      'ZINCRBY {t}k 1 a',
      'ZREM {t}k a',
    ],
    ...['ZCARD {t}k', 'ZSCORE {t}k a', 'ZMSCORE {t}k a b', 'ZRANK {t}k a', 'ZREVRANK {t}k a'],
    ...['ZCOUNT {t}k 1 2', 'ZLEXCOUNT {t}k - +', 'ZRANGE {t}k 0 1', 'ZRANGE {t}k 0 1 REV BYSCORE'],
    ...['ZRANGESTORE {t}x {t}k 0 1', 'ZREVRANGE {t}k 0 1', 'ZRANGEBYSCORE {t}k 0 1'],
    ...['ZREVRANGEBYSCORE {t}k 1 0', 'ZRANGEBYLEX {t}k - +', 'ZREVRANGEBYLEX {t}k + -'],
    ...['ZREMRANGEBYRANK {t}k 0 1', 'ZREMRANGEBYSCORE {t}k 0 1', 'ZREMRANGEBYLEX {t}k - +'],
    ...['ZUNION 2 {t}x {t}k', 'ZINTER 2 {t}x {t}k', 'ZDIFF 2 {t}x {t}k', 'ZINTERCARD 1 {t}k'],
    ...['ZUNIONSTORE {t}x 1 {t}k', 'ZINTERSTORE {t}x 1 {t}k', 'ZDIFFSTORE {t}x 1 {t}k'],
    ...['ZMPOP 2 {t}x {t}k MIN', 'BZPOPMIN {t}k 1', 'BZPOPMAX {t}x {t}k 1', 'BZMPOP 1 1 {t}k MAX'],
    ...['ZPOPMIN {t}k', 'ZPOPMAX {t}k 2', 'ZRANDMEMBER {t}k', 'ZRANDMEMBER {t}k 2', 'ZSCAN {t}k 0'],
    ...['GEOADD {t}k 1 2 a', 'GEOPOS {t}k a', 'GEOHASH {t}k a', 'GEODIST {t}k a b'],
    ...['GEORADIUS {t}k 0 0 1 m', 'GEORADIUS {t}k 0 0 1 m STORE {t}x'],
    ...['GEORADIUS_RO {t}k 0 0 1 m', 'GEORADIUSBYMEMBER {t}k a 1 m'],
    ...['GEORADIUSBYMEMBER_RO {t}k a 1 m', 'GEOSEARCH {t}k FROMMEMBER a BYRADIUS 1 m'],
    'GEOSEARCHSTORE {t}x {t}k FROMLONLAT 0 0 BYBOX 1 1 m',
  ],
  stream: [
    ...['XADD {t}k * f 1', 'XLEN {t}k', 'XRANGE {t}k - +', 'XREVRANGE {t}k + -', 'XDEL {t}k 1-1'],
    ...['XTRIM {t}k MAXLEN 0', 'XREAD STREAMS {t}x {t}k 0 0', 'XREAD BLOCK 1 STREAMS {t}k 0'],
    ...['XSETID {t}k 9', 'XDELEX {t}k IDS 1 1-1', 'XACKDEL {t}k g IDS 1 1-1'],
    ...['XGROUP CREATE {t}k g 0', 'XREADGROUP GROUP g c STREAMS {t}k >', 'XACK {t}k g 1-1'],
    ...['XPENDING {t}k g', 'XCLAIM {t}k g c 0 1-1', 'XAUTOCLAIM {t}k g c 0 0', 'XINFO STREAM {t}k'],
  ],
};
