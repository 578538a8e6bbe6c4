/** XGROUP, and which subcommands of XGROUP and XINFO the engine runs. */
import {
  CHANGE_GROUP_CREATE,
  CMD_XGROUP,
  CMD_XINFO,
  MESSAGE_BUSY_GROUP,
  MESSAGE_BUSY_GROUP_LENGTH,
  MESSAGE_ENTRIES_READ,
  MESSAGE_ENTRIES_READ_LENGTH,
  MESSAGE_FOR_KEY,
  MESSAGE_FOR_KEY_LENGTH,
  MESSAGE_NO_CONSUMER_GROUP,
  MESSAGE_NO_CONSUMER_GROUP_LENGTH,
  MESSAGE_NO_STREAM,
  MESSAGE_NO_STREAM_LENGTH,
  MESSAGE_QUOTE_END,
  MESSAGE_QUOTE_END_LENGTH,
  MESSAGE_SUBCOMMAND_SYNTAX,
  MESSAGE_SUBCOMMAND_SYNTAX_LENGTH,
  MESSAGE_TRY_XGROUP,
  MESSAGE_TRY_XGROUP_LENGTH,
  MESSAGE_TRY_XINFO,
  MESSAGE_TRY_XINFO_LENGTH,
  STOP_CALL,
  WORD_CONSUMERS,
  WORD_CONSUMERS_END,
  WORD_CREATE,
  WORD_CREATECONSUMER,
  WORD_CREATECONSUMER_END,
  WORD_DELCONSUMER,
  WORD_DELCONSUMER_END,
  WORD_DESTROY,
  WORD_ENTRIESREAD,
  WORD_ENTRIESREAD_END,
  WORD_GROUPS,
  WORD_MKSTREAM,
  WORD_SETID,
  WORD_STREAM,
} from '../generated/constants';
import { Thread } from '../arena-layout';
import { openTarget, Target, targetOf } from '../collections/collection-access';
import { isIntegerArgument, numberAt } from '../commands/bits';
import {
  cellOfArgument,
  fail,
  failed,
  failKeyTooLong,
  failOutOfMemory,
  failWrongType,
  keyFits,
  PROCEED,
  startWrite,
} from '../commands/command-access';
import { failNotAnInteger } from '../commands/increments';
import { argumentAt, argumentLength, isLongOption, optionAt } from '../commands/names';
import { replyInteger, replyOk, replyText } from '../resp/write-reply';
import { hashKey } from '../memory/hash';
import { Cell, countArrival, shardOfCell } from '../twin/cell';
import { TYPE_STREAM } from '../twin/record-type';
import {
  beginDraft,
  beginNewGroup,
  beginRemoval,
  draftedGroup,
  endDraft,
  ensureConsumer,
  removeConsumer,
} from './group-draft';
import { beginChange } from './store-stream';
import { headAt, idAt } from './stream-entries';
import { findConsumer, findGroup, Group, placeOfGroup, replyShown } from './stream-groups';
import { failStreamId, isLetter, parseId, parseRangeId, setId, StreamId } from './stream-id';

const DOLLAR: u32 = 36;

const CREATE: u32 = 1;
const SET_ID: u32 = 2;
const DESTROY: u32 = 3;
const CREATE_CONSUMER: u32 = 4;
const DELETE_CONSUMER: u32 = 5;
export const INFO_STREAM: u32 = 6;
export const INFO_GROUPS: u32 = 7;
export const INFO_CONSUMERS: u32 = 8;

/**
 * Returns the subcommand of XGROUP or XINFO; 0: JavaScript replies with its help, or with an error about its name or its
 * number of arguments.
 */
export function subcommandOf(thread: Thread): u32 {
  const word = optionAt(thread, 1);
  const argc = thread.argc;
  if (thread.command == CMD_XGROUP) {
    if (word == WORD_CREATE && argc >= 5) return CREATE;
    if (word == WORD_SETID && argc >= 5) return SET_ID;
    if (word == WORD_DESTROY && argc == 4) return DESTROY;
    if (argc != 5) return 0;
    if (isLongOption(thread, 1, WORD_CREATECONSUMER, WORD_CREATECONSUMER_END)) return CREATE_CONSUMER;
    return isLongOption(thread, 1, WORD_DELCONSUMER, WORD_DELCONSUMER_END) ? DELETE_CONSUMER : 0;
  }
  if (thread.command != CMD_XINFO) return 0;
  if (word == WORD_STREAM && argc >= 3) return INFO_STREAM;
  if (word == WORD_GROUPS && argc == 3) return INFO_GROUPS;
  return argc == 4 && isLongOption(thread, 1, WORD_CONSUMERS, WORD_CONSUMERS_END) ? INFO_CONSUMERS : 0;
}

export function failSubcommand(thread: Thread): i32 {
  replyText(thread, MESSAGE_SUBCOMMAND_SYNTAX, MESSAGE_SUBCOMMAND_SYNTAX_LENGTH);
  replyShown(thread, 1);
  if (thread.command == CMD_XGROUP) replyText(thread, MESSAGE_TRY_XGROUP, MESSAGE_TRY_XGROUP_LENGTH);
  else replyText(thread, MESSAGE_TRY_XINFO, MESSAGE_TRY_XINFO_LENGTH);
  return failed(thread);
}

/** Replies that the group at argument 3 of XGROUP or XINFO doesn't exist. */
export function failNoConsumerGroup(thread: Thread): i32 {
  replyText(thread, MESSAGE_NO_CONSUMER_GROUP, MESSAGE_NO_CONSUMER_GROUP_LENGTH);
  replyShown(thread, 3);
  replyText(thread, MESSAGE_FOR_KEY, MESSAGE_FOR_KEY_LENGTH);
  replyShown(thread, 2);
  replyText(thread, MESSAGE_QUOTE_END, MESSAGE_QUOTE_END_LENGTH);
  return failed(thread);
}

