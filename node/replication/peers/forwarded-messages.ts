/**
 * Commands of Redis clients that a node forwards to the leader of their shard, and the answers.
 * `RequestRouter` sends the requests, and `RequestExecutor` executes them (`resp/any/`).
 */

import { ForwardedOutcome as WireOutcome } from '@r-db/proto/generated/rdb/v1/peer.ts';
import type { Publication } from '../../engine/kept-messages.ts';
import { engineLimits } from '../../engine/limits.ts';
import type { Incarnation } from '../core/identity.ts';
import type { RequestId } from '../core/session-codec.ts';
import { BrokenFrame } from './frame-reader.ts';
import { limits } from './limits.ts';
import type { WireReader } from './wire-reader.ts';
import type { WireWriter } from './wire-writer.ts';

/** Nodes learn at different times that a shard was split. So the slots decide which shard is meant. */
export interface ForwardedRequest {
  readonly shard: number;
  /** The lowest and the highest slot of the keys. */
  readonly firstSlot: number;
  readonly lastSlot: number;
  /** Whole commands in the Redis protocol. */
  readonly commands: Uint8Array;
  /** Version of the Redis protocol for the replies. */
  readonly protocol: 2 | 3;
  /** The database of all keys. */
  readonly database: number;
  /** The patterns of the keys that scripts can use. Undefined: all keys. */
  readonly keys?: readonly string[] | undefined;
  /** Set if a command writes. The request uses as many numbers as it has commands. */
  readonly id: RequestId | undefined;
  /** It has waited at the node of its client, usually for a leader. */
  readonly hasWaited?: boolean;
}

/**
 * - `executed`: all replies are known, and the writes are committed.
 * - `not-executed`: this node doesn't lead the shard, or can't serve it now.
 * - `unknown`: the shard lost its leader before the commit. The next leader may commit the writes.
 * - `session-ended`: the shard no longer knows the session, or can't begin it.
 * - `no-memory`: a replica has no memory left for the writes.
 * - `no-room`: the commands only read, and this node has no memory for their long replies now.
 * - `fault`: the commands caused a fault in this node, which can end now.
 */
export type ForwardedOutcome = Exclude<keyof typeof wireOutcomes, 'arrival'>;

const wireOutcomes = {
  executed: WireOutcome.EXECUTED,
  'not-executed': WireOutcome.NOT_EXECUTED,
  unknown: WireOutcome.UNKNOWN,
  'session-ended': WireOutcome.SESSION_ENDED,
  'no-memory': WireOutcome.NO_MEMORY,
  'no-room': WireOutcome.NO_ROOM,
  fault: WireOutcome.FAULT,
  arrival: WireOutcome.ARRIVAL,
} as const satisfies Record<string, WireOutcome>;

const outcomes = new Map(
  Object.entries(wireOutcomes).map(([name, wire]) => [+wire, name as ForwardedAnswer['outcome']]),
);

export interface ForwardedAnswer {
  /** `arrival` is a second answer to a command that has found no elements: some may have arrived since. */
  readonly outcome: ForwardedOutcome | 'arrival';
  /**
   * The replies to the commands. The last ones can be missing if replies are long, the leader lacks memory for
   * them, or the shard was split. Their commands were not executed. Empty unless the outcome is `executed`.
   */
  readonly replies: Uint8Array;
}

/** A long answer whose frame is incomplete. */
export interface ArrivingAnswer {
  readonly number: number;
  readonly bytes: number;
  readonly missingBytes: number;
}

/** A connection between two nodes, as far as requests need it. */
export interface RequestConnection {
  /** The process at the other end. */
  readonly peer: Incarnation;
  readonly closed: boolean;
  /** An older node would answer the cancellation of a write, and the sender would repeat it with a new ID. */
  readonly canCancelWrites?: boolean;
  /** Bytes that the other node has not taken yet. */
  readonly unsentBytes: number;
  /** `number` identifies the request on this connection. */
  forward(number: number, request: ForwardedRequest): void;
  answerRequest(number: number, answer: ForwardedAnswer): void;
  /** Sends the messages now, and not at the end of the turn. */
  flush(): void;
}

const requestField = {
  ...{ number: 1, shard: 2, commands: 3, resp3: 4, id: 5, firstSlot: 6, lastSlot: 7, database: 8 },
  ...{ keys: 9, limitedCommands: 10, hasWaited: 11 },
} as const;
const idField = { session: 1, number: 2, answeredBelow: 3 } as const;
const publicationField = { channel: 1, message: 2, isSharded: 3, isEvent: 4 } as const;
const answerField = { number: 1, outcome: 2, replies: 3 } as const;

/**
 * Older nodes can't limit the keys of scripts. So they get no valid command, which they don't execute. The sender repeats the
 * request until a newer node leads the shard.
 */
const refusedByOlderNodes = Buffer.from('*2147483647\r\n');

const latin1 = (bytes: Uint8Array): string => Buffer.from(bytes).toString('latin1');

