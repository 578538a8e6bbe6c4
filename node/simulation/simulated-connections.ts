/**
 * Connections between the simulated processes. They replace TCP and the introduction of peers
 * (`peers/tcp-transport.ts`). The real shells decide which side dials, and send their real frames.
 *
 * A connection delivers everything in order, or breaks. A cut of the network delays its frames
 * until the cut ends or one side gives up. Each end notices by itself that the connection is gone.
 * With `datagrams`, each frame travels alone: it can be lost, doubled, or overtake others.
 */

import type { AuthenticatedPeer } from '../replication/peers/introduction.ts';
import { limits } from '../replication/peers/limits.ts';
import { helloOf } from '../replication/peers/peer-hello.ts';
import type {
  Dialing,
  DialOptions,
  OnPeer,
  PeerTransport,
} from '../replication/peers/peer-transport.ts';
import { memberOf } from '../replication/shard-lease.ts';
import type { ByteSocket, SocketListener } from '../sockets/byte-socket.ts';
import { frameText } from './frame-text.ts';
import type { SimulatedNetwork } from './simulated-network.ts';
import type { Process } from './simulated-process.ts';
import { identity } from './simulated-store.ts';
import type { World } from './simulation-world.ts';

interface ConnectionsOptions {
  readonly world: World;
  readonly network: SimulatedNetwork;
  readonly datagrams: boolean;
  /** Returns the newest process of a node, dead or alive. */
  readonly newest: (node: string) => Process | undefined;
}

interface Sending {
  readonly bytes: number;
  readonly deliver: () => void;
}

const key = Buffer.alloc(32, 'key');
/** Longest time until a machine tries again to open a connection during a cut. */
const repeatMs = 200;

/** One end of a connection, as its process sees it. */
class End implements ByteSocket {
  readonly process: Process;
  readonly isPaused = false;
  destroyed = false;
  listener: SocketListener | undefined;
  /** True time when the other end gets the last frame of this one. */
  arrivalMs = 0;
  /** Frames of this end that a cut delays. */
  held: Sending[] = [];
  readonly #connections: Connections;

  constructor(connections: Connections, process: Process) {
    this.#connections = connections;
    this.process = process;
  }

  get unsentBytes(): number {
    return this.held.reduce((sum, { bytes }) => sum + bytes, 0);
  }

  write(bytes: Uint8Array): boolean {
    if (!this.destroyed) this.#connections.write(this, Buffer.from(bytes));
    return true;
  }

  pause(): void {}

  resume(): void {}

  end(): void {
    this.destroy();
  }

  destroy(): void {
    if (this.destroyed) return;
    this.destroyed = true;
    this.#connections.closedBy(this);
  }

  /** The other side or the network has ended the connection. */
  close(): void {
    if (this.destroyed) return;
    this.destroyed = true;
    this.listener?.closed(undefined);
  }
}

export class SimulatedTransport implements PeerTransport {
  readonly #connections: Connections;
  readonly #process: Process;
  onPeer: OnPeer | undefined;

  constructor(connections: Connections, process: Process) {
    this.#connections = connections;
    this.#process = process;
  }

  accept(onPeer: OnPeer): void {
    this.onPeer = onPeer;
  }

  dial(options: DialOptions): Dialing {
    return this.#connections.dial(this.#process, options);
  }

  setKeys(): void {}

  [Symbol.dispose](): void {
    this.onPeer = undefined;
  }
}

export class Connections {
  readonly #options: ConnectionsOptions;
  /** Both ends of each connection that is open on at least one side. */
  readonly #others = new Map<End, End>();

