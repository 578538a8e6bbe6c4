/** Bounds the input of a TLS connection that never arrives as data, so that no other limit counts it. */
import type { Socket } from 'node:net';
import { TLSSocket } from 'node:tls';
import { dropWaiting, pushCompactly } from './compact-chunks.ts';
import { limits } from './limits.ts';

/** A guarded socket emits this event when it stops to read ahead. It then keeps far more memory than an idle one. */
export const backlogEvent = 'backlog';

/** `destroyWithInput` emits this event, so that a relay frees the input of its TCP socket, too. */
export const dropEvent = 'dropInput';

/** Closes the connection at its first error, or if the other side changes its keys too often. Returns the socket. */
export function guardTls(socket: TLSSocket): TLSSocket {
  // After an invalid record, Node.js only emits an error. It continues to read, and keeps all bytes.
  socket.on('error', () => socket.destroy());
  // OpenSSL refuses a second handshake of TLS 1.2 only after it has collected a hello of up to 128 KiB.
  // This causes an error at its first bytes.
  socket.disableRenegotiation();
  socket.push = pushGuarded;
  socket._destroy = destroyGuarded;
  tcpBelow(socket)?.prependListener('close', recordClose);
  let secrets = 0;
  let periodEndMs = 0;
  const countSecret = (): void => {
    const nowMs = performance.now();
    if (nowMs >= periodEndMs) {
      periodEndMs = nowMs + limits.tlsSecretsPeriodMs;
      secrets = 0;
    }
    if (++secrets > limits.tlsSecretsMax) socket.destroy();
  };
  // These events are the only signs of the messages KeyUpdate and NewSessionTicket of TLS 1.3.
  return socket.on('keylog', countSecret).on('session', countSecret);
}

/** Closes a socket, and frees its waiting input at once. `destroy` alone keeps it until the end of the turn. */
export function destroyWithInput(socket: Socket): void {
  socket.destroy();
  dropWaiting(socket);
  socket.emit(dropEvent);
}

/** The TCP sockets that have emitted `close`. Their property `closed` is true earlier. */
const closedSockets = new WeakSet<Socket>();

function recordClose(this: Socket): void {
  closedSockets.add(this);
}

/** Returns null if the TLS socket has connected by itself, or if a relay is between both. */
const tcpBelow = (socket: TLSSocket) => Reflect.get(socket, '_parent') as Socket | null;

/**
 * If the TCP socket is already destroyed, Node.js frees the state of OpenSSL at once. OpenSSL can still be handling
 * the last read, which causes events such as `keylog` and `error`. It would then crash the process.
 */
function destroyGuarded(
  this: TLSSocket,
  error: Error | null,
  done: (error?: Error | null) => void,
): void {
  const tcp = tcpBelow(this);
  const destroy = (): void => TLSSocket.prototype._destroy.call(this, error, done);
  if (tcp?.destroyed === true && !closedSockets.has(tcp)) tcp.prependListener('close', destroy);
  else destroy();
}

function pushGuarded(this: TLSSocket, chunk: Buffer | null): boolean {
  const wantsMore = pushCompactly.call(this, chunk);
  if (chunk === null) stopReading(this);
  else if (!wantsMore) this.emit(backlogEvent);
  return wantsMore;
}

/** After the alert close_notify, Node.js would read and drop any number of bytes, even if the socket is paused. */
function stopReading(socket: TLSSocket): void {
  const handle = Reflect.get(socket, '_handle') as { reading: boolean; readStop(): void } | null;
  if (!handle) return;
  // Node.js only starts a handle again if this flag is false.
  handle.reading = true;
  handle.readStop();
}
