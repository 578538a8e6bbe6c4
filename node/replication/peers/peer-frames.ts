/**
 * Encodes and decodes whole frames (`rdb.v1.PeerFrame`). A frame contains the messages of one
 * event-loop turn for one node.
 */

import {
  PeerFrame,
  type PeerRefusal,
  PromiseRefusalReason,
  Heartbeat as WireHeartbeat,
  HeartbeatAnswer as WireHeartbeatAnswer,
} from '@r-db/proto/generated/rdb/v1/peer.ts';
import type { Publication } from '../../engine/kept-messages.ts';
import { epoch, generation, type Incarnation } from '../core/identity.ts';
import type { Heartbeat, HeartbeatAnswer, PromiseRefusal } from '../core/replica-messages.ts';
import {
  type ArrivingAnswer,
  type ForwardedAnswer,
  type ForwardedRequest,
  readAnswer,
  readAnswerNumber,
  readPublication,
  readRequest,
} from './forwarded-messages.ts';
import { BrokenFrame, headerBytes } from './frame-reader.ts';
import { type MessageContext, type ReadMessage, readShardMessage } from './shard-messages.ts';
import { WireReader } from './wire-reader.ts';
import type { WireWriter } from './wire-writer.ts';

/** Field numbers of a PeerFrame. */
export const frameField = {
  heartbeat: 2,
  heartbeatAnswer: 3,
  shards: 4,
  leave: 5,
  refusal: 6,
  requests: 7,
  answers: 8,
  publications: 9,
  piece: 10,
  receipt: 11,
} as const;

/** Called for the contents of a frame, in the order of its fields. */
export interface FrameHandlers {
  /**
   * `clockMs`: the sender's time for the expiry of keys, in milliseconds since 1970. 0: the field
   * is missing.
   */
  heartbeat(beat: Heartbeat, clockMs: number): void;
  heartbeatAnswer(answer: HeartbeatAnswer): void;
  message(message: ReadMessage): void;
  /** `incarnation` doesn't include the node name. `returns`: the node only leaves while its disk fails. */
  leave(incarnation: string, returns: boolean): void;
  refusal(refusal: PeerRefusal): void;
  /** `number` identifies the request on this connection. */
  request(number: number, request: ForwardedRequest): void;
  answer(number: number, answer: ForwardedAnswer): void;
  /** Called again and again while a long answer arrives. False: it is skipped, and `answer` is not called. */
  keepsAnswer?(answer: ArrivingAnswer): boolean;
  publication(publication: Publication): void;
  /** The next bytes of the sender's backlog. They are valid only during the call. */
  piece(bytes: Buffer): void;
  /** The sender has read so many bytes of this connection. */
  receipt(bytes: number): void;
}

/** The handlers that a connection doesn't have itself. */
export type MessageHandlers = Omit<FrameHandlers, 'refusal' | 'piece' | 'receipt'>;

/** Reads a frame of an authenticated peer. Throws BrokenFrame. */
export function readFrame(
  frame: Buffer,
  sender: Incarnation,
  context: MessageContext,
  handlers: FrameHandlers,
  isOwn = false,
): void {
  const from = new WireReader(frame, isOwn);
  while (from.next()) {
    switch (from.field) {
      case frameField.heartbeat: {
        const wire = decoded(WireHeartbeat, from.view());
        handlers.heartbeat(beatOf(wire), Number(wire.clockMs));
        break;
      }
      case frameField.heartbeatAnswer:
        handlers.heartbeatAnswer(answerOf(decoded(WireHeartbeatAnswer, from.view())));
        break;
      case frameField.shards: {
        const outer = from.enter();
        const read = readShardMessage(from, context, sender);
        from.leave(outer);
        if (read !== undefined) handlers.message(read);
        break;
      }
      case frameField.requests: {
        const outer = from.enter();
        const { number, request } = readRequest(from);
        from.leave(outer);
        handlers.request(number, request);
        break;
      }
      case frameField.answers: {
        const outer = from.enter();
        const { number, answer } = readAnswer(from);
        from.leave(outer);
        handlers.answer(number, answer);
        break;
      }
      case frameField.publications: {
        const outer = from.enter();
        const publication = readPublication(from);
        from.leave(outer);
        handlers.publication(publication);
        break;
      }
      case frameField.piece:
        handlers.piece(from.view());
        break;
      case frameField.receipt:
        handlers.receipt(from.number());
        break;
      case frameField.leave:
      case frameField.refusal: {
        const { leave, refusal } = decoded(PeerFrame, frame);
        if (from.field === frameField.leave && leave !== undefined) {
          handlers.leave(leave.incarnation, leave.returns);
        }
        if (from.field === frameField.refusal && refusal !== undefined) handlers.refusal(refusal);
        from.skip();
        break;
      }
      default:
        from.skip();
    }
  }
}

