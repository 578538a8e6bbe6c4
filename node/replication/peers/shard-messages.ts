/** Encodes and decodes messages about single shards (`rdb.v1.ShardMessage`). */

import { crc32 } from 'node:zlib';
import { unreachable } from '@r-db/proto/unreachable.ts';
import { epoch, generation, type Incarnation, incarnation } from '../core/identity.ts';
import type { ShardLease } from '../core/lease.ts';
import type { LogEntry, Position } from '../core/position.ts';
import type { MessageBody, ShardMessage } from '../core/replica-messages.ts';
import type { AppliedSplit } from '../core/split-entry.ts';
import { BrokenFrame } from './frame-reader.ts';
import type { WireReader } from './wire-reader.ts';
import type { WireWriter } from './wire-writer.ts';

/** Data of this node that messages need. */
export interface MessageContext {
  /** The sender. Peers know it from the introduction, so acknowledgements can omit it. */
  readonly self: Incarnation;
  /**
   * Encodes the Lease in a hand-over message as it is stored. Only the shell knows the stored
   * object.
   */
  write(shard: number, lease: ShardLease): Uint8Array;
  /** Undefined: the Lease can't be followed. */
  read(shard: number, bytes: Uint8Array): ShardLease | undefined;
  /** Free bytes of the node's budget. Every acknowledgement contains them. */
  freeBytes(): number;
}

type Mutable<T> = { -readonly [K in keyof T]: T[K] };
type Acknowledgement = Extract<MessageBody, { kind: 'acknowledgement' }>;

const problems = [undefined, 'out-of-memory', 'gap'] as const;
const field = {
  entries: 4,
  acknowledgement: 5,
  commit: 6,
  snapshotBegin: 7,
  snapshotCut: 8,
  snapshotEnd: 9,
  handOver: 10,
  refusal: 11,
} as const;

export function writeShardMessage(
  to: WireWriter,
  shard: number,
  message: ShardMessage,
  context: MessageContext,
): void {
  to.number(1, shard);
  to.number(2, message.generation);
  to.number(3, message.epoch);
  writeBody(to, shard, message.body, context);
}

function writeBody(
  to: WireWriter,
  shard: number,
  body: MessageBody,
  context: MessageContext,
): void {
  switch (body.kind) {
    case 'entries': {
      const start = to.open(field.entries);
      writePosition(to, 1, body.previous);
      for (const entry of body.entries) writeEntry(to, entry);
      to.number(3, body.committed);
      to.close(start);
      break;
    }
    case 'acknowledgement': {
      const start = to.open(field.acknowledgement);
      writeAcknowledgement(to, body, context);
      to.close(start);
      break;
    }
    case 'commit': {
      const start = to.open(field.commit);
      to.number(1, body.committed);
      to.close(start);
      break;
    }
    case 'snapshot-begin': {
      const start = to.open(field.snapshotBegin);
      to.number(1, body.snapshot);
      writePosition(to, 2, body.from);
      for (const split of body.splits) writeSplit(to, split);
      if (body.isRelease) to.number(4, 1);
      to.close(start);
      break;
    }
    case 'snapshot-cut': {
      const start = to.open(field.snapshotCut);
      to.number(1, body.snapshot);
      to.number(2, body.index);
      to.number(4, body.after);
      to.number(5, body.asOf);
      to.longBytes(3, body.cut);
      to.close(start);
      break;
    }
    case 'snapshot-end': {
      const start = to.open(field.snapshotEnd);
      to.number(1, body.snapshot);
      to.number(2, body.cuts);
      to.bytes(3, body.sessions);
      to.close(start);
      break;
    }
    case 'hand-over': {
      const start = to.open(field.handOver);
      to.bytes(1, context.write(shard, body.lease));
      to.close(start);
      break;
    }
    case 'refusal':
      to.close(to.open(field.refusal));
      break;
    default:
      unreachable(body);
  }
}

function writePosition(to: WireWriter, number: number, position: Position): void {
  const start = to.open(number);
  to.number(1, position.epoch);
  to.number(2, position.sequence);
  to.close(start);
}

function writeSplit(to: WireWriter, { child, generation, firstSlot, at }: AppliedSplit): void {
  const start = to.open(3);
  to.number(1, child);
  to.number(2, generation);
  to.number(3, firstSlot);
  writePosition(to, 4, at);
  to.close(start);
}

