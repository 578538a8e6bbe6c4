/**
 * Defines how settings and secrets get into a pod. Each directory is mounted as a whole. So a new
 * setting changes no pod template and replaces no pod.
 */
import type { V1EnvVar, V1Volume, V1VolumeMount } from '@kubernetes/client-node';
import type { JsonObject } from '../canonical-json.ts';
import type { KubernetesObject } from '../kubernetes-objects.ts';
import { configDirectory, hashSeedEntry, objectNames, secretsDirectory } from '../object-names.ts';

/**
 * Group of the image's user. The kubelet gives this group the files of the Secret, and nobody else
 * can read them.
 */
const imageGroup = 65_532;
const readableByGroup = 0o440;

export interface Delivery {
  readonly variable: V1EnvVar;
  /** Only for clusters that require passwords or TLS. */
  readonly moreVariables?: readonly V1EnvVar[];
  readonly volumes: readonly V1Volume[];
  readonly volumeMounts: readonly V1VolumeMount[];
  readonly securityContext: {
    readonly fsGroup?: number;
    readonly fsGroupChangePolicy?: 'OnRootMismatch';
  };
  /**
   * As the first process of its namespace, a program that still starts would ignore SIGTERM, and
   * end only after the grace period.
   */
  readonly pod: { readonly shareProcessNamespace?: true };
  /**
   * Copies the last log lines of a failed container into the pod's status, so that the condition
   * Degraded names the cause.
   */
  readonly container: { readonly terminationMessagePolicy?: 'FallbackToLogsOnError' };
}

export function mountDirectories(cluster: string): Delivery {
  const { configMap, peerSecret } = objectNames(cluster);
  return {
    variable: { name: 'RDB_SECRETS_DIRECTORY', value: secretsDirectory },
    volumes: [
      { name: 'config', configMap: { name: configMap } },
      { name: 'peers', secret: { secretName: peerSecret, defaultMode: readableByGroup } },
    ],
    volumeMounts: [
      { name: 'config', mountPath: configDirectory, readOnly: true },
      { name: 'peers', mountPath: secretsDirectory, readOnly: true },
    ],
    securityContext: { fsGroup: imageGroup },
    pod: { shareProcessNamespace: true },
    container: { terminationMessagePolicy: 'FallbackToLogsOnError' },
  };
}

/**
 * The mounts of version 0.1, byte for byte: the seed is in the ConfigMap, and the volume lists all
 * files.
 */
export function mountFiles(cluster: string): Delivery {
  const { configMap: name } = objectNames(cluster);
  const files = [
    'RDB_MIN_IN_SYNC_REPLICAS',
    'RDB_PROMISE_MILLISECONDS',
    'RDB_TOTAL_LOSS',
    'RDB_WHEN_FULL',
  ];
  return {
    variable: { name: hashSeedEntry, valueFrom: { configMapKeyRef: { name, key: hashSeedEntry } } },
    volumes: [
      { name: 'config', configMap: { name, items: files.map((key) => ({ key, path: key })) } },
    ],
    volumeMounts: [{ name: 'config', mountPath: configDirectory, readOnly: true }],
    securityContext: {},
    pod: {},
    container: {},
  };
}

/** True if pods with this spec need the seed in the ConfigMap to start. */
export function needsSeedInConfigMap(podSpec: JsonObject | undefined): boolean {
  return containersOf(podSpec).some(({ env = [] }) =>
    env.some(({ name, valueFrom }) => name === hashSeedEntry && valueFrom !== undefined),
  );
}

export function templateSpecIn(statefulSet: KubernetesObject | undefined): JsonObject | undefined {
  const template = statefulSet?.spec?.['template'] as { readonly spec?: JsonObject } | undefined;
  return template?.spec;
}

interface Container {
  readonly env?: readonly { readonly name: string; readonly valueFrom?: object }[];
}

function containersOf(podSpec: JsonObject | undefined): readonly Container[] {
  return (podSpec?.['containers'] ?? []) as unknown as readonly Container[];
}
