/**
 * SCAN silently skips the keys of a slot that is elsewhere at that moment. In r_db, a shard returns to its
 * preferred leader after a failover. So equal owners at the start and at the end don't prove a complete copy.
 */
import { slotCount } from '@r-db/proto/limits.ts';
import type { SlotRange } from '@r-db/proto/slots.ts';
import { RdbError } from '../rdb-error.ts';
import type { RedisConnection } from '../redis/redis-connection.ts';

/** In a line of CLUSTER NODES, so many fields precede the slots. */
const fieldsBeforeSlots = 8;

/** Rejects with INVALID if the master lacks one of these slots now. Without slots, it asks nothing. */
export async function requireOwnSlots(
  source: RedisConnection,
  slots: readonly SlotRange[] = [],
): Promise<void> {
  if (slots.length === 0) return;
  const [line] = /^\S+ \S+ myself\b.*/m.exec(String(await source.call('CLUSTER', 'NODES'))) ?? [];
  if (line === undefined) return;
  const isOwn = new Uint8Array(slotCount);
  for (const field of line.split(' ').slice(fieldsBeforeSlots)) {
    const [, first, last = first] = /^(\d+)(?:-(\d+))?$/.exec(field) ?? [];
    if (first !== undefined) isOwn.fill(1, Number(first), Number(last) + 1);
  }
  const hasGap = ({ firstSlot, lastSlot }: SlotRange): boolean =>
    isOwn.subarray(firstSlot, lastSlot + 1).includes(0);
  if (!slots.some(hasGap)) return;
  throw new RdbError(
    'INVALID',
    `${source.name} has lost slots during the copy, so keys can be missing: import again with --flush, while nobody moves slots`,
  );
}
