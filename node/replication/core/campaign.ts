/**
 * How a replica becomes the leader of a shard without one. A member of the in-sync set campaigns
 * (rule: campaign-outside-set). The first node of the assignment takes a free Lease
 * (rule: free-lease-with-old-copy).
 */

import {
  assignmentRank,
  type CampaignPlan,
  type Intent,
  isBroken,
  minInSync,
  promiseMs,
  type State,
} from './core-state.ts';
import { nextEpoch, nodeOf } from './identity.ts';
import { type CurrentLease, isFree } from './lease.ts';
import { limits } from './limits.ts';
import { hasProcessEnded, mayBeRunning } from './membership.ts';
import { campaignDelayMs } from './processor-stalls.ts';
import { isReplicaExpected } from './staying.ts';

/**
 * Takes a free Lease for the first node of the assignment, which is then the whole in-sync set. If
 * that node doesn't come, for example because its pod can't start, the next one takes the Lease
 * some time later. No quorum read comes first, because there is no data to lose and no promise to
 * keep. On an old version, the compare-and-set fails.
 */
export function proposeFreeLease(state: State): Intent | undefined {
  const lease = state.tracker.current;
  if (lease === undefined || freeDueMs(state) > state.nowMs) return undefined;
  const { self } = state.options;
  const { generation } = lease;
  const epoch = nextEpoch(lease.epoch);
  return {
    base: lease,
    edit: { cause: 'Free', epoch, generation, leader: self, inSync: [self] },
    data: generation,
  };
}

/**
 * When this replica can take the Lease if it stays free; Infinity if it can't. A node that is not
 * the first takes it only while enough assigned nodes are connected to accept writes. Otherwise its
 * leadership would serve nobody.
 */
export function freeDueMs(state: State): number {
  const { tracker, isShuttingDown, freeSince } = state;
  const lease = tracker.current;
  if (lease === undefined || isShuttingDown || !isFree(lease)) return Number.POSITIVE_INFINITY;
  const place = assignmentRank(state, lease);
  if (place === 0) return Number.NEGATIVE_INFINITY;
  const self = nodeOf(state.options.self);
  const there = lease.assignment.filter(
    (node) => node === self || state.peers.get(node)?.state === 'up',
  );
  if (place < 0 || there.length < minInSync(state)) return Number.POSITIVE_INFINITY;
  return (freeSince?.sinceMs ?? state.nowMs) + place * limits.freeWaitMs;
}

/**
 * A member of the in-sync set takes over when two conditions hold. Every promise that it gave to
 * any replica has run out. And the API server has answered a quorum read; if that was a read of
 * this Lease, it showed no change. During an outage the member continues to give promises.
 *
 * The read is sent shortly before the campaign is due. It counts unless this replica gives another
 * promise in the meantime. All campaigns of a node can share one read. The edit removes the old
 * leader from the set.
 *
 * A leader that is named but has not sent anything yet first gets the time of one promise. The
 * available members campaign one after the other, by their rank. If they had to wait for the API
 * server, the intervals are longer, because it is slow after its return.
 */
export function proposeCampaign(state: State): Intent | undefined {
  const lease = state.tracker.current;
  planCampaign(state);
  if (lease === undefined || campaignReadDueMs(state) > state.nowMs) {
    state.campaignRead = undefined;
    return undefined;
  }
  state.campaignRead ??= { since: state.tracker.lastRequest, answeredMs: undefined };
  const read = state.campaignRead;
  if (!isCampaignAwaitingStore(state)) read.answeredMs ??= state.nowMs;
  const dueMs = campaignDueMs(state);
  if (campaignStartMs(state) > state.nowMs) return undefined;
  // This edit removes the old leader, whose volume has all committed entries (rule: shrink-unstored).
  if (state.unstored > 0 && !isBroken(state, 'shrink-unstored')) return undefined;
  const { self } = state.options;
  const { generation, leader } = lease;
  const rest = lease.inSync.filter((member) => member === self || member !== leader);
  const inSync = rest.includes(self) ? rest : [...rest, self];
  const epoch = nextEpoch(lease.epoch);
  return {
    base: lease,
    edit: { cause: 'Campaign', epoch, generation, leader: self, inSync },
    data: generation,
    confirmedAfter: read.since,
    // A replica that never gave a promise has waited for nothing.
    ...(Number.isFinite(dueMs) ? { dueMs } : {}),
  };
}

