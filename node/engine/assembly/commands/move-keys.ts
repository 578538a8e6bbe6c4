/** RENAME, RENAMENX, COPY. */
import {
  COPIED_PAGES_MAX,
  DATABASES,
  MESSAGE_BETWEEN_INTEGERS,
  MESSAGE_BETWEEN_INTEGERS_LENGTH,
  MESSAGE_DATABASE,
  MESSAGE_DATABASE_LENGTH,
  MESSAGE_LONG_COPY,
  MESSAGE_LONG_COPY_LENGTH,
  MESSAGE_NO_SUCH_KEY,
  MESSAGE_NO_SUCH_KEY_LENGTH,
  MESSAGE_OTHER_DATABASE,
  MESSAGE_OTHER_DATABASE_LENGTH,
  MESSAGE_SAME_OBJECTS,
  MESSAGE_SAME_OBJECTS_LENGTH,
  MESSAGE_SYNTAX,
  MESSAGE_SYNTAX_LENGTH,
  WORD_DB,
  WORD_REPLACE,
} from '../generated/constants';
import { textScratch, Thread } from '../arena-layout';
import { canList, countListWork, failLongList, setPage, targetOf } from '../collections/collection-access';
import { copyPages } from '../collections/copy-pages';
import { moveOwner } from '../collections/expire-pages';
import { widthOf } from '../collections/page';
import { collectionAt } from '../collections/page-records';
import { equalBytes } from '../memory/bytes';
import { mayGrowIntoReserve } from '../memory/growth';
import { hashKey } from '../memory/hash';
import { keyBytesOf } from '../memory/key-length';
import { mayPassBudget } from '../memory/runs';
import { isInteger, parsedInteger } from '../resp/numbers';
import { replyInteger, replyOk } from '../resp/write-reply';
import { Cell, shardOfCell, sideOf } from '../twin/cell';
import {
  blobOf,
  expiryOrNone,
  FORM_POINTER,
  formOf,
  isExpired,
  ownBytes,
  recordLike,
  recordOfBytes,
  valueLength,
} from '../twin/record';
import { isLarge, setType, typeOf } from '../twin/record-type';
import { Shard } from '../twin/shard';
import { hiddenSide, removeReference, rollbackEntries } from '../twin/twin';
import {
  cellOfArgument,
  fail,
  failCrossSlot,
  failKeyTooLong,
  failOutOfMemory,
  findAgain,
  findForWriting,
  keyFits,
  PROCEED,
  sameSlotUntil,
  startWrite,
} from './command-access';
import { failNotAnInteger } from './increments';
import { argumentAt, argumentLength, optionAt } from './names';
import { storeRecord } from './write';
import { recordIn } from '../twin/hash-table';

/** Returns the slot of the key at an argument, or 0 if it is absent or expired. */
function liveSlot(thread: Thread, shard: Shard, cell: Cell, index: u32): usize {
  const key = argumentAt(thread, index);
  const length = argumentLength(thread, index);
  const slot = findForWriting(thread, shard, cell, hashKey(key, length), key, length);
  return slot == 0 || isExpired(recordIn(slot), thread.nowMs) ? 0 : slot;
}

/** Whether the first two keys are the same. */
function isSameKey(thread: Thread): bool {
  const length = argumentLength(thread, 1);
  if (length != argumentLength(thread, 2)) return false;
  return equalBytes(argumentAt(thread, 1), argumentAt(thread, 2), keyBytesOf(length));
}

/** Stores a record under the second key. Returns false if there is no memory. */
function storeTarget(thread: Thread, shard: Shard, cell: Cell, record: usize, sequence: u64, must: bool): bool {
  if (record == 0) return false;
  const key = argumentAt(thread, 2);
  const length = argumentLength(thread, 2);
  const hash = hashKey(key, length);
  const slot = findForWriting(thread, shard, cell, hash, key, length);
  return storeRecord(thread, shard, cell, hash, slot, record, sequence, must);
}

