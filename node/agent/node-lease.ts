/**
 * The Lease of this node. It contains the running incarnation, its addresses and its pod, so that
 * others can find the node. It gives no right to lead: each shard has its own Lease for that.
 *
 * The process that started last under a name owns the Lease. A StatefulSet runs one pod of a name
 * at a time, and if a pod was deleted by force, its replacement should win. An incarnation that
 * loses the Lease to a later one never takes it back. But it takes a Lease that was set back to an
 * earlier incarnation (rule: restored-lease-trusted).
 */

import type { Scheduler } from '@r-db/kubernetes/scheduler.ts';
import type { Lease, LeaseStore } from '@r-db/leases/lease-store.ts';
import { messageOf } from '@r-db/leases/lease-store-error.ts';
import {
  annotationNames,
  endedIncarnations,
  formatNodeLease,
  type NodeLeaseContent,
  nodeLeaseName,
  parseNodeLease,
} from '@r-db/proto/leases.ts';
import { explainForeignLease } from '../replication/shard-lease.ts';
import type { NodeIdentity } from '../runtime/topology.ts';
import type { Log } from './agent-log.ts';
import { limits } from './limits.ts';

export type NodeLeaseState =
  | { readonly kind: 'waiting'; readonly reason: string }
  | { readonly kind: 'held' }
  /** A later incarnation of the same name owns it. */
  | { readonly kind: 'superseded'; readonly by: string };

export const nodeLeaseStates = [
  'waiting',
  'held',
  'superseded',
] as const satisfies readonly NodeLeaseState['kind'][];

export interface NodeLeaseOptions {
  readonly store: LeaseStore;
  readonly identity: NodeIdentity;
  readonly scheduler: Scheduler;
  /** Wall clock, milliseconds since 1970. */
  readonly wallMs: () => number;
  readonly random: () => number;
  readonly log: Log;
}

export class NodeLease implements Disposable {
  readonly #options: NodeLeaseOptions;
  readonly #name: string;
  readonly #claimed = Promise.withResolvers<readonly string[]>();
  #state: NodeLeaseState = { kind: 'waiting', reason: 'not read yet' };
  #held: Lease | undefined;
  #ended: readonly string[] = [];
  /** Wall clock. */
  readonly #startedMs: number;
  /** The last revision that this incarnation has stored. */
  #revision = 0;
  #failures = 0;
  /** The last logged reason. The same reason is logged only once in a row. */
  #loggedReason = '';
  #renewedMs: number | undefined;
  #cancel = (): void => {};
  #closed = false;

  constructor(options: NodeLeaseOptions) {
    this.#options = options;
    this.#startedMs = options.wallMs();
    this.#name = nodeLeaseName(options.identity.cluster, options.identity.ordinal);
  }

  get state(): NodeLeaseState {
    return this.#state;
  }

  /** Milliseconds since the last successful renewal; undefined before the first one. */
  get ageMs(): number | undefined {
    const renewedMs = this.#renewedMs;
    return renewedMs === undefined ? undefined : this.#options.scheduler.nowMs() - renewedMs;
  }

  /**
   * Resolves when this incarnation owns the Lease, without a time limit. Returns the earlier
   * incarnations of this node (`demo-0/<incarnation>`) that have certainly ended.
   */
  start(): Promise<readonly string[]> {
    this.#schedule(0);
    return this.#claimed.promise;
  }

  /**
   * Records that this incarnation leads nothing any more, and never will. So the next one can continue
   * with the data on the volume, also in another pod. Tries it once.
   */
  async recordEnd(): Promise<void> {
    if (this.#state.kind !== 'held') return;
    const { node, incarnation } = this.#options.identity;
    this.#ended = [`${node}/${incarnation}`, ...this.#ended];
    this.#cancel();
    await this.#renewAndSchedule();
  }

  [Symbol.dispose](): void {
    this.#closed = true;
    this.#cancel();
  }

  async #renewAndSchedule(): Promise<void> {
    try {
      const waitMs = await this.#renew();
      this.#failures = 0;
      if (waitMs !== undefined) this.#schedule(waitMs);
    } catch (error) {
      this.#retryLater(messageOf(error));
    }
  }

