/**
 * The connection to an authenticated peer (`introduction.ts`). It combines the messages of an
 * event-loop turn into few frames, and passes received messages on. Messages arrive in order, but
 * urgent ones, such as heartbeats and acknowledgements, can overtake others (`peer-output.ts`). If the
 * connection breaks, the rest is lost, and the sender repeats it on the next connection.
 */

import { type PeerRefusal, PeerRefusalReason } from '@r-db/proto/generated/rdb/v1/peer.ts';
import type { Publication } from '../../engine/kept-messages.ts';
import type { SocketListener } from '../../sockets/byte-socket.ts';
import { type Incarnation, incarnation } from '../core/identity.ts';
import type { Heartbeat, HeartbeatAnswer, ShardMessage } from '../core/replica-messages.ts';
import { memberOf } from '../shard-lease.ts';
import { DataInTransit } from './data-in-transit.ts';
import {
  type ForwardedAnswer,
  type ForwardedRequest,
  writeAnswer,
  writePublication,
  writeRequest,
} from './forwarded-messages.ts';
import { BrokenFrame, FrameReader, headerBytes } from './frame-reader.ts';
import { encodeFrame } from './frame-writer.ts';
import type { AuthenticatedPeer } from './introduction.ts';
import { limits } from './limits.ts';
import {
  type FrameHandlers,
  findSingleAnswer,
  frameField,
  type MessageHandlers,
  readFrame,
  wholeFrame,
  writeHeartbeat,
  writeHeartbeatAnswer,
} from './peer-frames.ts';
import { PeerOutput } from './peer-output.ts';
import { type MessageContext, writeShardMessage } from './shard-messages.ts';
import type { WireWriter } from './wire-writer.ts';

export interface PeerConnectionOptions {
  readonly peer: AuthenticatedPeer;
  /** This side has dialed. */
  readonly isDialer: boolean;
  readonly context: MessageContext;
  readonly nowMs: () => number;
  readonly promiseMs: () => number;
  readonly handlersOf: (connection: PeerConnection) => MessageHandlers;
  /** Called once, for any reason. */
  readonly onClosed: (connection: PeerConnection) => void;
  /** One side has rejected the other. */
  readonly onRefused: (refusal: PeerRefusal, byPeer: boolean) => void;
}

export class PeerConnection {
  readonly peer: Incarnation;
  /** The key that has authenticated both sides. */
  readonly key: Buffer;
  readonly isDialer: boolean;
  /** The highest format of log entries and snapshots that the peer can read. */
  readonly contentFormat: number;
  /** Gets the bytes of the socket. */
  readonly listener: SocketListener;
  readonly inTransit: DataInTransit;
  /** One side has broken the protocol, according to the other side. */
  isBroken = false;
  /** Set by `PeerNetwork`, in milliseconds since the Unix epoch. */
  openedMs = 0;
  /** Set by `Peers` while data waits for `flush`. */
  isUnflushed = false;
  readonly #options: PeerConnectionOptions;
  readonly #hasFlowControl: boolean;
  readonly #output: PeerOutput;
  readonly #reader: FrameReader;
  /** Reads the frames that arrive in pieces. */
  readonly #pieces: FrameReader;
  readonly #handlers: FrameHandlers;
  readonly #socketClosed = Promise.withResolvers<void>();
  #receivedBytes = 0;
  /** The number in the last receipt of this node. */
  #confirmedBytes = 0;
  #lastReceivedMs: number;
  #closed = false;

  constructor(options: PeerConnectionOptions) {
    const { peer, isDialer, nowMs } = options;
    this.peer = incarnation(`${peer.hello.node}/${peer.hello.incarnation}`);
    this.key = peer.key;
    this.contentFormat = peer.hello.contentFormat;
    this.isDialer = isDialer;
    this.#options = options;
    this.#lastReceivedMs = nowMs();
    const { socket, hello } = peer;
    this.#hasFlowControl = hello.protocol >= limits.flowControlSinceProtocol;
    this.#output = new PeerOutput({ ...options, socket, hasFlowControl: this.#hasFlowControl });
    this.inTransit = new DataInTransit(this.#output);
    this.#handlers = {
      ...options.handlersOf(this),
      refusal: (refusal) => {
        options.onRefused(refusal, true);
        this.isBroken = true;
        this.close();
      },
      piece: (bytes) => this.#readFrames(this.#pieces, bytes),
      receipt: (bytes) => this.#output.recordReceipt(bytes),
    };
    this.#reader = this.#makeReader(this.#handlers);
    this.#pieces = this.#makeReader({ ...this.#handlers, piece: rejectNestedPiece });
    this.listener = {
      received: (bytes) => this.#received(bytes),
      sent: () => {},
      ended: () => this.close(),
      closed: () => {
        this.#socketClosed.resolve();
        this.#onClose();
      },
    };
  }

