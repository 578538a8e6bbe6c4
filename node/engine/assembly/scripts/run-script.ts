/**
 * EVAL and its relatives. JavaScript interprets the script (node/scripts), and calls back for each command.
 *
 * - A script runs in one step, like EXEC. If it writes, its thread is the writer of the shard until the end, so
 *   all writes are in one batch.
 * - It begins without the mutex if it didn't write at its last run. At its first write, it is undone and begins
 *   again as a writer.
 * - If a command has to wait, finds no memory, or finds the leadership changed, the whole script is undone. So is a
 *   script that fails after one of `limitErrors` (reply-texts.ts).
 * - Other errors are errors of the script, which keeps its earlier writes, as in Redis.
 */
import {
  CMD_PUBLISH,
  CMD_SPUBLISH,
  COMMAND_ARGUMENTS_MAX,
  OUTPUT_SLACK_BYTES,
  SCRIPT_ENTRIES_MAX,
  STOP_CALL,
  STOP_LONG_VALUE,
  STOP_OUTPUT_FULL,
  STOP_PARK,
} from '../generated/constants';
import { header, Thread, threadAt } from '../arena-layout';
import { PROCEED, REPLIED, startRead, startWrite } from '../commands/command-access';
import {
  addDatabase,
  argumentAt,
  argumentLength,
  ENTRY_NO_SCRIPT,
  ENTRY_RUNS_HERE,
  ENTRY_WRITES,
  findCommand,
  firstKeyOf,
  lastKeyOf,
  setArgument,
} from '../commands/names';
import { ignoresChannelSlot } from '../commands/publish';
import { runCommand } from '../commands/run-command';
import { leadershipOf } from '../control';
import { runScript } from '../env';
import { slotOf } from '../memory/hash';
import { slotOfDatabase } from '../memory/key-length';
import { countStatistics } from '../resp/execute';
import { connectionOf, growArguments } from '../resp/parse';
import { listKeys, listsKeys, slotOfPattern } from '../transactions/list-keys';
import { STOP_PUBLISH } from '../transactions/queue-commands';
import { transactionOf } from '../transactions/transaction';
import { cellOfSlot, shardOfCell } from '../twin/cell';
import { holdsMutex } from '../twin/lock';
import { writtenBytes } from '../twin/effects';
import { dropBlob, makeBuffer } from '../twin/record';
import { Shard, visibleSide } from '../twin/shard';
import { hiddenSide, rollbackEntries } from '../twin/twin';

/** Results of JavaScript. A positive number is the length of the reply behind `thread.out`. */
const SCRIPT_REPLIED: i32 = -1;
const SCRIPT_PARKS: i32 = -2;
const SCRIPT_REPEATS: i32 = -3;
const SCRIPT_OUTPUT_FULL: i32 = -4;
const SCRIPT_LONG_REPLY: i32 = -5;

/** Results of a command, in addition to PROCEED and REPLIED. */
const CALL_UNKNOWN: i32 = 1;
const CALL_ARITY: i32 = 2;
const CALL_FORBIDDEN: i32 = 3;
const CALL_IN_JAVASCRIPT: i32 = 4;
/** The script must begin again as a writer. */
const CALL_WRITES: i32 = 5;
/** The script must begin again with the slot of this command. */
const CALL_FINDS_SLOT: i32 = 6;
const CALL_OTHER_SLOT: i32 = 7;
const CALL_PARKS: i32 = 8;
const CALL_REPEATS: i32 = 9;
const CALL_OUTPUT_FULL: i32 = 10;
const CALL_NO_MEMORY: i32 = 11;
const CALL_TOO_LONG: i32 = 12;

/** `-OOM`, the start of an error. */
const OOM: u32 = 0x4d4f4f2d;

