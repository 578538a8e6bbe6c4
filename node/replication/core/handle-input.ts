/**
 * How each input changes the state of a core. Most inputs have their handler in the file of their
 * concern.
 */

import { unreachable } from '@r-db/proto/unreachable.ts';
import { assert } from './assert.ts';
import { emitEvent, type State } from './core-state.ts';
import { handleDiskChange, handleStored } from './failing-disk.ts';
import {
  handleCutInstalled,
  handleMessage,
  noteEpochOfReplica,
  retryEarlyMessage,
} from './follow-leader.ts';
import { unknownFreshness } from './freshness.ts';
import { handleReadFailureOfHandOver, requestHandOver } from './hand-over.ts';
import { nodeOf } from './identity.ts';
import type { Input } from './inputs-and-effects.ts';
import { limits } from './limits.ts';
import { receiveSlots } from './planned-shard.ts';
import { start } from './position.ts';
import { discardPromises, recordPromise } from './promises.ts';
import { appendBatch } from './replicate.ts';
import { beginShutdown, countForbiddenAnswers, countMissingLeases } from './shutdown.ts';
import { notBegun, queueCut } from './snapshot-sender.ts';
import { applyCommittedSplit } from './split.ts';
import { reportRecordedLoss } from './total-loss.ts';

/** Changes the state as this input requires. `applyRules` then derives what follows. */
export function handleInput(state: State, input: Input): void {
  switch (input.kind) {
    // These inputs are very frequent. Their handlers set `needsAllRules` themselves if they changed
    // more than the log.
    case 'message':
      handleMessage(state, input);
      break;
    case 'write':
      appendBatch(state, input);
      break;
    case 'promised':
      recordPromise(state, input);
      break;
    case 'promise-refused':
      noteEpochOfReplica(state, input.by, input.epoch);
      break;
    case 'tick':
      break;
    case 'stored':
      handleStored(state);
      break;
    default:
      state.needsAllRules = true;
      handleRareInput(state, input);
  }
}

type RareInput = Exclude<
  Input,
  { kind: 'message' | 'write' | 'promised' | 'promise-refused' | 'tick' | 'stored' }
>;

