/** The commands for a single set, and SMOVE. set-operations.ts combines several sets. */
import {
  CHANGE_MOVED_MEMBER,
  MESSAGE_NOT_POSITIVE,
  MESSAGE_NOT_POSITIVE_LENGTH,
  MESSAGE_SYNTAX,
  MESSAGE_SYNTAX_LENGTH,
  RANDOM_LOOKUPS_MAX,
} from '../generated/constants';
import { Thread } from '../arena-layout';
import {
  cellOfArgument,
  fail,
  failCrossSlot,
  failKeyTooLong,
  failOutOfMemory,
  failWrongType,
  keyFits,
  PROCEED,
  sameSlotUntil,
  startWrite,
} from '../commands/command-access';
import { argumentAt, argumentLength } from '../commands/names';
import { copyBytes } from '../memory/bytes';
import { isInteger, parsedInteger } from '../resp/numbers';
import { replyInteger, replyNull } from '../resp/write-reply';
import { Cell, shardOfCell } from '../twin/cell';
import { expiryOrNone } from '../twin/record';
import { TYPE_SET } from '../twin/record-type';
import { Shard } from '../twin/shard';
import { rollbackEntries } from '../twin/twin';
import { endChange, failChange, growRange, removeElements, tableOfArguments } from './change-elements';
import { findEntries, putEntries, removeEntries } from './change-pages';
import {
  beginCollectionRead,
  beginCollectionWrite,
  buildPage,
  canList,
  countListWork,
  elementsOf,
  endCollectionRead,
  failLongList,
  openTarget,
  replaceRange,
  secondTargetOf,
  storeHead,
  storePage,
  Target,
  targetOf,
} from './collection-access';
import {
  beginReply,
  dropReply,
  replyArrayHeader,
  replyBytesOfAll,
  replyBytesOfItem,
  replyItem,
  replySetHeader,
} from './collection-reply';
import { selectFirst, selectNext, selectPageOf, storeSelected } from './hash-pages';
import {
  encodeArgument,
  encodeArguments,
  entryAt,
  findEntry,
  freeItems,
  freeTable,
  freeTemporary,
  ItemTable,
  takeTemporary,
} from './item-table';
import { needsPieces, replyInPieces } from './page-pieces';
import { findElement, itemEnd } from './page';
import {
  failLongReply,
  isChosen,
  parseRandomCount,
  randomElement,
  replyRandomElement,
  replyRandomElements,
} from './random-elements';
import { chooseInPages, choosesInPages, isLongChoice } from './random-pages';

const WIDTH: u32 = 1;

// @ts-ignore: decorator
@inline
function findMember(target: Target, member: usize): usize {
  const bytes = <u32>(itemEnd(member) - member);
  selectPageOf(target, member, bytes);
  return findElement(target.page, target.end, WIDTH, member, bytes);
}

export function addMembers(thread: Thread): i32 {
  const started = beginCollectionWrite(thread, TYPE_SET);
  if (started != PROCEED) return started;
  const target = targetOf(thread);
  const members = thread.argc == 3 ? encodeArgument(thread, 2) : encodeArguments(thread, 2, 1);
  if (members == 0) return failOutOfMemory(thread);
  const done = thread.argc == 3 ? addMember(thread, target, members) : addManyMembers(thread, target, members);
  freeItems(thread, members);
  if (done == PROCEED) replyInteger(thread, thread.length);
  return done;
}

/** Stores in `thread.length` whether the member is new. Returns PROCEED, or what the command must return. */
function addMember(thread: Thread, target: Target, member: usize): i32 {
  thread.length = 0;
  if (findMember(target, member) != 0) return PROCEED;
  thread.length = 1;
  const bytes = <u32>(itemEnd(member) - member);
  const to = growRange(thread, target, target.end, target.end, bytes);
  if (to == 0) return failChange(thread, target);
  copyBytes(to, member, bytes);
  return storePage(thread, target) ? PROCEED : failOutOfMemory(thread);
}

function addManyMembers(thread: Thread, target: Target, members: usize): i32 {
  const table = tableOfArguments(thread, members, 2, 1);
  if (changetype<usize>(table) == 0) return failOutOfMemory(thread);
  const done = putEntries(thread, target, table);
  freeTable(thread, table);
  return done;
}

export function removeMembers(thread: Thread): i32 {
  const started = beginCollectionWrite(thread, TYPE_SET);
  if (started != PROCEED) return started;
  const done = removeElements(thread, targetOf(thread), WIDTH, 2);
  if (done == PROCEED) replyInteger(thread, thread.length);
  return done;
}

export function isMember(thread: Thread): i32 {
  const started = beginCollectionRead(thread, TYPE_SET);
  if (started != PROCEED) return started;
  const member = encodeArgument(thread, 2);
  if (member == 0) return failOutOfMemory(thread);
  const found = findMember(targetOf(thread), member);
  freeItems(thread, member);
  const start = thread.out;
  replyInteger(thread, found == 0 ? 0 : 1);
  return endCollectionRead(thread, start);
}

