/**
 * WATCH and UNWATCH. WATCH stores the version of each key. EXEC compares it with the current one, so nothing is
 * stored at the key, and other clients don't notice.
 *
 * An absent key has the version of the last removal in its table. So EXEC can also fail after the removal of
 * another key, but it never overlooks a change. Versions are only comparable within a leadership. After a
 * hand-over, EXEC fails. Numbered databases rule out most removals of other keys (twin/removal-marks.ts).
 *
 * WATCHVERSION gets the versions from the client, which has read them before. Only committed versions are read
 * there, and those stay comparable after a hand-over. The port `any` reads them with OBJECT WATCHED, which also has a
 * number for an absent key.
 */
import {
  COMMAND_ARGUMENTS_MAX,
  MESSAGE_TOO_MANY_WATCHED,
  MESSAGE_TOO_MANY_WATCHED_LENGTH,
  WATCHED_BYTES_MAX,
} from '../generated/constants';
import {
  cellOfArgument,
  fail,
  failArity,
  failCrossSlot,
  failOutOfMemory,
  parkRead,
  PROCEED,
  sameSlot,
  sideToRead,
  startRead,
} from '../commands/command-access';
import { failNotAnInteger } from '../commands/increments';
import { argumentAt, argumentLength } from '../commands/names';
import { leadershipOf } from '../control';
import { mayAnswer } from '../gate';
import { Thread } from '../arena-layout';
import { copyBytes } from '../memory/bytes';
import { hashKey } from '../memory/hash';
import { keyBytesOf } from '../memory/key-length';
import { isInteger, parsedInteger } from '../resp/numbers';
import { connectionOf } from '../resp/parse';
import { replyOk } from '../resp/write-reply';
import { Cell, shardOfCell } from '../twin/cell';
import { recordIn } from '../twin/hash-table';
import { isExpired, versionOf } from '../twin/record';
import { boundOfRemovals } from '../twin/removal-marks';
import { idOfShard, Shard } from '../twin/shard';
import { findSlot, Side, tableOf } from '../twin/table-directory';
import { STOP_PUBLISH } from './queue-commands';
import {
  ensureTransaction,
  forgetWatched,
  growBuffer,
  grownCapacity,
  NO_SLOT,
  Transaction,
  transactionOf,
} from './transaction';

const ENTRY_BYTES: u32 = 12;
/** Marks the version of an absent key. */
const ABSENT: u64 = 0x8000000000000000;
/** The key must be absent, whatever was removed in the meantime. */
const ABSENT_ALWAYS: u64 = u64.MAX_VALUE;
/** Replaces `ABSENT` in commands and replies. An older leader finds no key with such a version, so its EXEC fails. */
const ABSENT_IN_TEXT: u64 = 0x4000000000000000;

export function watchKeys(thread: Thread): i32 {
  if (thread.held != 0) return STOP_PUBLISH;
  const cell = cellOfArgument(thread, 1);
  const shard = shardOfCell(cell);
  if (!sameSlot(thread, 1, 1)) return failCrossSlot(thread);
  const started = beginWatching(thread, shard);
  if (started != PROCEED) return started;
  const side = sideToRead(thread, shard, cell);
  for (let index: u32 = 1; index < thread.argc; index++) {
    const version = versionOfKey(thread, side, argumentAt(thread, index), argumentLength(thread, index), u64.MAX_VALUE);
    const added = addWatched(thread, transactionOf(thread), index, version);
    if (added != PROCEED) return added;
  }
  if (!mayAnswer(thread, shard)) return parkRead(thread, shard);
  replyOk(thread);
  return PROCEED;
}

export function watchVersions(thread: Thread): i32 {
  if (thread.held != 0) return STOP_PUBLISH;
  if ((thread.argc & 1) == 0) return failArity(thread);
  const shard = shardOfCell(cellOfArgument(thread, 1));
  if (!sameSlot(thread, 1, 2)) return failCrossSlot(thread);
  for (let index: u32 = 2; index < thread.argc; index += 2) {
    const from = argumentAt(thread, index);
    const length = argumentLength(thread, index);
    if (!isInteger(from, length) || parsedInteger(from, length) < 0) return failNotAnInteger(thread);
  }
  const started = beginWatching(thread, shard);
  if (started != PROCEED) return started;
  for (let index: u32 = 1; index < thread.argc; index += 2) {
    const version = <u64>parsedInteger(argumentAt(thread, index + 1), argumentLength(thread, index + 1));
    const added = addWatched(thread, transactionOf(thread), index, versionOfNumber(version));
    if (added != PROCEED) return added;
  }
  if (!mayAnswer(thread, shard)) return parkRead(thread, shard);
  replyOk(thread);
  return PROCEED;
}

