/**
 * Turns accepted connections into TLS connections. Certificates can change at any time, and apply to
 * the connections that arrive later.
 */
import { constants } from 'node:crypto';
import type { Socket } from 'node:net';
import { createServer, type Server, type TLSSocket } from 'node:tls';
import { handshakeRecord } from '@r-db/tls/record-types.ts';
import { checkHellos, keyGroups } from './client-hello.ts';
import { clientSockets } from './client-sockets.ts';
import { compactInput, copyChunks, readWaiting } from './compact-chunks.ts';
import { guardTls } from './guard-tls.ts';
import { HandshakePace } from './handshake-pace.ts';
import { limits } from './limits.ts';
import { handshakeTasks } from './paced-tasks.ts';
import { RelayedSocket } from './relayed-socket.ts';

/** Certificates in the format PEM, and what clients need. */
export interface Certificates {
  /** The certificate of this node, and those of its issuers up to a known one. */
  readonly certificate: string;
  readonly key: string;
  /** Issuers of the certificates of clients. Undefined: none of their certificates is valid. */
  readonly authorities: string | undefined;
  readonly clients: 'None' | 'Optional' | 'Required';
  /** Whether clients can also connect without TLS. Default: false. */
  readonly acceptsPlain?: boolean;
}

/** Exactly one of these functions is called for each connection. */
export interface TlsListener {
  /**
   * The connection is secure, or the client may do without. The socket can already contain its first
   * bytes.
   */
  readonly onAccepted: (socket: Socket) => void;
  /** The client does not begin with TLS, but must. The caller closes the socket. */
  readonly onPlain: (socket: Socket) => void;
  /** The client may do without TLS, and has sent nothing in the time for a handshake. Undefined: the connection fails. */
  readonly onSilent?: (socket: Socket) => void;
  /** The connection has ended before it was secure. */
  readonly onFailure: () => void;
}

interface Pending {
  readonly socket: Socket;
  readonly address: string;
  readonly listener: TlsListener;
  /** Whether the connection stays open if the client closes its side. */
  readonly allowHalfOpen: boolean;
}

export class TlsAcceptor {
  readonly #protocols: readonly string[];
  readonly #handshakes = new HandshakePace();
  /** Connections that are not secure yet. */
  readonly #pending = new Map<string, Pending>();
  /** Those of them that can use much memory, the oldest first. */
  readonly #partial = new Set<Pending>();
  #server: Server;
  #certificates: Certificates;
  /** The connection whose handshake runs in this call. Its TLS socket has no name yet. */
  #relayed: RelayedSocket | undefined;

  /**
   * `protocols`: the names of the protocols above TLS, such as `h2`. Throws if the certificates are
   * invalid.
   */
  constructor(certificates: Certificates, protocols: readonly string[] = []) {
    this.#protocols = protocols;
    this.#server = this.#createServer(certificates);
    this.#certificates = certificates;
  }

  /** Throws if the certificates are invalid. Then the old ones stay. */
  update(certificates: Certificates): void {
    this.#server = this.#createServer(certificates);
    this.#certificates = certificates;
  }

