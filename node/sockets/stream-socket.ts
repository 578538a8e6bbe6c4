/** A connection that uses the public streams of Node.js. */
import type { Socket } from 'node:net';
import type { ByteSocket, SocketListener } from './byte-socket.ts';
import { compactInput, copyChunks, limitReadAhead } from './compact-chunks.ts';
import { limits } from './limits.ts';

export class StreamSocket implements ByteSocket {
  readonly #socket: Socket;
  readonly #listener: SocketListener;
  readonly #isSecure: boolean;
  #waits = false;
  #unsentWrites = 0;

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
    return this.#socket.writableLength;
  }

  get isPaused(): boolean {
    return this.#socket.isPaused();
  }

  get destroyed(): boolean {
    return this.#socket.destroyed;
  }

  write(bytes: Uint8Array): boolean {
    const socket = this.#socket;
    if (socket.destroyed || socket.writableEnded) return true;
    // TLS always sends later. A copy is cheaper than to wait after each reply.
    const isCopied =
      this.#isSecure &&
      this.#unsentWrites < limits.secureWritesMax &&
      socket.writableLength + bytes.length <= limits.secureBytesMax;
    // An empty write can end the process (relayed-socket.ts).
    if (bytes.length > 0) {
      socket.write(isCopied ? this.#copyBytes(bytes) : bytes, this.#onSent);
      this.#unsentWrites++;
    }
    if (isCopied || socket.writableLength === 0) return true;
    this.#waits = true;
    return false;
  }

  /** The pool of `Buffer.from` is faster, but each waiting copy could keep one alive. */
  #copyBytes(bytes: Uint8Array): Buffer {
    return this.#unsentWrites === 0 ? Buffer.from(bytes) : copyChunks([bytes]);
  }

  readonly #onSent = (error?: Error | null): void => {
    this.#unsentWrites--;
    if (error || !this.#waits || this.#socket.writableLength > 0) return;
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
    this.#socket.end();
  }

  destroy(): void {
    this.#socket.destroy();
  }
}
