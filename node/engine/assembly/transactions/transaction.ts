/**
 * The state of MULTI and WATCH. A connection has one only while it queues commands or watches keys.
 *
 * The queue contains the frames of the commands. EXEC parses them again (run-transaction.ts). Watched keys are
 * stored with their versions.
 */
import { KIND_BUFFERS, Thread } from '../arena-layout';
import { allocate, free } from '../memory/allocator';
import { copyBytes } from '../memory/bytes';
import { toAddress, toReference } from '../memory/references';
import { mayPassBudget } from '../memory/runs';
import { Connection, connectionOf } from '../resp/parse';

export const NO_SLOT: u32 = u32.MAX_VALUE;

@unmanaged
export class Transaction {
  /** 1 after MULTI. */
  queues: u32;
  /** 1: a command was refused, so EXEC fails. */
  aborted: u32;
  /** 1: a queued command can write. */
  writes: u32;
  commands: u32;
  /** Arguments of all queued commands. */
  arguments: u32;
  /** Slot of all keys of the queue. */
  slot: u32;
  /** 1: some keys are in another slot. */
  hasOtherSlot: u32;
  queue: usize;
  queueCapacity: u32;
  queueBytes: u32;

  /** Watched keys: u64 version, u32 length of the key, key. */
  watched: usize;
  watchedCapacity: u32;
  watchedBytes: u32;
  watchedKeys: u32;
  watchedSlot: u32;
  /** The shard of the watched keys, and its leadership counter at the first WATCH. */
  watchedShard: u32;
  watchedLeadership: u32;
  /** 1: versions that were watched have never been committed, or a key could not be watched. */
  isStale: u32;
}

// @ts-ignore: decorator
@inline
export function transactionOf(thread: Thread): Transaction {
  return changetype<Transaction>(toAddress(connectionOf(thread).transaction));
}

// @ts-ignore: decorator
@inline
export function isQueueing(thread: Thread): bool {
  const transaction = connectionOf(thread).transaction;
  return transaction != 0 && changetype<Transaction>(toAddress(transaction)).queues != 0;
}

/** Makes the state if the connection has none. Returns false if there is no memory. */
export function ensureTransaction(thread: Thread, connection: Connection): bool {
  if (connection.transaction != 0) return true;
  const bytes = <u32>offsetof<Transaction>();
  // If MULTI fails, many clients still send the commands behind it, which are then executed at once.
  const made = allocate(thread, bytes, KIND_BUFFERS, true);
  if (made == 0) return false;
  memory.fill(made, 0, bytes);
  connection.transaction = toReference(made);
  changetype<Transaction>(made).slot = NO_SLOT;
  changetype<Transaction>(made).watchedSlot = NO_SLOT;
  return true;
}

/** Forgets the queue and all watched keys. */
export function endTransaction(thread: Thread, connection: Connection): void {
  const address = toAddress(connection.transaction);
  if (address == 0) return;
  connection.transaction = 0;
  const transaction = changetype<Transaction>(address);
  if (transaction.queue != 0) free(thread, transaction.queue, transaction.queueCapacity, KIND_BUFFERS);
  if (transaction.watched != 0) free(thread, transaction.watched, transaction.watchedCapacity, KIND_BUFFERS);
  free(thread, address, <u32>offsetof<Transaction>(), KIND_BUFFERS);
}

/** Called for UNWATCH: forgets the watched keys, but not the queue. */
export function forgetWatched(thread: Thread): void {
  if (connectionOf(thread).transaction == 0) return;
  const transaction = transactionOf(thread);
  if (!transaction.queues) {
    endTransaction(thread, connectionOf(thread));
    return;
  }
  transaction.watchedBytes = 0;
  transaction.watchedKeys = 0;
  transaction.watchedSlot = NO_SLOT;
  transaction.isStale = 0;
}

/** Called after a rollback. WATCH can have read versions that other writes will use again. */
export function distrustWatched(connection: Connection): void {
  if (connection.transaction == 0) return;
  const transaction = changetype<Transaction>(toAddress(connection.transaction));
  if (transaction.watchedSlot != NO_SLOT) transaction.isStale = 1;
}

/** Called for a WATCH that never runs. Its transaction can follow in the same pipeline, and must not run without it. */
export function failWatch(thread: Thread, connection: Connection): void {
  if (!ensureTransaction(thread, connection)) return;
  changetype<Transaction>(toAddress(connection.transaction)).isStale = 1;
}

/** Marks a queue, so that EXEC fails. */
export function abortTransaction(thread: Thread): void {
  failQueue(connectionOf(thread));
}

export function failQueue(connection: Connection): void {
  if (connection.transaction == 0) return;
  const transaction = changetype<Transaction>(toAddress(connection.transaction));
  if (transaction.queues) transaction.aborted = 1;
}

/**
 * Returns a buffer with room for `more` bytes behind the first `used` ones. Returns 0 if there is no memory.
 * The old buffer is then still there.
 */
export function growBuffer(thread: Thread, buffer: usize, capacity: u32, used: u32, more: u32): usize {
  if (used + more <= capacity) return buffer;
  const grown = grownCapacity(capacity, used, more);
  const made = allocate(thread, grown, KIND_BUFFERS, mayPassBudget(grown));
  if (made == 0) return 0;
  copyBytes(made, buffer, used);
  if (buffer != 0) free(thread, buffer, capacity, KIND_BUFFERS);
  return made;
}

/** The capacity of the buffer that `growBuffer` returns. */
export function grownCapacity(capacity: u32, used: u32, more: u32): u32 {
  if (used + more <= capacity) return capacity;
  return max(max<u32>(capacity, 128) * 2, used + more);
}
