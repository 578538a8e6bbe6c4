/** Helpers of the contract tests. */
import { annotationNames, leaseLabels, leaseSelector, shardLeaseName } from '@r-db/proto/leases.ts';
import type { LeaseEvent, NewLease } from './lease-store.ts';

const contractCluster = 'demo';
export const shardSelector = leaseSelector(contractCluster, 'Shard');

let shards = 0;

/** Returns a name that no other test uses. */
export const nextShardName = (): string => shardLeaseName(contractCluster, shards++);

export function newShardLease(name: string): NewLease {
  return {
    name,
    labels: leaseLabels(contractCluster, 'Shard'),
    annotations: {
      [annotationNames.assignment]: 'demo-0',
      [annotationNames.inSync]: '',
      [annotationNames.generation]: '1',
      [annotationNames.revision]: '1',
    },
    spec: { leaseTransitions: 0, acquireTime: '2026-11-23T12:00:00.123456Z' },
  };
}

/** Collects the events of a watch, so that tests can wait for one. */
export class EventLog {
  readonly all: LeaseEvent[] = [];
  #waiters: (() => void)[] = [];

  readonly push = (event: LeaseEvent): void => {
    this.all.push(event);
    const waiters = this.#waiters;
    this.#waiters = [];
    for (const wake of waiters) wake();
  };

  /** Resolves to the first event that meets the condition. Past events count too. */
  async until(condition: (event: LeaseEvent) => boolean): Promise<LeaseEvent> {
    for (;;) {
      const found = this.all.find(condition);
      if (found !== undefined) return found;
      await new Promise<void>((resolve) => this.#waiters.push(resolve));
    }
  }

  /** The versions in the `put` events of one Lease, in order. */
  versionsOf(name: string): string[] {
    return this.all
      .filter(({ kind, lease }) => kind === 'put' && lease.name === name)
      .map(({ lease }) => lease.resourceVersion);
  }

  /** The events of one Lease in order, as `put <uid>` and `deleted <uid>`. */
  summary(name: string): string[] {
    return this.all
      .filter(({ lease }) => lease.name === name)
      .map(({ kind, lease }) => `${kind} ${lease.uid}`);
  }
}
