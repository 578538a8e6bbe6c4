/**
 * The connections of this node, one to each other node.
 *
 * Both sides dial if they know the address: the node with the lower name at once, the other one a
 * little later. If two connections exist, the one that the lower name has dialed stays. After a
 * connection has broken, both sides dial at once. If the other side refuses the connection, its
 * process has certainly ended. This is known earlier than any timeout.
 */

import type { Scheduler } from '@r-db/kubernetes/scheduler.ts';
import type { PeerRefusal } from '@r-db/proto/generated/rdb/v1/peer.ts';
import { type Incarnation, nodeOf } from '../core/identity.ts';
import type { MessageBody, ShardMessage } from '../core/replica-messages.ts';
import { headerBytes } from './frame-reader.ts';
import type { AuthenticatedPeer } from './introduction.ts';
import { limits } from './limits.ts';
import { Mistrust } from './mistrust.ts';
import { PeerConnection, type PeerConnectionOptions } from './peer-connection.ts';
import { frameField } from './peer-frames.ts';
import type { Dialing, PeerAddress, PeerTransport } from './peer-transport.ts';
import { type MessageContext, writeShardMessage } from './shard-messages.ts';
import { WireWriter } from './wire-writer.ts';

export interface PeersOptions {
  readonly self: Incarnation;
  /** Disposed together with this object. */
  readonly transport: PeerTransport;
  readonly context: MessageContext;
  readonly scheduler: Scheduler;
  /** Length of a promise in milliseconds. All delays in this file are parts of it. */
  readonly promiseMs: () => number;
  readonly handlersOf: PeerConnectionOptions['handlersOf'];
  /**
   * Reports the newest incarnation of a node, and whether it is connected. `refused`: its process
   * doesn't listen.
   */
  readonly onPeer: (
    incarnation: Incarnation,
    state: 'up' | 'down' | 'refused',
    connection?: PeerConnection,
  ) => void;
  readonly onRefused: (refusal: PeerRefusal, byPeer: boolean) => void;
  /** Called for every connection that has ended, also for one that was replaced. */
  readonly onClosed: (connection: PeerConnection) => void;
  /**
   * Unsent bytes of entries and parts of snapshots for one peer, from which on further ones are
   * skipped. The core sends everything again that is not acknowledged. Other messages don't count,
   * because they could keep all writes from their commits.
   */
  readonly unsentBytesMax: number;
}

interface Node {
  readonly name: string;
  address: PeerAddress | undefined;
  up: PeerConnection | undefined;
  dialing: Dialing | undefined;
  /** The incarnation that was connected last. */
  incarnation: Incarnation | undefined;
  /** The highest content format that this incarnation can read. */
  contentFormat: number;
  /** Since when there is no connection. Undefined: there is one, or no process listens. */
  missingSinceMs: number | undefined;
  waitMs: number;
  readonly mistrust: Mistrust;
  cancelDial: (() => void) | undefined;
}

export class Peers implements Disposable {
  readonly #options: PeersOptions;
  readonly #nodes = new Map<string, Node>();
  readonly #startedMs: number;
  readonly #unflushed: PeerConnection[] = [];
  /** The last encoded entries or part of a snapshot, as a frame with one message. */
  #encoded = new WireWriter(limits.encodedBytesKept);
  #encodedBytes = 0;
  #encodedBody: MessageBody | undefined;
  /** The parts of the whole frame, if it is long. */
  #longFrame: readonly Uint8Array[] | undefined;
  #cancelTimer: () => void = () => {};
  #closed = false;

