/**
 * If somebody gives up the move of a slot, its target keeps the keys that have arrived. Clients can't see them.
 * In r_db, they would replace the real keys of the slot's owner, or mix with their elements.
 */
import { slotCount } from '@r-db/proto/limits.ts';
import { keyToSlot, type SlotRange } from '@r-db/proto/slots.ts';
import { RdbError } from '../rdb-error.ts';
import type { RedisConnection } from '../redis/redis-connection.ts';
import { ReplyError } from '../redis/reply-parser.ts';
import { propertyIn } from './source-keys.ts';

/**
 * Rejects with INVALID if this master has keys in the slots of other masters. Call it before the import changes
 * the cluster. If the master refuses to count its keys, only `createSlotCheck` finds them.
 */
export async function requireEmptySlots(
  source: RedisConnection,
  foreignSlots: readonly SlotRange[],
): Promise<void> {
  const slots = foreignSlots.flatMap(({ firstSlot, lastSlot }) =>
    Array.from({ length: lastSlot - firstSlot + 1 }, (_, index) => firstSlot + index),
  );
  const countKeys = (slot: number) => source.call('CLUSTER', 'COUNTKEYSINSLOT', slot);
  try {
    // A cluster of r_db can't have such keys, and it would need seconds for the questions.
    if (propertyIn(await source.call('INFO', 'r_db'), 'rdb_version') !== undefined) return;
    // Otherwise the source would count and log thousands of refusals.
    await countKeys(0);
    const keyspace = String(await source.call('INFO', 'keyspace'));
    // A cluster of Valkey 9 can have several databases, and it only counts the keys of the selected one.
    for (const [, database = ''] of keyspace.matchAll(/^db(\d+):/gm)) {
      await source.call('SELECT', database);
      const counts = await Promise.all(slots.map(countKeys));
      const slot = slots.find((_, index) => Number(counts[index]) > 0);
      if (slot === undefined) continue;
      throw new RdbError(
        'INVALID',
        `${source.name} has keys of database ${database} in the slot ${slot} of another master, so values could be wrong: finish the move of this slot or delete its keys there, and import again`,
      );
    }
  } catch (error) {
    if (!(error instanceof ReplyError)) throw error;
  }
}

/** Throws INVALID if the key belongs to another master than the one that has sent it. */
export type RequireOwnKey = (key: Buffer) => void;

/** `foreignSlots`: the slots of all other masters. `name` names this master in errors. */
export function createSlotCheck(name: string, foreignSlots: readonly SlotRange[]): RequireOwnKey {
  if (foreignSlots.length === 0) return () => undefined;
  const isForeign = new Uint8Array(slotCount);
  for (const { firstSlot, lastSlot } of foreignSlots) isForeign.fill(1, firstSlot, lastSlot + 1);
  return (key) => {
    const slot = keyToSlot(key);
    if (isForeign[slot] === 0) return;
    // An empty slot can have moved here unnoticed. Then its keys are real, and nobody must delete them.
    throw new RdbError(
      'INVALID',
      `${name} has a key in the slot ${slot}, which another master owned when the import began, so values can be wrong: check its owner in CLUSTER NODES, and import again with --flush, while nobody moves slots`,
    );
  };
}
