/**
 * If somebody gives up the move of a slot, its target keeps the keys that have arrived. Clients can't see them.
 * In r_db, they would replace the real keys of the slot's owner, or mix with their elements.
 */
import { slotCount } from '@r-db/proto/limits.ts';
import { keyToSlot, type SlotRange } from '@r-db/proto/slots.ts';
import { RdbError } from '../rdb-error.ts';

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
    throw new RdbError(
      'INVALID',
      `${name} has a key in the slot ${slot} of another master, so values can be wrong: finish the move of this slot or delete its keys there, and import again with --flush`,
    );
  };
}