export function executeScript(thread: Thread): i32 {
  const connection = connectionOf(thread);
  const protocol = connection.protocol;
  const command = thread.command;
  const isQueued = thread.transaction;
  const start = thread.out;
  thread.scriptIsQueued = isQueued;
  thread.scriptOut = start;
  thread.scriptShard = 0;
  // A transaction also reads these two if the script is refused before it begins.
  thread.scriptWork = thread.work;
  thread.scriptBytes = 0;
  thread.scriptPublications = thread.publications;
  thread.exceedsLimit = 0;
  const result = runScript(thread.id, command, protocol);
  connection.protocol = protocol;
  thread.transaction = isQueued;
  thread.command = command;
  thread.errors = 0;
  if (result == SCRIPT_PARKS) return STOP_PARK;
  if (result == SCRIPT_REPEATS) return STOP_PUBLISH;
  if (result == SCRIPT_OUTPUT_FULL) return STOP_OUTPUT_FULL;
  if (result == SCRIPT_LONG_REPLY) {
    if (thread.exceedsLimit != 0 && load<u8>(thread.address) == 45) undoScript(thread.id);
    return STOP_LONG_VALUE;
  }
  const end = result == SCRIPT_REPLIED ? thread.out : start + result;
  thread.errors = load<u8>(start) == 45 ? 1 : 0;
  if (thread.errors != 0 && thread.exceedsLimit != 0) undoScript(thread.id);
  thread.out = end;
  return PROCEED;
}

/** The database of the connection, and so of the script. */
export function currentDatabase(id: u32): u32 {
  return threadAt(id).database;
}

/**
 * Returns the slot of some arguments; -1 if they are in several ones. JavaScript has checked that they exist, and
 * that there is at least one.
 */
export function slotOfArguments(id: u32, first: u32, count: u32): i32 {
  const thread = threadAt(id);
  const slot = slotOf(argumentAt(thread, first), argumentLength(thread, first));
  for (let index: u32 = first + 1; index < first + count; index++) {
    if (slotOf(argumentAt(thread, index), argumentLength(thread, index)) != slot) return -1;
  }
  return slot;
}

/**
 * Begins a script, or begins it again. `slot` is -1 if no key is known yet. Returns PROCEED, REPLIED, or
 * STOP_PARK.
 */
export function beginScript(id: u32, slot: i32, writes: bool): i32 {
  const thread = threadAt(id);
  const isQueued = thread.scriptIsQueued != 0;
  connectionOf(thread).protocol = 2;
  thread.scriptOut = thread.out;
  thread.scriptShard = 0;
  thread.scriptWork = thread.work;
  thread.scriptBytes = 0;
  thread.scriptKeptWork = 0;
  thread.ownBitmap = 0;
  thread.scriptPublications = thread.publications;
  thread.exceedsLimit = 0;
  thread.transaction = isQueued ? 1 : 0;
  if (slot < 0 && thread.database != 0) slot = <i32>slotOfDatabase(thread.database);
  // EXEC has opened the shard of its slot, and no other one.
  if (isQueued && slot < 0) slot = transactionOf(thread).slot;
  thread.scriptSlot = slot;
  thread.scriptWrites = writes ? 1 : 0;
  if (slot < 0) {
    thread.transaction = 1;
    return PROCEED;
  }
  thread.slot = slot;
  const shard = shardOfCell(cellOfSlot(slot));
  const started = writes ? startWrite(thread, shard) : startRead(thread, shard);
  if (started != PROCEED) return started;
  thread.scriptShard = changetype<usize>(shard);
  thread.scriptLeadership = leadershipOf(shard);
  if (holdsMutex(thread, shard)) {
    thread.scriptEntries = shard.logEntries;
    thread.scriptSequence = shard.sequence;
    thread.scriptNewBytes = thread.heldNewBytes;
    thread.side = hiddenSide(shard);
  } else if (!isQueued) {
    thread.side = visibleSide(shard);
  }
  thread.transaction = 1;
  return PROCEED;
}

/** Undoes everything that the script has written. Unless it begins again, its transaction is undone, too. */
export function undoScript(id: u32): void {
  const thread = threadAt(id);
  const shard = changetype<Shard>(thread.scriptShard);
  thread.out = thread.scriptOut;
  thread.exceedsLimit = 1;
  thread.publications = thread.scriptPublications;
  thread.scriptBytes = 0;
  thread.ownBitmap = 0;
  if (thread.scriptShard == 0 || !holdsMutex(thread, shard)) return;
  rollbackEntries(thread, shard, thread.scriptEntries);
  shard.sequence = thread.scriptSequence;
  thread.heldNewBytes = thread.scriptNewBytes;
}

