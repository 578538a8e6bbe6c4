/** Starts TLS with a server that can be hostile, such as the pod of a tenant. */
import type { Socket } from 'node:net';
import { Duplex } from 'node:stream';
import { connect, type TLSSocket } from 'node:tls';
import { ChainGate } from './chain-gate.ts';
import { guardAlerts } from './guard-alerts.ts';
import { overheadBytesMax } from './limits.ts';

/**
 * Returns a connection with TLS 1.3, which now owns `socket`. It doesn't authenticate the server, so the caller must.
 * It closes if the server sends a chain that `checkChain` refuses, more than `inputBytesMax` in total,
 * or more than `overheadBytesMax` in addition to its data.
 */
export function connectUntrusted(socket: Socket, inputBytesMax: number): TLSSocket {
  const relay = new ServerRelay(socket, inputBytesMax);
  const secure = connect({
    socket: relay,
    rejectUnauthorized: false,
    minVersion: 'TLSv1.3',
    // Otherwise the server could request a group whose keys are costly.
    ecdhCurve: 'X25519',
  });
  secure.on('keylog', (line) => relay.gate.addSecret(line, secure));
  guardAlerts(secure, relay);
  limitOverhead(secure, relay);
  // The server can cause an error between two steps of the caller, while nothing else listens.
  secure.on('error', () => secure.destroy());
  return secure;
}

/** New keys, session tickets and tiny records cost far more than data. TLS gets each part before this listener. */
function limitOverhead(secure: TLSSocket, relay: Duplex): void {
  let inputBytes = 0;
  relay.on('data', (part: Buffer) => {
    inputBytes += part.length;
    if (inputBytes - secure.bytesRead <= overheadBytesMax) return;
    relay.pause().destroy(new Error('the server sent too much that is no data'));
  });
}

class ServerRelay extends Duplex {
  readonly gate = new ChainGate('server');
  readonly #socket: Socket;
  #bytesLeft: number;
  /** The start of the next record, until the gate is open. */
  #rest: Buffer = Buffer.alloc(0);

  constructor(socket: Socket, inputBytesMax: number) {
    // The TLS socket inherits this option.
    super({ allowHalfOpen: false });
    this.#socket = socket;
    this.#bytesLeft = inputBytesMax;
    socket.on('data', (bytes: Buffer) => this.#passRecords(bytes));
    socket.on('end', () => this.push(null));
    socket.on('error', (error) => this.destroy(error));
  }

  /** TLS handles a record during `push`. The gate needs the secret from the hello before it can read the next record. */
  #passRecords(bytes: Buffer): void {
    this.#bytesLeft -= bytes.length;
    let rest: Buffer = Buffer.concat([this.#rest, bytes]);
    while (rest.length > 0 && !this.destroyed) {
      const end = this.gate.isOpen ? rest.length : findRecordEnd(rest);
      if (end > rest.length) break;
      const part = rest.subarray(0, end);
      if (this.#bytesLeft >= 0 && this.gate.admitBytes(part)) this.push(part);
      else this.destroy(new Error('the server sent too much, or an unusual handshake'));
      rest = rest.subarray(end);
    }
    this.#rest = rest;
  }

  /** The socket never pauses, because its whole input is bounded. */
  override _read(): void {}

  override _write(chunk: Buffer, _: BufferEncoding, done: (error?: Error | null) => void): void {
    this.#socket.write(chunk, done);
  }

  override _final(done: () => void): void {
    this.#socket.end(done);
  }

  override _destroy(error: Error | null, done: (error: Error | null) => void): void {
    this.#socket.destroy();
    done(error);
  }
}

const findRecordEnd = (bytes: Buffer): number =>
  bytes.length < 5 ? Infinity : 5 + bytes.readUInt16BE(3);
