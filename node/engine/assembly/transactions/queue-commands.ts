/**
 * MULTI, DISCARD, and the commands between MULTI and EXEC. They are checked at once, but executed by EXEC. All
 * their keys must be in one slot, as for a single command.
 */
import {
  CMD_DISCARD,
  CMD_EVAL,
  CMD_EVAL_RO,
  CMD_EVALSHA,
  CMD_EVALSHA_RO,
  CMD_EXEC,
  CMD_MULTI,
  CMD_OBJECT,
  CMD_QUIT,
  CMD_RESET,
  CMD_SELECT,
  CMD_TIME,
  CMD_WATCH,
  CMD_WATCHVERSION,
  MESSAGE_DISCARD_WITHOUT_MULTI,
  MESSAGE_DISCARD_WITHOUT_MULTI_LENGTH,
  MESSAGE_KEYS_IN_TRANSACTION,
  MESSAGE_KEYS_IN_TRANSACTION_LENGTH,
  MESSAGE_LONG_TRANSACTION,
  MESSAGE_LONG_TRANSACTION_LENGTH,
  MESSAGE_NESTED_MULTI,
  MESSAGE_NESTED_MULTI_LENGTH,
  MESSAGE_NOT_IN_TRANSACTIONS,
  MESSAGE_NOT_IN_TRANSACTIONS_LENGTH,
  MESSAGE_QUEUED,
  MESSAGE_QUEUED_LENGTH,
  MESSAGE_SELECT_IN_TRANSACTION,
  MESSAGE_SELECT_IN_TRANSACTION_LENGTH,
  MESSAGE_WATCH_IN_TRANSACTION,
  MESSAGE_WATCH_IN_TRANSACTION_LENGTH,
  TRANSACTION_ARGUMENTS_MAX,
} from '../generated/constants';
import { checkQueued, fail, failCrossSlot, failOutOfMemory, PROCEED, REPLIED } from '../commands/command-access';
import { asksForProperty } from '../commands/inspect-key';
import {
  argumentAt,
  argumentLength,
  ENTRY_CALLS,
  ENTRY_RUNS_HERE,
  ENTRY_WRITES,
  firstKeyOf,
  lastKeyOf,
} from '../commands/names';
import { ignoresChannelSlot } from '../commands/publish';
import { header, Thread } from '../arena-layout';
import { copyBytes } from '../memory/bytes';
import { slotOf } from '../memory/hash';
import { slotOfDatabase } from '../memory/key-length';
import { connectionOf } from '../resp/parse';
import { isInteger, parsedInteger } from '../resp/numbers';
import { replyOk, replyText } from '../resp/write-reply';
import { subcommandOf } from '../streams/group-commands';
import { cellOfSlot, shardOfCell } from '../twin/cell';
import { listsKeys, slotOfPattern } from './list-keys';
import { hasMovableKeyElsewhere } from './movable-keys';
import { countsDatabase } from './server-commands';
import {
  abortTransaction,
  endTransaction,
  ensureTransaction,
  growBuffer,
  grownCapacity,
  isQueueing,
  NO_SLOT,
  Transaction,
  transactionOf,
} from './transaction';

/** Publish the writes of this call, then continue with the same command. */
export const STOP_PUBLISH: i32 = -1;
/** The command is finished. Publish its writes, then continue with the next one. */
export const STOP_AFTER_PUBLISHING: i32 = -2;

export function beginTransaction(thread: Thread): i32 {
  // A rollback must not return to a command before MULTI.
  if (thread.held != 0) return STOP_PUBLISH;
  if (!ensureTransaction(thread, connectionOf(thread))) return failOutOfMemory(thread);
  transactionOf(thread).queues = 1;
  replyOk(thread);
  return PROCEED;
}

export function discardTransaction(thread: Thread): i32 {
  if (!isQueueing(thread)) {
    return fail(thread, MESSAGE_DISCARD_WITHOUT_MULTI, MESSAGE_DISCARD_WITHOUT_MULTI_LENGTH);
  }
  endTransaction(thread, connectionOf(thread));
  replyOk(thread);
  return STOP_AFTER_PUBLISHING;
}

/**
 * Whether the current command joins the queue. `thread.command` is the command. EXEC, DISCARD, RESET and QUIT
 * are executed at once.
 */
export function joinsQueue(thread: Thread): bool {
  const command = thread.command;
  const isImmediate =
    command == CMD_EXEC || command == CMD_DISCARD || command == CMD_RESET || command == CMD_QUIT;
  return !isImmediate && isQueueing(thread);
}

/** Checks a command and adds it to the queue. `entry` is its place in the command table. */
export function queueCommand(thread: Thread, entry: usize): i32 {
  const flags = load<u8>(entry, 20);
  const command = thread.command;
  // As in Redis, EXEC can still succeed after these errors.
  if (command == CMD_MULTI) return fail(thread, MESSAGE_NESTED_MULTI, MESSAGE_NESTED_MULTI_LENGTH);
  if (command == CMD_WATCH || command == CMD_WATCHVERSION) {
    return fail(thread, MESSAGE_WATCH_IN_TRANSACTION, MESSAGE_WATCH_IN_TRANSACTION_LENGTH);
  }
  if (command == CMD_SELECT) return queueSelect(thread);
  if (listsKeys(thread)) return queueKeys(thread);
  if (countsDatabase(thread)) return queueDatabaseSize(thread);
  const runsHere = (flags & ENTRY_RUNS_HERE) != 0 || command == CMD_TIME;
  if (!runsHere || (flags & ENTRY_CALLS && !hasSubcommandOfEngine(thread))) {
    abortTransaction(thread);
    return fail(thread, MESSAGE_NOT_IN_TRANSACTIONS, MESSAGE_NOT_IN_TRANSACTIONS_LENGTH);
  }
  const isWrite = (flags & ENTRY_WRITES) != 0;
  const refused = checkKeys(thread, entry, isWrite);
  if (refused != PROCEED) {
    abortTransaction(thread);
    return refused;
  }
  const added = addToQueue(thread, transactionOf(thread), isWrite);
  if (added == REPLIED) abortTransaction(thread);
  return added;
}

