/**
 * Reports each failover and each loss of data once, and removes the annotation
 * rdb.dev/accept-data-loss after its use.
 */

import { resourceTypes } from '@r-db/kubernetes/resources.ts';
import { recoveryCause } from '@r-db/proto/choose-copy.ts';
import { tryWrite } from '../apply-object.ts';
import { namesText, rangesText } from '../condition-format.ts';
import { annotationOf } from '../kubernetes-objects.ts';
import { limits } from '../limits.ts';
import { annotations } from '../object-names.ts';
import { stayingNodes } from '../observe-cluster.ts';
import { isReady } from '../plan/pod-health.ts';
import { belongsTo, type FailoverGroup, findFailovers } from '../plan/recent-failovers.ts';
import {
  currentGenerations,
  findUnreportedLosses,
  formatReportedGenerations,
  parseReportedGenerations,
  type ReportedGenerations,
} from '../plan/reported-generations.ts';
import { asCluster, asObject, type RDbCluster } from '../rdbcluster.ts';
import { type Context, requestRecheck } from '../reconcile-context.ts';

/**
 * Adds new losses to the findings and sends their Events. Returns the generations to save, or
 * undefined if there are no new ones.
 */
export async function reportDataLosses(context: Context): Promise<ReportedGenerations | undefined> {
  const { observed, cluster, tools, nowMs, findings } = context;
  const { reported, isSaved } = readReportedGenerations(context);
  const losses = findUnreportedLosses(observed, reported, { history: tools.history, nowMs });
  if (losses.shards.size === 0) return isSaved ? undefined : reported;
  if (losses.unsettledMs !== undefined) {
    requestRecheck(findings, losses.unsettledMs);
    if (losses.recovered.size === 0) return undefined;
    // These can't wait. The next failover replaces the cause in the Lease, and they would look lost.
    const generations = reported.generations.map(
      (old, shard) => losses.recovered.get(shard) ?? old,
    );
    return { ...reported, generations };
  }
  findings.failovers.push(...losses.failovers);
  for (const [shard, generation] of losses.shards) {
    if (losses.recovered.has(shard)) continue;
    tools.history.recordLoss(cluster.metadata.uid, { shard, generation });
  }
  const list = [...losses.shards].map(([shard, generation]) => `${shard}:${generation}`).join(',');
  for (const { node, cause, shards } of losses.failovers) {
    await tools.events.record(cluster, {
      reason: 'ShardsReset',
      type: 'Warning',
      message: `${shards} shards of ${node} lost every copy (${cause}) and restarted with empty data`,
      occasion: `${node} ${cause} ${list}`,
    });
  }
  return currentGenerations(observed, reported, nowMs);
}

/** A ConfigMap that was created again lacks the annotation. Without it, every old generation would look like a new loss. */
function readReportedGenerations({ observed, cluster, tools: { history } }: Context) {
  const { configMap, shardCount } = observed;
  const saved = configMap && annotationOf(configMap, annotations.reportedGenerations);
  if (saved !== undefined) history.recordReportedGenerations(cluster.metadata.uid, saved);
  const known = history.knownReportedGenerations(cluster.metadata.uid);
  return { reported: parseReportedGenerations(known, shardCount), isSaved: known === saved };
}

/**
 * Sends an Event for each new failover without loss, and adds it to the findings for the status. A
 * failover in the status has been reported. Waits until all shards of the failed node have joined
 * the failover.
 */
export async function reportFailovers(context: Context): Promise<void> {
  const { observed, cluster, tools, nowMs, findings } = context;
  const known = cluster.status?.lastFailovers ?? [];
  const oldest = known.length < limits.lastFailoversMax ? undefined : known.at(-1);
  for (const group of findFailovers(observed)) {
    const { failover } = group;
    if (oldest !== undefined && failover.lastTime <= oldest.lastTime) continue;
    const { node, cause, firstTime, lastTime } = failover;
    const isKnown = known.some((other) => belongsTo(failover, other));
    const fact = `${cluster.metadata.uid} failover ${node} ${cause} ${lastTime}`;
    const leftMs = isKnown
      ? 0
      : tools.history.firstNoticedMs(fact, nowMs) + limits.failoverSettledMs - nowMs;
    if (leftMs > 0) {
      requestRecheck(findings, leftMs);
      continue;
    }
    findings.failovers.push(failover);
    // Kubernetes deletes Events after a while, and would accept the same one again.
    if (isKnown || nowMs - Date.parse(lastTime) > limits.eventAgeMaxMs) continue;
    if (endsHibernation(context, group)) continue;
    await tools.events.record(cluster, {
      reason: 'Failover',
      type: 'Warning',
      message: failoverText(context, group),
      occasion: `${node} ${cause} ${firstTime}`,
    });
  }
}

/** True if the shards continue with the copies that they had during a hibernation. */
function endsHibernation({ observed, cluster, tools }: Context, group: FailoverGroup): boolean {
  if (group.failover.cause !== recoveryCause) return false;
  return group.shards.every((shard) => {
    const { generation = 0, recoverFrom } = observed.shards.get(shard)?.content ?? {};
    // The next generation begins when the copy is loaded.
    const stored = recoverFrom === undefined ? generation - 1 : generation;
    return stored === tools.history.hibernatedGeneration(cluster.metadata.uid, shard);
  });
}

