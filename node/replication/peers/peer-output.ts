/**
 * The bytes for one peer, with flow control (docs/adr/0023).
 *
 * Nothing can overtake bytes that the socket has got. So it only gets a window of bytes without a
 * receipt of the peer. Further messages wait in the backlog, and follow in short pieces. Urgent
 * messages pass between these pieces. Each of the two kinds keeps its order.
 */

import type { ByteSocket } from '../../sockets/byte-socket.ts';
import { BrokenFrame } from './frame-reader.ts';
import { encodeFrame, FrameWriter } from './frame-writer.ts';
import { limits } from './limits.ts';
import { frameField } from './peer-frames.ts';
import { SendWindow, type SendWindowOptions } from './send-window.ts';
import type { WireWriter } from './wire-writer.ts';

export interface PeerOutputOptions extends SendWindowOptions {
  readonly socket: Pick<ByteSocket, 'write' | 'unsentBytes'>;
  /** False: the peer is too old for pieces and receipts, so the socket gets everything at once. */
  readonly hasFlowControl: boolean;
}

export class PeerOutput {
  readonly #socket: PeerOutputOptions['socket'];
  #hasFlowControl: boolean;
  readonly #window: SendWindow;
  /** Messages of this event-loop turn for the socket. */
  readonly #direct = new FrameWriter(limits.directWriterBytes);
  /** Messages of this event-loop turn for the backlog. */
  readonly #delayed = new FrameWriter(limits.delayedWriterBytes);
  /** Its bytes count in `unsentBytes`, which `PeerConnection` bounds. */
  readonly #backlog: Uint8Array[] = [];
  #backlogBytes = 0;
  #writtenBytes = 0;
  #confirmedBytes = 0;

  constructor(options: PeerOutputOptions) {
    this.#socket = options.socket;
    this.#hasFlowControl = options.hasFlowControl;
    this.#window = new SendWindow(options);
  }

  /** Bytes that wait for the peer or for the kernel. */
  get unsentBytes(): number {
    return this.#socket.unsentBytes + this.#waitingBytes;
  }

  /** The same, including the messages that only wait for `flush`. */
  get heldBytes(): number {
    return this.unsentBytes + this.#direct.length;
  }

  /** The offset in the connection at which the last message ends. Urgent messages can still increase it. */
  get endOffset(): number {
    return this.#writtenBytes + this.#direct.length + this.#waitingBytes;
  }

  /** Whether a receipt must still come before the peer has everything up to a former `endOffset`. */
  isInTransit(offset: number): boolean {
    return this.#hasFlowControl && offset - this.#confirmedBytes >= limits.receiptBytes;
  }

  /** Returns the writer for a short message that overtakes the backlog. */
  beginUrgentMessage(): WireWriter {
    return this.#direct.beginMessage();
  }

  /** Returns the writer for a short message that follows all earlier ones. */
  beginMessage(): WireWriter {
    return (this.#mustDelay(0) ? this.#delayed : this.#direct).beginMessage();
  }

  /** Sends a whole frame behind all earlier messages. Its parts must not change any more. */
  sendFrame(parts: readonly Uint8Array[]): void {
    this.flush();
    if (this.#mustDelay(parts.reduce((sum, { length }) => sum + length, 0))) {
      for (const part of parts) this.#addToBacklog(part);
      this.#sendPieces();
    } else this.writeFrame(parts);
  }

  /** Passes a whole frame to the socket at once, so it overtakes the backlog. */
  writeFrame(parts: readonly Uint8Array[]): void {
    for (const part of parts) this.#write(part);
  }

  /** Passes the messages of this turn to the socket, as far as the window allows. */
  flush(): void {
    // The kernel can still read from the old buffer.
    if (this.#direct.length > 0 && !this.#write(this.#direct.takeFrames())) {
      this.#direct.replaceBuffer();
    }
    if (this.#delayed.length > 0) this.#addToBacklog(new Uint8Array(this.#delayed.takeFrames()));
    this.#sendPieces();
  }

  /** Passes everything to the socket, because no further receipt will be read. */
  flushAll(): void {
    this.#hasFlowControl = false;
    this.flush();
  }

  /** The peer has read so many bytes of this connection. Throws BrokenFrame. */
  recordReceipt(bytes: number): void {
    if (bytes < this.#confirmedBytes || bytes > this.#writtenBytes) {
      throw new BrokenFrame(
        `it confirms ${bytes} bytes, but must have read ${this.#confirmedBytes} to ${this.#writtenBytes}`,
      );
    }
    this.#window.countConfirmed(bytes - this.#confirmedBytes);
    this.#confirmedBytes = bytes;
    this.#sendPieces();
  }

  /** Frees the waiting messages of a closed connection. */
  dropMessages(): void {
    this.#direct.takeFrames();
    this.#delayed.takeFrames();
    this.#backlog.length = 0;
    this.#backlogBytes = 0;
  }

  #sendPieces(): void {
    while (this.#backlogBytes > 0 && this.#hasRoom(0)) {
      const first = this.#backlog[0] as Uint8Array;
      const piece = first.subarray(0, this.#window.pieceBytes);
      if (piece.length === first.length) this.#backlog.shift();
      else this.#backlog[0] = first.subarray(piece.length);
      this.#backlogBytes -= piece.length;
      this.writeFrame(encodeFrame((to) => to.longBytes(frameField.piece, piece)));
    }
  }

  get #waitingBytes(): number {
    return this.#backlogBytes + this.#delayed.length;
  }

  #mustDelay(bytes: number): boolean {
    return this.#waitingBytes > 0 || !this.#hasRoom(this.#direct.length + bytes);
  }

  #hasRoom(bytes: number): boolean {
    if (!this.#hasFlowControl) return true;
    const unconfirmedBytes = this.#writtenBytes - this.#confirmedBytes + bytes;
    return unconfirmedBytes < this.#window.bytes;
  }

  #addToBacklog(bytes: Uint8Array): void {
    if (bytes.length > 0) this.#backlog.push(bytes);
    this.#backlogBytes += bytes.length;
  }

  #write(bytes: Uint8Array): boolean {
    this.#writtenBytes += bytes.length;
    return this.#socket.write(bytes);
  }
}