/**
 * Ends a script. `work`: how long it took, in units of an argument. Returns false if the leadership has changed, so
 * that the script must run again.
 */
export function endScript(id: u32, work: u32): bool {
  const thread = threadAt(id);
  thread.work += work;
  thread.scriptWork += work;
  const shard = changetype<Shard>(thread.scriptShard);
  // If there are writes, their publication fails.
  if (thread.scriptShard == 0 || holdsMutex(thread, shard)) return true;
  return leadershipOf(shard) == thread.scriptLeadership;
}

/** Makes room for the arguments of a command. Returns false if there is no memory. */
export function reserveArguments(id: u32, count: u32): bool {
  const thread = threadAt(id);
  return count <= thread.argvCapacity || growArguments(thread, count);
}
export function putArgument(id: u32, index: u32, from: f64, length: u32): void {
  setArgument(threadAt(id), index, <usize>from, length);
}

/**
 * Runs a command of a script. `putArgument` has set its arguments. The reply begins at `scriptReply`, and is valid until the
 * next command. Returns the result in the lowest byte, and the work in the others.
 */
export function callFromScript(id: u32, argc: u32): u32 {
  const thread = threadAt(id);
  const work = thread.work;
  const result = callCommand(thread, argc);
  return <u32>result | ((thread.work - work) << 8);
}

function callCommand(thread: Thread, argc: u32): i32 {
  thread.argc = argc;
  const entry = findCommand(thread);
  if (entry == 0) return CALL_UNKNOWN;
  const flags = <u32>load<u8>(entry, 20);
  const arity = <i32>load<i16>(entry, 18);
  if (arity >= 0 ? <i32>argc != arity : <i32>argc < -arity) return CALL_ARITY;
  if (flags & ENTRY_NO_SCRIPT) return CALL_FORBIDDEN;
  const command = <i32>load<u16>(entry, 16) - 1;
  thread.command = command;
  if (listsKeys(thread)) {
    const found = checkPattern(thread);
    return found == PROCEED ? runAndCount(thread) : found;
  }
  if (!(flags & ENTRY_RUNS_HERE)) return CALL_IN_JAVASCRIPT;
  // As in Redis, a script that only reads can't publish.
  const writes = (flags & ENTRY_WRITES) != 0 || command == CMD_PUBLISH || command == CMD_SPUBLISH;
  if (writes && !thread.scriptWrites) return CALL_WRITES;
  addDatabase(thread, entry);
  const keys = checkKeys(thread, entry);
  if (keys != PROCEED) return keys;
  return runAndCount(thread);
}

/** Checks that all keys that KEYS or SCAN can list have the slot of the script. */
function checkPattern(thread: Thread): i32 {
  const slot = slotOfPattern(thread);
  return slot < 0 ? CALL_IN_JAVASCRIPT : checkSlot(thread, <u32>slot);
}

function checkSlot(thread: Thread, slot: u32): i32 {
  if (thread.scriptSlot < 0) {
    thread.slot = slot;
    return thread.scriptIsQueued ? CALL_OTHER_SLOT : CALL_FINDS_SLOT;
  }
  return slot == thread.scriptSlot ? PROCEED : CALL_OTHER_SLOT;
}

/** Checks that all keys at fixed positions have the slot of the script. */
function checkKeys(thread: Thread, entry: usize): i32 {
  const first = firstKeyOf(thread, entry);
  if (first == 0 || first >= thread.argc || ignoresChannelSlot(thread)) return PROCEED;
  const end = min<u32>(<u32>lastKeyOf(thread, entry, first), thread.argc - 1);
  const step = max<u32>(load<u8>(entry, 23), 1);
  for (let index = first; index <= end; index += step) {
    const checked = checkSlot(thread, slotOf(argumentAt(thread, index), argumentLength(thread, index)));
    if (checked != PROCEED) return checked;
  }
  return PROCEED;
}

