/** A connection that uses the public streams of Node.js. */
import type { Socket } from 'node:net';
import type { ByteSocket, SocketListener } from './byte-socket.ts';
import { compactInput, copyChunks, limitReadAhead } from './compact-chunks.ts';
import { limits } from './limits.ts';
import { outputMeter } from './traffic-meters.ts';

export class StreamSocket implements ByteSocket {
  readonly #socket: Socket;
  readonly #listener: SocketListener;
  readonly #isSecure: boolean;
  #waits = false;
  #unsentWrites = 0;
  /** Output that waits for TLS. It counts in `unsentBytes`, which each caller bounds. */
  readonly #queue: Uint8Array[] = [];
  #queuedBytes = 0;
  #isEnded = false;

  constructor(socket: Socket, listener: SocketListener) {
    this.#socket = socket;
    this.#listener = listener;
    this.#isSecure = 'encrypted' in socket;
    // With TLS, `guardTls` already compacts the input.
    if (this.#isSecure) limitReadAhead(socket, limits.secureReadAheadBytes);
    else compactInput(socket);
    let cause: NodeJS.ErrnoException | undefined;
    socket.on('data', (chunk: Buffer) => listener.received(chunk));
    socket.on('end', () => listener.ended());
    socket.on('error', (error) => {
      cause = error;
    });
    socket.on('close', () => listener.closed(cause));
    socket.resume();
  }

  get unsentBytes(): number {
    return this.#socket.writableLength + this.#queuedBytes;
  }

  get isPaused(): boolean {
    return this.#socket.isPaused();
  }

  get destroyed(): boolean {
    return this.#socket.destroyed;
  }

  write(bytes: Uint8Array): boolean {
    const socket = this.#socket;
    if (socket.destroyed || socket.writableEnded || this.#isEnded) return true;
    // TLS always sends later. A copy is cheaper than to wait after each reply.
    const isCopied =
      this.#isSecure &&
      this.#queuedBytes === 0 &&
      this.#unsentWrites < limits.secureWritesMax &&
      socket.writableLength + bytes.length <= limits.secureBytesMax;
    // An empty write can end the process (relayed-socket.ts).
    if (bytes.length > 0) {
      if (isCopied) this.#writeChunk(this.#copyBytes(bytes));
      else if (this.#isSecure) this.#queueBytes(bytes);
      else this.#writeChunk(bytes);
    }
    if (isCopied || this.unsentBytes === 0) return true;
    this.#waits = true;
    return false;
  }

  #writeChunk(bytes: Uint8Array): void {
    outputMeter.countBytes(bytes.length);
    this.#socket.write(bytes, this.#onSent);
    this.#unsentWrites++;
  }

  #queueBytes(bytes: Uint8Array): void {
    this.#queue.push(bytes);
    this.#queuedBytes += bytes.length;
    this.#writePiece();
  }

  /** TLS keeps a buffer of its longest write until the connection ends. So it gets one short piece at a time. */
  #writePiece(): void {
    const socket = this.#socket;
    if (this.#unsentWrites > 0 || this.#queuedBytes === 0 || !socket.writable) return;
    socket.cork();
    for (let room: number = limits.securePieceBytes; room > 0 && this.#queuedBytes > 0;) {
      const first = this.#queue[0] as Uint8Array;
      const part = first.subarray(0, room);
      if (part.length === first.length) this.#queue.shift();
      else this.#queue[0] = first.subarray(room);
      room -= part.length;
      this.#queuedBytes -= part.length;
      this.#writeChunk(part);
    }
    socket.uncork();
    if (this.#isEnded && this.#queuedBytes === 0) socket.end();
  }

  /** The pool of `Buffer.from` is faster, but each waiting copy could keep one alive. */
  #copyBytes(bytes: Uint8Array): Buffer {
    return this.#unsentWrites === 0 ? Buffer.from(bytes) : copyChunks([bytes]);
  }

  readonly #onSent = (error?: Error | null): void => {
    this.#unsentWrites--;
    if (error) return;
    this.#writePiece();
    if (!this.#waits || this.unsentBytes > 0) return;
    this.#waits = false;
    this.#listener.sent();
  };

  pause(): void {
    this.#socket.pause();
  }

  resume(): void {
    this.#socket.resume();
  }

  end(): void {
    this.#isEnded = true;
    if (this.#queuedBytes === 0) this.#socket.end();
  }

  destroy(): void {
    this.#socket.destroy();
  }
}
