import { Glob } from '../../engine/glob.ts';
import { serverLimits } from '../../runtime/limits.ts';
import { matchingEntries } from '../../runtime/scan-match.ts';
import { Reply } from '../resp-reply.ts';
import {
  type Call,
  coveredShards,
  coverSplits,
  type ServerCommand,
  watchShardMoves,
} from './command.ts';
import { busyShard, ShardPatience } from './shard-patience.ts';

/**
 * KEYS: all keys of the shards that this node leads. Other commands run in between, so keys that are
 * written meanwhile may be missing.
 */
export const keys: ServerCommand = {
  name: 'KEYS',
  arity: 2,
  run: (call) => {
    const hasShardMoved = watchShardMoves(call);
    return call.services.reads.keyLists.run(
      async () => (hasShardMoved() ? call.reply.error(busyShard) : listKeys(call)),
      () => call.connection.isClosed,
    );
  },
};

async function listKeys(call: Call): Promise<void> {
  const { arguments: given, reply } = call;
  const pattern = given[1] ?? Buffer.alloc(0);
  const { patternBytesMax } = serverLimits;
  if (pattern.length > patternBytesMax) {
    return reply.error(`ERR a pattern may have at most ${patternBytesMax} bytes`);
  }
  const match = pattern.toString('latin1') === '*' ? undefined : new Glob(pattern);
  const listed = await coverSplits(call, () => listShards(call, match));
  if (typeof listed === 'string') return reply.error(listed);
  reply.array(listed.count);
  return reply.raw(listed.found.bytes());
}

/** Returns the error if there is one. */
async function listShards(
  call: Call,
  match: Glob | undefined,
): Promise<{ readonly count: number; readonly found: Reply } | string> {
  const { keysReplyBytesMax } = serverLimits;
  // The number of keys precedes them, and is known only afterwards.
  const found = new Reply(call.connection.client.protocol);
  let count = 0;
  for (const shard of coveredShards(call)) {
    if (call.connection.isClosed) break;
    const added = await listShard(call, { shard, match, found });
    if (added === undefined) return busyShard;
    count += added;
    if (found.bytes().length > keysReplyBytesMax) {
      return `ERR the matching keys have more than ${keysReplyBytesMax} bytes: use SCAN`;
    }
  }
  return { count, found };
}

interface Listing {
  readonly shard: number;
  readonly match: Glob | undefined;
  readonly found: Reply;
}

/** Adds the keys of a shard, and returns their number; undefined: the shard can't be read. */
async function listShard(
  { connection, services }: Call,
  { shard, match, found }: Listing,
): Promise<number | undefined> {
  const { engine, clock, time } = services;
  const isGone = () => connection.isClosed;
  const patience = new ShardPatience(services, shard);
  const options = {
    keysMax: serverLimits.scanKeysSlice,
    bytesMax: serverLimits.scanBytesMax,
    withValues: false,
    database: connection.client.database,
    ...(match === undefined ? {} : { match }),
  };
  let count = 0;
  let cursor = 0n;
  for (;;) {
    if (time.isOver) await time.nextTurn();
    if (isGone()) return count;
    const part = engine.scan(shard, cursor, options, clock.nowMs(), clock.monotonicMs());
    if (part.status === 'not-leader') return undefined;
    if (part.status === 'park') {
      if (!(await patience.wait())) return undefined;
      continue;
    }
    patience.renew();
    for (const { key } of await matchingEntries(part.entries, match, { time, isGone })) {
      found.bulk(key);
      count++;
    }
    cursor = part.cursor;
    const isFull = found.bytes().length > serverLimits.keysReplyBytesMax;
    if (cursor === 0n || isFull) return count;
  }
}