/** Whether the campaign only waits for an answer of the API server. */
export const isCampaignAwaitingStore = ({ campaignRead, tracker }: State): boolean =>
  campaignRead !== undefined && tracker.confirmedBy <= campaignRead.since;

/** When the next step of a campaign is due, if only promises change; Infinity if there is none. */
export const campaignStepMs = (state: State): number =>
  state.campaignRead === undefined ? campaignReadDueMs(state) : campaignStartMs(state);

/** When this replica can campaign, if only promises change; Infinity if it can't. */
function campaignDueMs(state: State): number {
  const { campaignPlan: plan, promisesGivenUntilMs } = state;
  if (plan === undefined) return Number.POSITIVE_INFINITY;
  if (isBroken(state, 'campaign-unexpired')) return plan.notBeforeMs + plan.waitMs;
  const delayMs = plan.mayLeaderLive ? campaignDelayMs(state) : 0;
  return Math.max(promisesGivenUntilMs, plan.notBeforeMs) + plan.waitMs + delayMs;
}

/**
 * If the API server answered only after the due time, it answered the other members then, too. So
 * they campaign one after the other from that time.
 */
function campaignStartMs(state: State): number {
  const { campaignPlan: plan, campaignRead } = state;
  const answeredMs = campaignRead?.answeredMs;
  const dueMs = campaignDueMs(state);
  if (plan === undefined || answeredMs === undefined || answeredMs <= dueMs) return dueMs;
  return answeredMs + plan.lateWaitMs;
}

/** When this replica starts to ask whether the API server answers. */
const campaignReadDueMs = (state: State): number =>
  campaignDueMs(state) - promiseMs(state) * limits.askAheadPromises;

/**
 * Computes everything that `campaignStepMs` needs except the promises, which can arrive at any
 * time.
 */
export function planCampaign(state: State): void {
  state.campaignPlan = computeCampaignPlan(state);
}

function computeCampaignPlan(state: State): CampaignPlan | undefined {
  const lease = state.tracker.current;
  const { options, leadership, data, epochSinceMs, highestMessageEpoch } = state;
  const { self } = options;
  const may =
    lease !== undefined &&
    leadership === undefined &&
    (lease.inSync.includes(self) || isBroken(state, 'campaign-outside-set')) &&
    data.kind === 'present' &&
    data.generation === lease.generation &&
    state.complete &&
    lease.epoch >= highestMessageEpoch;
  if (!may) return undefined;
  const sinceMs = epochSinceMs?.sinceMs ?? state.nowMs;
  const lengthMs = promiseMs(state);
  if (state.isShuttingDown) {
    // This replica campaigns only to preserve the copy. Members that stay have priority.
    return isReplicaExpected(state)
      ? { notBeforeMs: sinceMs + lengthMs, waitMs: lengthMs, lateWaitMs: 0, mayLeaderLive: false }
      : undefined;
  }
  if (lease.leader === undefined || lease.leader === self) {
    return {
      notBeforeMs: Number.NEGATIVE_INFINITY,
      waitMs: 0,
      lateWaitMs: 0,
      mayLeaderLive: false,
    };
  }
  const place = campaignRank(state, lease);
  const lateWaitMs = lengthMs * limits.lateRankPromises;
  const waitMs = lengthMs * limits.rankPromises + (options.shards ?? 0) * limits.rankShardMs;
  return {
    notBeforeMs: sinceMs + lengthMs,
    waitMs: place * Math.min(waitMs, lateWaitMs),
    lateWaitMs: place * lateWaitMs,
    mayLeaderLive: !hasProcessEnded(state, lease.leader),
  };
}

/**
 * How many members of the set come first, in the order of the assignment. Members that are gone
 * don't count.
 */
function campaignRank(state: State, lease: CurrentLease): number {
  const { self } = state.options;
  const nodes = new Set(
    lease.inSync
      .filter(
        (member) => member === self || (member !== lease.leader && mayBeRunning(state, member)),
      )
      .map(nodeOf),
  );
  const order = lease.assignment.filter((node) => nodes.has(node));
  const place = order.indexOf(nodeOf(self));
  return place < 0 ? order.length : place;
}
