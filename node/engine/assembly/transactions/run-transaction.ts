/**
 * EXEC: executes the queue of a connection in one step.
 *
 * - All writes are in one batch, because this thread holds the mutex of the shard until the end. A batch becomes
 *   visible, is replicated and is rolled back as a whole.
 * - A transaction that only reads needs no mutex. All its commands use the same side of the shard.
 * - If a command has to wait, runs out of memory or finds the leadership changed, the whole queue is rolled back.
 * - A queue with writes is also rolled back after one of `limitErrors` (reply-texts.ts). Other errors are replies, as in Redis.
 * - A transaction that works or writes too much is rolled back, too (transaction-budget.ts).
 * - The queue is kept until the writes are published. If that fails, EXEC runs again.
 */
import {
  ABORT_REASON_BYTES_MAX,
  CMD_EXEC,
  MESSAGE_EXEC_ABORT,
  MESSAGE_EXEC_ABORT_LENGTH,
  MESSAGE_EXEC_ARGUMENTS,
  MESSAGE_EXEC_ARGUMENTS_LENGTH,
  MESSAGE_EXEC_BECAUSE,
  MESSAGE_EXEC_BECAUSE_LENGTH,
  MESSAGE_EXEC_WITHOUT_MULTI,
  MESSAGE_EXEC_WITHOUT_MULTI_LENGTH,
  MESSAGE_LONG_REPLY,
  MESSAGE_LONG_REPLY_LENGTH,
  MESSAGE_LONG_TRANSACTION,
  MESSAGE_LONG_TRANSACTION_LENGTH,
  MESSAGE_OUT_OF_MEMORY,
  MESSAGE_OUT_OF_MEMORY_LENGTH,
  OUTPUT_SLACK_BYTES,
  STOP_LONG_VALUE,
  STOP_OUTPUT_FULL,
  STOP_PARK,
  TRANSACTION_REPLY_BYTES_MAX,
} from '../generated/constants';
import {
  fail,
  failCrossSlot,
  failed,
  failOutOfMemory,
  PROCEED,
  REPLIED,
  startRead,
  startWrite,
} from '../commands/command-access';
import { leadershipOf } from '../control';
import { Thread } from '../arena-layout';
import { mayUseReserve } from '../memory/runs';
import { executeQueued, setCommitted } from '../resp/execute';
import { connectionOf, parseCommand, PARSED } from '../resp/parse';
import { REPLY_ROOM } from '../resp/command-runs';
import { textAt } from '../resp/texts';
import { replyNullArray, replyText, writeArrayHeader } from '../resp/write-reply';
import { cellOfSlot, shardOfCell, sideOf } from '../twin/cell';
import { writtenBytes } from '../twin/effects';
import { holdsMutex } from '../twin/lock';
import { dropBlob, makeBuffer } from '../twin/record';
import { Shard, visibleSide } from '../twin/shard';
import { hiddenSide, rollbackEntries } from '../twin/twin';
import { endTransaction, isQueueing, NO_SLOT, Transaction, transactionOf } from './transaction';
import {
  chargeCommand,
  chargeScript,
  chargeWrites,
  hasBudgetLeft,
  resetBudget,
  resetDeadlines,
} from './transaction-budget';
import { isScript, STOP_AFTER_PUBLISHING, STOP_PUBLISH } from './queue-commands';
import { isUnchanged } from './watch';

/** Length of the first buffer for replies that don't fit into the output window. */
const LONG_REPLY_BYTES: u32 = 1 << 20;
const OUT_OF_MEMORY: i32 = -3;
const TOO_LONG: i32 = -4;
/** The error of the command begins at `thread.out`. */
const EXCEEDS_LIMIT: i32 = -5;
/** `-NOR`, the start of the error NOREPLICAS. */
const NO_REPLICAS: u32 = 0x524f4e2d;

export function executeTransaction(thread: Thread): i32 {
  if (!isQueueing(thread)) return fail(thread, MESSAGE_EXEC_WITHOUT_MULTI, MESSAGE_EXEC_WITHOUT_MULTI_LENGTH);
  if (thread.held != 0) return STOP_PUBLISH;
  setCommitted(thread);
  const result = runTransaction(thread, transactionOf(thread));
  thread.transaction = 0;
  if (result != PROCEED && result != REPLIED && result != STOP_LONG_VALUE) return result;
  thread.command = CMD_EXEC;
  thread.executed = 1;
  return result == STOP_LONG_VALUE ? result : STOP_AFTER_PUBLISHING;
}