  /** This node could not read during this time, so the peer doesn't count as silent. */
  excuseSilence(forMs: number): void {
    this.#lastReceivedMs = Math.min(this.#options.nowMs(), this.#lastReceivedMs + forMs);
  }

  /** Frees the buffers of frames that have arrived. Otherwise each peer would keep those of its longest ones. */
  releaseBuffers(): void {
    this.#reader.releaseBuffer();
    this.#pieces.releaseBuffer();
  }

  /** Monotonic milliseconds when the last byte arrived. */
  get lastReceivedMs(): number {
    return this.#lastReceivedMs;
  }

  get silentMs(): number {
    return this.#options.nowMs() - this.#lastReceivedMs;
  }

  get canCancelWrites(): boolean {
    return this.#options.peer.hello.protocol >= limits.cancelledWritesSinceProtocol;
  }

  get closed(): boolean {
    return this.#closed;
  }

  /** Bytes of unsent data, of incomplete received frames, and of TLS. */
  get bytes(): number {
    const tlsBytes = this.#options.peer.usesTls ? limits.tlsBytes : 0;
    return this.#output.heldBytes + this.#reader.heldBytes + this.#pieces.heldBytes + tlsBytes;
  }

  send(shard: number, message: ShardMessage): void {
    // A leader would repeat its entries while their acknowledgement waits.
    const isUrgent = message.body.kind === 'acknowledgement';
    const to = isUrgent ? this.#output.beginUrgentMessage() : this.#output.beginMessage();
    const start = to.open(frameField.shards);
    writeShardMessage(to, shard, message, this.#options.context);
    to.close(start);
  }

  /** Sends a message that was encoded for several peers. Its frame has no header yet. */
  sendEncoded(frame: WireWriter): void {
    this.#output.beginMessage().copied(frame, headerBytes);
  }

  /**
   * Sends a whole frame in parts, after everything that was sent before. Other peers can get the
   * same parts, so they must not change any more.
   */
  sendFrame(parts: readonly Uint8Array[]): void {
    if (this.#closed) return;
    this.#output.sendFrame(parts);
    this.#boundOutput();
  }

  /** Bytes that the kernel has not accepted yet. */
  get unsentBytes(): number {
    return this.#output.unsentBytes;
  }

  /** Bytes of entries and snapshots without a receipt. An older peer sends no receipts, so all unsent bytes count. */
  get unsentDataBytes(): number {
    return this.#hasFlowControl ? this.inTransit.bytes : this.unsentBytes;
  }

  /** All unsent bytes, including the messages that wait for `flush`. */
  get heldOutputBytes(): number {
    return this.#output.heldBytes;
  }

  /** Forwards commands of a client. `number` identifies the request on this connection. */
  forward(number: number, request: ForwardedRequest): void {
    this.#sendForwarded(frameField.requests, request.commands.length, (to) =>
      writeRequest(to, number, request),
    );
  }

  answerRequest(number: number, answer: ForwardedAnswer): void {
    const write = (to: WireWriter): void => writeAnswer(to, number, answer);
    // After a fault, this process can end before it has sent its backlog.
    if (answer.outcome === 'fault') {
      writeNested(this.#output.beginUrgentMessage(), frameField.answers, write);
    } else this.#sendForwarded(frameField.answers, answer.replies.length, write);
  }

  /** Sends a message for the subscribers of the other node. */
  publish(publication: Publication): void {
    const bytes = publication.channel.length + publication.message.length;
    this.#sendForwarded(frameField.publications, bytes, (to) => writePublication(to, publication));
  }

  /** Long commands, replies and messages get their own frame, so that they are not copied. */
  #sendForwarded(field: number, bytes: number, write: (to: WireWriter) => void): void {
    if (bytes < limits.insertedBytesMin) writeNested(this.#output.beginMessage(), field, write);
    else this.sendFrame(encodeFrame((to) => writeNested(to, field, write)));
  }

  sendHeartbeat(beat: Heartbeat, clockMs: number): void {
    writeHeartbeat(this.#output.beginUrgentMessage(), beat, clockMs);
  }

  sendHeartbeatAnswer(answer: HeartbeatAnswer): void {
    writeHeartbeatAnswer(this.#output.beginUrgentMessage(), answer);
  }

  /** Asks the peer to remove this node from all in-sync sets. `returns`: only while its disk fails. */
  sendLeave(self: Incarnation, returns: boolean): void {
    this.sendFrame([wholeFrame({ leave: { incarnation: memberOf(self).incarnation, returns } })]);
  }

  /** Sends the messages of this turn. A closed connection drops them. */
  flush(): void {
    if (this.#closed) this.#output.dropMessages();
    else this.#output.flush();
    this.#boundOutput();
  }

  /** The peer has broken a rule. Sends the reason and closes the connection. */
  refuseBroken(what: string): void {
    if (this.#closed) return;
    this.isBroken = true;
    const message = `${this.peer} broke the protocol: ${what}`;
    const refusal: PeerRefusal = { reason: PeerRefusalReason.BROKEN, message };
    this.#options.onRefused(refusal, false);
    this.#output.writeFrame([wholeFrame({ refusal })]);
    this.#options.peer.socket.end();
    this.#onClose();
  }

  /** Closes the connection behind its last message. Resolves when the peer has read that, or after `close`. */
  closeAfterSending(): Promise<void> {
    this.#output.flushAll();
    this.#options.peer.socket.end();
    this.#onClose();
    return this.#socketClosed.promise;
  }

  close(): void {
    this.#options.peer.socket.destroy();
    this.#onClose();
  }

  #boundOutput(): void {
    if (this.#output.unsentBytes > limits.unsentBytesMax) this.close();
  }

  #received(bytes: Uint8Array): void {
    if (this.#closed) return;
    this.#lastReceivedMs = this.#options.nowMs();
    this.#confirmBytes(bytes.length);
    try {
      this.#readFrames(this.#reader, bytes);
    } catch (error) {
      if (!(error instanceof BrokenFrame) && !(error instanceof RangeError)) throw error;
      this.refuseBroken(error.message);
    }
  }

  #confirmBytes(bytes: number): void {
    this.#receivedBytes += bytes;
    const isDue = this.#receivedBytes - this.#confirmedBytes >= limits.receiptBytes;
    if (!isDue || !this.#hasFlowControl) return;
    this.#confirmedBytes = this.#receivedBytes;
    const receipt = encodeFrame((to) => to.number(frameField.receipt, this.#confirmedBytes));
    this.#output.writeFrame(receipt);
  }

  #readFrames(reader: FrameReader, bytes: Uint8Array): void {
    reader.readChunk(bytes);
    this.#skipUnwantedAnswer(reader);
  }

  /** All peers can send a long answer at the same time, and these may not fit into memory together. */
  #skipUnwantedAnswer(reader: FrameReader): void {
    const arriving = reader.longFrame;
    if (arriving === undefined || this.#closed) return;
    const { frame, missingBytes } = arriving;
    const number = findSingleAnswer(frame);
    if (number === undefined) return;
    const isKept = this.#handlers.keepsAnswer?.({ number, bytes: frame.length, missingBytes });
    if (isKept === false) reader.skipFrame();
  }

  #makeReader(handlers: FrameHandlers): FrameReader {
    return new FrameReader(limits.frameBytesMax, (frame, isOwn) => {
      if (!this.#closed) readFrame(frame, this.peer, this.#options.context, handlers, isOwn);
    });
  }

  #onClose(): void {
    if (this.#closed) return;
    this.#closed = true;
    this.#output.dropMessages();
    this.#options.onClosed(this);
  }
}

function writeNested(to: WireWriter, field: number, write: (to: WireWriter) => void): void {
  const start = to.open(field);
  write(to);
  to.close(start);
}

function rejectNestedPiece(): never {
  throw new BrokenFrame('a piece contains another piece');
}
