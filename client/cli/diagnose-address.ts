/** Finds out why no node answers at an address, so that `rdb` can name the mistake. */
import { connect } from 'node:net';
import { connect as connectTls } from 'node:tls';
import { grpcPort, parseAddress } from '../addresses.ts';
import type { TlsOptions } from '../login.ts';
import { connectionOptionsOf } from '../tls-settings.ts';

export interface AddressDiagnosis {
  /** One sentence for people. It names the address. */
  readonly text: string;
  /** Whether the address can be right: then the node is down, busy or cut off. */
  readonly maybeRight: boolean;
}

/** Both Redis and r_db answer this with a line that begins with `+` or `-`. */
const pingRequest = '*1\r\n$4\r\nPING\r\n';
const unknownHost: ReadonlySet<unknown> = new Set(['ENOTFOUND', 'EAI_AGAIN', 'EAI_NONAME']);
const closedAfterTls =
  'closes the connection after TLS has begun. If it needs a client certificate, name valid files in RDB_CERTIFICATE and RDB_KEY';
const rightPort = `rdb needs the gRPC port of a node, ${grpcPort} by default`;

/**
 * Opens a TCP connection to `address` (`host:port`), sends a Redis PING and looks at the reply.
 * With `tls`, the handshake comes first. Never rejects. Resolves after `timeoutMs` milliseconds at the latest.
 */
export function diagnoseAddress(
  address: string,
  timeoutMs: number,
  tls?: TlsOptions,
): Promise<AddressDiagnosis> {
  const { host, port } = parseAddress(address) ?? { host: address, port: grpcPort };
  return new Promise((resolve) => {
    let isConnected = false;
    let isInHandshake = false;
    const socket =
      tls === undefined
        ? connect({ host, port })
        : connectTls({ ...connectionOptionsOf(host, tls), port, ALPNProtocols: ['h2'] });
    const finish = (text: string, { maybeRight }: { maybeRight: boolean }): void => {
      clearTimeout(timer);
      socket.destroy();
      resolve({ text, maybeRight });
    };
    const finishForeign = (): void =>
      finish(`${address} does not speak gRPC: ${rightPort}`, { maybeRight: false });
    // In TLS 1.3, a server rejects the certificate of a client only after the client's handshake.
    const finishClosed = (): void =>
      tls === undefined
        ? finishForeign()
        : finish(`${address} ${closedAfterTls}`, { maybeRight: false });
    const timer = setTimeout(() => {
      const problem = isConnected ? 'accepts connections, but sends nothing' : 'is not reachable';
      finish(`${address} ${problem}`, { maybeRight: true });
    }, timeoutMs);
    socket.once('connect', () => {
      isConnected = true;
      isInHandshake = tls !== undefined;
      socket.write(pingRequest);
    });
    socket.once('secureConnect', () => {
      isInHandshake = false;
    });
    socket.once('data', (reply: Buffer) => {
      if (isHttp2(reply)) {
        finish(`${address} speaks gRPC, but sent no topology`, { maybeRight: true });
      } else if (/^[+-]/.test(reply.toString('latin1'))) {
        finish(`${address} speaks the Redis protocol: ${rightPort}`, { maybeRight: false });
      } else finishForeign();
    });
    socket.once('close', finishClosed);
    socket.once('error', ({ code, message }: NodeJS.ErrnoException) => {
      if (isInHandshake) {
        finish(`TLS with ${address} fails: ${message.trim()}`, { maybeRight: false });
      } else if (isConnected) finishClosed();
      else if (unknownHost.has(code)) {
        finish(`there is no host "${host}": check the name`, { maybeRight: false });
      } else if (code === 'ECONNREFUSED') {
        finish(`nothing listens on ${address}`, { maybeRight: true });
      } else finish(`${address} is not reachable: ${message}`, { maybeRight: true });
    });
  });
}

/** An HTTP/2 server begins with a SETTINGS frame: 3 bytes of length, then type 4. */
function isHttp2(reply: Buffer): boolean {
  return reply.length >= 4 && reply[0] === 0 && reply[3] === 4;
}
