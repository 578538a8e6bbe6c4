/**
 * The TCP and TLS connections between nodes, until both sides are authenticated (`introduction.ts`).
 * If a node has certificates, others connect to it with TLS. It also accepts connections without,
 * because older nodes, and nodes that have not restarted yet, don't know TLS.
 */

import { connect, createServer, type Server, type Socket } from 'node:net';
import { connect as connectTls } from 'node:tls';
import type { Scheduler } from '@r-db/kubernetes/scheduler.ts';
import { sharedLookup as lookup } from '@r-db/kubernetes/shared-lookup.ts';
import type { PeerRefusal } from '@r-db/proto/generated/rdb/v1/peer.ts';
import { guardTls } from '../../sockets/guard-tls.ts';
import { type Certificates, TlsAcceptor } from '../../sockets/tls-acceptor.ts';
import { Introduction, type IntroductionOptions } from './introduction.ts';
import { limits } from './limits.ts';
import type { PeerIdentity } from './peer-hello.ts';
import type { Dialing, DialOptions, OnPeer, PeerTransport } from './peer-transport.ts';
import { type Stranger, Strangers } from './strangers.ts';

export interface TcpTransportOptions {
  readonly self: PeerIdentity;
  /** Keys of the cluster, newest first. They apply until `setKeys`. */
  readonly keys: readonly Buffer[];
  readonly scheduler: Pick<Scheduler, 'after'>;
  /** Undefined: other nodes connect without TLS. */
  readonly certificates?: Certificates | undefined;
  /** This node has rejected another one. */
  readonly onRefused: (refusal: PeerRefusal) => void;
}

export class TcpTransport implements PeerTransport {
  /** Listens for other nodes. The caller opens it with `listen`. */
  readonly server: Server;
  readonly #options: TcpTransportOptions;
  readonly #strangers = new Strangers();
  readonly #tls: TlsAcceptor | undefined;
  /** Names of nodes that accepted TLS the last time. */
  readonly #secureNodes = new Set<string>();
  #keys: readonly Buffer[];
  #onPeer: OnPeer | undefined;
  #closed = false;

  constructor(options: TcpTransportOptions) {
    this.#options = options;
    this.#keys = options.keys;
    this.#tls = options.certificates && new TlsAcceptor(forPeers(options.certificates));
    this.server = createServer({ keepAlive: true, pauseOnConnect: true }, (socket) =>
      this.#accept(socket),
    );
  }

  accept(onPeer: OnPeer): void {
    this.#onPeer = onPeer;
  }

  dial({ node, address, patienceMs, onPeer, onFailed }: DialOptions): Dialing {
    let current: Introduction | undefined;
    const start = (isSecure: boolean): Introduction =>
      this.#introduce({
        socket: isSecure
          ? guardTls(connectTls({ ...address, ...unchecked, lookup }))
          : connect({ ...address, keepAlive: true, lookup }).pause(),
        dialed: node,
        patienceMs,
        onPeer,
        onTlsOffered: () => {
          this.#secureNodes.add(node);
          current = start(true);
        },
        onFailed: (_, error, refusal) => {
          // The node may have restarted without TLS. Its next answer will show that.
          this.#secureNodes.delete(node);
          this.#reportRefusal(refusal);
          onFailed(error?.code === 'ECONNREFUSED');
        },
      });
    current = start(this.#secureNodes.has(node));
    return { close: () => current?.close() };
  }

  /** Applies to later connections. */
  setCertificates(certificates: Certificates): void {
    this.#tls?.update(forPeers(certificates));
  }

  setKeys(keys: readonly Buffer[]): void {
    this.#keys = keys;
  }

  [Symbol.dispose](): void {
    this.#closed = true;
    this.server.close();
    this.#strangers.close();
  }

  #accept(socket: Socket): void {
    const onPeer = this.#onPeer;
    if (this.#closed || onPeer === undefined) {
      socket.destroy();
      return;
    }
    if (this.#tls === undefined) {
      this.#meetStranger(socket, onPeer);
      return;
    }
    const stranger: Stranger = {
      address: socket.remoteAddress ?? '',
      hasProof: false,
      close: () => {
        this.#strangers.delete(stranger);
        socket.destroy();
      },
    };
    this.#strangers.add(stranger);
    this.#tls.accept(socket, {
      onAccepted: (accepted) => {
        this.#strangers.delete(stranger);
        this.#meetStranger(accepted, onPeer);
      },
      onPlain: stranger.close,
      onFailure: () => this.#strangers.delete(stranger),
    });
  }

  #meetStranger(socket: Socket, onPeer: OnPeer): void {
    const stranger: Introduction = this.#introduce({
      socket,
      dialed: undefined,
      patienceMs: limits.helloMs,
      onPeer: (peer) => {
        this.#strangers.delete(stranger);
        return onPeer(peer);
      },
      onFailed: (_, __, refusal) => {
        this.#strangers.delete(stranger);
        this.#reportRefusal(refusal);
      },
    });
    this.#strangers.add(stranger);
  }

  #introduce({
    patienceMs,
    ...options
  }: Omit<IntroductionOptions, 'self' | 'keys' | 'acceptsTls'> & {
    readonly patienceMs: number;
  }): Introduction {
    const { self, scheduler } = this.#options;
    let cancelDeadline = (): void => {};
    const introduction = new Introduction({
      ...{ ...options, self, keys: this.#keys },
      acceptsTls: this.#tls !== undefined,
      onFailed: (...reasons) => {
        // The timer would keep the memory of a connection that no bound counts any more.
        cancelDeadline();
        options.onFailed(...reasons);
      },
    });
    cancelDeadline = scheduler.after(patienceMs, () => introduction.close());
    return introduction;
  }

  #reportRefusal(refusal: PeerRefusal | undefined): void {
    if (refusal !== undefined && !this.#closed) this.#options.onRefused(refusal);
  }
}

/** The introduction proves that nobody is between the two nodes, whatever the certificate contains. */
const unchecked = { rejectUnauthorized: false, minVersion: 'TLSv1.3' } as const;

function forPeers(certificates: Certificates): Certificates {
  return { ...certificates, clients: 'None', acceptsPlain: true };
}