export function areMembers(thread: Thread): i32 {
  const started = beginCollectionRead(thread, TYPE_SET);
  if (started != PROCEED) return started;
  const target = targetOf(thread);
  const start = thread.out;
  const room = beginReply(thread, <u64>thread.argc * 4);
  if (room != PROCEED) return room;
  const members = encodeArguments(thread, 2, 1);
  const table = members == 0 ? changetype<ItemTable>(<usize>0) : tableOfArguments(thread, members, 2, 1);
  if (changetype<usize>(table) == 0) {
    freeItems(thread, members);
    dropReply(thread, start);
    return failOutOfMemory(thread);
  }
  const isFound = findEntries(thread, table, target, WIDTH);
  replyArrayHeader(thread, thread.argc - 2);
  let member = members;
  for (let index: u32 = 2; index < thread.argc; index++) {
    const next = itemEnd(member);
    replyInteger(thread, findEntry(table, member, <u32>(next - member)).found == 0 ? 0 : 1);
    member = next;
  }
  freeTable(thread, table);
  freeItems(thread, members);
  if (isFound) return endCollectionRead(thread, start);
  dropReply(thread, start);
  return failOutOfMemory(thread);
}

export function countMembers(thread: Thread): i32 {
  const started = beginCollectionRead(thread, TYPE_SET);
  if (started != PROCEED) return started;
  const target = targetOf(thread);
  const start = thread.out;
  replyInteger(thread, elementsOf(target, WIDTH));
  return endCollectionRead(thread, start);
}

export function getMembers(thread: Thread): i32 {
  const started = beginCollectionRead(thread, TYPE_SET);
  if (started != PROCEED) return started;
  const target = targetOf(thread);
  const start = thread.out;
  if (needsPieces(thread, target)) return replyInPieces(thread, target);
  if (!canList(target, WIDTH)) return failLongList(thread);
  const room = beginReply(thread, replyBytesOfAll(thread, target));
  if (room != PROCEED) return room;
  replySetHeader(thread, elementsOf(target, WIDTH));
  selectFirst(target);
  do {
    for (let at = target.page; at < target.end; at = itemEnd(at)) replyItem(thread, at);
  } while (selectNext(target));
  return endCollectionRead(thread, start);
}

export function randomMembers(thread: Thread): i32 {
  if (thread.argc > 3) return fail(thread, MESSAGE_SYNTAX, MESSAGE_SYNTAX_LENGTH);
  if (thread.argc == 3) {
    const parsed = parseRandomCount(thread);
    if (parsed != PROCEED) return parsed;
  }
  const wanted = thread.number;
  const started = beginCollectionRead(thread, TYPE_SET);
  if (started != PROCEED) return started;
  if (thread.argc == 2) return replyRandomElement(thread, WIDTH);
  return replyRandomElements(thread, WIDTH, wanted, false);
}

/** SPOP. */
export function popMembers(thread: Thread): i32 {
  if (thread.argc > 3) return fail(thread, MESSAGE_SYNTAX, MESSAGE_SYNTAX_LENGTH);
  let wanted: i64 = 0;
  if (thread.argc == 3) {
    const from = argumentAt(thread, 2);
    const length = argumentLength(thread, 2);
    wanted = isInteger(from, length) ? parsedInteger(from, length) : -1;
    if (wanted < 0) return fail(thread, MESSAGE_NOT_POSITIVE, MESSAGE_NOT_POSITIVE_LENGTH);
  }
  const started = beginCollectionWrite(thread, TYPE_SET);
  if (started != PROCEED) return started;
  const target = targetOf(thread);
  if (thread.argc == 2) return popMember(thread, target);
  if (target.record == 0 || wanted == 0) {
    replySetHeader(thread, 0);
    return PROCEED;
  }
  return popManyMembers(thread, target, wanted);
}

function popMember(thread: Thread, target: Target): i32 {
  if (target.record == 0) {
    replyNull(thread);
    return PROCEED;
  }
  const start = thread.out;
  const member = randomElement(thread, target, WIDTH);
  const room = beginReply(thread, replyBytesOfItem(member));
  if (room != PROCEED) return room;
  replyItem(thread, member);
  const built = replaceRange(thread, target, member, itemEnd(member), 0);
  return endChange(thread, start, built != 0 && storePage(thread, target));
}

