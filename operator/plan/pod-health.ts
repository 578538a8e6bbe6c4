/** Describes the health of a pod, from its status. */
import { namesText } from '../condition-format.ts';
import type { ContainerStatus, Pod } from '../kubernetes-objects.ts';
import { limits } from '../limits.ts';
import { nodeContainer } from '../object-names.ts';

/** Reasons of waiting containers that don't disappear without help. */
const failingReasons = new Set([
  'CreateContainerConfigError',
  'CreateContainerError',
  'ErrImageNeverPull',
  'ErrImagePull',
  'ImageInspectError',
  'ImagePullBackOff',
  'InvalidImageName',
  'RunContainerError',
]);

/** The API server writes this name into pods that have none. */
const defaultScheduler = 'default-scheduler';

export function isReady(pod: Pod | undefined): boolean {
  return pod !== undefined && !isTerminating(pod) && passesProbe(pod);
}

/** True if the pod may run, but isn't ready, and doesn't end. */
export function isStarting(pod: Pod | undefined): boolean {
  return mayRun(pod) && !isTerminating(pod) && !passesProbe(pod);
}

/** Unlike `isReady`, this is also true in the first seconds after the deletion of a healthy pod. */
export function passesProbe(pod: Pod | undefined): boolean {
  return pod !== undefined && conditionOf(pod, 'Ready')?.status === 'True';
}

/**
 * True if containers of the pod may run. A pod is Pending until its first container has started.
 */
export function mayRun(pod: Pod | undefined): pod is Pod {
  return pod !== undefined && pod.status?.phase !== undefined && pod.status.phase !== 'Pending';
}

/** Unlike `mayRun`, this is false if the kubelet reports that the node doesn't run, as between two crashes. */
export function mayRunNode(pod: Pod | undefined): pod is Pod {
  const container = pod?.status?.containerStatuses?.find(({ name }) => name === nodeContainer);
  return mayRun(pod) && container?.state?.waiting === undefined;
}

/**
 * True if the kubelet can't start the container of the node, for example without its image. The phase
 * Pending doesn't prove that: it lags behind each start, and a sidecar can cause it.
 */
export function cannotStartNode({ status }: Pod): boolean {
  const container = status?.containerStatuses?.find(({ name }) => name === nodeContainer);
  return failingReasons.has(container?.state?.waiting?.reason ?? '');
}

/** True if the process of the node has ended in this pod, and no later one is ready. An ending node is never ready, so it doesn't count. */
export function isNodeCrashing(pod: Pod): boolean {
  const container = pod.status?.containerStatuses?.find(({ name }) => name === nodeContainer);
  return (container?.restartCount ?? 0) > 0 && !passesProbe(pod) && !isTerminating(pod);
}

/**
 * True if the process that has written its node Lease at this time has crashed, and the kubelet delays the next one.
 * The report can be old, but a later process would have written a later time. The kubelet only reports whole seconds.
 */
export function hasCrashedAfter(pod: Pod | undefined, renewTimeMs: number): boolean {
  const container = pod?.status?.containerStatuses?.find(({ name }) => name === nodeContainer);
  if (container?.state?.waiting?.reason !== 'CrashLoopBackOff') return false;
  return renewTimeMs < Date.parse(container.lastState?.terminated?.finishedAt ?? '') + 1_000;
}

/** Returns a text that changes when the kubelet reports a crash or a restart of the node. Undefined: there was none. */
export function identifyLastRestart(pod: Pod | undefined): string | undefined {
  const container = pod?.status?.containerStatuses?.find(({ name }) => name === nodeContainer);
  const exit = container?.lastState?.terminated;
  return exit && `${container.restartCount} ${Date.parse(exit.finishedAt ?? '')}`;
}

/** Returns when the running container of the node has started, or undefined if it doesn't run. */
export function runningSinceMs({ status }: Pod): number | undefined {
  const container = status?.containerStatuses?.find(({ name }) => name === nodeContainer);
  return Date.parse(String(container?.state?.running?.['startedAt'])) || undefined;
}

/** Describes the restarts of the node in this pod, unless they are rare enough to be accidents. */
export function describeCrashes({ status }: Pod): string | undefined {
  const container = status?.containerStatuses?.find(({ name }) => name === nodeContainer);
  if (container === undefined || (container.restartCount ?? 0) < limits.podRestartsMin) {
    return undefined;
  }
  return `${container.restartCount} restarts${describeLastExit(container)}`;
}

export function mountsSecret(pod: Pod, secretName: string): boolean {
  const { volumes = [] } = (pod.spec ?? {}) as {
    readonly volumes?: readonly { readonly secret?: { readonly secretName?: string } }[];
  };
  return volumes.some(({ secret }) => secret?.secretName === secretName);
}

export function isTerminating(pod: Pod): boolean {
  return pod.metadata.deletionTimestamp !== undefined;
}

/**
 * True if the control plane has overruled the last report of the kubelet, as it does for a lost host.
 * It only changes the condition Ready. A readiness gate can cause the same difference.
 */
export function isMarkedUnready(pod: Pod): boolean {
  const hasGates = pod.spec?.['readinessGates'] !== undefined;
  return !hasGates && !passesProbe(pod) && conditionOf(pod, 'ContainersReady')?.status === 'True';
}

