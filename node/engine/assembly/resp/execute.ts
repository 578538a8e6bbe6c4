/**
 * Runs one chunk of commands: parses and executes as many as possible, and writes their replies.
 *
 * The whole call is one read section. For each shard that it writes to, it is one batch. Both end
 * before the call returns, and also whenever the thread has to wait.
 *
 * Nobody sees a batch before its publication. So if a leadership ends in the meantime, the call
 * returns to the state at its last publication. It executes the commands again, and they see the
 * new state.
 */
import {
  CALL_WORK_MAX,
  CMD_DBSIZE,
  CMD_EXEC,
  CMD_FLUSHDB,
  CMD_GET,
  CMD_KEYS,
  CMD_PSUBSCRIBE,
  CMD_PUNSUBSCRIBE,
  CMD_RANDOMKEY,
  CMD_RESET,
  CMD_SCAN,
  CMD_SELECT,
  CMD_SET,
  CMD_SSUBSCRIBE,
  CMD_SUBSCRIBE,
  CMD_SUNSUBSCRIBE,
  CMD_TIME,
  CMD_UNSUBSCRIBE,
  COMMAND_ARGUMENTS_MAX,
  MESSAGE_TOO_MANY_ARGUMENTS,
  MESSAGE_TOO_MANY_ARGUMENTS_LENGTH,
  PARK_EMPTY,
  NAME_GET,
  NAME_SET,
  OUTPUT_WINDOW_BYTES,
  PARK_BUSY,
  PARK_MEMORY,
  PARK_NOT_SERVING,
  STOP_CALL,
  STOP_DONE,
  STOP_INCOMPLETE,
  STOP_LONG_VALUE,
  STOP_OUTPUT_FULL,
  STOP_PARK,
  STOP_PROTOCOL_ERROR,
} from '../generated/constants';
import { checkQueued, fail, failArity, PROCEED, REPLIED } from '../commands/command-access';
import {
  addDatabase,
  argumentAt,
  argumentLength,
  ENTRY_RUNS_HERE,
  findCommand,
  lettersOf,
} from '../commands/names';
import { runCommand } from '../commands/run-command';
import { setPlain } from '../commands/set';
import { get } from '../commands/strings';
import { awaitShard } from '../control';
import { setAccessClock } from '../eviction/access-bits';
import { requestRoomForUndone } from '../eviction/memory-need';
import { MAY_RUN, parkReasonOf, waitForWriter } from '../gate';
import { counterOf, INLINE_ARGUMENTS, outputWindow, Thread } from '../arena-layout';
import { forgetRefusals, undoneUnits } from '../memory/allocator';
import { slotOfDatabase } from '../memory/key-length';
import { toAddress } from '../memory/references';
import { listKeys, listsKeys } from '../transactions/list-keys';
import { countsDatabase, replyDatabaseSize, replyTime } from '../transactions/server-commands';
import { joinsQueue, queueCommand, STOP_AFTER_PUBLISHING, STOP_PUBLISH } from '../transactions/queue-commands';
import { refuseExecArguments } from '../transactions/run-transaction';
import { abortTransaction, endTransaction, isQueueing } from '../transactions/transaction';
import { shardOfSlot } from '../twin/cell';
import { dropBlob } from '../twin/record';
import { enterSection, leaveSection } from '../twin/sections';
import { idOfShard, Shard, STATE_SWAPPED } from '../twin/shard';
import { resumeTime } from '../twin/renewals';
import { hasRoomToReport } from '../twin/gather';
import { publishHeld, shouldPublish } from '../twin/twin';
import { countError } from '../engine-counters';
import { loadPipelineAhead } from './ahead';
import { chargeSlowCall, startCallClock } from './call-clock';
import { connectionOf, dropArguments, INCOMPLETE, NOTHING, packArguments, parseCommand, PARSED } from './parse';
import { dropPieces, Pieces, sendPieces } from './pieces';
import { isLongCommand, runLongCommand } from './slices';
import { replyOk } from './write-reply';
import { executeRun, mayRun, REPLY_ROOM } from './command-runs';