function failoverText({ observed }: Context, { failover, shards }: FailoverGroup): string {
  if (failover.cause === recoveryCause) {
    return `Shards ${rangesText(shards)} had no running copy, and are loaded from volumes (${recoveryCause})`;
  }
  const heirs = new Map<string, number>();
  for (const shard of shards) {
    const leader = observed.shards.get(shard)?.content?.leader?.node;
    if (leader !== undefined) heirs.set(leader, (heirs.get(leader) ?? 0) + 1);
  }
  const { node, cause, detectionMilliseconds = 0, promotionMilliseconds = 0 } = failover;
  const to = [...heirs].sort().map(([leader, count]) => `${leader} (${count})`);
  const leaders =
    to.length === 0 ? 'They have no leader now' : `Their new leaders are ${namesText(to)}`;
  return (
    `${node} no longer leads shards ${rangesText(shards)} (${cause}). ${leaders}. ` +
    `Detection took ${detectionMilliseconds} ms at most, promotion ${promotionMilliseconds} ms`
  );
}

/** Call this only after the status contains the losses. */
export async function saveReportedGenerations(
  context: Context,
  reported: ReportedGenerations,
): Promise<void> {
  const { configMap } = context.observed;
  if (configMap === undefined) return;
  const changed = {
    ...configMap,
    metadata: {
      ...configMap.metadata,
      annotations: {
        ...configMap.metadata.annotations,
        [annotations.reportedGenerations]: formatReportedGenerations(reported),
      },
    },
  };
  await tryWrite(context, changed, () =>
    context.tools.api.replace(resourceTypes.ConfigMap, changed),
  );
}

/**
 * Removes rdb.dev/accept-data-loss after its use, so that it does not accept a later loss. Shards whose
 * loss still needs it stay in the annotation.
 */
export async function removeFulfilledAcceptance(context: Context): Promise<RDbCluster> {
  const { cluster, tools, findings } = context;
  const { [annotations.acceptDataLoss]: word = '', ...others } = cluster.metadata.annotations ?? {};
  const open = shardsToAccept(context);
  const message = describeFulfilment(context, open);
  if (message === undefined) return cluster;
  await tools.events.record(cluster, {
    reason: 'DataLossAccepted',
    type: 'Normal',
    message,
    occasion: `${word} ${cluster.metadata.generation} ${cluster.metadata.resourceVersion}`,
  });
  const left = open.length === 0 ? {} : { [annotations.acceptDataLoss]: rangesText(open) };
  const changed = {
    ...cluster,
    metadata: { ...cluster.metadata, annotations: { ...others, ...left } },
  };
  const written = await tryWrite(context, changed, () =>
    tools.api.replace(resourceTypes.RDbCluster, asObject(changed)),
  );
  return written === undefined || findings.forbidden.length > 0 ? cluster : asCluster(written);
}

/** Returns undefined while the whole acceptance is needed. `open`: the shards that still need it. */
function describeFulfilment(context: Context, open: readonly number[]): string | undefined {
  const { shards, writers, templateHash } = context.acceptance;
  if (templateHash !== undefined) {
    if (!isReplaced(context)) return undefined;
    return `The loss of data was accepted, and every node has template ${templateHash} now`;
  }
  if (writers.size > 0) {
    const leases = [...context.observed.shards.values()];
    if (leases.some(({ content }) => content?.recoverFrom !== undefined)) return undefined;
    return `The loss of the last writes of ${namesText([...writers])} was accepted, and no shard waits for a stored copy now`;
  }
  const used = [...shards].filter((shard) => !open.includes(shard));
  if (used.length === 0) return undefined;
  return `The loss of shards ${rangesText(used)} was accepted, and none of them waits for a person now`;
}

/**
 * Returns the accepted shards whose loss still needs the acceptance. If a Lease names the stored copy that
 * continues, the person has accepted that copy, and not its loss.
 */
function shardsToAccept({ acceptance, findings, observed }: Context): readonly number[] {
  const { lostShards, chosenCopies } = findings;
  const accepted = [...acceptance.shards];
  const open = accepted.filter((shard) => lostShards.has(shard) && !chosenCopies.has(shard));
  // The operator may not have noticed the loss of the other shards yet.
  const isUsed = open.length === 0 || accepted.some((shard) => chosenCopies.has(shard));
  // Without a Lease, nobody knows yet whether a shard is lost. That can last, so it keeps no other shard.
  return accepted.filter((shard) => !isUsed || open.includes(shard) || !observed.shards.has(shard));
}

/** True if every node has the accepted template. */
function isReplaced({ acceptance, findings, observed }: Context): boolean {
  return (
    acceptance.templateHash === findings.template?.hash &&
    findings.isComplete &&
    findings.replacement.kind === 'done' &&
    findings.lostShards.size === 0 &&
    stayingNodes(observed).every(({ pod }) => isReady(pod))
  );
}