/** Why a node is not ready, and the matching reason of the condition Degraded. */
export interface NodeFault {
  readonly reason: 'PodsNotCreated' | 'HostsLost' | 'NodesUnhealthy';
  readonly text: string;
}

export interface PodFault {
  /** Describes the fault. Undefined while the pod is healthy or may still start. */
  readonly text?: string;
  /**
   * Set if Events may explain the fault. `early`: without such an Event, the pod may only be slow
   * and has no fault yet. `late`: it has a fault, even without an Event.
   */
  readonly uncertain?: 'early' | 'late';
  /** The pod should have ended, but the kubelet has not reported its end. */
  readonly isOverdue?: true;
  /** Set if the result may change only because time passes. */
  readonly recheckInMs?: number;
}

export function podFault(pod: Pod, nowMs: number): PodFault {
  if (isTerminating(pod)) {
    const overdueMs = Date.parse(pod.metadata.deletionTimestamp ?? '') + limits.podOverdueMs;
    if (nowMs < overdueMs) return { recheckInMs: overdueMs - nowMs };
    const { finalizers = [] } = pod.metadata;
    const cause = finalizers.length > 0 ? `; it has the finalizers ${namesText(finalizers)}` : '';
    const text = `Kubernetes is deleting its pod, but the pod does not end${cause}`;
    return { text, isOverdue: true };
  }
  const reason = pod.status?.containerStatuses
    ?.map((status) => containerFault(status, nowMs))
    .find((text) => text !== undefined);
  if (reason !== undefined) return { text: reason };
  const ageMs = nowMs - waitingSinceMs(pod);
  if (Number.isNaN(ageMs) || ageMs < limits.podStartMs) {
    return Number.isNaN(ageMs) ? {} : { recheckInMs: limits.podStartMs - ageMs };
  }
  const scheduled = conditionOf(pod, 'PodScheduled');
  if (scheduled?.status === 'False') {
    return { text: `can't be scheduled: ${scheduled.message ?? ''}` };
  }
  if (ageMs >= limits.unhealthyAfterMs) {
    // A scheduler that doesn't exist writes neither a condition nor an Event.
    const { nodeName, schedulerName = defaultScheduler } = pod.spec ?? {};
    if (nodeName === undefined && schedulerName !== defaultScheduler) {
      const text = `the scheduler ${schedulerName} has not placed its pod; start it, or correct scheduling.schedulerName`;
      return { text, uncertain: 'late' };
    }
    return { text: 'not ready for more than a minute', uncertain: 'late' };
  }
  const recheckInMs = Math.min(limits.podStartMs, limits.unhealthyAfterMs - ageMs);
  return pod.status?.phase === 'Running'
    ? { recheckInMs }
    : { text: 'its pod does not start', uncertain: 'early', recheckInMs };
}

/**
 * Returns the time since which the pod could have become ready: its last change of host or
 * readiness, else its creation.
 */
export function waitingSinceMs(pod: Pod): number {
  const times = ['Ready', 'PodScheduled'].flatMap(
    (type) => conditionOf(pod, type)?.lastTransitionTime ?? [],
  );
  const known = times.length > 0 ? times : [pod.metadata.creationTimestamp ?? ''];
  return Math.max(...known.map((time) => Date.parse(time)));
}

function containerFault(status: ContainerStatus, nowMs: number): string | undefined {
  const { state, restartCount = 0 } = status;
  const { reason, message } = state?.waiting ?? {};
  // Between two crashes, the container runs for a moment. That is no recovery.
  const isCrashing = restartCount >= limits.podRestartsMin && status.ready !== true;
  if (reason === 'CrashLoopBackOff' || (reason === undefined && isCrashing)) {
    const runningMs = nowMs - Date.parse(String(state?.running?.['startedAt']));
    const isStable = runningMs >= limits.unhealthyAfterMs;
    const fault = isStable ? 'running, but not ready for more than a minute' : 'CrashLoopBackOff';
    return `${fault} (${restartCount} restarts${describeLastExit(status)})`;
  }
  if (reason === undefined || !failingReasons.has(reason)) return undefined;
  return message === undefined ? reason : `${reason}: ${message}`;
}

/** For a failed container, `message` contains the last lines of its log. */
function describeLastExit({ lastState }: ContainerStatus): string {
  const { exitCode, reason, message } = lastState?.terminated ?? {};
  const why = reason === undefined || reason === 'Error' ? '' : `, ${reason}`;
  const code = exitCode === undefined ? '' : `, last exit code ${exitCode}`;
  return `${code}${why}${message === undefined ? '' : `: ${findLastMessage(message)}`}`;
}

/** A node logs the cause of its end in the field `msg` of its last line. The kubelet can cut off the start of that line. */
function findLastMessage(log: string): string {
  const words = /"msg":"((?:[^"\\]|\\.)*)"\}\s*$/.exec(log)?.[1];
  return words?.replace(/\\(["\\])/g, '$1') ?? log.trim();
}

export function conditionOf(pod: Pod, type: string) {
  return pod.status?.conditions?.find((condition) => condition.type === type);
}
