/**
 * Events for keyspace notifications. Each log entry contains the command that made it, and whether the replaced record had
 * expired. When the entry becomes visible, JavaScript gets this with the name of the key (kept-events.ts). So a write that
 * is undone has no event. Nothing is recorded while notifications are off.
 *
 * The numbers are those of event-codes.ts. The lowest 16 bits of an event are in the log entry.
 */
import {
  CHANGE_EVICTION,
  CHANGE_EXPIRED_FIELDS,
  CMD_APPEND,
  CMD_DEL,
  CMD_GETEX,
  CMD_GETSET,
  CMD_INCRBY,
  CMD_SET,
  EVENT_COMMAND_MASK,
  EVENT_HAD_EXPIRY,
  EVENT_HAS_EXPIRY,
  EVENT_IS_NEW,
  EVENT_IS_REMOVAL,
  EVENT_REPLACES_EXPIRED,
  EVENTS_LOSSES,
  EVENTS_OFF,
  OP_APPEND,
  OP_DELETE,
  OP_SET,
  OP_TOUCH,
  SHARED_EVENT_MODE,
} from '../generated/constants';
import { Thread } from '../arena-layout';
import { keepEvent } from '../env';
import { expires, isExpired, keyLength, keyOf } from './record';
import { isInternalRecord } from './record-type';
import { Shard } from './shard';
import { entryAt, recordAfter, recordBefore } from './twin';

/** Where a log entry contains its event. */
const ENTRY_EVENT: usize = 26;

// @ts-ignore: decorator
@inline
export function hasEvents(): bool {
  return atomic.load<u32>(SHARED_EVENT_MODE) != EVENTS_OFF;
}

export function setEventMode(mode: u32): void {
  atomic.store<u32>(SHARED_EVENT_MODE, mode);
}

/** Returns the command that describes a typed operation in its event. */
export function commandOfOperation(kind: u8, keepsExpiry: bool): i32 {
  // Only a new expiry has an event. That of GETSET never includes one.
  if (kind == OP_SET) return keepsExpiry ? CMD_GETSET : CMD_SET;
  if (kind == OP_DELETE) return CMD_DEL;
  if (kind == OP_TOUCH) return CMD_GETEX;
  return kind == OP_APPEND ? CMD_APPEND : CMD_INCRBY;
}

/** Records the event of a new log entry. `before`: the replaced record, or 0. */
export function noteEvent(thread: Thread, entry: usize, before: usize): void {
  const command = thread.changeKind != 0 ? thread.changeKind : thread.command;
  const expired = before != 0 && isExpired(before, thread.nowMs) ? EVENT_REPLACES_EXPIRED : 0;
  store<u16>(entry, <u16>(<u32>(command + 1) | expired), ENTRY_EVENT);
}

/** Leaves one event for a command that has stored its key several times. `first`: its first log entry. */
export function keepLastEvent(shard: Shard, first: u32): void {
  if (!hasEvents()) return;
  let earlier: usize = 0;
  for (let index = first; index < shard.logEntries; index++) {
    const entry = entryAt(shard, index);
    const after = recordAfter(entry);
    if (isInternalRecord(after != 0 ? after : recordBefore(entry))) continue;
    if (earlier != 0) store<u16>(earlier, 0, ENTRY_EVENT);
    earlier = entry;
  }
}

/** Passes the events of a log that has just become visible to JavaScript. The caller holds the mutex. */
export function reportEvents(thread: Thread, shard: Shard): void {
  const onlyLosses = atomic.load<u32>(SHARED_EVENT_MODE) == EVENTS_LOSSES;
  const expiredFields = <u32>CHANGE_EXPIRED_FIELDS + 1;
  let hasLostFields = false;
  for (let index: u32 = 0; index < shard.logEntries; index++) {
    const entry = entryAt(shard, index);
    let event = <u32>load<u16>(entry, ENTRY_EVENT);
    const command = event & EVENT_COMMAND_MASK;
    // No command, or the entry is older than the setting.
    if (command == 0) continue;
    if (onlyLosses && command == event && command != <u32>CHANGE_EVICTION + 1) continue;
    const after = recordAfter(entry);
    const before = recordBefore(entry);
    const record = after != 0 ? after : before;
    if (command == expiredFields && !onlyLosses) hasLostFields = true;
    if (isInternalRecord(record)) continue;
    if (hasLostFields) keepEvent(expiredFields, <f64>keyOf(record), keyLength(record));
    hasLostFields = false;
    if (before == 0) event |= EVENT_IS_NEW;
    else if (expires(before)) event |= EVENT_HAD_EXPIRY;
    if (after == 0) event |= EVENT_IS_REMOVAL;
    else if (expires(after)) event |= EVENT_HAS_EXPIRY;
    keepEvent(event, <f64>keyOf(record), keyLength(record));
  }
}
