/** Decides whether the operator can give up the data of a shard without a person. */
import type { TotalLoss } from '../rdbcluster.ts';
import type { Context } from '../reconcile-context.ts';
import { makesClaims, usesVolume } from '../specs/volumes.ts';
import { awaitedSecretsText } from './awaited-secrets.ts';

/** A wrong Secret can keep a node from its intact volume. Then `Reset` must not give up that volume. */
export function policyForLoss(context: Context): TotalLoss {
  const mayHideVolumes = storesCopies(context) && awaitedSecretsText(context) !== undefined;
  return mayHideVolumes ? 'Hold' : context.resolved.totalLoss;
}

/** True if nodes have volumes. They can still have some that the spec no longer wants. */
export const storesCopies = ({ observed, resolved }: Context): boolean =>
  resolved.persistence !== undefined ||
  makesClaims(observed.statefulSet) ||
  observed.nodes.some(({ pod }) => usesVolume(pod?.spec));
