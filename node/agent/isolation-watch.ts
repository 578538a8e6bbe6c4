/**
 * Finds out whether this node is isolated: it has no copy in sync and reaches no leader, although a
 * leader serves. Such a node can only fail its clients, so it must leave the Service.
 *
 * A shard Lease also names a dead leader. So a leader counts as alive only if it renews its node
 * Lease while this node can't reach it. That needs no common clock.
 */

import type { Scheduler } from '@r-db/kubernetes/scheduler.ts';
import type { LeaseStore } from '@r-db/leases/lease-store.ts';
import {
  endedIncarnations,
  type Member,
  nodeLeaseName,
  parseNodeLease,
  type ShardLeaseContent,
  sameMember,
} from '@r-db/proto/leases.ts';
import type { NodeIdentity } from '../runtime/topology.ts';
import type { Log } from './agent-log.ts';
import { limits } from './limits.ts';

export interface IsolationOptions {
  readonly identity: Pick<NodeIdentity, 'cluster' | 'node'>;
  readonly store: Pick<LeaseStore, 'get'>;
  /** The caller keeps it current. */
  readonly shardLeases: ReadonlyMap<number, ShardLeaseContent>;
  readonly minInSyncReplicas: () => number;
  /** Returns the names of the connected nodes; undefined: they are not known now. */
  readonly connectedNodes: () => Promise<readonly string[] | undefined>;
  readonly scheduler: Scheduler;
  readonly log: Log;
}

/** An uninterrupted time without a copy in sync and without a connection to a leader. */
interface Separation {
  readonly sinceMs: number;
  /** The renewal times of the last read, by node. */
  renewals: ReadonlyMap<string, number>;
  /** A leader that has proven to be alive. */
  witness: string | undefined;
  readsWithoutRenewal: number;
}

export class IsolationWatch implements Disposable {
  readonly #options: IsolationOptions;
  #separation: Separation | undefined;
  #problem: string | undefined;
  #nextReadMs = 0;
  #cancel = (): void => {};
  #closed = false;

  constructor(options: IsolationOptions) {
    this.#options = options;
  }

  /** Describes the isolation; undefined: there is none. */
  get problem(): string | undefined {
    return this.#problem;
  }

  start(): void {
    if (this.#closed) return;
    this.#cancel = this.#options.scheduler.after(limits.isolationCheckMs, () => {
      void this.#checkIsolation().then(() => this.start());
    });
  }

  [Symbol.dispose](): void {
    this.#closed = true;
    this.#cancel();
  }

  async #checkIsolation(): Promise<void> {
    const { identity, shardLeases, connectedNodes, scheduler } = this.#options;
    const leases = [...shardLeases.values()];
    // Kubernetes can evict any pod that is not ready. So a node whose data counts must stay ready.
    const isMember = leases.some(({ leader, inSync }) =>
      [leader, ...inSync].some((member) => member?.node === identity.node),
    );
    if (isMember) return this.#endSeparation('it has a copy in sync');
    const connected = await connectedNodes();
    if (connected === undefined || this.#closed) return;
    const leaders = new Set(leases.map(({ leader }) => leader?.node));
    const reached = connected.find((node) => leaders.has(node));
    if (reached !== undefined) return this.#endSeparation(`it reaches ${reached}`);
    const nowMs = scheduler.nowMs();
    this.#separation ??= {
      sinceMs: nowMs,
      renewals: new Map(),
      witness: undefined,
      readsWithoutRenewal: 0,
    };
    const { sinceMs, witness, readsWithoutRenewal } = this.#separation;
    if (witness !== undefined && readsWithoutRenewal >= limits.witnessReadsMax) {
      return this.#endSeparation('no leader is known to serve');
    }
    // A slow API server must not delay the next check.
    if (nowMs >= this.#nextReadMs) void this.#findWitness(this.#separation);
    if (witness === undefined || nowMs - sinceMs < limits.isolatedAfterMs) return;
    if (this.#problem !== undefined) return;
    this.#problem = `this node reaches no leader, although ${witness} serves: check the network between the nodes`;
    this.#options.log.warn({}, `not ready: ${this.#problem}`);
  }

  #endSeparation(reason: string): void {
    const { log } = this.#options;
    if (this.#problem !== undefined) log.info({}, `this node is no longer isolated: ${reason}`);
    this.#problem = undefined;
    this.#separation = undefined;
  }

  async #findWitness(separation: Separation): Promise<void> {
    this.#nextReadMs = Number.POSITIVE_INFINITY;
    const renewals = await this.#readRenewals().catch(() => undefined);
    this.#nextReadMs = this.#options.scheduler.nowMs() + limits.witnessReadMs;
    // A failed read proves nothing. `NodeLease` logs the faults of the store.
    if (renewals === undefined) return;
    separation.readsWithoutRenewal++;
    for (const [node, renewedMs] of renewals) {
      const beforeMs = separation.renewals.get(node);
      if (beforeMs === undefined || renewedMs <= beforeMs) continue;
      separation.witness = node;
      separation.readsWithoutRenewal = 0;
    }
    separation.renewals = renewals;
  }

  async #readRenewals(): Promise<ReadonlyMap<string, number>> {
    const { store, identity } = this.#options;
    const renewals = new Map<string, number>();
    for (const leader of this.#writableLeaders().slice(0, limits.witnessesMax)) {
      const ordinal = Number(leader.node.slice(identity.cluster.length + 1));
      const lease = await store.get(nodeLeaseName(identity.cluster, ordinal));
      // A node also writes its Lease to record its end.
      if (lease === undefined || endedIncarnations(lease).includes(leader.incarnation)) continue;
      const parsed = parseNodeLease(lease);
      if (!parsed.ok || !sameMember(parsed.content.member, leader)) continue;
      const { renewTimeMs } = parsed.content;
      if (renewTimeMs !== undefined) renewals.set(leader.node, renewTimeMs);
    }
    return renewals;
  }

  /** Returns the leaders of shards that have enough copies in sync for writes. */
  #writableLeaders(): Member[] {
    const { shardLeases, minInSyncReplicas } = this.#options;
    const leaders = new Map<string, Member>();
    for (const { leader, inSync, assignment } of shardLeases.values()) {
      const needed = Math.min(minInSyncReplicas(), assignment.length);
      if (leader !== undefined && inSync.length >= needed) leaders.set(leader.node, leader);
    }
    return [...leaders.values()];
  }
}
