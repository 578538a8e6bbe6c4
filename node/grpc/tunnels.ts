/**
 * Leads clients to the gRPC ports of all nodes through the port of one. Clients outside of Kubernetes can only reach
 * some address of the cluster, and use it as an HTTP proxy: `CONNECT demo-2.demo-nodes.default.svc:7379`. The node at
 * the end of the tunnel checks the password and has the certificate, as without a tunnel.
 */
import { createServer, type IncomingMessage } from 'node:http';
import { connect, type Socket } from 'node:net';
import type { Duplex } from 'node:stream';
import { sharedLookup as lookup } from '@r-db/kubernetes/shared-lookup.ts';
import { compactInput, readWaiting } from '../sockets/compact-chunks.ts';
import { limits } from '../sockets/limits.ts';
import type { TopologySource } from './grpc-context.ts';
import { tunnelBufferBytes } from './limits.ts';
import { formatAddress } from './status.ts';

/** The first byte of CONNECT. gRPC begins with `PRI`, and TLS with a control character. */
const firstByte = 'C'.charCodeAt(0);
/** No other method begins like this. After another one, Node.js would parse a whole pipeline of requests. */
const startOfConnect = Buffer.from('CON');

export class Tunnels {
  readonly #topology: TopologySource;
  /** Returns whether there is memory for a tunnel on this connection. */
  readonly #admit: (client: Socket) => boolean;
  readonly #ends = new Set<Duplex>();
  #count = 0;
  /** It never listens. It only parses the requests. */
  readonly #parser = createServer();

  constructor(topology: TopologySource, admit: (client: Socket) => boolean) {
    this.#topology = topology;
    this.#admit = admit;
    this.#parser.on('connect', (request: IncomingMessage, _, rest: Buffer) => {
      this.#open(request.url ?? '', request.socket, rest);
    });
    this.#parser.on('clientError', (_, socket) => socket.destroy());
  }

  /**
   * Takes a connection over if its client requests a tunnel. Otherwise, calls `onOther`, and the socket still contains
   * its first bytes. The socket is paused.
   */
  accept(socket: Socket, onOther: () => void): void {
    const first = readWaiting(socket);
    if (first === null) {
      socket.destroy();
      return;
    }
    socket.unshift(first);
    if (first[0] !== firstByte) onOther();
    else if (startOfConnect.equals(first.subarray(0, startOfConnect.length))) {
      this.#add(socket);
      socket.setTimeout(limits.handshakeMs, () => socket.destroy());
      this.#parser.emit('connection', socket);
    } else socket.destroy();
  }

  /** The same for a socket that has received nothing yet. */
  acceptNew(socket: Socket, onOther: () => void): void {
    socket.on('error', () => undefined);
    socket.setTimeout(limits.handshakeMs, () => socket.destroy());
    socket.once('readable', () => {
      socket.setTimeout(0);
      socket.removeAllListeners('timeout');
      this.accept(socket, onOther);
    });
  }

  /** Number of open tunnels. */
  get count(): number {
    return this.#count;
  }

  close(): void {
    for (const end of this.#ends) end.destroy();
  }

  #open(target: string, client: Socket, rest: Buffer): void {
    client.setTimeout(0);
    const { nodes = [] } = this.#topology.current() ?? {};
    const address = nodes
      .map(({ addresses }) => addresses?.grpc)
      .find((one) => one !== undefined && formatAddress(one) === target);
    if (address === undefined) {
      // Otherwise, strangers could reach everything that this node can reach.
      refuseTunnel(client, '403 Forbidden');
      return;
    }
    if (!this.#admit(client)) {
      refuseTunnel(client, '503 Service Unavailable');
      return;
    }
    this.#count++;
    const options = { ...address, noDelay: true, highWaterMark: tunnelBufferBytes };
    const node = connect({ ...options, lookup });
    this.#add(node);
    client.write('HTTP/1.1 200 OK\r\n\r\n');
    forwardBytes({ from: node, to: client });
    const begin = (bytes: Buffer): void => {
      // Each tunnel inside of another one would send all bytes of the client once more.
      if (bytes[0] === firstByte) {
        client.destroy();
        return;
      }
      node.write(bytes);
      forwardBytes({ from: client, to: node });
    };
    if (rest.length > 0) begin(rest);
    else client.once('data', begin);
    client.once('close', () => node.destroy());
    node.once('close', () => {
      this.#count--;
      client.destroy();
    });
  }

  #add(end: Duplex): void {
    this.#ends.add(end);
    // After an error, `close` follows.
    end.on('error', () => undefined).once('close', () => this.#ends.delete(end));
  }
}

/** Like `pipe`, but only one chunk waits at the destination. The others wait at the source, which merges them. */
export function forwardBytes({ from, to }: { readonly from: Duplex; readonly to: Duplex }): void {
  compactInput(from);
  const onSent = (): void => {
    if (to.writableLength === 0) from.resume();
  };
  from.on('data', (chunk: Buffer) => {
    to.write(chunk, onSent);
    if (to.writableLength > 0) from.pause();
  });
  from.once('end', () => to.end()).resume();
}

/** Nothing reads this socket any more, so it must not wait for the end of its client. */
function refuseTunnel(client: Socket, status: string): void {
  client.write(`HTTP/1.1 ${status}\r\ncontent-length: 0\r\n\r\n`);
  client.destroySoon();
}
