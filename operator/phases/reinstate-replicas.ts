/**
 * If the whole in-sync set of a shard has ended, its eligible replicas become members again, and one of
 * them takes over (rule: last-member-trusted). A restarted container is usually faster than the operator.
 *
 * Eligible replicas that don't answer can be away for long. Then a stored copy comes first (`recoverShards`).
 */
import { type Member, reinstateEligible } from '@r-db/proto/leases.ts';
import { limits } from '../limits.ts';
import { eachBounded } from '../object-api.ts';
import { findLosses, type Loss, memberState } from '../plan/lost-shards.ts';
import { type Context, requestRecheck } from '../reconcile-context.ts';
import { reloadLoss, writeShard } from './reload-loss.ts';
import { decideRestart, needsEligible } from './restart-lost-shards.ts';

export async function reinstateReplicas(context: Context): Promise<void> {
  const { observed, findings, tools, nowMs } = context;
  const losses = findLosses(observed, { history: tools.history, nowMs });
  const reinstated = losses.filter(
    (loss) => needsEligible(context, loss) && !findings.livingShards.has(loss.shard),
  );
  await eachBounded(reinstated, limits.requestsAtOnce, async (loss) => {
    const verdict = decideReinstatement(context, loss);
    if (verdict === 'now') return await reinstateShard(context, loss.shard);
    findings.lostShards.add(loss.shard);
    if (verdict === 'later') return requestRecheck(findings, loss.dueMs - nowMs);
    findings.heldShards.add(loss.shard);
    findings.heldEligible.add(loss.shard);
  });
  await removeEndedReplicas(context, losses);
}

/**
 * A leader can't see that the process of an unreachable host has ended, and would wait for it until its
 * next pod runs. A stale cache can remove a living replica, and the shard then depends on its last member.
 */
async function removeEndedReplicas(context: Context, losses: readonly Loss[]): Promise<void> {
  const { observed, findings, tools, nowMs } = context;
  const mayRun = (one: Member): boolean => {
    const state = memberState(one, observed, { history: tools.history, nowMs });
    if (state.kind !== 'vanished') return state.kind === 'present';
    const leftMs = state.sinceMs + limits.vanishedMs - nowMs;
    if (leftMs > 0) requestRecheck(findings, leftMs);
    return leftMs > 0;
  };
  await eachBounded([...observed.shards], limits.requestsAtOnce, async ([shard, seen]) => {
    const { lease, content } = seen;
    if (content?.eligible === undefined || losses.some((loss) => loss.shard === shard)) return;
    const running = content.eligible.filter(mayRun);
    if (running.length === content.eligible.length) return;
    const eligible = running.length === 0 ? undefined : running;
    await writeShard(context, lease, { ...content, eligible, revision: content.revision + 1 });
  });
}

/**
 * No data is given up, so a certain end needs no acceptance. But the process of a vanished pod can still
 * serve reads, because it needs no promises of eligible replicas.
 */
const decideReinstatement = (context: Context, loss: Loss): 'now' | 'later' | 'held' =>
  loss.cause === 'PodVanished' ? decideRestart(context, loss) : 'now';

async function reinstateShard(context: Context, shard: number): Promise<void> {
  requestRecheck(context.findings, limits.failoverSettledMs);
  const confirmed = await reloadLoss(context, shard);
  if (!confirmed?.loss.hasEligible) return;
  if (decideReinstatement(context, confirmed.loss) !== 'now') return;
  await writeShard(context, confirmed.lease, reinstateEligible(confirmed.content));
}