  constructor(options: ConnectionsOptions) {
    this.#options = options;
    options.network.onHeal(() => this.#flush());
  }

  transport(process: Process): SimulatedTransport {
    return new SimulatedTransport(this, process);
  }

  /** Returns whether a process has a connection to another one, and has noticed it. */
  isConnected(process: Process, other: Process): boolean {
    for (const [near, far] of this.#others) {
      const isOpen = near.listener !== undefined && !near.destroyed;
      if (isOpen && near.process === process && far.process === other) return true;
    }
    return false;
  }

  dial(from: Process, { node, patienceMs, onPeer, onFailed }: DialOptions): Dialing {
    const { world, network, newest } = this.#options;
    const { clock } = world;
    let isOver = false;
    const fail = (isRefused: boolean): void => {
      if (isOver) return;
      isOver = true;
      onFailed(isRefused);
    };
    from.after(patienceMs, () => fail(false));
    const answer = (then: () => void): void => {
      clock.after(network.delayMs(node, from.node), () => {
        if (!network.isCut(node, from.node)) from.run(then);
      });
    };
    const attempt = (): void => {
      const to = newest(node);
      if (isOver || to === undefined) return;
      if (network.isCut(from.node, node)) {
        clock.after(world.random() * repeatMs, attempt);
        return;
      }
      if (!to.alive && to.refuses) answer(() => fail(true));
      to.run(() => {
        answer(() => {
          if (isOver) return;
          isOver = true;
          this.#connect(from, to, onPeer);
        });
      });
    };
    clock.after(network.delayMs(from.node, node), attempt);
    return { close: () => fail(false) };
  }

  write(from: End, bytes: Buffer): void {
    const to = this.#others.get(from);
    if (to === undefined) return;
    const { world, datagrams } = this.#options;
    world.note(
      () => `${from.process.self} -> ${to.process.self}: ${frameText(from.process, bytes)}`,
    );
    const deliver = (): void => {
      if (!to.destroyed) to.listener?.received(bytes);
    };
    if (datagrams) this.#sendDatagram(from, to, deliver);
    else this.#send(from, to, { bytes: bytes.length, deliver });
  }

  /** A process has closed its end. The other end notices this after it got all earlier frames. */
  closedBy(end: End): void {
    const other = this.#others.get(end);
    // `ended` handles the connections of a dead process.
    if (other === undefined || !end.process.alive) return;
    this.#send(end, other, { bytes: 0, deliver: () => this.#close(other) });
  }

  /** Call this when a process has ended. Its machine resets its connections, or has crashed too. */
  ended(process: Process): void {
    const { random, clock } = this.#options.world;
    for (const [near, far] of [...this.#others]) {
      if (near.process !== process) continue;
      if (process.refuses) clock.after(random() * 5, () => far.process.run(() => this.#close(far)));
    }
  }

  breakSome(part: number): void {
    const { random, clock } = this.#options.world;
    for (const [near, far] of [...this.#others]) {
      if (near.process.self > far.process.self || random() >= part) continue;
      for (const end of [near, far]) {
        clock.after(random() * 50, () => end.process.run(() => this.#close(end)));
      }
    }
  }

  #connect(dialer: Process, listener: Process, onPeer: OnPeer): void {
    const near = new End(this, dialer);
    const far = new End(this, listener);
    this.#others.set(near, far);
    this.#others.set(far, near);
    // The listener accepts the dialer one message later, like at the end of an introduction.
    const accept = (): void => {
      const { transport } = listener;
      if (!far.destroyed) far.listener = transport.onPeer?.(peerOf(dialer, far, this.#options));
    };
    this.#send(near, far, { bytes: 0, deliver: accept });
    near.listener = onPeer(peerOf(listener, near, this.#options));
  }

  #close(end: End): void {
    end.close();
    this.#forget(end);
  }

  #forget(end: End): void {
    const other = this.#others.get(end);
    if (other === undefined || !other.destroyed) return;
    this.#others.delete(end);
    this.#others.delete(other);
  }

  #send(from: End, to: End, sending: Sending): void {
    const { world, network } = this.#options;
    const { clock } = world;
    const soonestMs = clock.nowMs + network.delayMs(from.process.node, to.process.node);
    from.arrivalMs = Math.max(from.arrivalMs, soonestMs);
    clock.at(from.arrivalMs, () => {
      const isCut = network.isCut(from.process.node, to.process.node);
      if (isCut || from.held.length > 0) from.held.push(sending);
      else to.process.run(sending.deliver, to);
    });
  }

  /** Sends the frames that a cut has delayed, in order. */
  #flush(): void {
    const { world, network } = this.#options;
    for (const [from, to] of this.#others) {
      if (from.held.length === 0) continue;
      world.clock.after(world.random() * 100, () => {
        if (network.isCut(from.process.node, to.process.node)) return;
        for (const { deliver } of from.held.splice(0)) to.process.run(deliver, to);
      });
    }
  }

  #sendDatagram(from: End, to: End, deliver: () => void): void {
    const { world, network } = this.#options;
    const { random, clock } = world;
    const { lost, doubled } = network.faults;
    const copies = random() < doubled ? 2 : 1;
    const way = [from.process.node, to.process.node] as const;
    for (let copy = 0; copy < copies; copy++) {
      if (random() < lost || network.isCut(...way)) continue;
      clock.after(network.delayMs(...way), () => {
        if (!network.isCut(...way)) to.process.run(deliver);
      });
    }
  }
}

function peerOf(
  { self, cluster }: Process,
  socket: ByteSocket,
  { datagrams }: ConnectionsOptions,
): AuthenticatedPeer {
  const { clusterId } = identity;
  const { shards } = cluster.options;
  const versions = { version: 'simulated', contentFormat: 1 };
  const own = { ...memberOf(self), clusterId, shards, hashSeedCheck: 0n, ...versions };
  // Flow control needs a connection that loses no byte.
  const protocol = datagrams ? limits.flowControlSinceProtocol - 1 : limits.protocol;
  return { socket, hello: { ...helloOf(own, ''), protocol }, key, usesTls: false };
}