/** `onlyNew`: whether an existing second key stays as it is. */
export function rename(thread: Thread, onlyNew: bool): i32 {
  const cell = cellOfArgument(thread, 1);
  if (!sameSlotUntil(thread, 1, 1, 3)) return failCrossSlot(thread);
  if (!keyFits(argumentLength(thread, 2))) return failKeyTooLong(thread);
  const shard = shardOfCell(cell);
  const started = startWrite(thread, shard);
  if (started != PROCEED) return started;
  const slot = liveSlot(thread, shard, cell, 1);
  if (slot == 0) return fail(thread, MESSAGE_NO_SUCH_KEY, MESSAGE_NO_SUCH_KEY_LENGTH);
  if (onlyNew && liveSlot(thread, shard, cell, 2) != 0) {
    replyInteger(thread, 0);
    return PROCEED;
  }
  if (!isSameKey(thread)) {
    const record = recordIn(slot);
    const sequence = shard.sequence + 1;
    const entries = shard.logEntries;
    // As in Redis, this can exceed the budget, because the old key is removed. A long value is shared.
    const grows = keyBytesOf(argumentLength(thread, 2)) > keyBytesOf(argumentLength(thread, 1));
    const bytes = ownBytes(record);
    const must = grows ? mayGrowIntoReserve(shard, bytes) : mayPassBudget(bytes);
    const renamed = recordLike(thread, argumentAt(thread, 2), argumentLength(thread, 2), record, expiryOrNone(record), must);
    if (!storeTarget(thread, shard, cell, renamed, sequence, must)) return failOutOfMemory(thread);
    // The new key can have moved the old one in its table.
    const key = argumentAt(thread, 1);
    const length = argumentLength(thread, 1);
    const hash = hashKey(key, length);
    const old = findAgain(shard, cell, hash, key, length);
    // Unlike `putNothing`, this keeps the pages of a large collection, which belong to the new key now.
    removeReference(thread, shard, cell, hash, recordIn(old), sequence, old);
    // Otherwise the sweep of fields would find no key, and would treat their pages as garbage.
    if (!moveOwner(thread, shard, cell, renamed, argumentAt(thread, 2), argumentLength(thread, 2))) {
      rollbackEntries(thread, shard, entries);
      return failOutOfMemory(thread);
    }
    shard.sequence = sequence;
  }
  if (onlyNew) replyInteger(thread, 1);
  else replyOk(thread);
  return PROCEED;
}

/** Makes a record for the second key. It has its own copy of a long value, because both keys stay. */
function copyRecord(thread: Thread, cell: Cell, record: usize): usize {
  const key = argumentAt(thread, 2);
  const length = argumentLength(thread, 2);
  const expiryMs = expiryOrNone(record);
  if (isLarge(record)) return copyPages(thread, cell, record, cell, key, length, expiryMs);
  if (formOf(record) != FORM_POINTER) return recordLike(thread, key, length, record, expiryMs, false);
  const bytes = valueLength(record, textScratch(thread));
  const copy = recordOfBytes(thread, key, length, blobOf(record), bytes, expiryMs);
  if (copy != 0) setType(copy, typeOf(record));
  return copy;
}

function canCopy(thread: Thread, cell: Cell, record: usize): bool {
  const target = targetOf(thread);
  thread.pageSide = changetype<usize>(sideOf(cell, hiddenSide(shardOfCell(cell))));
  setPage(thread, target, record);
  if (!canList(target, widthOf(typeOf(record)))) return false;
  countListWork(thread, target);
  return true;
}

export function copyKey(thread: Thread): i32 {
  const cell = cellOfArgument(thread, 1);
  if (!sameSlotUntil(thread, 1, 1, 3)) return failCrossSlot(thread);
  if (!keyFits(argumentLength(thread, 2))) return failKeyTooLong(thread);
  let replaces = false;
  let database = <i64>thread.database;
  for (let index: u32 = 3; index < thread.argc; index++) {
    const word = optionAt(thread, index);
    if (word == WORD_REPLACE) {
      replaces = true;
    } else if (word == WORD_DB && index + 1 < thread.argc) {
      index++;
      const from = argumentAt(thread, index);
      const length = argumentLength(thread, index);
      if (!isInteger(from, length)) return failNotAnInteger(thread);
      database = parsedInteger(from, length);
      if (database != <i32>database) return fail(thread, MESSAGE_BETWEEN_INTEGERS, MESSAGE_BETWEEN_INTEGERS_LENGTH);
      if (<u64>database >= DATABASES) return fail(thread, MESSAGE_DATABASE, MESSAGE_DATABASE_LENGTH);
    } else {
      return fail(thread, MESSAGE_SYNTAX, MESSAGE_SYNTAX_LENGTH);
    }
  }
  // Databases have different slots, and a command can't change two slots in one step.
  if (database != thread.database) return fail(thread, MESSAGE_OTHER_DATABASE, MESSAGE_OTHER_DATABASE_LENGTH);
  if (isSameKey(thread)) return fail(thread, MESSAGE_SAME_OBJECTS, MESSAGE_SAME_OBJECTS_LENGTH);
  const shard = shardOfCell(cell);
  const started = startWrite(thread, shard);
  if (started != PROCEED) return started;
  const slot = liveSlot(thread, shard, cell, 1);
  if (slot == 0 || (!replaces && liveSlot(thread, shard, cell, 2) != 0)) {
    replyInteger(thread, 0);
    return PROCEED;
  }
  const record = recordIn(slot);
  const sequence = shard.sequence + 1;
  if (isLarge(record)) {
    if (!canCopy(thread, cell, record)) return failLongList(thread);
    if (collectionAt(targetOf(thread).collection).nextPage > COPIED_PAGES_MAX) {
      return fail(thread, MESSAGE_LONG_COPY, MESSAGE_LONG_COPY_LENGTH);
    }
  }
  const entries = shard.logEntries;
  const copy = copyRecord(thread, cell, record);
  const isStored = storeTarget(thread, shard, cell, copy, sequence, false);
  if (!isStored || !moveOwner(thread, shard, cell, copy, argumentAt(thread, 2), argumentLength(thread, 2))) {
    rollbackEntries(thread, shard, entries);
    return failOutOfMemory(thread);
  }
  shard.sequence = sequence;
  replyInteger(thread, 1);
  return PROCEED;
}
