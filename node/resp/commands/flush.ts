import {
  allCoveredShards,
  type Call,
  coveredShards,
  coverSplits,
  type ServerCommand,
  word,
} from './command.ts';
import { busyShard, ShardPatience } from './shard-patience.ts';

interface Removal {
  /** Undefined: all databases. */
  readonly database: number | undefined;
  /** A slice has run, so keys can be gone. */
  hasBegun: boolean;
}

/**
 * FLUSHALL and FLUSHDB. Other commands run in between: they can see a part of the keys, and keys that
 * they write can stay. The reply follows when all removals are committed.
 */
function flush(name: string): ServerCommand {
  return {
    name,
    arity: -1,
    run: async (call) => {
      const { arguments: given, reply } = call;
      const mode = word(given[1]);
      if (given.length > 2 || (given.length === 2 && mode !== 'SYNC' && mode !== 'ASYNC')) {
        return reply.error('ERR syntax error');
      }
      const { client } = call.connection;
      const database = name === 'FLUSHALL' ? undefined : client.database;
      const removal: Removal = { database, hasBegun: false };
      const problem = await coverSplits(call, () => clearShards(call, removal));
      if (problem === undefined) return reply.ok();
      return reply.error(removal.hasBegun ? describeUnfinishedFlush(problem) : problem);
    },
  };
}

export const flushAll = flush('FLUSHALL');
export const flushDatabase = flush('FLUSHDB');

/** Most errors promise that nothing was written. Returns the error of a flush that can have deleted keys. */
export function describeUnfinishedFlush(problem: string): string {
  return problem.startsWith('UNKNOWN ') ? problem : `UNKNOWN some keys may be deleted: ${problem}`;
}

/** Returns an error if some keys may be left. */
async function clearShards(call: Call, removal: Removal): Promise<string | undefined> {
  const shards = removal.database === undefined ? allCoveredShards(call) : coveredShards(call);
  for (const shard of shards) {
    const problem = await clearShard(call, shard, removal);
    if (problem !== undefined) return problem;
  }
  return undefined;
}

async function clearShard(
  { connection, services }: Call,
  shard: number,
  removal: Removal,
): Promise<string | undefined> {
  const { engine, batches, clock, time } = services;
  const { database } = removal;
  const patience = new ShardPatience(services, shard);
  let cursor = 0n;
  for (;;) {
    const part = engine.clearShard(shard, cursor, database, clock.nowMs(), clock.monotonicMs());
    if (part.status === 'not-leader') return 'TRYAGAIN This node no longer leads a shard';
    if (part.status === 'not-enough-in-sync') {
      return 'NOREPLICAS Not enough good replicas to write.';
    }
    if (part.status === 'park') {
      if (!(await patience.wait())) return busyShard;
      continue;
    }
    patience.renew();
    removal.hasBegun = true;
    connection.client.recordWrites(engine.gathered);
    const outcomes = await Promise.all(batches.promises()?.values() ?? []);
    if (outcomes.some((outcome) => outcome !== 'committed')) {
      return 'UNKNOWN the shard lost its leader: some keys may be left';
    }
    cursor = part.cursor;
    if (cursor === 0n) return undefined;
    if (time.isOver) await time.nextTurn();
  }
}