function runAndCount(thread: Thread): i32 {
  const start = thread.out;
  const workBefore = thread.work;
  const garbage = thread.heldGarbage;
  const shard = changetype<Shard>(thread.scriptShard);
  const isWriter = thread.scriptShard != 0 && holdsMutex(thread, shard);
  const entries = isWriter ? shard.logEntries : 0;
  thread.errors = 0;
  const stop = listsKeys(thread) ? listKeys(thread, true) : runCommand(thread);
  if (stop == PROCEED || stop == REPLIED) countStatistics(thread, start);
  thread.out = start;
  if (stop == STOP_PARK) return CALL_PARKS;
  if (stop == STOP_OUTPUT_FULL) return CALL_OUTPUT_FULL;
  if (stop == STOP_CALL) return CALL_FORBIDDEN;
  if (stop != PROCEED && stop != REPLIED) unreachable();
  countCommandWork(thread, workBefore, (thread.heldGarbage - garbage) >> 12);
  // The reply can be a redirect.
  if (thread.scriptShard != 0 && !isWriter && leadershipOf(shard) != thread.scriptLeadership) return CALL_REPEATS;
  if (thread.errors != 0 && load<u32>(start) == OOM) return CALL_NO_MEMORY;
  // A script can't be interrupted, and all its writes are in one batch.
  if (thread.scriptKeptWork > COMMAND_ARGUMENTS_MAX) return CALL_TOO_LONG;
  if (!isWriter) return stop;
  thread.scriptBytes += writtenBytes(shard, entries);
  const isLong =
    shard.logEntries - thread.scriptEntries > SCRIPT_ENTRIES_MAX ||
    thread.scriptBytes > <u64>header().valueBytesMax * 2;
  return isLong ? CALL_TOO_LONG : stop;
}

/** The processor time of a script limits all its work, but not the memory for its messages and for replaced records. */
function countCommandWork(thread: Thread, workBefore: u32, garbageWork: u32): void {
  thread.work += thread.argc + garbageWork;
  if (thread.command == CMD_PUBLISH || thread.command == CMD_SPUBLISH) {
    thread.scriptKeptWork += thread.work - workBefore;
  } else {
    thread.scriptKeptWork += garbageWork;
    thread.scriptWork += thread.argc;
  }
}

/** Whether the script belongs to a transaction, whose replies are collected. */
export function scriptIsQueued(id: u32): bool {
  return threadAt(id).scriptIsQueued != 0;
}

/** Returns the address of the next reply. */
export function scriptReply(id: u32): f64 {
  return <f64>threadAt(id).out;
}

/** Returns how many bytes the reply of the script can have. */
export function scriptReplyRoom(id: u32): u32 {
  const thread = threadAt(id);
  return <u32>(thread.outLimit - thread.out);
}

/** The slot that a command has found, or that the shard's redirect needs. */
export function scriptSlot(id: u32): u32 {
  return threadAt(id).slot;
}

export function setScriptProtocol(id: u32, version: u32): void {
  connectionOf(threadAt(id)).protocol = version;
}

/** Lets the next commands reply into a longer buffer. Returns false if there is no memory. */
export function openReplyBuffer(id: u32, bytes: u32): bool {
  const thread = threadAt(id);
  const buffer = makeBuffer(thread, bytes);
  if (buffer == 0) return false;
  thread.scriptBuffer = buffer;
  thread.scriptOutLimit = thread.outLimit;
  thread.out = buffer;
  thread.outLimit = buffer + bytes - OUTPUT_SLACK_BYTES;
  return true;
}

export function closeReplyBuffer(id: u32): void {
  const thread = threadAt(id);
  dropBlob(thread, thread.scriptBuffer);
  thread.out = thread.scriptOut;
  thread.outLimit = thread.scriptOutLimit;
}

/**
 * Returns the address of a buffer for a reply that doesn't fit into the output window, or 0. JavaScript writes the
 * reply, and returns SCRIPT_LONG_REPLY.
 */
export function makeLongReply(id: u32, bytes: u32): f64 {
  const thread = threadAt(id);
  const buffer = makeBuffer(thread, bytes);
  thread.address = buffer;
  thread.offset = 0;
  // The line break at the end of a long value is appended later.
  thread.length = bytes - 2;
  return <f64>buffer;
}