/** Sets the time of the call, for expiry and access bits. */
export function setTime(thread: Thread, nowMs: f64, monotonicMs: f64): void {
  thread.nowMs = <i64>nowMs;
  thread.callNowMs = 0;
  thread.monotonicMs = monotonicMs;
  setAccessClock(thread);
}

export function executeChunk(
  thread: Thread,
  connection: usize,
  start: usize,
  end: usize,
  outputStart: u32,
): i32 {
  const window = outputWindow(thread);
  thread.connection = connection;
  thread.base = start;
  thread.position = start;
  thread.end = end;
  thread.out = window + outputStart;
  thread.outLimit = window + OUTPUT_WINDOW_BYTES;
  thread.needed = 0;
  thread.armed = 0;
  thread.committedPosition = start;
  thread.committedOut = thread.out;
  thread.gathered = 0;
  thread.hasFinalWrites = 0;
  thread.readsOwnWrites = connectionOf(thread).unresolved;
  thread.database = connectionOf(thread).database;
  thread.commands = 0;
  thread.committedCommands = 0;
  thread.publications = 0;
  thread.committedPublications = 0;
  thread.work = 0;
  startCallClock(thread);
  const stop = runToStop(thread);
  if (thread.gathered != 0) connectionOf(thread).unresolved = 1;
  if (thread.argvCapacity > INLINE_ARGUMENTS && stop != STOP_CALL) dropArguments(thread);
  thread.consumed = <u32>(thread.position - thread.base);
  thread.outputEnd = <u32>(thread.out - window);
  return stop;
}

function runToStop(thread: Thread): i32 {
  while (true) {
    enterSection(thread);
    const stop = executeCommands(thread);
    leaveSection(thread);
    if (!publishHeld(thread)) {
      rollbackCall(thread, stop);
      continue;
    }
    setCommitted(thread);
    if (thread.executed != 0) {
      thread.executed = 0;
      endTransaction(thread, connectionOf(thread));
    }
    if (stop == STOP_PUBLISH && hasRoomToReport(thread)) continue;
    if (stop == STOP_PUBLISH) return STOP_OUTPUT_FULL;
    if (stop != STOP_PARK) return stop;
    if (thread.reason == PARK_EMPTY) {
      thread.shard = idOfShard(changetype<Shard>(thread.shardAddress));
      return stop;
    }
    // The report is full, so it couldn't contain further batches.
    if (!hasRoomToReport(thread)) return STOP_OUTPUT_FULL;
    if (!waitForShard(thread)) return STOP_PARK;
  }
}

/** Marks the commands up to here as executed. A rollback returns to this position. */
// @ts-ignore: decorator
@inline
export function setCommitted(thread: Thread): void {
  thread.committedPosition = thread.position;
  thread.committedOut = thread.out;
  thread.committedCommands = thread.commands;
  thread.committedPublications = thread.publications;
}

/** Rolls the call back to its last publication. */
function rollbackCall(thread: Thread, stop: i32): void {
  // JavaScript will never see this pin, so release it.
  if (stop == STOP_LONG_VALUE) dropBlob(thread, thread.address);
  dropPieces(thread, connectionOf(thread));
  // The parser returns to an earlier command, so its checkpoint no longer applies.
  connectionOf(thread).checkpoint = 0;
  thread.executed = 0;
  thread.position = thread.committedPosition;
  thread.out = thread.committedOut;
  thread.commands = thread.committedCommands;
  thread.publications = thread.committedPublications;
}

/**
 * Waits for a shard, outside of any section and without a mutex. Returns true if the command must
 * be tried again, false if it parks.
 */