/** Writes the fields of a request. `number` identifies it on the connection. */
export function writeRequest(to: WireWriter, number: number, request: ForwardedRequest): void {
  const { id } = request;
  // A connection that ends still sends its bytes, and the request can free its buffer in the arena before that.
  const isInArena =
    request.commands.length >= limits.insertedBytesMin &&
    request.commands.buffer instanceof SharedArrayBuffer;
  const commands = isInArena ? new Uint8Array(request.commands) : request.commands;
  to.number(requestField.number, number);
  to.number(requestField.shard, request.shard);
  if (request.keys === undefined) to.longBytes(requestField.commands, commands);
  else {
    to.bytes(requestField.commands, refusedByOlderNodes);
    to.longBytes(requestField.limitedCommands, commands);
    for (const key of request.keys) to.bytes(requestField.keys, Buffer.from(key, 'latin1'));
  }
  to.number(requestField.resp3, request.protocol === 3 ? 1 : 0);
  to.number(requestField.firstSlot, request.firstSlot);
  to.number(requestField.lastSlot, request.lastSlot);
  to.number(requestField.database, request.database);
  to.number(requestField.hasWaited, request.hasWaited ? 1 : 0);
  if (id === undefined) return;
  const start = to.open(requestField.id);
  to.bytes(idField.session, id.session);
  to.number(idField.number, id.number);
  to.number(idField.answeredBelow, id.answeredBelow);
  to.close(start);
}

export function readRequest(from: WireReader): { number: number; request: ForwardedRequest } {
  let number = 0;
  let shard = 0;
  let firstSlot = 0;
  let lastSlot = 0;
  let commands: Uint8Array = new Uint8Array(0);
  let limitedCommands: Uint8Array | undefined;
  const keys: string[] = [];
  let protocol: 2 | 3 = 2;
  let database = 0;
  let hasWaited = false;
  let id: RequestId | undefined;
  while (from.next()) {
    if (from.field === requestField.number) number = from.number();
    else if (from.field === requestField.shard) shard = from.number();
    else if (from.field === requestField.firstSlot) firstSlot = from.number();
    else if (from.field === requestField.lastSlot) lastSlot = from.number();
    else if (from.field === requestField.database) database = from.number();
    else if (from.field === requestField.commands) commands = from.kept();
    else if (from.field === requestField.limitedCommands) limitedCommands = from.kept();
    else if (from.field === requestField.keys) keys.push(latin1(from.view()));
    else if (from.field === requestField.resp3) protocol = from.number() === 0 ? 2 : 3;
    else if (from.field === requestField.hasWaited) hasWaited = from.number() !== 0;
    else if (from.field === requestField.id) {
      const outer = from.enter();
      id = readId(from);
      from.leave(outer);
    } else from.skip();
  }
  if (database >= engineLimits.databases) throw new BrokenFrame('a request has a wrong database');
  const request = { shard, firstSlot, lastSlot, commands, protocol, database, id, hasWaited };
  return {
    number,
    request:
      limitedCommands === undefined ? request : { ...request, commands: limitedCommands, keys },
  };
}

function readId(from: WireReader): RequestId {
  let session: Uint8Array = new Uint8Array(0);
  let number = 0;
  let answeredBelow = 0;
  while (from.next()) {
    if (from.field === idField.session) session = from.kept();
    else if (from.field === idField.number) number = from.number();
    else if (from.field === idField.answeredBelow) answeredBelow = from.number();
    else from.skip();
  }
  if (session.length !== 16 || number === 0) throw new BrokenFrame('a request has a wrong ID');
  return { session, number, answeredBelow };
}

export function writeAnswer(
  to: WireWriter,
  number: number,
  { outcome, replies }: ForwardedAnswer,
): void {
  to.number(answerField.number, number);
  to.number(answerField.outcome, wireOutcomes[outcome]);
  to.longBytes(answerField.replies, replies);
}

/** Reads only the first field of an answer. */
export function readAnswerNumber(from: WireReader): number | undefined {
  return from.next() && from.field === answerField.number ? from.number() : undefined;
}

export function readAnswer(from: WireReader): { number: number; answer: ForwardedAnswer } {
  let number = 0;
  let outcome: ForwardedAnswer['outcome'] | undefined;
  let replies: Uint8Array = new Uint8Array(0);
  while (from.next()) {
    if (from.field === answerField.number) number = from.number();
    else if (from.field === answerField.outcome) outcome = outcomes.get(from.number());
    else if (from.field === answerField.replies) replies = from.kept();
    else from.skip();
  }
  // A newer node can have more outcomes. The request is then repeated until one is known.
  return { number, answer: { outcome: outcome ?? 'unknown', replies } };
}

/** Writes a message for the subscribers of all nodes. */
export function writePublication(
  to: WireWriter,
  { channel, message, isSharded, eventOf }: Publication,
): void {
  to.bytes(publicationField.channel, Buffer.from(channel, 'latin1'));
  to.longBytes(publicationField.message, message);
  to.number(publicationField.isSharded, isSharded ? 1 : 0);
  to.number(publicationField.isEvent, eventOf === undefined ? 0 : 1);
}

export function readPublication(from: WireReader): Publication {
  let channel = '';
  let message: Uint8Array = new Uint8Array(0);
  let isSharded = false;
  let isEvent = false;
  while (from.next()) {
    if (from.field === publicationField.channel) {
      channel = Buffer.from(from.view()).toString('latin1');
    } else if (from.field === publicationField.message) message = from.kept();
    else if (from.field === publicationField.isSharded) isSharded = from.number() !== 0;
    else if (from.field === publicationField.isEvent) isEvent = from.number() !== 0;
    else from.skip();
  }
  return { channel, message, isSharded, ...(isEvent ? { eventOf: 'other-node' } : {}) };
}
