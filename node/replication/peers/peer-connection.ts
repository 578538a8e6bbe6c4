/**
 * The connection to an authenticated peer (`introduction.ts`). It combines the messages of an
 * event-loop turn into few frames, and passes received messages on. Messages arrive in order. If
 * the connection breaks, the rest is lost, and the sender repeats it on the next connection.
 */

import { type PeerRefusal, PeerRefusalReason } from '@r-db/proto/generated/rdb/v1/peer.ts';
import type { Publication } from '../../engine/kept-messages.ts';
import type { SocketListener } from '../../sockets/byte-socket.ts';
import { type Incarnation, incarnation } from '../core/identity.ts';
import type { Heartbeat, HeartbeatAnswer, ShardMessage } from '../core/replica-messages.ts';
import { memberOf } from '../shard-lease.ts';
import {
  type ForwardedAnswer,
  type ForwardedRequest,
  writeAnswer,
  writePublication,
  writeRequest,
} from './forwarded-messages.ts';
import { BrokenFrame, FrameReader } from './frame-reader.ts';
import type { AuthenticatedPeer } from './introduction.ts';
import { limits } from './limits.ts';
import {
  type FrameHandlers,
  findSingleAnswer,
  frameField,
  readFrame,
  wholeFrame,
  writeHeartbeat,
  writeHeartbeatAnswer,
} from './peer-frames.ts';
import { type MessageContext, writeShardMessage } from './shard-messages.ts';
import { WireWriter } from './wire-writer.ts';

/** Size of the length before each frame. */
export const headerBytes = 4;
const outBytes = 64 * 1024;
/** Room for everything in a frame except its long bytes. */
const longHeadBytes = 256;