function handleRareInput(state: State, input: RareInput): void {
  const { tracker, reads, writes, nowMs } = state;
  countForbiddenAnswers(state, input);
  switch (input.kind) {
    case 'observed':
      tracker.observed(input.lease);
      retryEarlyMessage(state);
      break;
    case 'deleted':
      tracker.deleted(input.uid);
      break;
    case 'unreadable':
      tracker.ignore(input.message);
      break;
    case 'read':
      if (tracker.readAnswered(input.request, input.lease)) reads.succeeded();
      else reads.failed(nowMs);
      countMissingLeases(state);
      break;
    case 'store-reached':
      tracker.storeReached(input.request);
      reads.succeeded();
      break;
    case 'read-failed':
      tracker.readFailed(input.request);
      handleReadFailureOfHandOver(state, input);
      reads.failed(nowMs);
      emitEvent(state, { kind: 'store-trouble', message: input.message });
      break;
    case 'won':
      reportRecordedLoss(state);
      tracker.won(input.request, input.lease);
      writes.succeeded();
      break;
    case 'refused':
      tracker.refused(input.request, input.reason === 'NotFound');
      writes.failed(nowMs);
      emitEvent(state, { kind: 'store-trouble', message: `${input.reason}: ${input.message}` });
      break;
    case 'unresolved':
      tracker.unresolved(input.request);
      writes.failed(nowMs);
      if (input.isConflict !== true) {
        emitEvent(state, { kind: 'store-trouble', message: input.message });
      }
      break;
    case 'store-answers':
      reads.succeeded();
      writes.succeeded();
      break;
    case 'suspended':
      discardPromises(state);
      break;
    case 'peer':
      updatePeer(state, input);
      break;
    case 'leave':
      state.leaving.set(input.incarnation, input.returns === true);
      break;
    case 'cut':
      queueCut(state, input);
      break;
    case 'cut-installed':
      handleCutInstalled(state, input.outcome);
      break;
    case 'hand-over':
      requestHandOver(state, input);
      break;
    case 'writes-stopped':
      assert(state.unansweredStops > 0, 'the core did not request a stop of writes');
      state.unansweredStops--;
      break;
    case 'data-created':
      handleDataCreated(state, input);
      break;
    case 'data-refused':
      state.data = { kind: 'absent' };
      writes.failed(nowMs);
      emitEvent(state, { kind: 'data-refused', message: input.message });
      break;
    case 'load-failed':
      state.data = { kind: 'absent' };
      state.hasLoadFailed = true;
      emitEvent(state, { kind: 'load-failed', message: input.message });
      break;
    case 'data-dropped':
      state.data = { kind: 'absent' };
      break;
    case 'child':
      state.child = input.child;
      break;
    case 'parent':
      state.parent = input.parent;
      break;
    case 'split-committed':
      applyCommittedSplit(state, input.split);
      break;
    case 'slots-given':
      state.splits = [...state.splits, input.split];
      break;
    case 'slots-received':
      receiveSlots(state, input);
      break;
    case 'disk':
      handleDiskChange(state, input.isFailing);
      break;
    case 'copy-found':
      state.storedCopy = input.names;
      break;
    case 'settings':
      applySettings(state, input);
      break;
    case 'entries-needed':
      state.needsEntries = input.isNeeded;
      break;
    case 'policy':
      state.totalLoss = input.totalLoss;
      break;
    case 'shutdown':
      beginShutdown(state);
      break;
    default:
      unreachable(input);
  }
}

function handleDataCreated(state: State, input: Extract<Input, { kind: 'data-created' }>): void {
  assert(state.following === undefined, 'a new copy is created only in another epoch');
  const { isLoaded = false, log } = input;
  state.log.reset(log?.applied ?? start);
  state.log.merge(log?.pending ?? []);
  // Parts of an earlier snapshot can contain later entries. The next message of the leader limits them.
  state.snapshotAsOf = log === undefined ? 0 : Number.POSITIVE_INFINITY;
  state.freshness = unknownFreshness();
  state.complete = true;
  // The volume now holds the new copy.
  if (!isLoaded && log === undefined) state.storedCopy = [];
  if (state.data.kind !== 'creating') return;
  const { generation } = state.data;
  state.data = { kind: 'present', generation, used: log !== undefined, isLoaded };
}

/**
 * Records the newest incarnation of a node. A restart or a refused connection proves that the
 * previous incarnation has ended.
 */
function updatePeer(state: State, { incarnation, state: now }: Extract<Input, { kind: 'peer' }>) {
  const { peers, leadership, nowMs } = state;
  peers.set(nodeOf(incarnation), { incarnation, state: now });
  // A peer that still wants to leave repeats its request on each new connection.
  if (now === 'up') state.leaving.delete(incarnation);
  const progress = leadership?.progress.get(incarnation);
  if (progress === undefined) return;
  // Parts of the snapshot can be lost with the old connection, so it starts again. Nothing of it is
  // kept for a replica that is away.
  if (progress.snapshot !== undefined) progress.snapshot = notBegun;
  // The request to drop the copy can be lost, too.
  progress.isReleased = false;
  if (now !== 'up') return;
  progress.resendAtMs = nowMs;
  progress.resends = 0;
}

function applySettings(state: State, input: Extract<Input, { kind: 'settings' }>): void {
  const { nowMs, promiseMs } = state;
  if (input.promiseMs < promiseMs) {
    state.previousPromise = { promiseMs, untilMs: nowMs + promiseMs * limits.silencePromises };
  }
  state.promiseMs = input.promiseMs;
  state.minInSync = input.minInSync;
}