export function changeGroups(thread: Thread): i32 {
  const subcommand = subcommandOf(thread);
  if (subcommand == 0) return STOP_CALL;
  let makesStream = false;
  let read: i64 = -1;
  for (let index: u32 = 5; index < thread.argc; index++) {
    if (subcommand == CREATE && optionAt(thread, index) == WORD_MKSTREAM) {
      makesStream = true;
    } else if (subcommand <= SET_ID && index + 1 < thread.argc && isLongOption(thread, index, WORD_ENTRIESREAD, WORD_ENTRIESREAD_END)) {
      if (!isIntegerArgument(thread, ++index)) return failNotAnInteger(thread);
      read = numberAt(thread, index);
      if (read < -1) return fail(thread, MESSAGE_ENTRIES_READ, MESSAGE_ENTRIES_READ_LENGTH);
    } else {
      return failSubcommand(thread);
    }
  }
  const cell = cellOfArgument(thread, 2);
  const shard = shardOfCell(cell);
  if (!keyFits(argumentLength(thread, 2))) return failKeyTooLong(thread);
  const started = startWrite(thread, shard);
  if (started != PROCEED) return started;
  const target = targetOf(thread);
  if (!openTarget(thread, target, shard, cell, 2, TYPE_STREAM)) return failWrongType(thread);
  beginChange(thread, target, subcommand == DESTROY || subcommand == DELETE_CONSUMER);
  if (target.record == 0 && !makesStream) return fail(thread, MESSAGE_NO_STREAM, MESSAGE_NO_STREAM_LENGTH);
  thread.changeKind = CHANGE_GROUP_CREATE + subcommand - CREATE;
  const changed = changeGroup(thread, target, cell, subcommand, read);
  thread.changeKind = 0;
  return changed;
}

function changeGroup(thread: Thread, target: Target, cell: Cell, subcommand: u32, read: i64): i32 {
  const group = findGroup(thread, target, 3);
  if (subcommand == CREATE) return createGroup(thread, target, group, read);
  if (subcommand == DESTROY) return destroyGroup(thread, target, cell, group);
  if (changetype<usize>(group) == 0) return failNoConsumerGroup(thread);
  return subcommand == SET_ID ? setGroupId(thread, target, group, read) : changeConsumer(thread, target, group, subcommand);
}

/** Parses the ID at argument 4, which can be `$`. */
function parseGroupId(thread: Thread, target: Target, id: StreamId): bool {
  if (!isLetter(thread, 4, DOLLAR)) return parseId(thread, 4, id, 0);
  if (target.record == 0) setId(id, 0, 0);
  else setId(id, headAt(target.end).lastMs, headAt(target.end).lastSeq);
  return true;
}

function createGroup(thread: Thread, target: Target, known: Group, read: i64): i32 {
  const id = idAt(thread, 0);
  if (!parseGroupId(thread, target, id)) return failStreamId(thread);
  if (changetype<usize>(known) != 0) return fail(thread, MESSAGE_BUSY_GROUP, MESSAGE_BUSY_GROUP_LENGTH);
  const place = placeOfGroup(target, argumentAt(thread, 3), argumentLength(thread, 3));
  if (!beginNewGroup(thread, place, 3)) return failOutOfMemory(thread);
  const group = draftedGroup(thread);
  group.lastMs = id.ms;
  group.lastSeq = id.seq;
  group.read = read;
  const stored = endDraft(thread, target);
  if (stored == PROCEED) replyOk(thread);
  return stored;
}

function setGroupId(thread: Thread, target: Target, group: Group, read: i64): i32 {
  const id = idAt(thread, 0);
  if (!isLetter(thread, 4, DOLLAR)) {
    // Unlike CREATE, SETID accepts - and +.
    const isOpen = argumentLength(thread, 4) > 1 && load<u8>(argumentAt(thread, 4)) == 40;
    const parsed = isOpen ? failStreamId(thread) : parseRangeId(thread, 4, id, false);
    if (parsed != PROCEED) return parsed;
  } else {
    parseGroupId(thread, target, id);
  }
  if (!beginDraft(thread, group, 3, 0, 0)) return failOutOfMemory(thread);
  const changed = draftedGroup(thread);
  changed.lastMs = id.ms;
  changed.lastSeq = id.seq;
  changed.read = read;
  const stored = endDraft(thread, target);
  if (stored == PROCEED) replyOk(thread);
  return stored;
}

function destroyGroup(thread: Thread, target: Target, cell: Cell, group: Group): i32 {
  const exists = changetype<usize>(group) != 0;
  if (exists) {
    beginRemoval(thread, group);
    const stored = endDraft(thread, target);
    if (stored != PROCEED) return stored;
    // Clients that wait for entries of this group get an error.
    countArrival(cell, hashKey(argumentAt(thread, 2), argumentLength(thread, 2)));
  }
  replyInteger(thread, exists ? 1 : 0);
  return PROCEED;
}

function changeConsumer(thread: Thread, target: Target, group: Group, subcommand: u32): i32 {
  const exists = changetype<usize>(findConsumer(thread, group, 4)) != 0;
  if (exists == (subcommand == CREATE_CONSUMER)) {
    replyInteger(thread, 0);
    return PROCEED;
  }
  if (!beginDraft(thread, group, 4, 0, 0)) return failOutOfMemory(thread);
  const consumer = ensureConsumer(thread, 4);
  const result: u32 = subcommand == CREATE_CONSUMER ? 1 : removeConsumer(thread, consumer);
  const stored = endDraft(thread, target);
  if (stored == PROCEED) replyInteger(thread, result);
  return stored;
}