function waitForShard(thread: Thread): bool {
  const shard = changetype<Shard>(thread.shardAddress);
  thread.shard = idOfShard(shard);
  thread.draining = 0;
  if (thread.reason == PARK_BUSY) {
    const reason = waitForWriter(thread, shard);
    if (reason == MAY_RUN) return true;
    thread.reason = parkReasonOf(reason);
    thread.draining = shard.state == STATE_SWAPPED ? 1 : 0;
  }
  // Request the wake-up first, then try once more. So a change in between isn't missed.
  if (thread.armed == thread.shardAddress) return false;
  thread.armed = thread.shardAddress;
  // Otherwise the work of the first try could end each call before the second one, and the command would never park.
  const waitsLong = thread.reason == PARK_NOT_SERVING || thread.reason == PARK_MEMORY;
  if (waitsLong && thread.position == thread.base) thread.work = 0;
  thread.seen = awaitShard(shard, thread.reason == PARK_BUSY);
  return true;
}

/** Executes commands until one of them stops the call. */
function executeCommands(thread: Thread): i32 {
  if (connectionOf(thread).pieces != 0) {
    const stop = finishPieces(thread);
    if (stop != PROCEED) return stop;
    // These values were read by an earlier call. A rollback must not run that command again.
    setCommitted(thread);
  }
  let loadedUntil = thread.position;
  while (thread.position < thread.end) {
    if (thread.out + REPLY_ROOM > thread.outLimit) return STOP_OUTPUT_FULL;
    // The call has done enough work. JavaScript checks the clock before the next one.
    if (thread.work >= CALL_WORK_MAX || shouldPublish(thread)) return STOP_OUTPUT_FULL;
    if (mayRun(thread) && executeRun(thread)) continue;
    const parsed = parseCommand(thread);
    if (parsed != PARSED) {
      if (parsed == NOTHING) {
        thread.position = thread.next;
        continue;
      }
      if (parsed == INCOMPLETE) return STOP_INCOMPLETE;
      thread.position = thread.end;
      return STOP_PROTOCOL_ERROR;
    }
    if (thread.position >= loadedUntil && thread.next < thread.end) loadedUntil = loadPipelineAhead(thread);
    thread.errors = 0;
    forgetRefusals(thread);
    const stop = thread.argc > COMMAND_ARGUMENTS_MAX ? dispatchManyArguments(thread) : dispatchCommand(thread);
    resumeTime(thread);
    // A command that waits needs its second try in the same call (`waitForShard`).
    if (stop != STOP_PARK) chargeSlowCall(thread);
    if (stop != PROCEED && stop != REPLIED) {
      if (stop == STOP_PARK && thread.reason == PARK_MEMORY) {
        thread.parkedUnits = undoneUnits(thread);
        requestRoomForUndone(thread.parkedUnits);
      }
      if (stop == STOP_CALL || stop == STOP_LONG_VALUE || stop == STOP_AFTER_PUBLISHING) {
        // JavaScript counts the commands that it runs.
        if (stop == STOP_CALL) thread.commands++;
        else countCommand(thread);
        thread.position = thread.next;
      }
      return stop == STOP_AFTER_PUBLISHING ? STOP_PUBLISH : stop;
    }
    if (connectionOf(thread).pieces != 0) {
      const sent = finishPieces(thread);
      if (sent != PROCEED) return sent;
      continue;
    }
    countCommand(thread);
    thread.position = thread.next;
    thread.work += thread.argc;
  }
  return STOP_DONE;
}

function changesSubscriptions(command: i32): bool {
  const begins = command == CMD_SUBSCRIBE || command == CMD_PSUBSCRIBE || command == CMD_SSUBSCRIBE;
  return begins || command == CMD_UNSUBSCRIBE || command == CMD_PUNSUBSCRIBE || command == CMD_SUNSUBSCRIBE;
}

/** A very long command would block the thread, so it is refused. Only subscriptions change in slices, in JavaScript. */
function dispatchManyArguments(thread: Thread): i32 {
  if (!isQueueing(thread) && packArguments(thread)) {
    const entry = findCommand(thread);
    thread.command = entry == 0 ? -1 : <i32>load<u16>(entry, 16) - 1;
    if (changesSubscriptions(thread.command)) return STOP_CALL;
  }
  thread.command = -1;
  abortTransaction(thread);
  return fail(thread, MESSAGE_TOO_MANY_ARGUMENTS, MESSAGE_TOO_MANY_ARGUMENTS_LENGTH);
}

