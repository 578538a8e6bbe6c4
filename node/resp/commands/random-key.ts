import { slotOfDatabase } from '../../engine/database-functions.ts';
import { engineLimits } from '../../engine/limits.ts';
import { cellOfSlot, cursorOfCell } from '../../engine/scan-cursor.ts';
import type { CellRange } from '../../engine/shard-functions.ts';
import { type Call, coveredShards, coverSplits, type ServerCommand } from './command.ts';
import { busyShard, ShardPatience } from './shard-patience.ts';

/** Keys behind the random position, of which one is chosen. */
const sampleKeys = 16;
const hashBits = 52;

/**
 * RANDOMKEY: a key of a shard that this node leads. As in Redis, some keys are more likely than others.
 */
export const randomKey: ServerCommand = {
  name: 'RANDOMKEY',
  arity: 1,
  run: async (call) => {
    const { reply } = call;
    const key = await coverSplits(call, () => searchShards(call));
    if (key === 'busy') return reply.error(busyShard);
    return key === undefined ? reply.null() : reply.bulk(key);
  },
};

/** All keys of a shard can have expired, so the database is only empty if no shard has one. */
async function searchShards(call: Call): ReturnType<typeof findKey> {
  const { engine, time } = call.services;
  const { database } = call.connection.client;
  let shards = coveredShards(call);
  for (;;) {
    const shard = randomShard(call, shards);
    if (shard === undefined) return undefined;
    const cell = randomCell(engine.cellsOf(shard), database);
    const start = cursorOfCell(cell) + BigInt(Math.floor(Math.random() * 2 ** hashBits));
    const place = { shard, database };
    const key = (await findKey(call, place, start)) ?? (await findKey(call, place, 0n));
    if (key !== undefined) return key;
    shards = shards.filter((one) => one !== shard);
    if (time.isOver) await time.nextTurn();
  }
}

function randomCell({ first, end }: CellRange, database: number): number {
  if (database !== 0) return cellOfSlot(slotOfDatabase(database));
  return first + Math.floor(Math.random() * (end - first));
}

/** Chooses a shard by its number of keys. All keys of another database than 0 are in one. */
function randomShard(call: Call, shards: readonly number[]): number | undefined {
  const { engine } = call.services;
  if (call.connection.client.database !== 0) return shards[0];
  const foreignKeys = new Map<number, number>();
  for (let database = 1; database < engineLimits.databases; database++) {
    const shard = engine.shardOfSlot(slotOfDatabase(database));
    foreignKeys.set(
      shard,
      (foreignKeys.get(shard) ?? 0) + engine.databaseStatistics(database).keys,
    );
  }
  const counts = shards.map((shard) => ({
    shard,
    keys: engine.shardStatistics(shard).keys - (foreignKeys.get(shard) ?? 0),
  }));
  let left = Math.random() * counts.reduce((sum, { keys }) => sum + keys, 0);
  const chosen = counts.find(({ keys }) => {
    left -= keys;
    return left < 0;
  });
  return chosen?.shard;
}

async function findKey(
  { connection, services }: Call,
  { shard, database }: { readonly shard: number; readonly database: number },
  start: bigint,
): Promise<Uint8Array | 'busy' | undefined> {
  const { engine, clock, time } = services;
  const patience = new ShardPatience(services, shard);
  const options = { keysMax: sampleKeys, bytesMax: 65_536, withValues: false, database };
  let cursor = start;
  for (;;) {
    if (connection.isClosed) return 'busy';
    const part = engine.scan(shard, cursor, options, clock.nowMs(), clock.monotonicMs());
    if (part.status === 'not-leader') return 'busy';
    if (part.status === 'park') {
      if (!(await patience.wait())) return 'busy';
      continue;
    }
    patience.renew();
    const { entries } = part;
    if (entries.length > 0) return entries[Math.floor(Math.random() * entries.length)]?.key;
    cursor = part.cursor;
    if (cursor === 0n) return undefined;
    if (time.isOver) await time.nextTurn();
  }
}
