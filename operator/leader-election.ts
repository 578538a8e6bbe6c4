/**
 * Leader election among operators: only the holder of a Lease reconciles.
 *
 * An operator measures on its own clock how long the Lease has not changed. It never compares times
 * in the Lease, so clocks may differ.
 *
 * A paused process may not know that it has lost the leadership. Therefore every write has a
 * precondition.
 */
import type { Scheduler } from '@r-db/kubernetes/scheduler.ts';
import type { Lease, LeaseAdmin } from '@r-db/leases/lease-store.ts';
import { LeaseStoreError } from '@r-db/leases/lease-store-error.ts';
import { microTime } from '@r-db/proto/leases.ts';
import { limits } from './limits.ts';

export interface ElectionOptions {
  readonly store: LeaseAdmin;
  /** Name of the Lease in the operator's namespace. */
  readonly name: string;
  /** Must be unique for each process. */
  readonly identity: string;
  readonly scheduler: Scheduler;
  /** Wall clock, for the times in the Lease. Only people read them. */
  nowMs(): number;
  /** Called once. */
  onElected(): void;
  /** Called once. The process must then end, or at least stop writing. */
  onLost(reason: string): void;
  onError?(error: string): void;
}

export class Election {
  readonly #options: ElectionOptions;
  #lastChange: { readonly resourceVersion: string; readonly atMs: number } | undefined;
  #renewedMs: number | undefined;
  #held: Lease | undefined;
  #cancel = () => {};
  #stopped = false;

  constructor(options: ElectionOptions) {
    this.#options = options;
  }

  get isLeader(): boolean {
    return this.#renewedMs !== undefined && !this.#stopped;
  }

  start(): void {
    void this.#attempt();
  }

  /** Releases the Lease, so that the next leader need not wait until it expires. */
  async stop(): Promise<void> {
    const held = this.isLeader ? this.#held : undefined;
    this.#stopped = true;
    this.#cancel();
    if (held === undefined) return;
    const change = { spec: { holderIdentity: '', leaseDurationSeconds: 1 } };
    await this.#options.store.update(held, change);
  }

  async #attempt(): Promise<void> {
    const { scheduler, onElected, onLost, onError } = this.#options;
    let problem: string | undefined;
    try {
      problem = await this.#acquireOrRenew();
    } catch (error) {
      if (!(error instanceof LeaseStoreError)) throw error;
      problem = error.message;
    }
    if (this.#stopped) return;
    const nowMs = scheduler.nowMs();
    if (problem === undefined) {
      const first = this.#renewedMs === undefined;
      this.#renewedMs = nowMs;
      if (first) onElected();
    } else {
      onError?.(problem);
      if (
        this.#renewedMs !== undefined &&
        nowMs - this.#renewedMs >= limits.electionRenewDeadlineMs
      ) {
        this.#stopped = true;
        return onLost(problem);
      }
    }
    this.#cancel = scheduler.after(limits.electionRetryMs, () => void this.#attempt());
  }

  /** Returns undefined if this process now holds the Lease, or the reason why not. */
  async #acquireOrRenew(): Promise<string | undefined> {
    const { store, name, identity, scheduler, nowMs } = this.#options;
    const lease = await store.get(name, this.#chooseDeadline());
    const time = microTime(nowMs());
    const mine = {
      holderIdentity: identity,
      leaseDurationSeconds: limits.electionLeaseMs / 1000,
      renewTime: time,
    };
    if (lease === undefined) {
      const spec = { ...mine, acquireTime: time, leaseTransitions: 0 };
      this.#held = await store.create(
        { name, labels: {}, annotations: {}, spec },
        this.#chooseDeadline(),
      );
      return undefined;
    }
    const holder = lease.spec.holderIdentity ?? '';
    if (holder !== identity) {
      if (this.#renewedMs !== undefined) return `${holder} holds the Lease ${name} by now`;
      if (!this.#hasExpired(lease, holder, scheduler.nowMs())) {
        return `${holder} holds the Lease ${name}`;
      }
    }
    const transitions = (lease.spec.leaseTransitions ?? 0) + 1;
    const taken = { ...mine, acquireTime: time, leaseTransitions: transitions };
    const spec = holder === identity ? mine : taken;
    const outcome = await store.update(lease, { spec }, this.#chooseDeadline());
    if (outcome.kind !== 'won') return outcome.message;
    this.#held = outcome.lease;
    return undefined;
  }

  /** A leader must notice its loss before another operator takes over, so its last requests get less time. */
  #chooseDeadline(): { readonly timeoutMs: number } {
    const nowMs = this.#options.scheduler.nowMs();
    const leftMs = (this.#renewedMs ?? nowMs) + limits.electionRenewDeadlineMs - nowMs;
    return { timeoutMs: Math.max(limits.electionRetryMs, leftMs / 2) };
  }

  #hasExpired(lease: Lease, holder: string, nowMs: number): boolean {
    if (this.#lastChange?.resourceVersion !== lease.resourceVersion) {
      this.#lastChange = { resourceVersion: lease.resourceVersion, atMs: nowMs };
    }
    const durationMs = (lease.spec.leaseDurationSeconds ?? 0) * 1000;
    return holder === '' || nowMs - this.#lastChange.atMs >= durationMs;
  }
}
