/**
 * Limits the work and the writes of EXEC, because a transaction can't be interrupted.
 *
 * A transaction can always do the work of one long command, and some that is short. Then it is in
 * overtime: like a script, it continues with cheap commands until its processor time ends.
 */
import {
  CMD_EXPIRE,
  CMD_GET,
  CMD_MSET,
  CMD_PEXPIRE,
  CMD_PUBLISH,
  CMD_SET,
  CMD_SPUBLISH,
  COMMAND_ARGUMENTS_MAX,
  OVERTIME_CHECK_WORK,
  OVERTIME_COMMAND_WORK_MAX,
  OVERTIME_MICROSECONDS_MAX,
  OVERTIME_SCRIPT_WORK_MAX,
  SCRIPT_ENTRIES_MAX,
  TRANSACTION_CHECK_MS,
  TRANSACTION_MICROSECONDS_MAX,
  TRANSACTION_SCRIPT_MICROSECONDS_MAX,
  TRANSACTION_SCRIPT_WORK_MAX,
  TRANSACTION_WRITTEN_BYTES_MAX,
} from '../generated/constants';
import { header, Thread, TRANSACTION_BUDGET_BYTES, transactionBudgetMemory } from '../arena-layout';
import { readCpuMicroseconds, readMonotonicMs } from '../env';
import { mustReadClock } from '../resp/call-clock';

/** The counters of one run of the queue, and the deadlines of all runs. A thread runs only one queue at a time. */
@unmanaged
class TransactionBudget {
  /** Overtime begins when `thread.work` exceeds this value. Short work raises it. */
  workLimit: u32;
  /** How much scripts can still raise `workLimit`. */
  scriptWorkLeft: u32;
  /** How far `thread.work` can exceed `workLimit` in overtime. */
  overtimeWork: u32;
  /** `thread.work` at the last check of the clock. */
  checkedWork: u32;
  writtenBytes: u64;
  /** The part of `writtenBytes` that scripts have written. */
  scriptBytes: u64;
  /** The processor time at which overtime ends. 0: it has not begun. */
  overtimeEndsAtMicroseconds: f64;
  /** The same for scripts that are slower than their counted work. 0: no script has run. */
  scriptsEndAtMicroseconds: f64;
  /** The processor time at which EXEC ends, whatever work was counted. 0: that clock was not read yet. */
  endsAtMicroseconds: f64;
  /** The monotonic time of the last check of `endsAtMicroseconds`. */
  checkedMs: f64;
}

// @ts-ignore: decorator
@inline
function budgetOf(thread: Thread): TransactionBudget {
  if (offsetof<TransactionBudget>() > TRANSACTION_BUDGET_BYTES) {
    ERROR('TransactionBudget is too long: raise TRANSACTION_BUDGET_BYTES');
  }
  return changetype<TransactionBudget>(transactionBudgetMemory(thread));
}

/** Begins EXEC. All runs of the queue share these times. */
export function resetDeadlines(thread: Thread): void {
  const budget = budgetOf(thread);
  budget.overtimeEndsAtMicroseconds = 0;
  budget.scriptsEndAtMicroseconds = 0;
  budget.endsAtMicroseconds = 0;
  budget.checkedMs = thread.beganMs;
}

/** Begins a run of the queue. */
export function resetBudget(thread: Thread): void {
  const budget = budgetOf(thread);
  budget.workLimit = thread.work + COMMAND_ARGUMENTS_MAX;
  budget.scriptWorkLeft = TRANSACTION_SCRIPT_WORK_MAX;
  budget.overtimeWork = 0;
  budget.checkedWork = thread.work;
  budget.writtenBytes = 0;
  budget.scriptBytes = 0;
}

/** Whether another command can run. `entries` is the number of records that the run has written. */
export function hasBudgetLeft(thread: Thread, entries: u32): bool {
  const budget = budgetOf(thread);
  if (mustReadClock(thread) && !hasTimeLeft(budget)) return false;
  if (thread.work <= budget.workLimit) return true;
  if (thread.work > budget.workLimit + budget.overtimeWork) return false;
  if (entries > SCRIPT_ENTRIES_MAX) return false;
  if (thread.work - budget.checkedWork < OVERTIME_CHECK_WORK) return true;
  budget.checkedWork = thread.work;
  beginOvertime(budget);
  return readCpuMicroseconds() <= budget.overtimeEndsAtMicroseconds;
}

