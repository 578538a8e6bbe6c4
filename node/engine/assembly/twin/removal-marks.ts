/**
 * A table knows only its last removal, and a small numbered database has one table. So each removal would fail the
 * WATCH of each absent key. Therefore these databases also note their removals in many *marks*, by the hash of the key.
 *
 * Marks only rise, also after a rollback or the loss of a shard. So they can be too high, but never too low. The holder
 * of the shard's mutex raises them before the removal becomes visible.
 */
import { DATABASES, REMOVAL_MARKS_OF_DATABASE } from '../generated/constants';
import { CELL_REMOVALS, REMOVAL_MARKS } from '../arena-layout';
import { databaseOf } from '../memory/key-length';
import { Cell, idOfCell } from './cell';

/** `length`: that of the key, with its database. */
export function markRemoval(length: u32, hash: u64, sequence: u64): void {
  const mark = markOfKey(length, hash);
  if (mark != 0) raiseMark(mark, sequence);
}

/** A snapshot doesn't name the keys that were removed. */
export function markUnknownRemovals(cell: Cell, sequence: u64): void {
  raiseMark(markOfCell(cell), sequence);
}

/** Returns a sequence that no removal of this key exceeds. */
export function boundOfRemovals(cell: Cell, length: u32, hash: u64): u64 {
  const mark = markOfKey(length, hash);
  return mark == 0 ? u64.MAX_VALUE : max(atomic.load<u64>(mark), atomic.load<u64>(markOfCell(cell)));
}

/** Returns 0 for internal keys, and for database 0, whose shards have different sequences. */
function markOfKey(length: u32, hash: u64): usize {
  const database = databaseOf(length);
  if (database == 0 || database >= <u32>DATABASES) return 0;
  const index = (database - 1) * REMOVAL_MARKS_OF_DATABASE + (<u32>hash % REMOVAL_MARKS_OF_DATABASE);
  return REMOVAL_MARKS + (<usize>index << 3);
}

function markOfCell(cell: Cell): usize {
  return CELL_REMOVALS + (<usize>idOfCell(cell) << 3);
}

function raiseMark(mark: usize, sequence: u64): void {
  if (sequence > atomic.load<u64>(mark)) atomic.store<u64>(mark, sequence);
}
