/** Reads the state of a Job, and what the program in its pod has reported. */
import type { V1JobStatus } from '@kubernetes/client-node';
import { controllerOf, type KubernetesObject, type Pod } from '../kubernetes-objects.ts';
import { jobContainer } from '../object-names.ts';
import { isTerminating } from '../plan/pod-health.ts';

export interface JobState {
  readonly job: KubernetesObject;
  readonly kind: 'running' | 'complete' | 'failed';
  /** When the Job began and ended, in milliseconds since 1970. */
  readonly beganMs: number;
  readonly endedMs: number;
  /** What the program has written: its result, or the end of its log if it has failed. */
  readonly output: string | undefined;
  /** Why Kubernetes has ended the Job. */
  readonly message: string;
  /** The newest pod. */
  readonly pod: Pod | undefined;
}

/** Kubernetes adds `Complete` or `Failed` only when all pods have ended, and a pod on a lost host never does. */
const outcomes = new Map<string | undefined, JobState['kind']>([
  ['SuccessCriteriaMet', 'complete'],
  ['Complete', 'complete'],
  ['FailureTarget', 'failed'],
  ['Failed', 'failed'],
]);

/** `pods`: those of all Jobs of the cluster. With `nowMs`, a deleted pod counts as running until its grace period ends. */
export function readJobState(
  job: KubernetesObject,
  pods: readonly KubernetesObject[],
  nowMs = Number.POSITIVE_INFINITY,
): JobState {
  const { conditions = [], startTime, completionTime } = (job.status ?? {}) as unknown as Texts;
  const ended = conditions.find(({ type, status }) => status === 'True' && outcomes.has(type));
  const own = pods.filter((pod) => controllerOf(pod)?.uid === job.metadata.uid) as readonly Pod[];
  const pod = own.toSorted((left, right) => createdMs(right) - createdMs(left))[0];
  const isDeleted = pod === undefined || isTerminating(pod);
  const hasGrace = nowMs < Date.parse(pod?.metadata.deletionTimestamp ?? '');
  // The cache of pods can lag behind that of Jobs, and the result is in the pod.
  const isPodLate = pod?.status?.phase === 'Running' && (!isDeleted || hasGrace);
  const kind = isPodLate ? 'running' : (outcomes.get(ended?.type) ?? 'running');
  const isEnded = kind !== 'running';
  const hasLostPod = isDeleted && ended?.reason === 'BackoffLimitExceeded';
  return {
    job,
    kind,
    beganMs: startTime === undefined ? createdMs(job) : Date.parse(startTime),
    endedMs: isEnded ? Date.parse(ended?.lastTransitionTime ?? completionTime ?? '') : Number.NaN,
    output: isEnded ? outputOf(pod) : undefined,
    message: hasLostPod ? 'its pod was deleted or evicted' : (ended?.message ?? ''),
    pod,
  };
}

/** True if the Job exists and has not ended. */
export const isRunning = (job: KubernetesObject | undefined): boolean =>
  job !== undefined && readJobState(job, []).kind === 'running';

/** Returns the name of the Job of a pod. After `--cascade=orphan`, the pod continues, and only its label has the name. */
export function jobNameOf(pod: Pod): string | undefined {
  const owner = controllerOf(pod);
  if (owner === undefined) return pod.metadata.labels?.['batch.kubernetes.io/job-name'];
  return owner.kind === 'Job' ? owner.name : undefined;
}

/** Times are texts here, because the objects are plain JSON. */
interface Texts {
  readonly startTime?: string;
  readonly completionTime?: string;
  readonly conditions?: readonly {
    readonly type: NonNullable<V1JobStatus['conditions']>[number]['type'];
    readonly status: string;
    readonly reason?: string;
    readonly message?: string;
    readonly lastTransitionTime?: string;
  }[];
}

export function createdMs({ metadata }: KubernetesObject): number {
  return Date.parse(metadata.creationTimestamp ?? '');
}

const signalExitCodeBase = 128;

function outputOf(pod: Pod | undefined): string | undefined {
  const container = pod?.status?.containerStatuses?.find(({ name }) => name === jobContainer);
  const { reason, message, exitCode = 0 } = container?.state?.terminated ?? {};
  // Then the program had no time to log the reason.
  if (reason === 'OOMKilled') return 'its pod needs more memory (OOMKilled)';
  // An error in the log takes precedence over this line, but a line of progress doesn't.
  const signalLine = `a signal has ended its program (exit code ${exitCode})`;
  return exitCode > signalExitCodeBase ? `${message ?? ''}\n${signalLine}` : message?.trim();
}

/**
 * Returns the reason of a failure from the end of a log: the error of the program without its name, the
 * error of a crash, or else the last line. Hints for people at a terminal can follow an error.
 */
export function reasonIn(output: string | undefined): string | undefined {
  const lines = (output ?? '').trimEnd().split('\n');
  const isCrash = lines.at(-1)?.startsWith('Node.js v') === true;
  const error = lines.findLast((line) => programName.test(line));
  const crash = isCrash ? lines.find((line) => /^\w*Error\b.*: /.test(line)) : undefined;
  const line = error ?? crash ?? lines.at(-1);
  return line?.replace(programName, '').trim() || undefined;
}

const programName = /^rdb( backup| import)?: /;