function popManyMembers(thread: Thread, target: Target, wanted: i64): i32 {
  if (choosesInPages(target, WIDTH, wanted)) return popFound(thread, target, wanted);
  countListWork(thread, target);
  const shard = changetype<Shard>(target.shard);
  const entries = shard.logEntries;
  let left = elementsOf(target, WIDTH);
  let chosen = <u32>min<i64>(wanted, left);
  const start = thread.out;
  const room = beginReply(thread, replyBytesOfAll(thread, target));
  if (room != PROCEED) return room;
  const list = takeTemporary(thread, chosen * <u32>sizeof<usize>());
  if (list == 0) return endChange(thread, start, false);
  replySetHeader(thread, chosen);
  let stored: bool = true;
  selectFirst(target);
  do {
    let end = list;
    let bytes = <u32>(target.end - target.page);
    for (let at = target.page; at < target.end && chosen > 0; at = itemEnd(at)) {
      if (!isChosen(thread, chosen, left--)) continue;
      chosen--;
      replyItem(thread, at);
      bytes -= <u32>(itemEnd(at) - at);
      store<usize>(end, at);
      end += sizeof<usize>();
    }
    if (end != list) stored = storeWithout(thread, target, list, end, bytes);
  } while (chosen > 0 && stored && selectNext(target));
  freeTemporary(thread, list);
  if (target.collection != 0) {
    stored = stored && storeHead(thread, target, expiryOrNone(target.record));
    if (!stored) rollbackEntries(thread, shard, entries);
  }
  return endChange(thread, start, stored);
}

/** Pops the members that `chooseInPages` finds. */
function popFound(thread: Thread, target: Target, wanted: i64): i32 {
  if (wanted > <i64>RANDOM_LOOKUPS_MAX) return failLongReply(thread);
  const table = chooseInPages(thread, target, WIDTH, <u32>wanted);
  if (changetype<usize>(table) == 0) return failOutOfMemory(thread);
  const start = thread.out;
  let bytes: u64 = 0;
  for (let number: u32 = 1; number <= table.count; number++) bytes += replyBytesOfItem(entryAt(table, number).item);
  const room = isLongChoice(target, WIDTH, bytes) ? failLongReply(thread) : beginReply(thread, bytes);
  if (room == PROCEED) {
    replySetHeader(thread, table.count);
    for (let number: u32 = 1; number <= table.count; number++) replyItem(thread, entryAt(table, number).item);
  }
  const stored = room == PROCEED && removeEntries(thread, target, table);
  freeTable(thread, table);
  return room == PROCEED ? endChange(thread, start, stored) : room;
}

/** Stores the selected page, which then has `bytes` bytes, without the members in a list of addresses. */
function storeWithout(thread: Thread, target: Target, list: usize, listEnd: usize, bytes: u32): bool {
  let to = buildPage(thread, target, bytes);
  if (to == 0) return false;
  let from = target.page;
  for (let entry = list; entry < listEnd; entry += sizeof<usize>()) {
    const member = load<usize>(entry);
    copyBytes(to, from, <u32>(member - from));
    to += member - from;
    from = itemEnd(member);
  }
  copyBytes(to, from, <u32>(target.end - from));
  return target.collection == 0 ? storePage(thread, target) : storeSelected(target);
}

/** SMOVE. */
export function moveMember(thread: Thread): i32 {
  const cell = cellOfArgument(thread, 1);
  if (!sameSlotUntil(thread, 1, 1, 3)) return failCrossSlot(thread);
  if (!keyFits(argumentLength(thread, 2))) return failKeyTooLong(thread);
  const shard = shardOfCell(cell);
  const started = startWrite(thread, shard);
  if (started != PROCEED) return started;
  const source = targetOf(thread);
  const destination = secondTargetOf(thread);
  const isSet = openTarget(thread, source, shard, cell, 1, TYPE_SET);
  if (source.record == 0) {
    replyInteger(thread, 0);
    return PROCEED;
  }
  if (!openTarget(thread, destination, shard, cell, 2, TYPE_SET) || !isSet) return failWrongType(thread);
  const member = encodeArgument(thread, 3);
  if (member == 0) return failOutOfMemory(thread);
  const found = findMember(source, member);
  let done = PROCEED;
  if (found != 0 && source.record != destination.record) done = moveFound(thread, shard, cell, member);
  freeItems(thread, member);
  if (done == PROCEED) replyInteger(thread, found == 0 ? 0 : 1);
  return done;
}

/** Adds the member to the second set, and removes it from the first one. Changes both, or nothing. */
function moveFound(thread: Thread, shard: Shard, cell: Cell, member: usize): i32 {
  const entries = shard.logEntries;
  const sequence = shard.sequence;
  thread.changeKind = CHANGE_MOVED_MEMBER;
  const added = addMember(thread, secondTargetOf(thread), member);
  thread.changeKind = 0;
  if (added != PROCEED) return added;
  // The new page can have moved the slot of the source.
  const source = targetOf(thread);
  openTarget(thread, source, shard, cell, 1, TYPE_SET);
  const found = findMember(source, member);
  if (replaceRange(thread, source, found, itemEnd(found), 0) != 0 && storePage(thread, source)) return PROCEED;
  rollbackEntries(thread, shard, entries);
  shard.sequence = sequence;
  return failOutOfMemory(thread);
}
