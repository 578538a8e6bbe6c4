import type { Socket } from 'node:net';
import type { Duplex } from 'node:stream';

/**
 * Protects a TLS socket whose records pass through the stream `relay`. Node.js fails an assertion if TLS sends an alert to
 * such a stream during an empty write, or during the shutdown. The other side can cause an alert at any time.
 * So the TLS socket skips empty writes, and gets no input after its shutdown.
 */
export function guardAlerts(secure: Socket, relay: Duplex): void {
  const { _write, _writev, _final } = secure;
  secure._write = (chunk, encoding, done) =>
    chunk.length === 0 ? done() : _write.call(secure, chunk, encoding, done);
  secure._writev = (parts, done) =>
    parts.every(({ chunk }) => chunk.length === 0) ? done() : _writev?.call(secure, parts, done);
  secure._final = (done) => {
    relay.removeAllListeners('data');
    _final.call(secure, done);
  };
}