  /**
   * Returns the milliseconds until the next renewal; undefined: there is none. Throws if a retry
   * may help.
   */
  async #renew(): Promise<number | undefined> {
    const { store, identity } = this.#options;
    const lease = this.#held ?? (await store.get(this.#name));
    if (this.#closed) return undefined;
    if (lease === undefined) {
      this.#setWaiting(`Lease ${this.#name} does not exist yet: the operator makes it`);
      return limits.missingMs;
    }
    const problem = explainForeignLease(lease, identity, 'Node');
    const parsed = parseNodeLease(lease);
    if (problem !== undefined || !parsed.ok) {
      const reason = problem ?? (parsed.ok ? '' : parsed.error.message);
      throw new Error(`Lease ${this.#name} is not taken: ${reason}`);
    }
    if (this.#supersededBy(parsed.content)) return undefined;
    if (this.#state.kind !== 'held') this.#ended = endedOf(lease, parsed.content, identity);
    return await this.#write(lease, parsed.content);
  }

  async #write(lease: Lease, content: NodeLeaseContent): Promise<number> {
    const { store, identity, wallMs, scheduler } = this.#options;
    const { node, incarnation, addresses, podUid, version } = identity;
    const { annotations, spec } = formatNodeLease({
      ...content,
      member: { node, incarnation },
      addresses: {
        resp: [addresses.resp],
        grpc: [addresses.grpc],
        peer: [addresses.peer],
      },
      podUid: podUid === '' ? undefined : podUid,
      version,
      renewTimeMs: wallMs(),
      revision: content.revision + 1,
    });
    const ended = this.#ended.map((member) => member.slice(member.indexOf('/') + 1)).join(',');
    const outcome = await store.update(lease, {
      annotations: { ...annotations, [annotationNames.ended]: ended === '' ? null : ended },
      spec,
    });
    if (outcome.kind !== 'won') {
      // The update may or may not have been stored, so read the Lease again.
      this.#held = undefined;
      const reason = outcome.kind === 'refused' ? `${outcome.reason}: ` : '';
      throw new Error(`renewal of Lease ${this.#name}: ${reason}${outcome.message}`);
    }
    this.#held = outcome.lease;
    this.#revision = content.revision + 1;
    this.#renewedMs = scheduler.nowMs();
    if (this.#state.kind !== 'held') {
      this.#options.log.info({ lease: this.#name, ended: this.#ended }, 'node Lease taken');
    }
    this.#state = { kind: 'held' };
    this.#loggedReason = '';
    this.#claimed.resolve(this.#ended);
    return limits.renewMs * (1 - limits.renewJitter * this.#options.random());
  }

  #supersededBy({ member, revision, renewTimeMs = 0 }: NodeLeaseContent): boolean {
    const { identity, log } = this.#options;
    const ours = member?.incarnation === identity.incarnation;
    if (this.#renewedMs === undefined || member === undefined || ours) return false;
    const by = `${member.node}/${member.incarnation}`;
    // A later incarnation also has a low revision if it has taken a restored Lease, or a new one.
    if (revision < this.#revision && renewTimeMs < this.#startedMs) {
      log.warn({ lease: this.#name, by }, 'this node’s Lease was set back to an older state');
      return false;
    }
    this.#state = { kind: 'superseded', by };
    log.error({ lease: this.#name, by }, 'another incarnation has this node’s Lease');
    return true;
  }

  #setWaiting(reason: string): void {
    if (this.#renewedMs === undefined) this.#state = { kind: 'waiting', reason };
    if (this.#loggedReason === reason) return;
    this.#loggedReason = reason;
    this.#options.log.warn({ lease: this.#name }, reason);
  }

  #retryLater(message: string): void {
    const { random } = this.#options;
    const waitMs = Math.min(limits.retryFirstMs * 2 ** this.#failures, limits.retryMostMs);
    this.#failures = Math.min(this.#failures + 1, 20);
    this.#held = undefined;
    this.#setWaiting(message);
    this.#schedule(waitMs * (1 - 0.5 * random()));
  }

  #schedule(delayMs: number): void {
    if (this.#closed) return;
    this.#cancel = this.#options.scheduler.after(delayMs, () => void this.#renewAndSchedule());
  }
}

/**
 * Returns the earlier incarnations that have certainly ended: those that the Lease lists, and the last
 * one if it ran in the same pod. The containers of a pod run one after the other.
 */
export function endedOf(
  lease: Lease,
  { member, podUid }: NodeLeaseContent,
  identity: Pick<NodeIdentity, 'node' | 'podUid' | 'incarnation'>,
): readonly string[] {
  const isSamePod = identity.podUid !== '' && podUid === identity.podUid;
  const last = isSamePod && member !== undefined ? [member.incarnation] : [];
  const before = [...last, ...endedIncarnations(lease)].filter(
    (incarnation) => incarnation !== identity.incarnation,
  );
  const distinct = [...new Set(before)].slice(0, limits.endedMax);
  return distinct.map((incarnation) => `${identity.node}/${incarnation}`);
}