  constructor(options: PeersOptions) {
    this.#options = options;
    this.#startedMs = options.scheduler.nowMs();
    options.transport.accept((peer) => this.#connected(peer, false).listener);
    this.#checkConnections();
  }

  /** Sets the nodes to connect to, with their known addresses. */
  setAddresses(addresses: ReadonlyMap<string, PeerAddress | undefined>): void {
    for (const [name, address] of addresses) {
      if (name === nodeOf(this.#options.self)) continue;
      const node = this.#node(name);
      const before = node.address;
      node.address = address ?? before;
      if (before === undefined && address !== undefined) {
        this.#dialSoon(node, this.#firstWait(name));
      }
    }
    for (const [name, node] of this.#nodes) {
      if (addresses.has(name)) continue;
      node.cancelDial?.();
      node.address = undefined;
    }
  }

  connection(to: Incarnation): PeerConnection | undefined {
    const up = this.#nodes.get(nodeOf(to))?.up;
    return up?.peer === to ? up : undefined;
  }

  /** Returns the connection to the newest incarnation of a node. */
  connectionTo(node: string): PeerConnection | undefined {
    return this.#nodes.get(node)?.up;
  }

  /** Returns for how long a node has had no connection. Undefined: it has one, or its process has certainly ended. */
  missingMs(name: string): number | undefined {
    const node = this.#nodes.get(name);
    const sinceMs = node === undefined ? this.#startedMs : node.missingSinceMs;
    return sinceMs === undefined ? undefined : this.#options.scheduler.nowMs() - sinceMs;
  }

  /** Queues a message for the next `flush`. Messages to nodes without a connection are dropped. */
  send(to: Incarnation, shard: number, message: ShardMessage): void {
    const connection = this.connection(to);
    if (connection === undefined) return;
    const { body } = message;
    if (body.kind === 'entries' || body.kind === 'snapshot-cut') {
      if (connection.unsentDataBytes > this.#options.unsentBytesMax) return;
      const data = { shard, epoch: message.epoch, body };
      if (connection.inTransit.hasCopy(data)) return;
      // Followers at the same position get the same bytes.
      if (this.#encodedBody !== body) this.#encode(shard, message);
      if (this.#longFrame === undefined) connection.sendEncoded(this.#encoded);
      else connection.sendFrame(this.#longFrame);
      connection.inTransit.recordSent(data, this.#encodedBytes);
    } else {
      connection.send(shard, message);
    }
    this.markUnflushed(connection);
  }

  #encode(shard: number, message: ShardMessage): void {
    const frame = this.#encoded;
    frame.clear();
    frame.end = headerBytes;
    const start = frame.open(frameField.shards);
    writeShardMessage(frame, shard, message, this.#options.context);
    frame.close(start);
    this.#encodedBody = message.body;
    this.#encodedBytes = frame.length;
    this.#longFrame = undefined;
    if (frame.length <= limits.encodedBytesKept) return;
    frame.buffer.writeUInt32BE(frame.length - headerBytes);
    this.#longFrame = frame.parts;
    // Sockets still read from the old buffer.
    this.#encoded = new WireWriter(limits.encodedBytesKept);
  }

  /** Marks a connection that must be flushed. */
  markUnflushed(connection: PeerConnection): void {
    if (connection.isUnflushed) return;
    connection.isUnflushed = true;
    this.#unflushed.push(connection);
  }

  /** Bytes of unsent and incomplete frames of all connections. */
  get bytes(): number {
    let bytes = 0;
    for (const { up } of this.#nodes.values()) bytes += up?.bytes ?? 0;
    return bytes;
  }

  /** Bytes that wait for all peers. */
  get unsentBytes(): number {
    let bytes = 0;
    for (const { up } of this.#nodes.values()) bytes += up?.heldOutputBytes ?? 0;
    return bytes;
  }

  /**
   * The highest content format that all nodes of the cluster can read, as far as they have been connected. Infinity
   * if there is no other node.
   */
  get contentFormat(): number {
    let format = Number.POSITIVE_INFINITY;
    for (const node of this.#nodes.values()) {
      const isInCluster = node.address !== undefined || node.up !== undefined;
      if (isInCluster) format = Math.min(format, node.contentFormat);
    }
    return format;
  }

  get waiting(): boolean {
    return this.#unflushed.length > 0;
  }

  flush(): void {
    this.#encodedBody = undefined;
    this.#longFrame = undefined;
    for (const connection of this.#unflushed) {
      connection.isUnflushed = false;
      connection.flush();
    }
    this.#unflushed.length = 0;
  }

  /** Asks all peers to remove this node from their in-sync sets. `returns`: only while its disk fails. */
  leave(returns: boolean): void {
    for (const { up } of this.#nodes.values()) up?.sendLeave(this.#options.self, returns);
  }

  /** Replaces the keys. Connections that used a removed key are closed and opened again. */
  setKeys(keys: readonly Buffer[]): void {
    this.#options.transport.setKeys(keys);
    for (const { up } of this.#nodes.values()) {
      if (up !== undefined && !keys.some((key) => key.equals(up.key))) up.close();
    }
  }

  /** This node got no processor time during this time, so its peers don't count as silent. */
  excuseSilence(forMs: number): void {
    for (const { up } of this.#nodes.values()) up?.excuseSilence(forMs);
  }

  /** Replaces all connections. Promises from the old connections don't count. */
  reconnect(): void {
    for (const { up } of this.#nodes.values()) up?.close();
  }

  /**
   * Like `dispose`, but peers have up to `waitMs` to read their messages. These can be long replies to writes, which
   * no other node can repeat.
   */
  async closeAfterSending(waitMs: number): Promise<void> {
    const open = [...this.#nodes.values()].flatMap(({ up }) => up ?? []);
    for (const node of this.#nodes.values()) node.up = undefined;
    this[Symbol.dispose]();
    const cancel = this.#options.scheduler.after(Math.min(waitMs, limits.lastMessagesMs), () => {
      for (const connection of open) connection.close();
    });
    await Promise.all(open.map((connection) => connection.closeAfterSending()));
    cancel();
  }

  [Symbol.dispose](): void {
    this.#closed = true;
    this.#cancelTimer();
    for (const { up, dialing, cancelDial } of this.#nodes.values()) {
      cancelDial?.();
      up?.close();
      dialing?.close();
    }
    this.#options.transport[Symbol.dispose]();
  }

  #node(name: string): Node {
    const known = this.#nodes.get(name);
    if (known !== undefined) return known;
    const node: Node = {
      name,
      address: undefined,
      up: undefined,
      dialing: undefined,
      incarnation: undefined,
      contentFormat: Number.POSITIVE_INFINITY,
      missingSinceMs: this.#options.scheduler.nowMs(),
      waitMs: limits.dialFirstMs,
      mistrust: new Mistrust(),
      cancelDial: undefined,
    };
    this.#nodes.set(name, node);
    return node;
  }

  #firstWait(name: string): number {
    const first = nodeOf(this.#options.self) < name;
    return first ? 0 : this.#options.promiseMs() * limits.secondDialerPromises;
  }

  #dialSoon(node: Node, waitMs: number): void {
    node.cancelDial?.();
    node.cancelDial = this.#options.scheduler.after(waitMs, () => this.#dial(node));
  }

  #dial(node: Node): void {
    const { address, incarnation } = node;
    if (this.#closed || address === undefined) return;
    if (node.up !== undefined || node.dialing !== undefined) return;
    const { transport, promiseMs } = this.#options;
    const dialing: Dialing = transport.dial({
      node: node.name,
      address,
      patienceMs: promiseMs() * limits.connectPromises,
      onPeer: (peer) => this.#connected(peer, true).listener,
      // A late refusal proves nothing about a process that has connected since.
      onFailed: (isRefused) =>
        this.#onFailed(node, dialing, isRefused && node.incarnation === incarnation),
    });
    node.dialing = dialing;
  }

  #connected(peer: AuthenticatedPeer, isDialer: boolean): PeerConnection {
    const { context, scheduler, promiseMs, handlersOf, onRefused } = this.#options;
    const connection = new PeerConnection({
      peer,
      isDialer,
      context,
      nowMs: () => scheduler.nowMs(),
      promiseMs,
      handlersOf,
      onRefused,
      onClosed: (closed) => this.#onClosed(closed),
    });
    this.#addConnection(connection);
    return connection;
  }

  #addConnection(connection: PeerConnection): void {
    const { peer } = connection;
    const node = this.#node(nodeOf(peer));
    if (connection.isDialer) node.dialing = undefined;
    const waitMs = node.mistrust.waitMs(this.#options.scheduler.nowMs());
    if (waitMs > 0) {
      connection.close();
      this.#dialSoon(node, waitMs);
      return;
    }
    const before = node.up;
    if (before !== undefined) {
      const same = before.peer === peer;
      if (same && this.#isPreferred(before, node) && !this.#isPreferred(connection, node)) {
        connection.close();
        return;
      }
      node.up = undefined;
      before.close();
      this.#options.onPeer(before.peer, 'down');
    }
    node.cancelDial?.();
    node.up = connection;
    node.missingSinceMs = undefined;
    node.incarnation = peer;
    node.contentFormat = connection.contentFormat;
    node.waitMs = limits.dialFirstMs;
    this.#options.onPeer(peer, 'up', connection);
  }

  /** Returns whether the node with the lower name has dialed this connection. */
  #isPreferred({ isDialer }: PeerConnection, { name }: Node): boolean {
    return isDialer === nodeOf(this.#options.self) < name;
  }

  /** Handles a failed attempt to connect to a node. */
  #onFailed(node: Node, dialing: Dialing, isRefused: boolean): void {
    if (this.#closed || node.dialing !== dialing) return;
    node.dialing = undefined;
    if (isRefused) node.missingSinceMs = undefined;
    if (isRefused && node.up === undefined && node.incarnation !== undefined) {
      this.#options.onPeer(node.incarnation, 'refused');
    }
    this.#dialSoon(node, node.waitMs);
    node.waitMs = Math.min(node.waitMs * 2, limits.dialMostMs);
  }

  #onClosed(connection: PeerConnection): void {
    const node = this.#nodes.get(nodeOf(connection.peer));
    const nowMs = this.#options.scheduler.nowMs();
    const wasUp = node?.up === connection;
    // Clients can continue inside of `onClosed`. A request on this connection would never get an answer.
    if (wasUp) {
      node.up = undefined;
      node.missingSinceMs = nowMs;
    }
    this.#options.onClosed(connection);
    if (!wasUp || this.#closed) return;
    this.#options.onPeer(connection.peer, 'down');
    if (connection.isBroken) node.mistrust.broke(nowMs);
    this.#dialSoon(node, node.mistrust.waitMs(nowMs));
  }

  /**
   * Closes connections to silent peers. The next attempt shows whether the peer or the connection
   * has failed. Also frees unused buffers.
   */
  #checkConnections(dueMs = this.#options.scheduler.nowMs()): void {
    const { scheduler, promiseMs } = this.#options;
    const nowMs = scheduler.nowMs();
    // If this timer is late, this node could not read, and its peers may have been busy too.
    this.excuseSilence(nowMs - dueMs);
    const silentSinceMs = nowMs - promiseMs() * limits.silencePromises;
    for (const { up } of this.#nodes.values()) {
      if (up !== undefined && up.lastReceivedMs < silentSinceMs) up.close();
      up?.releaseBuffers();
    }
    const waitMs = promiseMs() / 4;
    const nextMs = nowMs + waitMs;
    this.#cancelTimer = scheduler.after(waitMs, () => this.#checkConnections(nextMs));
  }
}