function writeEntry(to: WireWriter, entry: LogEntry): void {
  const start = to.open(2);
  writePosition(to, 1, entry);
  to.longBytes(2, entry.content);
  to.fixed32(3, entry.checksum);
  to.close(start);
}

function writeAcknowledgement(
  to: WireWriter,
  body: Acknowledgement,
  context: MessageContext,
): void {
  if (body.incarnation !== context.self) to.ascii(1, body.incarnation);
  writePosition(to, 2, body.held);
  writePosition(to, 3, body.applied);
  to.number(4, body.problem === undefined ? 0 : problems.indexOf(body.problem));
  // The value is increased by one, because 0 means that the field is missing.
  to.number(5, (body.freeBytes ?? context.freeBytes()) + 1);
  if (body.snapshot !== undefined) {
    const start = to.open(6);
    to.number(1, body.snapshot.number);
    to.number(2, body.snapshot.cuts);
    to.number(3, body.snapshot.refused ?? 0);
    to.close(start);
  }
}

export interface ReadMessage {
  readonly shard: number;
  readonly message: ShardMessage;
}

/**
 * Returns undefined if this version doesn't know the message or can't follow it. Throws
 * BrokenFrame. `sender`: the peer of the connection.
 */
export function readShardMessage(
  from: WireReader,
  context: MessageContext,
  sender: Incarnation,
): ReadMessage | undefined {
  let shard = 0;
  let ofGeneration = 0;
  let ofEpoch = 0;
  let body: MessageBody | undefined;
  while (from.next()) {
    if (from.field === 1) shard = from.number();
    else if (from.field === 2) ofGeneration = from.number();
    else if (from.field === 3) ofEpoch = from.number();
    else body = readBody(from, shard, context, sender) ?? body;
  }
  if (body === undefined) return undefined;
  return {
    shard,
    message: { generation: generation(ofGeneration), epoch: epoch(ofEpoch), body },
  };
}

function readBody(
  from: WireReader,
  shard: number,
  context: MessageContext,
  sender: Incarnation,
): MessageBody | undefined {
  switch (from.field) {
    case field.entries:
      return readEntries(from);
    case field.acknowledgement:
      return readAcknowledgement(from, sender);
    case field.commit:
      return { kind: 'commit', committed: readNumbers(from)[1] ?? 0 };
    case field.snapshotBegin:
      return readSnapshotBegin(from);
    case field.snapshotCut:
      return readSnapshotCut(from);
    case field.snapshotEnd:
      return readSnapshotEnd(from);
    case field.handOver: {
      const lease = context.read(shard, readBytes(from));
      return lease === undefined ? undefined : { kind: 'hand-over', lease };
    }
    case field.refusal:
      from.skip();
      return { kind: 'refusal' };
    default:
      from.skip();
      return undefined;
  }
}

function readEntries(from: WireReader): MessageBody {
  let previous: Position = { epoch: epoch(0), sequence: 0 };
  let committed = 0;
  let entries: LogEntry[] = [];
  const outer = from.enter();
  while (from.next()) {
    if (from.field === 1) previous = readPosition(from);
    else if (from.field === 2) entries = withEntry(entries, readEntry(from));
    else if (from.field === 3) committed = from.number();
    else from.skip();
  }
  from.leave(outer);
  return { kind: 'entries', previous, entries, committed };
}

/** There is nearly always one entry. An array that grows would reserve space for seventeen. */
function withEntry(entries: LogEntry[], entry: LogEntry): LogEntry[] {
  if (entries.length === 0) return [entry];
  entries.push(entry);
  return entries;
}

function readEntry(from: WireReader): LogEntry {
  let position: Position | undefined;
  let content: Uint8Array = nothing;
  let checksum = 0;
  const outer = from.enter();
  while (from.next()) {
    if (from.field === 1) position = readPosition(from);
    else if (from.field === 2) content = from.kept();
    else if (from.field === 3) checksum = from.fixed32();
    else from.skip();
  }
  from.leave(outer);
  if (position === undefined) throw new BrokenFrame('a log entry without a position');
  if (crc32(content) !== checksum) {
    throw new BrokenFrame(`entry ${position.epoch}.${position.sequence} differs from its checksum`);
  }
  return { epoch: position.epoch, sequence: position.sequence, content, checksum };
}

function readAcknowledgement(from: WireReader, sender: Incarnation): MessageBody {
  const body: Mutable<Acknowledgement> = {
    kind: 'acknowledgement',
    incarnation: sender,
    held: nowhere,
    applied: nowhere,
  };
  const outer = from.enter();
  while (from.next()) readAcknowledgementField(from, body);
  from.leave(outer);
  return body;
}