function versionOfNumber(number: u64): u64 {
  if (number == 0) return ABSENT_ALWAYS;
  return number & ABSENT_IN_TEXT ? number ^ (ABSENT_IN_TEXT | ABSENT) : number;
}

/** Returns the number with which WATCHVERSION notices each change of a key, also if it is absent before and afterwards. */
export function watchedNumber(thread: Thread, side: Side, key: usize, length: u32): u64 {
  const version = versionOfKey(thread, side, key, length, u64.MAX_VALUE);
  return version & ABSENT ? version ^ (ABSENT_IN_TEXT | ABSENT) : version;
}

/** Notes the slot of the watched keys, which is in `thread.slot`. All of them must have the same one. */
function beginWatching(thread: Thread, shard: Shard): i32 {
  const slot = thread.slot;
  const started = startRead(thread, shard);
  if (started != PROCEED) return started;
  if (!ensureTransaction(thread, connectionOf(thread))) return failOutOfMemory(thread);
  const transaction = transactionOf(thread);
  if (transaction.watchedSlot == NO_SLOT) {
    transaction.watchedSlot = slot;
    transaction.watchedShard = idOfShard(shard);
    transaction.watchedLeadership = thread.leadership;
  } else if (transaction.watchedSlot != slot) {
    return failCrossSlot(thread);
  }
  return PROCEED;
}

export function unwatchKeys(thread: Thread): i32 {
  // EXEC has already checked the keys. It needs them again if it has to be repeated.
  if (thread.transaction == 0) forgetWatched(thread);
  replyOk(thread);
  return PROCEED;
}

function addWatched(thread: Thread, transaction: Transaction, index: u32, version: u64): i32 {
  const key = argumentAt(thread, index);
  const length = argumentLength(thread, index);
  const used = transaction.watchedBytes;
  const bytes = ENTRY_BYTES + keyBytesOf(length);
  const isLong = used + bytes > WATCHED_BYTES_MAX || transaction.watchedKeys >= COMMAND_ARGUMENTS_MAX;
  const capacity = grownCapacity(transaction.watchedCapacity, used, bytes);
  const watched = isLong ? 0 : growBuffer(thread, transaction.watched, transaction.watchedCapacity, used, bytes);
  if (watched == 0) {
    // The transaction can follow in the same pipeline, and must not run without this check.
    transaction.isStale = 1;
    return isLong ? fail(thread, MESSAGE_TOO_MANY_WATCHED, MESSAGE_TOO_MANY_WATCHED_LENGTH) : failOutOfMemory(thread);
  }
  transaction.watched = watched;
  transaction.watchedCapacity = capacity;
  const entry = watched + used;
  store<u64>(entry, version);
  store<u32>(entry, length, 8);
  copyBytes(entry + ENTRY_BYTES, key, keyBytesOf(length));
  transaction.watchedBytes = used + bytes;
  transaction.watchedKeys++;
  return PROCEED;
}

function versionOfKey(thread: Thread, side: Side, key: usize, length: u32, removalMax: u64): u64 {
  const hash = hashKey(key, length);
  const slot = findSlot(side, hash, key, length);
  const removal = min(tableOf(side, hash).removal, removalMax);
  if (slot == 0) return ABSENT | removal;
  const record = recordIn(slot);
  const version = versionOf(record);
  return isExpired(record, thread.nowMs) ? ABSENT | max(removal, version) : version;
}

/** Whether no watched key has changed. The keys are in `cell`, and `side` is the one that EXEC uses. */
export function isUnchanged(thread: Thread, shard: Shard, cell: Cell, side: Side): bool {
  const transaction = transactionOf(thread);
  if (transaction.watchedSlot == NO_SLOT) return true;
  const isSameLeadership =
    transaction.watchedShard == idOfShard(shard) && transaction.watchedLeadership == leadershipOf(shard);
  if (!isSameLeadership || transaction.isStale) return false;
  thread.work += transaction.watchedKeys;
  let at = transaction.watched;
  const end = at + transaction.watchedBytes;
  while (at < end) {
    const before = load<u64>(at);
    const length = load<u32>(at, 8);
    const key = at + ENTRY_BYTES;
    const now = versionOfKey(thread, side, key, length, boundOfRemovals(cell, length, hashKey(key, length)));
    // An absent key is unchanged if nothing was removed since. A key that expired in the meantime has changed.
    const unchanged = before & ABSENT ? (now & ABSENT) != 0 && now <= before : now == before;
    if (!unchanged) return false;
    at += ENTRY_BYTES + keyBytesOf(length);
  }
  return true;
}
