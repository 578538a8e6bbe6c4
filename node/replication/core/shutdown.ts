/**
 * The shutdown of a replica (SIGTERM). A leader stops serving first. If it has the only copy and
 * the policy is `Reset`, it then records that the data ends with it: it frees the Lease as the next
 * generation. Under `Hold` the Lease stays as it is, and a person decides. It also stays if the copy is
 * on a volume, because the next start continues with it.
 *
 * The replica tries this until its grace period ends the process, unless it has no chance. If the
 * Lease is gone, there is nothing to release. If the API server refuses access several times in a
 * row, the node has lost its rights for good. Both happen when the whole cluster is deleted,
 * because Leases and access rights disappear before the pods. The operator creates a Lease again
 * that someone deleted by hand. The replica waits a short time for that, unless all other nodes
 * shut down too.
 *
 * A member of the in-sync set stays while other nodes are assigned a copy. A leader stays to hand
 * over, and a follower stays until it is removed. If all others are gone and nobody removes it, the
 * follower leads once more to hand over.
 */

import { unreachable } from '@r-db/proto/unreachable.ts';
import { emitEvent, type Intent, type State } from './core-state.ts';
import { startHandOver, successors } from './hand-over.ts';
import { nextGeneration } from './identity.ts';
import type { Input } from './inputs-and-effects.ts';
import { stepDown } from './leadership-changes.ts';
import { limits } from './limits.ts';
import { findRestarting, isReplicaExpected, mayHaveJoinedSet, mustStay } from './staying.ts';

export function beginShutdown(state: State): void {
  if (state.isShuttingDown) return;
  state.isShuttingDown = true;
  state.restarting = findRestarting(state);
  // Earlier failures must not delay the release. It has its own number of attempts.
  state.forbiddenAnswers = 0;
  state.missingLeases = 0;
  const { lastKnown: lease, confirmedBy, lost } = state.tracker;
  state.atShutdown = { lease, confirmedBy };
  // The Lease can have been created again, or can already name this replica.
  if (lost !== undefined || mayHaveJoinedSet(state)) state.recheckAtMs = state.nowMs;
  state.reads.succeeded();
  state.writes.succeeded();
  continueShutdown(state);
}

/**
 * Hands over the leadership, repeatedly if necessary, if a successor exists or will exist soon.
 * Otherwise it ends the leadership.
 */
export function continueShutdown(state: State): void {
  const { leadership, handOverTried, tracker } = state;
  if (!state.isShuttingDown || leadership === undefined || leadership.handOver !== undefined) {
    return;
  }
  // A hand-over with an unknown result can have been won, so wait until it is resolved.
  if (handOverTried && tracker.hasUnresolved) return;
  // The split ends soon, and the leader hands over after that.
  if (leadership.split !== undefined) return;
  const [to] = successors(state);
  if (to !== undefined && startHandOver(state, to)) {
    state.handOverTried = true;
  } else if (!isReplicaExpected(state)) {
    stepDown(state, leadership, 'Shutdown');
  }
}

export function proposeRelease(state: State): Intent | undefined {
  const lease = state.tracker.current;
  // A leader first hands over, or waits for a replica that can take over.
  if (lease === undefined || !state.isShuttingDown || state.leadership !== undefined) {
    return undefined;
  }
  // Another node is expected, and can get the data.
  if (keepsData(state) || isReplicaExpected(state)) return undefined;
  const onlyCopy = lease.inSync.length === 1 && lease.inSync[0] === state.options.self;
  if (!onlyCopy || lease.eligible !== undefined) return undefined;
  const generation = nextGeneration(lease.generation);
  const { epoch } = lease;
  return {
    base: lease,
    edit: { cause: 'Shutdown', epoch, generation, leader: undefined, inSync: [] },
  };
}

/**
 * Only uninterrupted refusals count. Any other answer, even a failure, shows that access can
 * return.
 */
export function countForbiddenAnswers(state: State, input: Input): void {
  switch (input.kind) {
    case 'refused':
      state.forbiddenAnswers = input.reason === 'Forbidden' ? state.forbiddenAnswers + 1 : 0;
      break;
    case 'read-failed':
      state.forbiddenAnswers = input.forbidden ? state.forbiddenAnswers + 1 : 0;
      break;
    case 'read':
    case 'store-reached':
    case 'won':
    case 'unresolved':
      state.forbiddenAnswers = 0;
      break;
    // No answers to requests of this shard.
    case 'observed':
    case 'deleted':
    case 'unreadable':
    case 'store-answers':
    case 'data-created':
    case 'data-refused':
    case 'load-failed':
    case 'data-dropped':
    case 'message':
    case 'peer':
    case 'leave':
    case 'promised':
    case 'promise-refused':
    case 'write':
    case 'stored':
    case 'disk':
    case 'copy-found':
    case 'writes-stopped':
    case 'cut':
    case 'cut-installed':
    case 'suspended':
    case 'hand-over':
    case 'child':
    case 'parent':
    case 'split-committed':
    case 'slots-given':
    case 'slots-received':
    case 'tick':
    case 'settings':
    case 'entries-needed':
    case 'policy':
    case 'shutdown':
      break;
    default:
      unreachable(input);
  }
}

/** Counts how many quorum reads in a row found no usable Lease. */
export function countMissingLeases(state: State): void {
  state.missingLeases = state.tracker.lost === undefined ? 0 : state.missingLeases + 1;
}

/** Whether no further request to the API server can help, whatever the answer. */
export function needsNoRequest(state: State): boolean {
  const { tracker, options, isShuttingDown, forbiddenAnswers } = state;
  if (!isShuttingDown) return false;
  if (forbiddenAnswers >= limits.forbiddenAnswersMax) return true;
  // The leader is handing over, or waits for the result.
  if (state.leadership !== undefined) return false;
  if (tracker.hasUnresolved) return false;
  const isMember = tracker.lastKnown?.inSync.includes(options.self) === true;
  return (keepsData(state) || !isMember) && !mustStay(state);
}

/** The Lease must still name the last copy, because a person or the next start decides about it. */
const keepsData = ({ totalLoss, options }: State): boolean =>
  totalLoss === 'Hold' || options.hasVolume === true;

/** Completes the shutdown when there is nothing left to write, and reports it once. */
export function finishShutdown(state: State): void {
  if (!state.isShuttingDown || state.stopped) return;
  const lease = state.tracker.lastKnown;
  if (state.forbiddenAnswers < limits.forbiddenAnswersMax) {
    if (state.leadership !== undefined || mustStay(state)) return;
  }
  if (state.leadership !== undefined) stepDown(state, state.leadership, 'Shutdown');
  state.stopped = true;
  if (state.stoppedReported) return;
  state.stoppedReported = true;
  const released =
    state.attempt?.cause === 'Shutdown' && lease?.generation === state.attempt.generation;
  if (released) emitEvent(state, { kind: 'released', generation: lease.generation });
  emitEvent(state, { kind: 'stopped' });
}
