/**
 * A connection that uses the TCP handle of Node.js directly. The streams of Node.js cost about
 * three times as much as the engine needs for a short command (docs/adr/0009). Here, all sockets of
 * a thread read into one buffer. A write that the kernel accepts at once allocates nothing, and
 * nearly all writes are like that.
 */
import { getSystemErrorName } from 'node:util';
import type { ByteSocket, SocketListener } from './byte-socket.ts';
import { limits } from './limits.ts';
import type { HandleRequest, StreamBinding, TcpHandle } from './private-handle.ts';
import { ReadBuffer } from './read-buffer.ts';
import { outputMeter } from './traffic-meters.ts';

/** The status of libuv for "the peer has closed its side". */
const endOfFile = -4095;

/** Input buffer of the sockets of this thread whose listener has none. */
const ownInput = new ReadBuffer(Buffer.allocUnsafeSlow(limits.inputBytes));
/** A request object that no unfinished write uses. The next write uses it again. */
let spare: HandleRequest | undefined;

export class HandleSocket implements ByteSocket {
  readonly #handle: TcpHandle;
  readonly #binding: StreamBinding;
  readonly #listener: SocketListener;
  readonly #input: ReadBuffer;
  #isPaused = true;
  /** Number of writes that the kernel has not finished. */
  #unfinished = 0;
  /** The peer has closed its side. */
  #ended = false;
  #ending = false;
  /** The kernel has closed this side. */
  #shut = false;
  #destroyed = false;

  constructor(
    handle: TcpHandle,
    binding: StreamBinding,
    listener: SocketListener,
    input = ownInput,
  ) {
    this.#handle = handle;
    this.#binding = binding;
    this.#listener = listener;
    this.#input = input;
    handle.useUserBuffer(input.bytes);
    const { streamBaseState, kReadBytesOrError } = binding;
    handle.onread = () => this.#read(streamBaseState[kReadBytesOrError] ?? 0);
    this.resume();
  }

  get unsentBytes(): number {
    // Reading the queue size from libuv costs as much as a short command.
    return this.#unfinished === 0 || this.#destroyed ? 0 : this.#handle.writeQueueSize;
  }

  get isPaused(): boolean {
    return this.#isPaused;
  }

  get destroyed(): boolean {
    return this.#destroyed;
  }

  #read(length: number): void {
    if (this.#destroyed) return;
    if (length > 0) {
      this.#listener.received(this.#input.firstBytes(length));
    } else if (length === endOfFile) {
      this.#ended = true;
      this.#handle.readStop();
      this.#listener.ended();
      if (this.#shut) this.destroy();
    } else if (length < 0) {
      this.#drop(length);
    }
  }

  write(bytes: Uint8Array): boolean {
    if (this.#destroyed || this.#ending || bytes.length === 0) return true;
    const { WriteWrap, streamBaseState, kLastWriteWasAsync } = this.#binding;
    const request = spare ?? new WriteWrap();
    spare = undefined;
    outputMeter.countBytes(bytes.length);
    const status = this.#handle.writeBuffer(request, bytes);
    if (status !== 0) {
      this.#drop(status);
      return true;
    }
    if (streamBaseState[kLastWriteWasAsync] === 0) {
      spare = request;
      return this.#unfinished === 0;
    }
    request.bytes = bytes;
    request.oncomplete = this.#onWritten;
    this.#unfinished++;
    return false;
  }

  readonly #onWritten = (status: number): void => {
    this.#unfinished--;
    if (this.#destroyed) return;
    if (status !== 0) this.#drop(status);
    else if (this.#unfinished === 0) {
      if (this.#ending) this.#shutDown();
      this.#listener.sent();
    }
  };

  pause(): void {
    if (this.#isPaused || this.#destroyed) return;
    this.#isPaused = true;
    this.#handle.readStop();
  }

  resume(): void {
    if (!this.#isPaused || this.#destroyed) return;
    this.#isPaused = false;
    if (!this.#ended) this.#handle.readStart();
  }

  end(): void {
    if (this.#ending || this.#destroyed) return;
    this.#ending = true;
    // libuv could wait for the writes, but it allows no reset meanwhile (client-sockets.ts).
    if (this.#unfinished === 0) this.#shutDown();
  }

  #shutDown(): void {
    const request = new this.#binding.ShutdownWrap();
    request.oncomplete = () => this.#onShut();
    // An error means that the connection is already broken.
    const status = this.#handle.shutdown(request);
    if (status !== 0) this.#drop(status);
  }

  #onShut(): void {
    this.#shut = true;
    if (this.#ended) this.destroy();
  }

  destroy(): void {
    this.#close(undefined);
  }

  #drop(status: number): void {
    const code = getSystemErrorName(status);
    this.#close(Object.assign(new Error(`the connection broke: ${code}`), { code }));
  }

  #close(error: NodeJS.ErrnoException | undefined): void {
    if (this.#destroyed) return;
    this.#destroyed = true;
    this.#handle.close(() => this.#listener.closed(error));
  }
}
