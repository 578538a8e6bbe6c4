/**
 * Runs several nodes with a port `any` in the test's own process. Each shard has one copy, and the
 * connections between the nodes are in memory.
 */
import { randomFillSync } from 'node:crypto';
import { slotsPerCell } from '../../engine/scan-cursor.ts';
import { type Incarnation, incarnation } from '../../replication/core/identity.ts';
import type { SessionBounds } from '../../replication/core/session-table.ts';
import type { Forwarding } from '../../replication/peer-network.ts';
import {
  type RequestConnection,
  readAnswer,
  readRequest,
  writeAnswer,
  writeRequest,
} from '../../replication/peers/forwarded-messages.ts';
import { WireReader } from '../../replication/peers/wire-reader.ts';
import { WireWriter } from '../../replication/peers/wire-writer.ts';
import { RequestExecutor } from '../../resp/any/request-executor.ts';
import { RequestRouter } from '../../resp/any/request-router.ts';
import { SpareMemory } from '../../runtime/spare-memory.ts';
import { RawClient } from './raw-client.ts';
import { type Served, type ServeOptions, serveResp } from './serve-resp.ts';
import { TestCommits } from './test-commits.ts';

export interface AnyNodes extends AsyncDisposable {
  readonly nodes: readonly Served[];
  readonly routers: readonly RequestRouter[];
  /** The ports `any`. */
  readonly ports: readonly number[];
  /** Let the writes of a node wait for commits. */
  readonly commits: readonly TestCommits[];
  /** Makes another node the leader of a shard. Its copy there is empty. */
  lead(shard: number, node: number | undefined): void;
  /** Splits a shard on one node. The others learn of it later. */
  split(node: number, split: SplitSlots): void;
  /** Breaks all connections between nodes, and opens new ones. */
  breakConnections(): void;
  /** No other node has a connection to this one any more. */
  disconnect(node: number): void;
  /** Sets the unsent bytes that a connection reports. Its messages still arrive. */
  setBacklog(ends: { readonly from: number; readonly to: number }, bytes: number): void;
}

export interface SplitSlots {
  readonly parent: number;
  readonly child: number;
  readonly firstSlot: number;
}

export interface AnyOptions extends ServeOptions {
  readonly sessionBounds?: SessionBounds;
  /** Returns the unused memory of a node's process. Default: it has no limit. */
  readonly freeBytes?: (node: number) => number;
}