export interface PeerConnectionOptions {
  readonly peer: AuthenticatedPeer;
  /** This side has dialed. */
  readonly isDialer: boolean;
  readonly context: MessageContext;
  readonly nowMs: () => number;
  readonly handlersOf: (connection: PeerConnection) => Omit<FrameHandlers, 'refusal'>;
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
  /** One side has broken the protocol, according to the other side. */
  isBroken = false;
  /** Set by `PeerNetwork`, in milliseconds since the Unix epoch. */
  openedMs = 0;
  /** Set by `Peers` while data waits for `flush`. */
  isUnflushed = false;
  readonly #options: PeerConnectionOptions;
  readonly #reader: FrameReader;
  readonly #handlers: FrameHandlers;
  readonly #socketClosed = Promise.withResolvers<void>();
  #out = new WireWriter(outBytes);
  /** Start of the current frame in the buffer. */
  #frameStart = 0;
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
    this.#handlers = {
      ...options.handlersOf(this),
      refusal: (refusal) => {
        options.onRefused(refusal, true);
        this.isBroken = true;
        this.close();
      },
    };
    this.#reader = new FrameReader(limits.frameBytesMax, (frame, isOwn) =>
      this.#frame(frame, isOwn),
    );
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

  /** Monotonic milliseconds when the last byte arrived. */
  get lastReceivedMs(): number {
    return this.#lastReceivedMs;
  }

  get silentMs(): number {
    return this.#options.nowMs() - this.#lastReceivedMs;
  }

  get closed(): boolean {
    return this.#closed;
  }

  /** Bytes of unsent data, of the incomplete received frame, and of TLS. */
  get bytes(): number {
    const { socket, usesTls } = this.#options.peer;
    const tlsBytes = usesTls ? limits.tlsBytes : 0;
    return this.#out.end + socket.unsentBytes + this.#reader.heldBytes + tlsBytes;
  }

  send(shard: number, message: ShardMessage): void {
    const start = this.#begin().open(frameField.shards);
    writeShardMessage(this.#out, shard, message, this.#options.context);
    this.#out.close(start);
    this.#finishLongFrame();
  }

  /** Sends a message that was encoded for several peers. Its frame has no header yet. */
  sendEncoded(frame: WireWriter): void {
    this.#begin().copied(frame, headerBytes);
    this.#finishLongFrame();
  }

  /**
   * Sends a whole frame in parts, after everything that was sent before. Other peers can get the
   * same parts, so they must not change any more.
   */
  sendFrame(parts: readonly Uint8Array[]): void {
    this.flush();
    for (const part of parts) this.#write(part);
  }

  /** Bytes that the kernel has not accepted yet. */
  get unsentBytes(): number {
    return this.#options.peer.socket.unsentBytes;
  }

  /** Forwards commands of a client. `number` identifies the request on this connection. */
  forward(number: number, request: ForwardedRequest): void {
    this.#sendForwarded(frameField.requests, request.commands.length, (to) =>
      writeRequest(to, number, request),
    );
  }

  answerRequest(number: number, answer: ForwardedAnswer): void {
    this.#sendForwarded(frameField.answers, answer.replies.length, (to) =>
      writeAnswer(to, number, answer),
    );
  }

  /** Sends a message for the subscribers of the other node. */
  publish(publication: Publication): void {
    this.#sendForwarded(frameField.publications, publication.message.length, (to) =>
      writePublication(to, publication),
    );
  }

  /** Long commands, replies and messages get their own frame, so that they are not copied. */
  #sendForwarded(field: number, bytes: number, write: (to: WireWriter) => void): void {
    const isLong = bytes >= limits.insertedBytesMin;
    const to = isLong ? new WireWriter(longHeadBytes) : this.#begin();
    if (isLong) to.end = headerBytes;
    const start = to.open(field);
    write(to);
    to.close(start);
    if (isLong) {
      to.buffer.writeUInt32BE(to.length - headerBytes);
      this.sendFrame(to.parts);
    } else this.#finishLongFrame();
  }

  sendHeartbeat(beat: Heartbeat, clockMs: number): void {
    writeHeartbeat(this.#begin(), beat, clockMs);
  }

  sendHeartbeatAnswer(answer: HeartbeatAnswer): void {
    writeHeartbeatAnswer(this.#begin(), answer);
  }

  /** Asks the peer to remove this node from all in-sync sets. `returns`: only while its disk fails. */
  sendLeave(self: Incarnation, returns: boolean): void {
    this.flush();
    this.#sendWhole({ leave: { incarnation: memberOf(self).incarnation, returns } });
  }

  /** Passes all queued data to the kernel. A closed connection drops it. */
  flush(): void {
    this.#finishFrame();
    if (this.#out.end === 0) return;
    const isWithKernel = this.#write(this.#out.buffer.subarray(0, this.#out.end));
    this.#out.end = 0;
    this.#frameStart = 0;
    // The kernel still reads from the old buffer.
    if (!isWithKernel || this.#out.buffer.length > outBytes * 16) {
      this.#out = new WireWriter(outBytes);
    }
  }

  /** The peer has broken a rule. Sends the reason and closes the connection. */
  refuseBroken(what: string): void {
    if (this.#closed) return;
    this.isBroken = true;
    const message = `${this.peer} broke the protocol: ${what}`;
    const refusal: PeerRefusal = { reason: PeerRefusalReason.BROKEN, message };
    this.#options.onRefused(refusal, false);
    this.#sendWhole({ refusal });
    this.#options.peer.socket.end();
    this.#onClose();
  }

  /** Closes the connection behind its last message. Resolves when the peer has read that, or after `close`. */
  closeAfterSending(): Promise<void> {
    this.flush();
    this.#options.peer.socket.end();
    this.#onClose();
    return this.#socketClosed.promise;
  }

  close(): void {
    this.#options.peer.socket.destroy();
    this.#onClose();
  }

  #begin(): WireWriter {
    if (this.#out.end === this.#frameStart) {
      this.#out.reserve(headerBytes);
      this.#out.end += headerBytes;
    }
    return this.#out;
  }

  #finishLongFrame(): void {
    if (this.#out.end - this.#frameStart > limits.frameBytesGoal) this.#finishFrame();
  }

  #finishFrame(): void {
    const { end, buffer } = this.#out;
    if (end === this.#frameStart) return;
    buffer.writeUInt32BE(end - this.#frameStart - headerBytes, this.#frameStart);
    this.#frameStart = end;
  }

  #sendWhole(frame: Parameters<typeof wholeFrame>[0]): void {
    const bytes = wholeFrame(frame);
    const framed = Buffer.allocUnsafe(headerBytes + bytes.length);
    framed.writeUInt32BE(bytes.length);
    framed.set(bytes, headerBytes);
    this.#write(framed);
  }

  /** Returns false if the kernel has not accepted all bytes. */
  #write(bytes: Uint8Array): boolean {
    const { socket } = this.#options.peer;
    if (this.#closed || socket.write(bytes)) return true;
    if (socket.unsentBytes > limits.unsentBytesMax) this.close();
    return false;
  }

  #received(bytes: Uint8Array): void {
    if (this.#closed) return;
    this.#lastReceivedMs = this.#options.nowMs();
    try {
      this.#reader.readChunk(bytes);
      this.#skipUnwantedAnswer();
    } catch (error) {
      if (!(error instanceof BrokenFrame) && !(error instanceof RangeError)) throw error;
      this.refuseBroken(error.message);
    }
  }

  /** All peers can send a long answer at the same time, and these may not fit into memory together. */
  #skipUnwantedAnswer(): void {
    const arriving = this.#reader.longFrame;
    if (arriving === undefined || this.#closed) return;
    const { frame, missingBytes } = arriving;
    const number = findSingleAnswer(frame);
    if (number === undefined) return;
    const isKept = this.#handlers.keepsAnswer?.({ number, bytes: frame.length, missingBytes });
    if (isKept === false) this.#reader.skipFrame();
  }

  #frame(frame: Buffer, isOwn: boolean): void {
    if (this.#closed) return;
    readFrame(frame, this.peer, this.#options.context, this.#handlers, isOwn);
  }

  #onClose(): void {
    if (this.#closed) return;
    this.#closed = true;
    this.#options.onClosed(this);
  }
}
