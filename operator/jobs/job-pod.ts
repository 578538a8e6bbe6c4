/**
 * The pods of Jobs that work on the data of a cluster, such as backups. They run a program of the nodes'
 * image, and log in to the cluster as an administrator. Only they get the credentials of other systems.
 */
import { isDeepStrictEqual } from 'node:util';
import type {
  V1EnvVar,
  V1JobSpec,
  V1ResourceRequirements,
  V1Volume,
  V1VolumeMount,
} from '@kubernetes/client-node';
import { labelNames } from '@r-db/proto/leases.ts';
import type { JsonObject } from '../canonical-json.ts';
import { limits } from '../limits.ts';
import {
  configDirectory,
  jobContainer,
  objectNames,
  ownedLabels,
  podSelector,
  ports,
} from '../object-names.ts';
import { listJobTolerations } from '../plan/tolerations.ts';
import type { RDbCluster, SecretEntry, SpecJobs } from '../rdbcluster.ts';
import {
  addCertificates,
  certificateSecretOf,
  mountedCertificateSecret,
} from '../specs/certificates.ts';
import { addPasswords, mountedPasswords, wantedPasswords } from '../specs/passwords.ts';
import { quantities } from '../specs/pod-template.ts';
import { mountDirectories } from '../specs/settings-mounts.ts';

export interface JobProgram {
  readonly image: string;
  /** Arguments of the image, such as `backup create s3://backups`. */
  readonly args: readonly string[];
  readonly environment: readonly V1EnvVar[];
  readonly volumes: readonly V1Volume[];
  readonly mounts: readonly V1VolumeMount[];
}

/** The program can write its result there. Kubernetes copies it into the status of the pod. */
export const resultFile = '/dev/termination-log';

const issuersDirectory = '/etc/rdb-issuers';

/** Selects these pods. The Services and the metrics of a cluster must not select them. */
export function jobPodSelector(cluster: string): Record<string, string> {
  return { ...podSelector(cluster), [labelNames.component]: 'job' };
}

/** Whether the pod of a node has the passwords and certificates that a new Job gets. */
export function hasLoginsOfJobs(cluster: RDbCluster, podSpec: JsonObject): boolean {
  return (
    mountedCertificateSecret(podSpec) === certificateSecretOf(cluster) &&
    isDeepStrictEqual(mountedPasswords(podSpec), wantedPasswords(cluster))
  );
}

/**
 * `retries`: how often Kubernetes starts a failed program again. `service`: the Service to which it
 * connects, by default that of the applications.
 */
export function buildJobSpec(
  cluster: RDbCluster,
  program: JobProgram,
  { retries, service }: { readonly retries: number; readonly service?: string },
): V1JobSpec {
  const { name } = cluster.metadata;
  const { spec } = cluster;
  const settings = mountDirectories(name);
  const { moreVariables, volumes, volumeMounts } = addCertificates(
    addPasswords(
      {
        ...settings,
        // These pods need neither the hash seed nor the key of the nodes.
        volumes: settings.volumes.filter((volume) => volume.name === 'config'),
        volumeMounts: settings.volumeMounts.filter((mount) => mount.name === 'config'),
      },
      wantedPasswords(cluster),
    ),
    certificateSecretOf(cluster),
  );
  const addresses = `${service ?? objectNames(name).clientService}:${ports.grpc}`;
  const { labels, annotations, nodeSelector, resources, ca } = spec.jobs ?? {};
  const issuers = trustIssuers(ca);
  const container = {
    name: jobContainer,
    image: program.image,
    ...(spec.imagePullPolicy === undefined ? {} : { imagePullPolicy: spec.imagePullPolicy }),
    args: program.args.map(escapeReferences),
    env: [
      { name: 'RDB_ADDRESSES', value: addresses },
      { name: 'RDB_CONNECT_TIMEOUT_MS', value: String(limits.jobConnectMs) },
      { name: 'RDB_CONFIG_DIRECTORY', value: configDirectory },
      ...(moreVariables ?? []),
      ...issuers.environment,
      ...program.environment.map((one) =>
        one.value ? { ...one, value: escapeReferences(one.value) } : one,
      ),
    ],
    resources: resourcesOf(resources),
    securityContext: {
      allowPrivilegeEscalation: false,
      readOnlyRootFilesystem: true,
      capabilities: { drop: ['ALL'] },
    },
    terminationMessagePolicy: 'FallbackToLogsOnError',
    volumeMounts: [...volumeMounts, ...issuers.mounts, ...program.mounts],
  };
  return {
    backoffLimit: retries,
    template: {
      // They don't get spec.podMetadata, because a Service of an administrator can select its labels.
      metadata: {
        labels: { ...labels, ...ownedLabels(name, 'job') },
        ...(annotations === undefined ? {} : { annotations }),
      },
      spec: {
        restartPolicy: 'Never',
        ...settings.pod,
        automountServiceAccountToken: false,
        enableServiceLinks: false,
        securityContext: {
          runAsNonRoot: true,
          seccompProfile: { type: 'RuntimeDefault' },
          ...settings.securityContext,
          ...spec.podSecurityContext,
        },
        ...(spec.imagePullSecrets === undefined
          ? {}
          : { imagePullSecrets: spec.imagePullSecrets.map((secret) => ({ ...secret })) }),
        // Kubernetes can have no other hosts than those with the taints of the cluster.
        tolerations: listJobTolerations(cluster),
        ...(nodeSelector === undefined ? {} : { nodeSelector }),
        containers: [container],
        volumes: [...volumes, ...issuers.volumes, ...program.volumes],
      },
    },
  };
}

/** Kubernetes replaces `$(NAME)` with the value of that variable, which can be a secret. */
const escapeReferences = (text: string): string => text.replaceAll('$', () => '$$');

/** By default there is no limit, because a restore needs the memory of the largest shard of its backup. */
function resourcesOf(given: SpecJobs['resources']): V1ResourceRequirements {
  if (given === undefined) return { requests: { cpu: '100m', memory: limits.jobMemory } };
  return { ...quantities('requests', given.requests), ...quantities('limits', given.limits) };
}

/** Node.js adds these issuers to the public ones. The connections to the cluster use their own. */
function trustIssuers(
  ca: SecretEntry | undefined,
): Pick<JobProgram, 'environment' | 'volumes' | 'mounts'> {
  if (ca === undefined) return { environment: [], volumes: [], mounts: [] };
  const secret = { secretName: ca.name, items: [{ key: ca.key, path: 'ca.crt' }] };
  return {
    environment: [{ name: 'NODE_EXTRA_CA_CERTS', value: `${issuersDirectory}/ca.crt` }],
    volumes: [{ name: 'issuers', secret }],
    mounts: [{ name: 'issuers', mountPath: issuersDirectory, readOnly: true }],
  };
}
