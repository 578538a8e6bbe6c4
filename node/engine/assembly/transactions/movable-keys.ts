/**
 * Keys behind a number or behind an option such as STORE. A transaction checks their slots before
 * EXEC. Otherwise only that command would fail, and the next one could delete its source.
 */
import { Thread } from '../arena-layout';
import { argumentAt, argumentLength, countedKeys, counterOf } from '../commands/names';
import { findTarget } from '../commands/sort';
import { findDestination } from '../geo/search-options';
import { slotOf } from '../memory/hash';

/** Whether one of these keys isn't in `slot`. `entry` is the command's place in the table. */
export function hasMovableKeyElsewhere(thread: Thread, entry: usize, slot: u32): bool {
  // All keys of another database have one slot.
  if (thread.database != 0) return false;
  const counter = counterOf(entry);
  if (counter == 0) {
    const stored = max(findTarget(thread), findDestination(thread));
    return stored != 0 && slotOfArgument(thread, stored) != slot;
  }
  const step = max<u32>(load<u8>(entry, 23), 1);
  const keys = countedKeys(thread, counter);
  // The command itself reports a wrong number.
  if (keys <= 0 || keys > <i64>((thread.argc - counter - 1) / step)) return false;
  for (let key: u32 = 0; key < <u32>keys; key++) {
    if (slotOfArgument(thread, counter + 1 + key * step) != slot) return true;
  }
  return false;
}

function slotOfArgument(thread: Thread, index: u32): u32 {
  return slotOf(argumentAt(thread, index), argumentLength(thread, index));
}
