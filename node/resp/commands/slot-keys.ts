import { slotInDatabase } from '../../engine/database-functions.ts';
import { cellOfCursor, cellOfSlot, cursorOfCell } from '../../engine/scan-cursor.ts';
import { serverLimits } from '../../runtime/limits.ts';
import type { Call } from './command.ts';
import { ShardPatience } from './shard-patience.ts';

/**
 * Calls `take` with each key of a slot and a database until it returns false. The engine keeps the keys of 16
 * slots together, in a cell. So this scans one cell, in one slice for each event-loop turn, and
 * other commands run in between. Finds no keys if this node does not lead the slot. Returns false if
 * the shard was busy for too long or has moved meanwhile, or the connection has closed.
 */
export async function keysInSlot(
  { connection, services }: Call,
  slot: number,
  take: (key: Uint8Array) => boolean,
): Promise<boolean> {
  const { engine, clock, time } = services;
  const { database } = connection.client;
  let shard = engine.shardOfSlot(slot);
  if (engine.serving(shard).role === 'elsewhere') return true;
  let patience = new ShardPatience(services, shard);
  const options = {
    keysMax: serverLimits.countKeysSlice,
    bytesMax: serverLimits.scanBytesMax,
    withValues: false,
    database,
  };
  const cell = cellOfSlot(slot);
  let cursor = cursorOfCell(cell);
  let done = false;
  while (!done) {
    if (time.isOver) await time.nextTurn();
    if (connection.isClosed) return false;
    const part = engine.scan(shard, cursor, options, clock.nowMs(), clock.monotonicMs());
    if (engine.shardOfSlot(slot) !== shard) {
      // The shard has split. The cursor is also valid in the new one.
      shard = engine.shardOfSlot(slot);
      patience = new ShardPatience(services, shard);
      continue;
    }
    if (part.status === 'not-leader') return false;
    if (part.status === 'park') {
      if (!(await patience.wait())) return false;
    } else {
      patience.renew();
      for (const { key } of part.entries) {
        if (slotInDatabase(key, database) === slot && !take(key)) {
          return true;
        }
      }
      cursor = part.cursor;
      done = cellOfCursor(cursor) !== cell || cursor === 0n;
    }
  }
  return true;
}
