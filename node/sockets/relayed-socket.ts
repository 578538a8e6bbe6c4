import type { Socket } from 'node:net';
import { Duplex } from 'node:stream';
import { ChainGate } from '@r-db/tls/chain-gate.ts';
import { guardAlerts } from '@r-db/tls/guard-alerts.ts';
import { checkHellos, hasEncryptedRecord } from './client-hello.ts';
import { copyChunks, dropWaiting, limitReadAhead, readWaiting } from './compact-chunks.ts';
import { dropEvent } from './guard-tls.ts';
import { limits } from './limits.ts';

export interface RelayListener {
  /** Must cause one later call of `continueHandshake`. */
  readonly requestStep: () => void;
  /** The unfinished handshake can now use much memory. It can be called again. */
  readonly onPartial: () => void;
}

/**
 * Passes the bytes of a connection through JavaScript, in order to bound and pace its TLS handshake.
 *
 * Node.js checks every signature in a client's chain of certificates, even if no known issuer is among them. It accepts
 * 100 KiB of them, and has no option against that. With an ordinary socket, this work would run without any event.
 */
export class RelayedSocket extends Duplex {
  readonly gate = new ChainGate('client');
  readonly #socket: Socket;
  readonly #listener: RelayListener;
  /** All bytes so far; undefined: no other hello can follow. */
  #hellos: Buffer | undefined = Buffer.alloc(0);
  #bytesLeft: number = limits.handshakeBytesMax;
  #isStepDue = false;
  #isSecure = false;

  constructor(socket: Socket, listener: RelayListener) {
    super({ readableHighWaterMark: 1 });
    this.#socket = socket;
    this.#listener = listener;
    // The TLS socket decides whether the connection ends with its input.
    socket.allowHalfOpen = true;
    limitReadAhead(socket, limits.handshakeBytesMax);
    socket.on('readable', this.#onReadable);
    socket.on('end', () => (this.#isSecure ? this.push(null) : this.destroy()));
    socket.on('close', () => this.destroy());
    // Before its first read, a stream would deliver bytes in a later tick.
    this.read(0);
  }

  get isPastHellos(): boolean {
    return this.#hellos === undefined;
  }

  readonly #onReadable = (): void => {
    if (this.#isStepDue) return;
    this.#isStepDue = true;
    this.#listener.requestStep();
  };

  /** Gives TLS the bytes that have arrived. It handles them during this call. Ends a handshake that is too long. */
  continueHandshake(): void {
    this.#isStepDue = false;
    if (this.destroyed || this.#isSecure) return;
    const socket = this.#socket;
    const isTooLong = socket.readableLength > this.#bytesLeft;
    const bytes = isTooLong ? (socket.read(this.#bytesLeft) as Buffer | null) : readWaiting(socket);
    if (bytes !== null) this.#passBytes(bytes);
    // If the handshake has just ended, the rest is data.
    if (isTooLong && !this.#isSecure) this.destroy();
  }

  #passBytes(bytes: Buffer): void {
    this.#bytesLeft -= bytes.length;
    const hellos = this.#hellos && copyChunks([this.#hellos, bytes]);
    const state = hellos && checkHellos(hellos);
    if (state === 'refused' || !this.gate.admitBytes(bytes)) {
      this.destroy();
      return;
    }
    this.#hellos = state === 'final' || state === 'costly' ? undefined : hellos;
    this.push(bytes);
    if (this.#isSecure) return;
    // OpenSSL can accept a hello that counts as `retried`. Then certificates follow it.
    if (hellos === undefined || hasEncryptedRecord(hellos)) this.#listener.onPartial();
  }

  /** From now on, all bytes pass. `secure` gets the addresses of the connection, which Node.js doesn't find. */
  endHandshake(secure: Socket): void {
    this.#isSecure = true;
    this.#hellos = undefined;
    const socket = this.#socket;
    for (const name of ['remoteAddress', 'remotePort', 'localAddress', 'localPort'] as const) {
      Object.defineProperty(secure, name, { value: socket[name] });
    }
    guardAlerts(secure, this);
    secure.on(dropEvent, () => dropWaiting(socket.destroy()));
    socket.off('readable', this.#onReadable);
    socket.on('data', (bytes: Buffer) => this.#passPieces(bytes));
    this.on('resume', () => this._read());
  }

  /** The rest returns to the socket, which then stops reading. Otherwise each of the three streams would keep a whole read. */
  #passPieces(bytes: Buffer): void {
    for (let at = 0; at < bytes.length && !this.destroyed; at += limits.relayedPieceBytes) {
      if (this.isPaused() || this.readableLength > 0) {
        this.#socket.pause().unshift(at === 0 ? bytes : copyChunks([bytes.subarray(at)]));
        return;
      }
      this.push(bytes.subarray(at, at + limits.relayedPieceBytes));
    }
  }

  override _read(): void {
    if (this.#isSecure && !this.isPaused()) this.#socket.resume();
  }

  override _writev(parts: { chunk: Buffer }[], done: (error?: Error | null) => void): void {
    const socket = this.#socket;
    socket.cork();
    for (const part of parts) socket.write(part.chunk, part === parts.at(-1) ? done : undefined);
    socket.uncork();
  }

  override _final(done: () => void): void {
    this.#socket.end(done);
  }

  override _destroy(_: Error | null, done: () => void): void {
    this.#socket.destroy();
    done();
  }
}