function readAcknowledgementField(from: WireReader, body: Mutable<Acknowledgement>): void {
  switch (from.field) {
    case 1:
      body.incarnation = incarnation(from.ascii());
      break;
    case 2:
      body.held = readPosition(from);
      break;
    case 3:
      body.applied = readPosition(from);
      break;
    case 4: {
      const problem = problems[from.number()];
      if (problem !== undefined) body.problem = problem;
      break;
    }
    case 5:
      body.freeBytes = from.number() - 1;
      break;
    case 6: {
      const [, number = 0, cuts = 0, refused = 0] = readNumbers(from);
      body.snapshot = refused === 0 ? { number, cuts } : { number, cuts, refused };
      break;
    }
    default:
      from.skip();
  }
}

function readSnapshotBegin(from: WireReader): MessageBody {
  let snapshot = 0;
  let at: Position = { epoch: epoch(0), sequence: 0 };
  const splits: AppliedSplit[] = [];
  let isRelease = false;
  const outer = from.enter();
  while (from.next()) {
    if (from.field === 1) snapshot = from.number();
    else if (from.field === 2) at = readPosition(from);
    else if (from.field === 3) splits.push(readSplit(from));
    else if (from.field === 4) isRelease = from.number() !== 0;
    else from.skip();
  }
  from.leave(outer);
  return { kind: 'snapshot-begin', snapshot, from: at, splits, ...(isRelease && { isRelease }) };
}

function readSplit(from: WireReader): AppliedSplit {
  let child = 0;
  let ofGeneration = 0;
  let firstSlot = 0;
  let at = nowhere;
  const outer = from.enter();
  while (from.next()) {
    if (from.field === 1) child = from.number();
    else if (from.field === 2) ofGeneration = from.number();
    else if (from.field === 3) firstSlot = from.number();
    else if (from.field === 4) at = readPosition(from);
    else from.skip();
  }
  from.leave(outer);
  return { child, generation: generation(ofGeneration), firstSlot, at };
}

function readSnapshotCut(from: WireReader): MessageBody {
  let snapshot = 0;
  let index = 0;
  let after = 0;
  let asOf = 0;
  let cut: Uint8Array = nothing;
  const outer = from.enter();
  while (from.next()) {
    if (from.field === 1) snapshot = from.number();
    else if (from.field === 2) index = from.number();
    else if (from.field === 3) cut = from.kept();
    else if (from.field === 4) after = from.number();
    else if (from.field === 5) asOf = from.number();
    else from.skip();
  }
  from.leave(outer);
  return { kind: 'snapshot-cut', snapshot, index, after, asOf, cut };
}

function readSnapshotEnd(from: WireReader): MessageBody {
  let snapshot = 0;
  let cuts = 0;
  let sessions: Uint8Array = nothing;
  const outer = from.enter();
  while (from.next()) {
    if (from.field === 1) snapshot = from.number();
    else if (from.field === 2) cuts = from.number();
    else if (from.field === 3) sessions = from.kept();
    else from.skip();
  }
  from.leave(outer);
  return { kind: 'snapshot-end', snapshot, cuts, sessions };
}

function readPosition(from: WireReader): Position {
  let ofEpoch = 0;
  let sequence = 0;
  const outer = from.enter();
  while (from.next()) {
    if (from.field === 1) ofEpoch = from.number();
    else if (from.field === 2) sequence = from.number();
    else from.skip();
  }
  from.leave(outer);
  return { epoch: epoch(ofEpoch), sequence };
}

/** Reads the number fields of a nested message, indexed by field. */
function readNumbers(from: WireReader): number[] {
  const numbers: number[] = [];
  const outer = from.enter();
  while (from.next()) {
    if (from.field < 16) numbers[from.field] = from.number();
    else from.skip();
  }
  from.leave(outer);
  return numbers;
}

/** Reads the first field as bytes. */
function readBytes(from: WireReader): Uint8Array {
  let bytes: Uint8Array = nothing;
  const outer = from.enter();
  while (from.next()) {
    if (from.field === 1) bytes = from.view();
    else from.skip();
  }
  from.leave(outer);
  return bytes;
}

const nothing = new Uint8Array(0);
const nowhere: Position = { epoch: epoch(0), sequence: 0 };