  /** Takes over a socket that is paused and has not read (`pauseOnConnect`). */
  accept(socket: Socket, listener: TlsListener): void {
    handshakeTasks.yieldToAccepts();
    const name = nameOf(socket);
    // Sockets that the client has reset have no remote address, so their names are equal.
    if (this.#pending.has(name)) {
      socket.destroy();
      listener.onFailure();
      return;
    }
    const pending: Pending = {
      socket,
      address: socket.remoteAddress ?? '',
      listener,
      allowHalfOpen: socket.allowHalfOpen,
    };
    this.#pending.set(name, pending);
    compactInput(socket);
    // A client that leaves during the handshake is gone.
    socket.allowHalfOpen = false;
    socket.on('error', () => undefined);
    socket.once('close', () => {
      this.#handshakes.dropStep(pending);
      this.#partial.delete(pending);
      // A later connection from the same port can already have this name.
      if (this.#pending.get(name) !== pending) return;
      this.#pending.delete(name);
      listener.onFailure();
    });
    this.#awaitFirstBytes(pending, name);
  }

  #awaitFirstBytes(pending: Pending, name: string): void {
    const { socket, listener } = pending;
    let isSilent = true;
    const readFirst = (): void => {
      isSilent = false;
      const first = readWaiting(socket);
      if (first === null) {
        // A probe that only checks whether the port is open.
        socket.destroy();
      } else if (first[0] === handshakeRecord) {
        this.#awaitHello(pending, first);
      } else if (this.#pending.delete(name)) {
        socket.allowHalfOpen = pending.allowHalfOpen;
        socket.unshift(first);
        if (this.#certificates.acceptsPlain === true) listener.onAccepted(socket);
        else listener.onPlain(socket);
      }
    };
    socket.once('readable', readFirst);
    socket.setTimeout(limits.handshakeMs, () => {
      if (!this.#pending.has(name)) return;
      if (isSilent && this.#certificates.acceptsPlain === true && listener.onSilent !== undefined) {
        this.#pending.delete(name);
        socket.allowHalfOpen = pending.allowHalfOpen;
        listener.onSilent(socket.off('readable', readFirst));
      } else socket.destroy();
    });
  }

  /** Collects and checks the first bytes until the handshake has its turn. */
  #awaitHello(pending: Pending, first: Buffer): void {
    const { socket } = pending;
    let bytes: Buffer = Buffer.alloc(0);
    const beginHandshake = (isOrdinary: boolean): void => {
      if (!socket.readable) return;
      socket.off('readable', readMore).setTimeout(limits.handshakeMs).unshift(bytes);
      const needsRelay = this.#certificates.clients !== 'None' || !isOrdinary;
      this.#server.emit('connection', needsRelay ? this.#relaySocket(pending) : socket);
    };
    const addChunk = (chunk: Buffer | null): void => {
      if (chunk === null) return;
      const fits = bytes.length + chunk.length <= limits.handshakeBytesMax;
      if (fits) bytes = copyChunks([bytes, chunk]);
      const state = fits ? checkHellos(bytes) : 'refused';
      if (state === 'refused') socket.destroy();
      else if (state !== 'incomplete') {
        // The client waits for this node now, and not the other way round.
        socket.setTimeout(0);
        this.#handshakes.addStep(pending, () => beginHandshake(state === 'final'));
      }
    };
    const readMore = (): void => addChunk(readWaiting(socket));
    socket.on('readable', readMore);
    addChunk(first);
  }

  #countPartial(pending: Pending): void {
    if (pending.socket.destroyed) return;
    const [oldest = pending] = this.#partial.add(pending);
    if (this.#partial.size <= limits.partialHandshakesMax) return;
    this.#partial.delete(oldest);
    oldest.socket.destroy();
  }

  #relaySocket(pending: Pending): RelayedSocket {
    let hasWaited = false;
    const requestStep = (): void => this.#handshakes.addStep(pending, step);
    const step = (): void => {
      const isFull = this.#partial.size >= limits.partialHandshakesMax;
      if (isFull && relayed.isPastHellos && !hasWaited && !this.#partial.has(pending)) {
        // Java sends its messages one by one. Once all have arrived, they displace no other client.
        hasWaited = true;
        const timer = setTimeout(requestStep, limits.partialHandshakeWaitMs);
        relayed.once('close', () => clearTimeout(timer));
        return;
      }
      this.#relayed = relayed;
      relayed.continueHandshake();
      this.#relayed = undefined;
    };
    const relayed = new RelayedSocket(pending.socket, {
      requestStep,
      onPartial: () => this.#countPartial(pending),
    });
    return relayed;
  }

  #createServer({ certificate, key, authorities, clients }: Certificates): Server {
    const server = createServer({
      cert: certificate,
      key,
      // Without this option, Node.js would trust the public authorities.
      ca: authorities ?? [],
      // A second handshake of TLS 1.2 would not wait for its turn, as the first one does.
      secureOptions: constants.SSL_OP_NO_RENEGOTIATION,
      // In this notation, a key of any group suffices. `checkHellos` relies on that.
      ecdhCurve: Object.keys(keyGroups).join(':'),
      requestCert: clients !== 'None',
      rejectUnauthorized: clients === 'Required',
      ...(this.#protocols.length === 0 ? {} : { ALPNProtocols: [...this.#protocols] }),
    });
    server.on('keylog', (line, socket) => this.#relayed?.gate.addSecret(line, socket));
    server.on('secureConnection', (socket) => {
      this.#relayed?.endHandshake(socket);
      const name = nameOf(socket);
      const pending = this.#pending.get(name);
      if (pending === undefined || (clients !== 'None' && hasInvalidCertificate(socket))) {
        socket.destroy();
        return;
      }
      this.#pending.delete(name);
      this.#partial.delete(pending);
      socket.allowHalfOpen = pending.allowHalfOpen;
      clientSockets.addTls(socket);
      pending.listener.onAccepted(guardTls(socket));
    });
    server.on('tlsClientError', (_, socket) => socket.destroy());
    return server;
  }
}

/** Node.js accepts an invalid certificate if none is required, and an expired one in a resumed session. */
function hasInvalidCertificate(socket: TLSSocket): boolean {
  const certificate = socket.getPeerX509Certificate();
  if (certificate === undefined) return false;
  return !socket.authorized || certificate.validToDate.getTime() <= Date.now();
}

/** Node.js doesn't connect both sockets of a TLS connection, but they have the same addresses. */
function nameOf({ remoteAddress, remotePort, localAddress, localPort }: Socket): string {
  return `${remoteAddress} ${remotePort} ${localAddress} ${localPort}`;
}
