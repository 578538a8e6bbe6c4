/**
 * Sends each operation to the leader of its shard, and retries it where the table of errors allows
 * that.
 */
import { randomFillSync } from 'node:crypto';
import { SlotRanges } from '@r-db/proto/slot-ranges.ts';
import { keyToSlot } from '@r-db/proto/slots.ts';
import { Sessions } from '@r-db/proto/write-sessions.ts';
import { Batcher } from './batcher.ts';
import type { Operation } from './client-operations.ts';
import {
  hasMoved,
  hasSameShards,
  inSyncAddresses,
  leaderAddress,
  replicaAddresses,
  type Topology,
} from './client-topology.ts';
import { type Attempt, Job, type JobTime, type Target } from './job.ts';
import type { EarlierOperations } from './key-order.ts';
import {
  backoffMsMax,
  backoffMsMin,
  connectAheadMs,
  operationBytesMax,
  operationsMax,
  redirectsAtOnceMax,
  seedTimeoutMs,
  sessionsEndedMax,
} from './limits.ts';
import type { Access } from './login.ts';
import { NodeChannel } from './node-channel.ts';
import { RdbError, type Reason, retryPolicyOf } from './rdb-error.ts';
import { backoffMs } from './retry-delay.ts';
import { TopologyFollower } from './topology-follower.ts';

interface Node {
  readonly channel: NodeChannel;
  readonly batcher: Batcher;
}

/**
 * Errors after which the topology may be outdated: the node is down, or the stream behind the
 * topology is.
 */
const maybeOutdatedTopology: ReadonlySet<Reason> = new Set([
  'UNAVAILABLE',
  'DEADLINE_EXCEEDED',
  'OUTCOME_UNKNOWN',
  'NO_LEADER',
]);

export class Router {
  readonly topologyFollower: TopologyFollower;
  readonly #nodes = new Map<string, Node>();
  readonly #seeds: ReadonlySet<string>;
  readonly #access: Access;
  readonly #jobs = new Set<Job>();
  readonly #sessions = new Sessions({ nowMs: Date.now, random: (bytes) => randomFillSync(bytes) });
  /** Jobs that wait before their next attempt. A new leader ends the wait. */
  readonly #waiting = new Map<Job, NodeJS.Timeout>();
  #connectingAhead: NodeJS.Timeout | undefined;
  /** The address that leads to all nodes, if this client can't reach them directly. */
  #tunnel: string | undefined;
  #bytes = 0;
  #closed = false;
  #hasClosedChannels = false;
  #idle: PromiseWithResolvers<void> | undefined;
  #topology: Topology | undefined;
  #ranges: SlotRanges | undefined;
  #topologyListeners = new Set<(topology: Topology) => void>();

  constructor(seeds: readonly string[], access: Access = {}) {
    this.#seeds = new Set(seeds);
    this.#access = access;
    this.topologyFollower = new TopologyFollower({
      seeds,
      channelOf: (address) => this.channelTo(address),
      onChange: (topology) => this.#onTopology(topology),
    });
  }

  /** Number of operations without an answer. */
  get outstanding(): number {
    return this.#jobs.size;
  }

