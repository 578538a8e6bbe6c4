/** The losses that the docs admit. The simulation of outages reports them by name, and doesn't count them as violations. */
import { sameMember } from '@r-db/proto/leases.ts';
import { limits } from '../limits.ts';
import type { World, WorldApi } from '../testing/world.ts';
import { nodeNames, type StoredNodes } from './stored-nodes.ts';

export type LeaseFault = 'none' | 'restored' | 'deleted' | 'restored and deleted';

export interface LossFacts {
  readonly leases: LeaseFault;
  readonly isReset: boolean;
  /** `chosen`: a copy that the operator has named. `own`: the copy of the only member. */
  readonly source: 'chosen' | 'own' | 'empty';
  readonly haveMembersCopies: boolean;
  /** A node with the last write has reported its volume. */
  readonly isReported: boolean;
  /** All nodes with the last write have been late for this time. A wrong Secret or a slow read doesn't count. */
  readonly delayMs: number;
  /** A wrong Secret keeps all nodes from starting. */
  readonly areStartsBlocked: boolean;
  /** The operator has not seen the Lease go back. */
  readonly isLeaseTrusted: boolean;
}

const isCompleteRestoredSet = ({
  leases,
  source,
  haveMembersCopies,
  isReported,
}: LossFacts): boolean =>
  leases === 'restored' && source === 'chosen' && haveMembersCopies && !isReported;

const knownLimits: Readonly<Record<string, (facts: LossFacts) => boolean>> = {
  // docs/persistence.md describes these.
  'Reset waits for a minute if a member has a copy': ({ isReset, source, delayMs }) =>
    isReset && source === 'chosen' && delayMs >= limits.copiesMs,
  'Reset waits for ten minutes': ({ isReset, delayMs }) => isReset && delayMs >= limits.volumesMs,
  // The rule recover-by-old-lease describes these.
  'the only member of a restored set continues alone': ({ leases, source }) =>
    leases === 'restored' && source === 'own',
  'a restored set with a copy waits for a minute': ({ leases, source, delayMs }) =>
    leases.startsWith('restored') && source === 'chosen' && delayMs >= limits.copiesMs,
  'a restored set with all of its copies waits no longer for a wrong Secret': (facts) =>
    isCompleteRestoredSet(facts) && facts.areStartsBlocked,
  'the operator has missed the changes that a restore took back': (facts) =>
    isCompleteRestoredSet(facts) && facts.isLeaseTrusted,
};

export const findKnownLimit = (facts: LossFacts): string | undefined =>
  Object.entries(knownLimits).find(([, applies]) => applies(facts))?.[0];

interface OutageState {
  readonly world: World<WorldApi>;
  readonly nodes: StoredNodes;
  readonly leases: LeaseFault;
}

/** Describes the loss that would occur if the nodes acted on the current Lease of this shard. */
export function collectLossFacts(shard: number, { world, nodes, leases }: OutageState): LossFacts {
  const copies = nodeNames.flatMap((node) => world.kubernetes.copies.namesOf(node, shard));
  const last = Math.max(...copies.map(({ sequence }) => sequence));
  const latest = copies.filter(({ sequence }) => sequence === last);
  const holders = latest.map(({ member }) => member.node);
  const { inSync = [], recoverFrom } = nodes.readLease(shard) ?? {};
  const unchosen = inSync.length === 0 ? 'empty' : 'own';
  return {
    leases,
    isReset: world.cluster.spec.failover.totalLoss === 'Reset',
    source: recoverFrom === undefined ? unchosen : 'chosen',
    haveMembersCopies: inSync.every((one) => copies.some(({ member }) => sameMember(one, member))),
    isReported: holders.some((node) => world.answers.get(node)?.replicas[shard]?.storedCopy),
    delayMs: Math.min(...holders.map((node) => nodes.measureDelayMs(node))),
    areStartsBlocked: !nodes.canStart,
    isLeaseTrusted: world.tools.history.isLeaseCurrent(world.cluster.metadata.uid, shard),
  };
}