function runTransaction(thread: Thread, transaction: Transaction): i32 {
  if (transaction.aborted) return fail(thread, MESSAGE_EXEC_ABORT, MESSAGE_EXEC_ABORT_LENGTH);
  const watchedSlot = transaction.watchedSlot;
  if (watchedSlot == NO_SLOT && transaction.isStale) {
    replyNullArray(thread);
    return PROCEED;
  }
  const slot = transaction.slot == NO_SLOT ? watchedSlot : transaction.slot;
  if (transaction.hasOtherSlot || (watchedSlot != NO_SLOT && watchedSlot != slot)) return failCrossSlot(thread);
  if (slot == NO_SLOT) return runQueue(thread, transaction, changetype<Shard>(<usize>0));
  const cell = cellOfSlot(slot);
  const shard = shardOfCell(cell);
  thread.slot = slot;
  const start = thread.out;
  const publications = thread.publications;
  const started = transaction.writes ? startWrite(thread, shard) : startRead(thread, shard);
  if (started == REPLIED && load<u32>(start) == NO_REPLICAS) return explainAbort(thread, start);
  if (started != PROCEED) return started;
  const leadership = leadershipOf(shard);
  const side = holdsMutex(thread, shard) ? hiddenSide(shard) : visibleSide(shard);
  thread.side = side;
  if (!isUnchanged(thread, shard, cell, sideOf(cell, side))) {
    replyNullArray(thread);
    return PROCEED;
  }
  const result = runQueue(thread, transaction, shard);
  if (result != PROCEED && result != STOP_LONG_VALUE) return result;
  if (leadershipOf(shard) == leadership) return result;
  // Some replies can be redirects, so run everything again. If there are writes, their publication fails.
  if (holdsMutex(thread, shard)) return result;
  if (result == STOP_LONG_VALUE) dropBlob(thread, thread.address);
  thread.out = start;
  thread.publications = publications;
  return STOP_PUBLISH;
}

/** EXEC with arguments. As in Redis, it ends the transaction. */
export function refuseExecArguments(thread: Thread): i32 {
  endTransaction(thread, connectionOf(thread));
  replyText(thread, MESSAGE_EXEC_BECAUSE, MESSAGE_EXEC_BECAUSE_LENGTH);
  return fail(thread, MESSAGE_EXEC_ARGUMENTS, MESSAGE_EXEC_ARGUMENTS_LENGTH);
}

/** Puts the reason that EXEC failed in front of the error at `start`. */
function explainAbort(thread: Thread, start: usize): i32 {
  const length = thread.out - start - 1;
  memory.copy(start + MESSAGE_EXEC_BECAUSE_LENGTH, start + 1, length);
  thread.out = start;
  replyText(thread, MESSAGE_EXEC_BECAUSE, MESSAGE_EXEC_BECAUSE_LENGTH);
  thread.out += length;
  return REPLIED;
}

/** Moves the error at `thread.out` to `to`, and lets the output end behind it. */
function moveError(thread: Thread, to: usize): void {
  let length: usize = 0;
  while (length < <usize>ABORT_REASON_BYTES_MAX && load<u8>(thread.out + length) != 13) length++;
  memory.copy(to, thread.out, length);
  store<u16>(to + length, 0x0a0d);
  thread.out = to + length + 2;
}

/**
 * Runs the queue. If the replies are too long for the output window, runs it again with longer buffers, and
 * returns the replies as a long value. `shard` is 0 if the queue has no keys.
 */
function runQueue(thread: Thread, transaction: Transaction, shard: Shard): i32 {
  const start = thread.out;
  const limit = thread.outLimit;
  const position = thread.position;
  const next = thread.next;
  const end = thread.end;
  let bytes: u32 = 0;
  let buffer: usize = 0;
  thread.transaction = 1;
  resetDeadlines(thread);
  let result = runOrUndo(thread, transaction, shard);
  while (result == STOP_OUTPUT_FULL && bytes < TRANSACTION_REPLY_BYTES_MAX) {
    if (buffer != 0) dropBlob(thread, buffer);
    bytes = nextReplyBytes(bytes);
    buffer = makeBuffer(thread, bytes);
    thread.out = buffer;
    thread.outLimit = buffer + bytes - OUTPUT_SLACK_BYTES;
    result = buffer == 0 ? OUT_OF_MEMORY : runOrUndo(thread, transaction, shard);
  }
  thread.position = position;
  thread.next = next;
  thread.end = end;
  thread.outLimit = limit;
  if (result == PROCEED && buffer == 0) return PROCEED;
  if (result == EXCEEDS_LIMIT) {
    moveError(thread, start);
    if (buffer != 0) dropBlob(thread, buffer);
    explainAbort(thread, start);
    return failed(thread);
  }
  const replyBytes = <u32>(thread.out - buffer);
  thread.out = start;
  if (result == PROCEED) {
    thread.address = buffer;
    thread.offset = 0;
    // JavaScript appends the line break at the end of a long value.
    thread.length = replyBytes - 2;
    return STOP_LONG_VALUE;
  }
  if (buffer != 0) dropBlob(thread, buffer);
  return failQueue(thread, result);
}