export async function serveAny(count: number, options: AnyOptions = {}): Promise<AnyNodes> {
  const { shards = 4, sessionBounds } = options;
  const leaders: (number | undefined)[] = Array.from({ length: shards }, (_, i) => i % count);
  const routers: RequestRouter[] = [];
  const links = new Map<string, Link>();
  const nodes: Served[] = [];
  const commits: TestCommits[] = [];
  const gone = new Set<number>();
  const linkOf = (from: number, to: number): Link => {
    const key = `${from} ${to}`;
    const known = links.get(key);
    if (known !== undefined) return known;
    const link = new Link(incarnationOf(to), () => routers[to]);
    links.set(key, link);
    link.other = linkOf(to, from);
    return link;
  };
  for (let node = 0; node < count; node++) {
    const served = await serveResp({
      ...options,
      any: (services, { parking, dispatch, ...context }) => {
        const { engine, batches } = services;
        const onBatchOver = (shard: number): void => parking.shardChanged(shard);
        const own = new TestCommits({ engine, batches, onBatchOver, sessionBounds });
        commits.push(own);
        const promiseMs = () => services.settings().promiseMilliseconds;
        const memory = {
          freeBytes: () => options.freeBytes?.(node) ?? Infinity,
          collectGarbage: () => {},
        };
        const spare = new SpareMemory(memory, services.clock);
        const executor = new RequestExecutor({
          ...{ ...services, parking, dispatch, promiseMs, spare },
          sessions: (shard) => own.sessions(shard),
          isReplicated: (shard) => own.isReplicated(shard),
        });
        const router = new RequestRouter({
          ...{ ...context, services, executor, spare },
          network: {
            get connected() {
              const all = Array.from({ length: count }, (_, other) => incarnationOf(other));
              return all.filter((_, other) => other !== node && !gone.has(other));
            },
            missingMs: () => undefined,
            links: [],
            connectionTo: (name) =>
              gone.has(Number(name)) ? undefined : linkOf(node, Number(name)),
            requestFlush: () => {},
          },
          leaderOf: (shard) => leaders[shard]?.toString(),
          random: (bytes) => void randomFillSync(bytes),
        });
        routers.push(router);
        return router;
      },
    });
    nodes.push(served);
  }
  const lead = (shard: number, leader: number | undefined): void => {
    leaders[shard] = leader;
    for (const [node, served] of nodes.entries()) served.lead(shard, node === leader);
  };
  for (const [shard, leader] of leaders.entries()) lead(shard, leader);
  return {
    nodes,
    routers,
    ports: nodes.map(({ servers }) => servers[0]?.anyPort ?? 0),
    commits,
    lead,
    split: (node, { parent, child, firstSlot }) => {
      const isSplit = nodes[node]?.engine.splitShard(parent, child, firstSlot / slotsPerCell);
      if (isSplit !== true) throw new Error(`shard ${parent} is busy`);
    },
    breakConnections: () => {
      const old = [...links.values()];
      links.clear();
      for (const link of old) link.close();
    },
    disconnect: (node) => void gone.add(node),
    setBacklog: ({ from, to }, bytes) => {
      linkOf(from, to).unsentBytes = bytes;
    },
    [Symbol.asyncDispose]: async () => {
      for (const served of nodes) await served[Symbol.asyncDispose]();
    },
  };
}

/** Runs a test with three nodes, and a client of the first one. */
export async function withNodes(
  test: (served: AnyNodes, client: RawClient) => Promise<void>,
): Promise<void> {
  await using served = await serveAny(3, { shards: 12 });
  await using client = await RawClient.connect(served.ports[0] ?? 0);
  await test(served, client);
}

const incarnationOf = (node: number): Incarnation =>
  incarnation(`${node}/${node.toString(16).padStart(16, '0')}`);

/** One direction of a connection: messages go to the node at the other end. */
class Link implements RequestConnection {
  readonly canCancelWrites = true;
  closed = false;
  unsentBytes = 0;
  readonly peer: Incarnation;
  other: Link | undefined;
  readonly #receiver: () => Forwarding | undefined;

  constructor(peer: Incarnation, receiver: () => Forwarding | undefined) {
    this.peer = peer;
    this.#receiver = receiver;
  }

  forward(...message: Parameters<RequestConnection['forward']>): void {
    this.#send(
      (to) => writeRequest(to, ...message),
      (from) => {
        const { number, request } = readRequest(from);
        if (this.other !== undefined) this.#receiver()?.onRequest(this.other, number, request);
      },
    );
  }

  answerRequest(...message: Parameters<RequestConnection['answerRequest']>): void {
    this.#send(
      (to) => writeAnswer(to, ...message),
      (from) => {
        const { number, answer } = readAnswer(from);
        const receiver = this.#receiver();
        if (this.other === undefined || receiver === undefined) return;
        const bytes = answer.replies.length;
        if (receiver.keepsAnswer(this.other, { number, bytes, missingBytes: bytes })) {
          receiver.onAnswer(this.other, number, answer);
        }
      },
    );
  }

  /** Each message is sent by itself, so none waits. */
  flush(): void {}

  close(): void {
    this.closed = true;
    if (this.other !== undefined) this.#receiver()?.onClosed(this.other);
  }

  #send(write: (to: WireWriter) => void, read: (from: WireReader) => void): void {
    const writer = new WireWriter(256);
    write(writer);
    const bytes = Buffer.concat(writer.parts);
    setImmediate(() => {
      if (!this.closed) read(new WireReader(bytes, true));
    });
  }
}