/** Work is only an estimate. A mistake in that of one command must not let a client block the thread. */
function hasTimeLeft(budget: TransactionBudget): bool {
  const passedMs = readMonotonicMs() - budget.checkedMs;
  if (passedMs < <f64>TRANSACTION_CHECK_MS) return true;
  budget.checkedMs += passedMs;
  const now = readCpuMicroseconds();
  if (budget.endsAtMicroseconds == 0) {
    // Other threads can have used the time before the first reading, so it takes at most half of the limit.
    const limit = <f64>TRANSACTION_MICROSECONDS_MAX;
    budget.endsAtMicroseconds = now + limit - min(passedMs * 1000, limit / 2);
  }
  return now <= budget.endsAtMicroseconds;
}

/** Counts written bytes. Returns false if the batch no longer fits into a frame for followers. */
export function chargeWrites(thread: Thread, bytes: u64): bool {
  const budget = budgetOf(thread);
  budget.writtenBytes += bytes;
  return budget.writtenBytes <= <u64>header().valueBytesMax + TRANSACTION_WRITTEN_BYTES_MAX;
}

/** Counts a finished command that is no script. `workBefore` is `thread.work` at its start. */
export function chargeCommand(thread: Thread, workBefore: u32): void {
  const budget = budgetOf(thread);
  if (isShort(thread.command)) budget.workLimit += thread.argc;
  budget.overtimeWork += overtimeWorkOf(thread, thread.work - workBefore);
}

/** Counts a finished script. Returns false if the scripts have written too much, or have taken too long. */
export function chargeScript(thread: Thread, workBefore: u32): bool {
  const budget = budgetOf(thread);
  // All scripts are in one batch, so together they can write as much as one of them.
  budget.scriptBytes += thread.scriptBytes;
  if (budget.scriptBytes > <u64>header().valueBytesMax * 2) return false;
  const scriptWork = thread.scriptWork - workBefore + thread.argc;
  const shortWork = min(scriptWork, budget.scriptWorkLeft);
  budget.scriptWorkLeft -= shortWork;
  budget.workLimit += shortWork;
  budget.overtimeWork += min(scriptWork - shortWork, OVERTIME_SCRIPT_WORK_MAX);
  // The additional work of scripts is always allowed, but it uses a part of the overtime.
  if (budget.scriptWorkLeft < TRANSACTION_SCRIPT_WORK_MAX - COMMAND_ARGUMENTS_MAX) beginOvertime(budget);
  // In overtime, `hasBudgetLeft` reads the clock. After the last command, a rollback would save no time.
  return thread.work > budget.workLimit || thread.position == thread.end || haveScriptsTimeLeft(budget);
}

/** The work of a script is only an estimate, and a transaction can repeat a slow one thousands of times. */
function haveScriptsTimeLeft(budget: TransactionBudget): bool {
  const now = readCpuMicroseconds();
  if (budget.scriptsEndAtMicroseconds == 0) {
    budget.scriptsEndAtMicroseconds = now + <f64>TRANSACTION_SCRIPT_MICROSECONDS_MAX;
  }
  return now <= budget.scriptsEndAtMicroseconds;
}

/** Whether a command takes so little time for each argument that only the length of the queue limits it. */
function isShort(command: i32): bool {
  const writes = command == CMD_SET || command == CMD_MSET;
  return writes || command == CMD_GET || command == CMD_EXPIRE || command == CMD_PEXPIRE;
}

/** Returns how much of the `work` of the current command can be done in overtime. */
function overtimeWorkOf(thread: Thread, work: u32): u32 {
  const command = thread.command;
  // Processor time doesn't limit the memory for messages.
  if (command == CMD_PUBLISH || command == CMD_SPUBLISH) return 0;
  return min(work, thread.argc + OVERTIME_COMMAND_WORK_MAX) - (isShort(command) ? thread.argc : 0);
}

/** Only the first call counts, so all runs of the queue share the overtime. */
function beginOvertime(budget: TransactionBudget): void {
  if (budget.overtimeEndsAtMicroseconds != 0) return;
  budget.overtimeEndsAtMicroseconds = readCpuMicroseconds() + <f64>OVERTIME_MICROSECONDS_MAX;
}
