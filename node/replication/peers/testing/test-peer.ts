/** A node for tests that only connects to others. */

import { once } from 'node:events';
import type { AddressInfo } from 'node:net';
import { realScheduler } from '@r-db/kubernetes/scheduler.ts';
import type { PeerRefusal } from '@r-db/proto/generated/rdb/v1/peer.ts';
import type { Certificates } from '../../../sockets/tls-acceptor.ts';
import { incarnation as known } from '../../core/identity.ts';
import type { PeerIdentity } from '../peer-hello.ts';
import type { PeerAddress } from '../peer-transport.ts';
import { Peers } from '../peers.ts';
import { TcpTransport } from '../tcp-transport.ts';

export const key = Buffer.alloc(32, 'k');
export const unsentBytesMax = 2 ** 25;

export interface TestPeerOptions extends Partial<PeerIdentity> {
  /** A connection ends after so long without a byte, and this node sends no heartbeats. */
  readonly promiseMs?: number;
  readonly keys?: readonly Buffer[];
  /** Undefined: this node doesn't accept TLS. */
  readonly certificates?: Certificates | undefined;
}

export class TestPeer implements Disposable {
  readonly self: PeerIdentity;
  readonly peers: Peers;
  readonly #transport: TcpTransport;
  readonly events: string[] = [];
  readonly received: number[] = [];
  readonly refusals: PeerRefusal[] = [];
  onClosed = (): void => {};
  #changed = Promise.withResolvers<void>();

  constructor(
    node: string,
    incarnation: string,
    { keys = [key], certificates, promiseMs = 400, ...given }: TestPeerOptions = {},
  ) {
    this.self = { ...identityOf(node, incarnation), ...given };
    const onRefused = (refusal: PeerRefusal): void => {
      this.refusals.push(refusal);
      this.#notifyWaiting();
    };
    const scheduler = realScheduler;
    this.#transport = new TcpTransport({
      ...{ self: this.self, keys, scheduler, certificates, onRefused },
    });
    this.peers = new Peers({
      self: known(`${this.self.node}/${this.self.incarnation}`),
      transport: this.#transport,
      context: {
        self: known('demo-9/x'),
        write: () => new Uint8Array(0),
        read: () => undefined,
        freeBytes: () => 0,
      },
      scheduler,
      promiseMs: () => promiseMs,
      handlersOf: (connection) => ({
        heartbeat: () => {},
        heartbeatAnswer: () => {},
        message: ({ message: { body } }) => {
          if (body.kind === 'commit') this.received.push(body.committed);
          this.#notifyWaiting();
        },
        leave: (id) => this.#recordEvent(`${connection.peer} leaves as ${id}`),
        request: () => {},
        answer: () => {},
        publication: () => {},
      }),
      unsentBytesMax,
      onPeer: (peer, state) => this.#recordEvent(`${peer} ${state}`),
      onRefused,
      onClosed: () => this.onClosed(),
    });
  }

  async listen(port = 0): Promise<PeerAddress> {
    const { server } = this.#transport;
    server.listen({ port, host: '127.0.0.1' });
    await once(server, 'listening');
    return { host: '127.0.0.1', port: (server.address() as AddressInfo).port };
  }

  /** Resolves when `test` returns true. */
  async until(test: () => boolean): Promise<void> {
    while (!test()) await this.#changed.promise;
  }

  saw(event: string): Promise<void> {
    return this.until(() => this.events.includes(event));
  }

  [Symbol.dispose](): void {
    this.peers[Symbol.dispose]();
  }

  #recordEvent(event: string): void {
    this.events.push(event);
    this.#notifyWaiting();
  }

  #notifyWaiting(): void {
    this.#changed.resolve();
    this.#changed = Promise.withResolvers();
  }
}

export function identityOf(node: string, incarnation: string): PeerIdentity {
  const versions = { version: 'test', contentFormat: 1 };
  return { clusterId: 'c', node, incarnation, shards: 4, hashSeedCheck: 7n, ...versions };
}