function hasSubcommandOfEngine(thread: Thread): bool {
  return thread.command == CMD_OBJECT ? asksForProperty(thread) : subcommandOf(thread) != 0;
}

/**
 * SELECT can only name the database of the connection, because a transaction is one log entry of one shard, and each
 * database has its own slots.
 */
function queueSelect(thread: Thread): i32 {
  const argument = argumentAt(thread, 1);
  const length = argumentLength(thread, 1);
  const isSame = isInteger(argument, length) && parsedInteger(argument, length) == <i64>thread.database;
  const added = isSame
    ? addToQueue(thread, transactionOf(thread), false)
    : fail(thread, MESSAGE_SELECT_IN_TRANSACTION, MESSAGE_SELECT_IN_TRANSACTION_LENGTH);
  if (added == REPLIED) abortTransaction(thread);
  return added;
}

/** KEYS and SCAN can join the queue if all keys that match are in one slot. */
function queueKeys(thread: Thread): i32 {
  const slot = slotOfPattern(thread);
  const joined =
    slot < 0
      ? fail(thread, MESSAGE_KEYS_IN_TRANSACTION, MESSAGE_KEYS_IN_TRANSACTION_LENGTH)
      : joinSlot(thread, <u32>slot, false);
  const added = joined == PROCEED ? addToQueue(thread, transactionOf(thread), false) : joined;
  if (added == REPLIED) abortTransaction(thread);
  return added;
}

/** DBSIZE counts as a write, because only the writer of a shard knows the exact number of its keys. */
function queueDatabaseSize(thread: Thread): i32 {
  const joined = joinSlot(thread, slotOfDatabase(thread.database), true);
  const added = joined == PROCEED ? addToQueue(thread, transactionOf(thread), true) : joined;
  if (added == REPLIED) abortTransaction(thread);
  return added;
}

export function isScript(thread: Thread): bool {
  const command = thread.command;
  const reads = command == CMD_EVAL_RO || command == CMD_EVALSHA_RO;
  return reads || command == CMD_EVAL || command == CMD_EVALSHA;
}

/** Whether the number of keys of a script isn't 0. */
function hasKeys(thread: Thread): bool {
  return argumentLength(thread, 2) != 1 || load<u8>(argumentAt(thread, 2)) != 48;
}

/**
 * Checks that all keys have one slot, and that this node can execute the command. Stores the slot in the
 * transaction. EXEC refuses a queue with several slots.
 */
function checkKeys(thread: Thread, entry: usize, isWrite: bool): i32 {
  const first = firstKeyOf(thread, entry);
  const isWithoutKeys = isScript(thread) && !hasKeys(thread);
  // In another database than 0, it is known which slot a script will use.
  if (isWithoutKeys && thread.database != 0) return joinSlot(thread, slotOfDatabase(thread.database), isWrite);
  if (first == 0 || first >= thread.argc || isWithoutKeys || ignoresChannelSlot(thread)) return PROCEED;
  const end = <u32>lastKeyOf(thread, entry, first);
  const step = max<u32>(load<u8>(entry, 23), 1);
  const slot = slotOf(argumentAt(thread, first), argumentLength(thread, first));
  for (let index = first + step; index <= end; index += step) {
    if (slotOf(argumentAt(thread, index), argumentLength(thread, index)) != slot) return failCrossSlot(thread);
  }
  if (hasMovableKeyElsewhere(thread, entry, slot)) return failCrossSlot(thread);
  return joinSlot(thread, slot, isWrite);
}

/** Notes the slot of a command that joins the queue. */
function joinSlot(thread: Thread, slot: u32, isWrite: bool): i32 {
  thread.slot = slot;
  const refused = checkQueued(thread, shardOfCell(cellOfSlot(slot)), isWrite);
  if (refused != PROCEED) return refused;
  const transaction = transactionOf(thread);
  if (transaction.slot == NO_SLOT) transaction.slot = slot;
  else if (transaction.slot != slot) transaction.hasOtherSlot = 1;
  return PROCEED;
}

function addToQueue(thread: Thread, transaction: Transaction, isWrite: bool): i32 {
  const bytes = <u32>(thread.next - thread.position);
  const used = transaction.queueBytes;
  const isLong =
    transaction.arguments + thread.argc > TRANSACTION_ARGUMENTS_MAX ||
    <u64>used + bytes > <u64>header().valueBytesMax * 2;
  if (isLong) return fail(thread, MESSAGE_LONG_TRANSACTION, MESSAGE_LONG_TRANSACTION_LENGTH);
  const capacity = grownCapacity(transaction.queueCapacity, used, bytes);
  const queue = growBuffer(thread, transaction.queue, transaction.queueCapacity, used, bytes);
  if (queue == 0) return failOutOfMemory(thread);
  transaction.queue = queue;
  transaction.queueCapacity = capacity;
  copyBytes(queue + used, thread.position, bytes);
  transaction.queueBytes = used + bytes;
  transaction.arguments += thread.argc;
  transaction.commands++;
  if (isWrite) transaction.writes = 1;
  replyText(thread, MESSAGE_QUEUED, MESSAGE_QUEUED_LENGTH);
  return PROCEED;
}