/**
 * Returns the length of the buffer that follows one of `bytes`. The longest buffer saves runs. But if memory is short,
 * it would evict keys or fail, although the replies may not need it.
 */
function nextReplyBytes(bytes: u32): u32 {
  if (bytes == 0) return LONG_REPLY_BYTES;
  let next: u32 = TRANSACTION_REPLY_BYTES_MAX;
  while (next > bytes * 2 && !mayUseReserve(next)) next >>= 1;
  return next;
}

/** Writes the error for a queue that was rolled back, unless it has to wait. */
function failQueue(thread: Thread, result: i32): i32 {
  if (result == STOP_PARK || result == STOP_PUBLISH) return result;
  if (result == TOO_LONG) return fail(thread, MESSAGE_LONG_TRANSACTION, MESSAGE_LONG_TRANSACTION_LENGTH);
  if (result == STOP_OUTPUT_FULL) return fail(thread, MESSAGE_LONG_REPLY, MESSAGE_LONG_REPLY_LENGTH);
  const start = thread.out;
  return failOutOfMemory(thread) == STOP_PARK ? STOP_PARK : explainAbort(thread, start);
}

/** Runs all commands. If one of them can't be executed now, rolls back the others. */
function runOrUndo(thread: Thread, transaction: Transaction, shard: Shard): i32 {
  const isWriter = changetype<usize>(shard) != 0 && holdsMutex(thread, shard);
  const entries = isWriter ? shard.logEntries : 0;
  const sequence: u64 = isWriter ? shard.sequence : 0;
  const publications = thread.publications;
  const newBytes = thread.heldNewBytes;
  thread.ownBitmap = 0;
  const result = runCommands(thread, transaction, shard, isWriter);
  thread.errors = 0;
  if (result != PROCEED) thread.publications = publications;
  if (result != PROCEED && isWriter) {
    rollbackEntries(thread, shard, entries);
    shard.sequence = sequence;
    thread.heldNewBytes = newBytes;
  }
  return result;
}

/** Runs all commands once. Returns PROCEED, or why the queue must be rolled back. */
function runCommands(thread: Thread, transaction: Transaction, shard: Shard, isWriter: bool): i32 {
  const firstEntry = isWriter ? shard.logEntries : 0;
  resetBudget(thread);
  thread.out += writeArrayHeader(thread.out, transaction.commands);
  thread.position = transaction.queue;
  thread.end = transaction.queue + transaction.queueBytes;
  while (thread.position < thread.end) {
    const result = runNextCommand(thread, shard, isWriter);
    if (result != PROCEED) return result;
    // After the last command, a rollback would save no time.
    if (thread.position == thread.end) break;
    if (!hasBudgetLeft(thread, isWriter ? shard.logEntries - firstEntry : 0)) return TOO_LONG;
  }
  return PROCEED;
}

/** Compares the whole reply at `start`, because a script's own error can begin with the same word. */
function isOutOfMemory(thread: Thread, start: usize): bool {
  const length = <usize>MESSAGE_OUT_OF_MEMORY_LENGTH;
  return thread.out - start == length && memory.compare(start, textAt(MESSAGE_OUT_OF_MEMORY), length) == 0;
}

/** Runs the command at `thread.position`, and charges it to the budget. Returns the same as `runCommands`. */
function runNextCommand(thread: Thread, shard: Shard, isWriter: bool): i32 {
  if (thread.out + REPLY_ROOM > thread.outLimit) return STOP_OUTPUT_FULL;
  // The command was parsed before, so only the memory for its arguments can be missing.
  if (parseCommand(thread) != PARSED) return OUT_OF_MEMORY;
  const start = thread.out;
  const garbageBefore = thread.heldGarbage;
  const workBefore = thread.work;
  const entriesBefore = isWriter ? shard.logEntries : 0;
  thread.exceedsLimit = 0;
  const stop = executeQueued(thread);
  if (stop != PROCEED && stop != REPLIED) return stop;
  if (thread.errors != 0 && isOutOfMemory(thread, start)) return OUT_OF_MEMORY;
  if (isWriter && !chargeWrites(thread, writtenBytes(shard, entriesBefore))) return TOO_LONG;
  thread.position = thread.next;
  thread.work += thread.argc + ((thread.heldGarbage - garbageBefore) >> 12);
  if (!isScript(thread)) chargeCommand(thread, workBefore);
  else if (!chargeScript(thread, workBefore)) return TOO_LONG;
  if (thread.exceedsLimit == 0 || !transactionOf(thread).writes || load<u8>(start) != 45) return PROCEED;
  thread.out = start;
  return EXCEEDS_LIMIT;
}
