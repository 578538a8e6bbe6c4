/**
 * Describes the Kubernetes nodes on which the pods run. The operator calls them hosts, because a
 * node is a pod of a cluster.
 */
import type { KubernetesObject, PodCondition } from './kubernetes-objects.ts';
import { topologyKeys } from './object-names.ts';

export interface Host {
  readonly name: string;
  readonly zone: string | undefined;
  /** For clients outside of Kubernetes. The public address, if the host has one. */
  readonly address: string | undefined;
  /** True if the control plane has received no report of the host for about 50 s. */
  readonly isLost: boolean;
  /** Time of the last change of `isLost`, in milliseconds since 1970. */
  readonly sinceMs: number;
  /** True if the host takes no new pods, mostly because it will be shut down soon. */
  readonly isCordoned: boolean;
  readonly labels: Readonly<Record<string, string>>;
  readonly taints: readonly Taint[];
}

export interface Taint {
  readonly key: string;
  readonly value?: string;
  readonly effect: string;
}

/** Taints with which autoscalers announce that they will remove a host. */
const removalTaints: ReadonlySet<string> = new Set([
  'ToBeDeletedByClusterAutoscaler',
  'karpenter.sh/disrupted',
  'node.kubernetes.io/out-of-service',
]);

/** The taints that keep new pods from a cordoned host. Kubernetes adds its own one with a delay. */
export function listCordonTaints({ taints }: Host): readonly Taint[] {
  const own = { key: 'node.kubernetes.io/unschedulable', effect: 'NoSchedule' };
  const found = taints.filter(({ key }) => key === own.key || removalTaints.has(key));
  return found.length > 0 ? found : [own];
}

/** Keeps the identity of a Node and the fields for `parseHost`. There can be thousands, each with a list of images. */
export function trimHost(object: KubernetesObject): object {
  // A watch also sends errors and bookmarks.
  if (object.metadata?.name === undefined) return object;
  const { name, uid, resourceVersion, labels } = object.metadata;
  const { taints, unschedulable } = object.spec ?? {};
  const { addresses, conditions = [] } = object.status ?? {};
  const ready = (conditions as unknown as PodCondition[]).filter(({ type }) => type === 'Ready');
  return {
    metadata: { name, uid, resourceVersion, labels },
    spec: { taints, unschedulable },
    status: { addresses, conditions: ready },
  };
}

export function parseHost({ metadata, spec, status }: KubernetesObject): Host {
  const conditions = (status?.['conditions'] ?? []) as unknown as readonly PodCondition[];
  const taints = (spec?.['taints'] ?? []) as unknown as readonly Taint[];
  // The control plane sets Ready to `Unknown` when the kubelet stops renewing its Lease. With any
  // other status the kubelet still reports.
  const ready = conditions.find(({ type }) => type === 'Ready');
  return {
    name: metadata.name,
    zone: metadata.labels?.[topologyKeys.zone],
    address: addressOf(status),
    isLost: ready?.status === 'Unknown',
    sinceMs: Date.parse(ready?.lastTransitionTime ?? '') || 0,
    isCordoned:
      spec?.['unschedulable'] === true || taints.some(({ key }) => removalTaints.has(key)),
    labels: metadata.labels ?? {},
    taints,
  };
}

function addressOf(status: KubernetesObject['status']): string | undefined {
  const addresses = (status?.['addresses'] ?? []) as unknown as readonly HostAddress[];
  const find = (wanted: string) => addresses.find(({ type }) => type === wanted)?.address;
  return find('ExternalIP') ?? find('InternalIP');
}

interface HostAddress {
  readonly type: string;
  readonly address: string;
}

/** True if the two states lead to the same decisions about the pods of the host. */
export function isSameHost(left: Host, right: Host): boolean {
  return (
    left.zone === right.zone &&
    left.address === right.address &&
    left.isLost === right.isLost &&
    left.isCordoned === right.isCordoned
  );
}
