/** Builds the Jobs of an RDbBackup, and the one of `spec.restoreFrom`. */
import type { KubernetesObject } from '../kubernetes-objects.ts';
import { limits } from '../limits.ts';
import { annotations, objectNames } from '../object-names.ts';
import type { BackupStore, RDbCluster, SecretEntry } from '../rdbcluster.ts';
import { buildOwnedObject, ownerReference } from '../specs/owned-object.ts';
import { buildJobSpec, resultFile } from './job-pod.ts';
import type { RDbBackup } from './rdbbackup.ts';
import { accessStore, storeKey } from './store-access.ts';

/**
 * `dueMs`: the time for which the backup was planned, in milliseconds since 1970. It is a part of the
 * name, so an operator with old caches can't start the same backup twice.
 */
export function backupJobName(backup: RDbBackup, dueMs: number): string {
  return `${backup.metadata.name}-${Math.floor(dueMs / 60_000)}`;
}

export function buildBackupJob(
  cluster: RDbCluster,
  backup: RDbBackup,
  { image, name }: { readonly image: string; readonly name: string },
): KubernetesObject {
  const { to, keep, encryptionKey } = backup.spec;
  const { address, program } = accessStore(to, encryptionKey);
  const args = ['backup', 'create', address, ...(keep ? ['--keep', String(keep)] : [])];
  const environment = [...program.environment, { name: 'RDB_RESULT_FILE', value: resultFile }];
  const job = buildJobSpec(cluster, { ...program, image, args, environment }, { retries: 2 });
  return buildOwnedObject(cluster, {
    apiVersion: 'batch/v1',
    kind: 'Job',
    name,
    annotations: { [annotations.store]: storeKey(to) },
    component: 'backup',
    owner: ownerReference(backup),
    body: { spec: { ...job, activeDeadlineSeconds: limits.backupSeconds } },
  });
}

export interface RestoreSource {
  readonly from: BackupStore;
  /** The name of a backup. Undefined: the newest one. */
  readonly backup: string | undefined;
  readonly encryptionKey: SecretEntry | undefined;
}

/**
 * The Job runs once. A second attempt could replace newer data, so the program refuses a cluster that has
 * keys.
 */
export function buildRestoreJob(
  cluster: RDbCluster,
  { from, backup, encryptionKey }: RestoreSource,
  image: string,
): KubernetesObject {
  const { address, program } = accessStore(from, encryptionKey);
  const args = ['backup', 'restore', address, ...(backup === undefined ? [] : [backup])];
  // The Service of the applications leads to no pod until this Job is complete.
  const { nodeService: service, restoreJob } = objectNames(cluster.metadata.name);
  const spec = buildJobSpec(cluster, { image, args, ...program }, { retries: 0, service });
  return buildOwnedObject(cluster, {
    apiVersion: 'batch/v1',
    kind: 'Job',
    name: restoreJob,
    component: 'restore',
    body: { spec },
  });
}