  /**
   * Executes an operation and returns its result. Rejects with RdbError, or with the reason of the
   * signal. The operation is not sent before `earlier` resolves, but its time already runs.
   */
  async runOperation<Result>(
    operation: Operation<Result>,
    time: JobTime,
    earlier?: EarlierOperations,
  ): Promise<Result> {
    if (this.#closed) throw new RdbError('CLOSED', 'the client is closed');
    time.signal?.throwIfAborted();
    const ranges = this.#ranges;
    if (ranges === undefined) throw new RdbError('UNAVAILABLE', 'there is no topology yet');
    if (
      this.#jobs.size >= operationsMax ||
      (this.#jobs.size > 0 && this.#bytes + operation.bytes > operationBytesMax)
    ) {
      throw new RdbError(
        'OVERLOADED',
        `${this.#jobs.size} operations have no answer yet: await some before you start more`,
      );
    }
    const slot = keyToSlot(operation.request.value.key);
    const place = { slot, shard: ranges.shardOfSlot(slot) };
    const job = new Job(operation, place, time, (settled) => this.#onSettled(settled));
    this.#jobs.add(job);
    this.#bytes += operation.bytes;
    const failure = earlier && (await Promise.race([earlier, job.done]));
    if (failure instanceof RdbError) job.fail(failure);
    if (!job.settled) this.#sendAttempt(job);
    return operation.read(await job.done);
  }

  /**
   * Finds out whether this client can reach the nodes at their own addresses. If not, it connects to them through the
   * address that has sent the topology. Call it once, with the first topology.
   */
  async chooseTunnel(): Promise<void> {
    const { current } = this.topologyFollower;
    const addresses = current?.nodes.flatMap(({ grpc }) => grpc ?? []) ?? [];
    const seed = [...this.#seeds].find((one) => this.#nodes.get(one)?.channel.wasReady);
    if (seed === undefined || addresses.some((one) => this.#seeds.has(one))) return;
    const direct = addresses.map((one) => this.channelTo(one));
    try {
      await Promise.any(direct.map((one) => one.waitUntilReady(seedTimeoutMs)));
    } catch {
      this.#tunnel = seed;
      for (const channel of direct) {
        channel.close();
        this.#nodes.delete(channel.address);
      }
    }
  }

  /** Returns the connection to a node. Creates it on the first call. Throws CLOSED after `close`. */
  channelTo(address: string): NodeChannel {
    if (this.#hasClosedChannels) throw new RdbError('CLOSED', 'the client is closed');
    return this.#nodeAt(address).channel;
  }

  onTopology(listener: (topology: Topology) => void): () => void {
    this.#topologyListeners.add(listener);
    return () => this.#topologyListeners.delete(listener);
  }

  /** Rejects new operations from now on. Resolves when all operations in flight have ended. */
  async drain(): Promise<void> {
    this.#closed = true;
    if (this.#jobs.size === 0) return;
    this.#idle ??= Promise.withResolvers<void>();
    await this.#idle.promise;
  }

  async close(): Promise<void> {
    this.#closed = true;
    for (const job of [...this.#jobs]) {
      const reason =
        job.uncertainAttempts > 0 && !job.operation.reads ? 'OUTCOME_UNKNOWN' : 'CLOSED';
      job.fail(new RdbError(reason, 'the client was closed before the answer arrived'));
    }
    clearTimeout(this.#connectingAhead);
    const stopped = this.topologyFollower.stop();
    for (const { channel } of this.#nodes.values()) channel.close();
    this.#hasClosedChannels = true;
    await stopped;
    this.#nodes.clear();
  }

  #sendAttempt(job: Job): void {
    const target = this.#chooseTarget(job);
    const attempt = job.beginAttempt(target);
    if (target !== undefined) {
      this.#nodeAt(target.address).batcher.enqueue(attempt);
      return;
    }
    const error = new RdbError('NO_LEADER', `shard ${job.shard} has no known leader`);
    this.#onFailure(attempt, error);
  }

  /**
   * Chooses the leader. A read that any replica may answer goes to a random replica at its first,
   * third, … attempt, and always while the shard has no leader.
   */
  #chooseTarget({ operation, shard, attempts }: Job): Target | undefined {
    const topology = this.topologyFollower.current;
    if (topology === undefined) return undefined;
    const leader = leaderAddress(topology, shard);
    if (operation.anyReplica && (attempts % 2 === 0 || leader === undefined)) {
      const replicas = replicaAddresses(topology, shard);
      const address = replicas[Math.floor(Math.random() * replicas.length)];
      return address === undefined ? undefined : { address, asLeader: false };
    }
    return leader === undefined ? undefined : { address: leader, asLeader: true };
  }

  #onFailure({ job }: Attempt, error: RdbError): void {
    job.lastError = error;
    if (error.leader !== undefined) this.topologyFollower.applyHint(error.leader);
    const retry = retryPolicyOf(error.reason);
    if (error.reason === 'DEADLINE_EXCEEDED') job.timeouts++;
    if (maybeOutdatedTopology.has(error.reason)) this.topologyFollower.replaceSilentStream();
    if (retry === 'elsewhere' && ++job.redirects <= redirectsAtOnceMax) this.#sendAttempt(job);
    else if (error.retryable || (retry === 'same-request' && job.canResend)) {
      this.#scheduleRetry(job, error);
    } else if (error.reason === 'SESSION_ENDED' && this.#renewSession(job)) this.#sendAttempt(job);
    else job.failWith(error);
  }

  /**
   * Gives the write a new ID if it certainly did not happen. If it may have happened, the caller
   * must learn that.
   */
  #renewSession(job: Job): boolean {
    if (job.id === undefined || job.uncertainAttempts > 0) return false;
    if (++job.sessionsEnded > sessionsEndedMax) return false;
    this.#sessions.retireSession(job.id.session);
    job.releaseId();
    return true;
  }

  #scheduleRetry(job: Job, error: RdbError): void {
    const range = { minMs: backoffMsMin, maxMs: backoffMsMax };
    const waitMs =
      error.retryAfterMs === 0
        ? 0
        : Math.max(error.retryAfterMs ?? 0, backoffMs(job.attempts, range, Math.random));
    const timer = setTimeout(() => {
      this.#waiting.delete(job);
      if (!job.settled) this.#sendAttempt(job);
    }, waitMs);
    this.#waiting.set(job, timer);
  }

  #onSettled(job: Job): void {
    this.#jobs.delete(job);
    this.#bytes -= job.operation.bytes;
    clearTimeout(this.#waiting.get(job));
    this.#waiting.delete(job);
    if (this.#jobs.size === 0) this.#idle?.resolve();
  }

  #onTopology(topology: Topology): void {
    const before = this.#topology;
    this.#topology = topology;
    if (before === undefined || !hasSameShards(before, topology)) this.#updateRanges(topology);
    const moved = (shard: number): boolean => hasMoved(before, topology, shard);
    this.#retryWaitingJobs(topology, moved);
    if (topology.shards.some(({ shard }) => moved(shard))) {
      this.#resendToNewLeaders(topology, moved);
    }
    this.#closeUnusedChannels(topology);
    this.#connectAhead();
    for (const listener of [...this.#topologyListeners]) {
      try {
        listener(topology);
      } catch (error) {
        // It would otherwise count as a failure of the call that has brought this topology.
        process.emitWarning(`a listener of onTopology has failed: ${String(error)}`);
      }
    }
  }

  /** A shard has split, or the first topology has arrived. */
  #updateRanges({ shards }: Topology): void {
    const ranges = new SlotRanges(shards);
    this.#ranges = ranges;
    for (const job of this.#jobs) job.shard = ranges.shardOfSlot(job.slot);
  }

  /**
   * Sends operations again that are in flight to a former leader, because that node may hang. Skips
   * writes that this could execute twice.
   */
  #resendToNewLeaders(topology: Topology, moved: (shard: number) => boolean): void {
    for (const job of [...this.#jobs]) {
      if (job.target === undefined || !job.target.asLeader || !moved(job.shard)) continue;
      const leader = leaderAddress(topology, job.shard);
      if (leader === undefined || leader === job.target.address) continue;
      if (this.#waiting.has(job) || !job.canResend) continue;
      this.#sendAttempt(job);
    }
  }

  /** Ends the wait of jobs whose shard has a new leader. */
  #retryWaitingJobs(topology: Topology, moved: (shard: number) => boolean): void {
    for (const [job, timer] of [...this.#waiting]) {
      const leader = leaderAddress(topology, job.shard);
      if (leader === undefined) continue;
      // Without a newer epoch the leader is only a hint, and nodes may send each other's hints
      // forever.
      if (job.target !== undefined && (leader === job.target.address || !moved(job.shard))) {
        continue;
      }
      clearTimeout(timer);
      this.#waiting.delete(job);
      this.#sendAttempt(job);
    }
  }

  /** Opens a connection to each node that may lead a shard next, before it does. */
  #connectAhead(): void {
    if (this.#closed) return;
    this.#connectingAhead ??= setTimeout(() => {
      this.#connectingAhead = undefined;
      const topology = this.topologyFollower.current;
      if (topology === undefined || this.#closed) return;
      for (const address of inSyncAddresses(topology)) this.channelTo(address).startConnecting();
    }, connectAheadMs);
  }

  /** Closes connections to nodes that left the cluster. They would try to reconnect forever. */
  #closeUnusedChannels(topology: Topology): void {
    const used = new Set(topology.nodes.map(({ grpc }) => grpc));
    for (const [address, { channel, batcher }] of this.#nodes) {
      if (used.has(address) || this.#seeds.has(address) || batcher.isBusy) continue;
      channel.close();
      this.#nodes.delete(address);
    }
  }

  /** The topology stream moves to another seed if its seed fails, and new connections follow it. */
  #findTunnel(): string | undefined {
    if (this.#tunnel === undefined) return undefined;
    return [...this.#seeds].find((one) => this.#nodes.get(one)?.channel.isReady()) ?? this.#tunnel;
  }

  #nodeAt(address: string): Node {
    const known = this.#nodes.get(address);
    if (known !== undefined) return known;
    const through = () => (this.#seeds.has(address) ? undefined : this.#findTunnel());
    const channel = new NodeChannel(address, this.#access, through);
    const batcher = new Batcher({
      channel,
      pendingBytes: () => this.#bytes,
      sessions: () => (this.topologyFollower.current?.retriesOnce ? this.#sessions : undefined),
      // The node can hang, and the topology stream with it.
      onSlowCall: () => this.topologyFollower.replaceSilentStream(),
      onFailure: (attempt, error) =>
        this.#onFailure(attempt, this.#explainUnreachableLeader(address, error)),
    });
    const node = { channel, batcher };
    this.#nodes.set(address, node);
    return node;
  }
  /**
   * Explains the error if the topology has addresses that are valid only inside the cluster's
   * network.
   */
  #explainUnreachableLeader(address: string, error: RdbError): RdbError {
    const nodes = this.topologyFollower.current?.nodes ?? [];
    const reached = nodes.some(({ grpc = '' }) => {
      return this.#seeds.has(grpc) || this.#nodes.get(grpc)?.channel.wasReady;
    });
    if (error.reason !== 'UNAVAILABLE' || reached) return error;
    const seeds = [...this.#seeds].join(', ');
    const message = `the topology names ${address} as the leader, but this address is not reachable from here, and ${seeds} does not lead to it: use an address that passes on TCP connections, and not HTTP (${error.message})`;
    return new RdbError('UNAVAILABLE', message, { cause: error });
  }
}
