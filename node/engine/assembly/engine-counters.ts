/**
 * Counters for INFO. Their rows follow those of the commands. A GET that finds its key doesn't
 * execute anything here, because the hits are computed from the number of calls.
 */
import { COMMANDS } from './generated/constants';
import { counterOf, operationsAt, Thread } from './arena-layout';
import { idOfShard, Shard } from './twin/shard';

/**
 * The row of reads: keys beyond the first of each call (u64), and keys that were not found (u64).
 */
const READS: i32 = <i32>COMMANDS;
/** Errors by code. Each code has a row, in the order of `engineErrorCodes` (engine-error-codes.ts). */
const ERRORS: i32 = READS + 1;

/** Counts a read of `keys` keys, of which `misses` were not found. */
export function countReads(thread: Thread, keys: u32, misses: u32): void {
  const row = counterOf(thread, READS);
  store<u64>(row, load<u64>(row) + keys - 1);
  store<u64>(row, load<u64>(row, 8) + misses, 8);
}

/**
 * Counts a command by its shard, for the planner of moves. The counter belongs to this thread, so it needs no
 * atomic operation and stays in the thread's cache.
 */
// @ts-ignore: decorator
@inline
export function countOperation(thread: Thread, shard: Shard): void {
  const at = operationsAt(thread, idOfShard(shard));
  store<u32>(at, load<u32>(at) + 1);
}

export function countMiss(thread: Thread): void {
  const row = counterOf(thread, READS);
  store<u64>(row, load<u64>(row, 8) + 1, 8);
}

/**
 * Counts the code of the error that ends at `thread.out`. The code is the word after the minus. `start`: the address of
 * this reply, or of an earlier one in the same buffer. Scripts and transactions also reply outside of the output window.
 */
export function countError(thread: Thread, start: usize): void {
  let at = thread.out - 2;
  while (at > start && load<u8>(at - 1) != 10) at--;
  const code = codeOf(load<u32>(at, 1), load<u8>(at, 5));
  if (load<u8>(at) != 45 || code < 0) return;
  const row = counterOf(thread, ERRORS + code);
  store<u64>(row, load<u64>(row) + 1);
}

/** Identifies a code by its first four letters, and by the fifth where two begin alike. */
function codeOf(letters: u32, fifth: u8): i32 {
  if (letters == 0x20525245) return 0; // ERR
  if (letters == 0x45564f4d) return 1; // MOVE
  if (letters == 0x534f5243) return 2; // CROS
  if (letters == 0x53554c43) return 3; // CLUS
  if (letters == 0x204d4f4f) return 4; // OOM
  if (letters == 0x45524f4e) return 5; // NORE
  if (letters == 0x4e4f5257) return 6; // WRON
  if (letters == 0x59535542) return fifth == 0x47 ? 8 : 7; // BUSYG, BUSYK
  if (letters == 0x52474f4e) return 9; // NOGR
  if (letters == 0x43455845) return 10; // EXEC
  if (letters == 0x43534f4e) return 11; // NOSC
  return letters == 0x41564e49 ? 12 : -1; // INVA
}