/** Continues a reply that is sent in pieces. After the last piece, the command is consumed. */
function finishPieces(thread: Thread): i32 {
  const connection = connectionOf(thread);
  const bytes = connection.piecesCommandBytes;
  const command = changetype<Pieces>(toAddress(connection.pieces)).command;
  const stop = sendPieces(thread);
  if (stop != PROCEED) return stop;
  thread.position += bytes;
  thread.command = command;
  thread.errors = 0;
  countCommand(thread);
  return PROCEED;
}

// @ts-ignore: decorator
@inline
function countCommand(thread: Thread): void {
  thread.commands++;
  countStatistics(thread, outputWindow(thread));
}

/** `start`: as for `countError`. */
export function countStatistics(thread: Thread, start: usize): void {
  if (thread.command < 0) return;
  const counter = counterOf(thread, thread.command);
  store<u64>(counter, load<u64>(counter) + 1);
  if (thread.errors != 0) {
    store<u64>(counter, load<u64>(counter, 8) + 1, 8);
    countError(thread, start);
  }
}

/** Executes a command of a transaction. Its reply is a part of the reply to EXEC. */
export function executeQueued(thread: Thread): i32 {
  const start = thread.out;
  thread.errors = 0;
  const stop = dispatchCommand(thread);
  if (stop == PROCEED || stop == REPLIED) countStatistics(thread, start);
  return stop;
}

/** Whether a command without keys concerns all keys of a database. */
function coversDatabase(command: i32): bool {
  const lists = command == CMD_SCAN || command == CMD_KEYS || command == CMD_RANDOMKEY;
  return lists || command == CMD_DBSIZE || command == CMD_FLUSHDB;
}

function dispatchCommand(thread: Thread): i32 {
  const length = argumentLength(thread, 0);
  const queues = thread.transaction == 0 && isQueueing(thread);
  if (length == 3 && !queues && thread.database == 0) {
    const name = lettersOf(argumentAt(thread, 0), 3);
    if (name == NAME_GET && thread.argc == 2) {
      thread.command = CMD_GET;
      return get(thread);
    }
    if (name == NAME_SET && thread.argc == 3) {
      thread.command = CMD_SET;
      return setPlain(thread);
    }
  }
  const entry = findCommand(thread);
  if (entry == 0) {
    thread.command = -1;
    abortTransaction(thread);
    return STOP_CALL;
  }
  thread.command = <i32>load<u16>(entry, 16) - 1;
  const arity = <i32>load<i16>(entry, 18);
  if (arity >= 0 ? <i32>thread.argc != arity : <i32>thread.argc < -arity) {
    if (thread.command == CMD_EXEC && thread.transaction == 0) return refuseExecArguments(thread);
    if (queues) abortTransaction(thread);
    return failArity(thread);
  }
  addDatabase(thread, entry);
  if (queues && joinsQueue(thread)) return queueCommand(thread, entry);
  if (!(load<u8>(entry, 20) & ENTRY_RUNS_HERE)) {
    if (thread.transaction != 0 && thread.command == CMD_SELECT) {
      // The queue only accepts the database that the connection already has.
      replyOk(thread);
      return PROCEED;
    }
    if (thread.transaction != 0 && listsKeys(thread)) return listKeys(thread, false);
    if (thread.transaction != 0 && countsDatabase(thread)) return replyDatabaseSize(thread);
    if (thread.transaction != 0 && thread.command == CMD_TIME) return replyTime(thread);
    if (thread.database != 0 && coversDatabase(thread.command)) {
      // One node has all keys of this database.
      thread.slot = slotOfDatabase(thread.database);
      const refused = checkQueued(thread, shardOfSlot(thread.slot), true);
      if (refused != PROCEED) return refused;
    }
    if (thread.command == CMD_RESET) endTransaction(thread, connectionOf(thread));
    return STOP_CALL;
  }
  return isLongCommand(thread) ? runLongCommand(thread) : runCommand(thread);
}