/** Returns the number of the request, if the frame consists of one answer. It reads only the first bytes. */
export function findSingleAnswer(frame: Buffer): number | undefined {
  const from = new WireReader(frame);
  if (!from.next() || from.field !== frameField.answers) return undefined;
  const answer = from.view();
  const isAlone = answer.byteOffset + answer.length === frame.byteOffset + frame.length;
  return isAlone ? readAnswerNumber(new WireReader(answer)) : undefined;
}

export function writeHeartbeat(to: WireWriter, beat: Heartbeat, clockMs: number): void {
  const { number, promiseMs, tableVersion, led, echoedMark = 0, committed = [] } = beat;
  to.bytes(
    frameField.heartbeat,
    WireHeartbeat.encode({
      number: BigInt(number),
      promiseMs,
      tableVersion: BigInt(tableVersion),
      led: led.map((row) => ({
        shard: row.shard,
        epoch: BigInt(row.epoch),
        generation: BigInt(row.generation),
      })),
      echoedMark: BigInt(echoedMark),
      clockMs: BigInt(clockMs),
      committed: committed.map((row) => ({ shard: row.shard, committed: BigInt(row.committed) })),
    }).finish(),
  );
}

export function writeHeartbeatAnswer(to: WireWriter, answer: HeartbeatAnswer): void {
  const { number, promiseMs, tableVersion, refused, mark = 0, freeBytes = -1 } = answer;
  to.bytes(
    frameField.heartbeatAnswer,
    WireHeartbeatAnswer.encode({
      number: BigInt(number),
      promiseMs,
      tableVersion: BigInt(tableVersion),
      refused: refused.map((one) => ({
        shard: one.shard,
        epoch: BigInt(one.epoch),
        reason: wireReasons[one.reason],
      })),
      mark: BigInt(mark),
      freeBytes: BigInt(freeBytes + 1),
      budgetBytes: BigInt(answer.budgetBytes ?? 0),
    }).finish(),
  );
}

/** Encodes a frame with one rare field, including its length. */
export function wholeFrame(frame: Partial<Pick<PeerFrame, 'leave' | 'refusal'>>): Uint8Array {
  const content = PeerFrame.encode(PeerFrame.fromPartial(frame)).finish();
  const framed = Buffer.allocUnsafe(headerBytes + content.length);
  framed.writeUInt32BE(content.length);
  framed.set(content, headerBytes);
  return framed;
}

function beatOf(wire: WireHeartbeat): Heartbeat {
  return {
    number: Number(wire.number),
    promiseMs: wire.promiseMs,
    tableVersion: Number(wire.tableVersion),
    led: wire.led.map((row) => ({
      shard: row.shard,
      epoch: epoch(Number(row.epoch)),
      generation: generation(Number(row.generation)),
    })),
    ...(wire.echoedMark === 0n ? {} : { echoedMark: Number(wire.echoedMark) }),
    committed: wire.committed.map((row) => ({
      shard: row.shard,
      committed: Number(row.committed),
    })),
  };
}

function answerOf(wire: WireHeartbeatAnswer): HeartbeatAnswer {
  return {
    number: Number(wire.number),
    promiseMs: wire.promiseMs,
    tableVersion: Number(wire.tableVersion),
    refused: wire.refused.map((one) => ({
      shard: one.shard,
      epoch: epoch(Number(one.epoch)),
      reason: reasonOf(one.reason),
    })),
    ...(wire.mark === 0n ? {} : { mark: Number(wire.mark) }),
    ...(wire.freeBytes === 0n ? {} : { freeBytes: Number(wire.freeBytes) - 1 }),
    ...(wire.budgetBytes === 0n ? {} : { budgetBytes: Number(wire.budgetBytes) }),
  };
}

const wireReasons = {
  epoch: PromiseRefusalReason.EPOCH,
  leader: PromiseRefusalReason.LEADER,
  campaign: PromiseRefusalReason.CAMPAIGN,
  generation: PromiseRefusalReason.GENERATION,
} as const satisfies Record<PromiseRefusal['reason'], PromiseRefusalReason>;

/** An unknown reason is still a refusal. */
function reasonOf(wire: PromiseRefusalReason): PromiseRefusal['reason'] {
  const known = Object.entries(wireReasons).find(([, reason]) => reason === wire);
  return (known?.[0] ?? 'epoch') as PromiseRefusal['reason'];
}

function decoded<T>({ decode }: { decode(bytes: Uint8Array): T }, bytes: Uint8Array): T {
  try {
    return decode(bytes);
  } catch (error) {
    throw new BrokenFrame(`a message that can't be read: ${(error as Error).message}`);
  }
}
