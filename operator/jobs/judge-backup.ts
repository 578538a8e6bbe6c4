/** Builds the status of an RDbBackup from its Jobs. Pure. */
import { type NewCondition, timeText, updateConditions } from '../condition-format.ts';
import { limits } from '../limits.ts';
import { backupCondition } from './backup-reasons.ts';
import { type JobState, reasonIn } from './job-state.ts';
import type { BackupFailure, BackupSuccess, RDbBackup, RDbBackupStatus } from './rdbbackup.ts';
import { nextScheduledTime } from './schedule.ts';

/** The results of earlier Jobs, which stay in the status when the Jobs are deleted. */
export type BackupResults = Pick<RDbBackupStatus, 'lastSuccess' | 'lastFailure'>;

export function readResults(before: BackupResults, jobs: readonly JobState[]): BackupResults {
  const newest = (kind: JobState['kind']): JobState | undefined =>
    jobs
      .filter((job) => job.kind === kind)
      .toSorted((left, right) => right.endedMs - left.endedMs)[0];
  const complete = newest('complete');
  const failed = newest('failed');
  const success = complete && successOf(complete);
  const failure = failed && failureOf(failed);
  // The pod can be gone, and its result is only in the status.
  const keepsSuccess =
    success === undefined ||
    (before.lastSuccess !== undefined &&
      (success.time < before.lastSuccess.time ||
        (success.time === before.lastSuccess.time && success.backup === undefined)));
  const keepsFailure =
    failure === undefined ||
    (before.lastFailure !== undefined && failure.time <= before.lastFailure.time);
  const lastSuccess = keepsSuccess ? before.lastSuccess : success;
  const lastFailure = keepsFailure ? before.lastFailure : failure;
  return { ...(lastSuccess && { lastSuccess }), ...(lastFailure && { lastFailure }) };
}

function successOf({ beganMs, endedMs, output }: JobState): BackupSuccess {
  const { backup, bytes } = parseResult(output);
  return {
    time: timeText(endedMs),
    seconds: Math.round((endedMs - beganMs) / 1000),
    ...(backup === undefined ? {} : { backup }),
    ...(bytes === undefined ? {} : { size: sizeText(bytes) }),
  };
}

/** The Job can run any image, so this trusts no type. */
function parseResult(output = ''): { readonly backup?: string; readonly bytes?: number } {
  try {
    const { backup, bytes } = JSON.parse(output) as Readonly<Record<string, unknown>>;
    return {
      ...(typeof backup === 'string' && { backup }),
      ...(typeof bytes === 'number' && Number.isSafeInteger(bytes) && { bytes }),
    };
  } catch {
    // An older program writes no result.
    return {};
  }
}

/** A quantity with at most three digits, rounded up. */
export function sizeText(bytes: number): string {
  const units = ['', 'Ki', 'Mi', 'Gi', 'Ti'];
  let power = 0;
  while (bytes > 999 * 1024 ** power && power < units.length - 1) power++;
  return `${Math.ceil(bytes / 1024 ** power)}${units[power]}`;
}

function failureOf({ endedMs, output, message }: JobState): BackupFailure {
  return { time: timeText(endedMs), reason: reasonIn(output) ?? message };
}

/**
 * Returns when the next backup is due, in milliseconds since 1970. Undefined: never. `problem`: the schedule
 * is invalid.
 */
export function nextBackup(
  { spec, metadata }: RDbBackup,
  lastStartMs: number | undefined,
): { readonly dueMs?: number; readonly problem?: string } {
  const createdMs = Date.parse(metadata.creationTimestamp);
  if (spec.schedule === undefined) return lastStartMs === undefined ? { dueMs: createdMs } : {};
  const next = nextScheduledTime(spec.schedule, lastStartMs ?? createdMs);
  return 'ms' in next ? { dueMs: next.ms } : next;
}

/**
 * Returns the time by which there should be another good backup, in milliseconds since 1970. A later backup
 * causes an alert.
 */
export function backupDeadline(
  backup: RDbBackup,
  { lastSuccess }: BackupResults,
): number | undefined {
  if (backup.spec.schedule === undefined || backup.spec.suspend) return undefined;
  const tookMs = (lastSuccess?.seconds ?? 0) * 1000;
  const lastStartMs = lastSuccess && Date.parse(lastSuccess.time) - tookMs + limits.backupEarlyMs;
  const { dueMs } = nextBackup(backup, lastStartMs);
  return dueMs && dueMs + Math.max(limits.backupLateMs, 2 * tookMs);
}

export function judgeLastBackup({ lastSuccess, lastFailure }: BackupResults): NewCondition {
  if (lastFailure !== undefined && lastFailure.time > (lastSuccess?.time ?? '')) {
    const others = lastSuccess
      ? `The last good one is of ${lastSuccess.time}`
      : 'There is no other';
    const text = `The backup of ${lastFailure.time} failed: ${lastFailure.reason}. ${others}`;
    return backupCondition('BackedUp', 'BackupFailed', text);
  }
  if (lastSuccess === undefined) return backupCondition('BackedUp', 'NoBackupYet');
  const { time, backup = 'The last backup' } = lastSuccess;
  return backupCondition('BackedUp', 'BackupComplete', `${backup} was complete at ${time}`);
}

export interface JudgedBackup extends Omit<RDbBackupStatus, 'conditions' | 'observedGeneration'> {
  readonly running: NewCondition;
}

export function buildBackupStatus(
  { metadata, status }: RDbBackup,
  { running, ...judged }: JudgedBackup,
  nowMs: number,
): RDbBackupStatus {
  const conditions = [judgeLastBackup(judged), running];
  const { generation } = metadata;
  return {
    observedGeneration: generation,
    ...judged,
    conditions: updateConditions(status?.conditions ?? [], conditions, { generation, nowMs }),
  };
}
