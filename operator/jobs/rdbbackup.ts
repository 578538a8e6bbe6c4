/** The type of an `RDbBackup`. The source of truth is crds/rdbbackups.rdb.dev.yaml. */
import type { KubernetesObject, Metadata } from '../kubernetes-objects.ts';
import {
  type BackupStore,
  type Condition,
  type Fields,
  type SecretEntry,
  secretEntryFields,
  storeFields,
} from '../rdbcluster.ts';

export interface RDbBackup {
  readonly apiVersion: 'rdb.dev/v1alpha1';
  readonly kind: 'RDbBackup';
  readonly metadata: Metadata & {
    readonly namespace: string;
    readonly uid: string;
    readonly generation: number;
    readonly creationTimestamp: string;
  };
  readonly spec: RDbBackupSpec;
  readonly status?: RDbBackupStatus;
}

export interface RDbBackupSpec {
  /** Name of the RDbCluster. */
  readonly cluster: string;
  readonly to: BackupStore;
  /** In the format of cron, and in UTC. Undefined: the backup is made once. */
  readonly schedule?: string;
  /** Number of backups that stay. Undefined: all. */
  readonly keep?: number;
  readonly encryptionKey?: SecretEntry;
  readonly suspend: boolean;
}

export interface RDbBackupStatus {
  readonly observedGeneration?: number;
  readonly lastSuccess?: BackupSuccess;
  readonly lastFailure?: BackupFailure;
  readonly lastStartTime?: string;
  readonly nextTime?: string;
  /** The newest Job. */
  readonly job?: string;
  /** A Job that was deleted before it could start, until the operator has created it again. */
  readonly pendingJob?: string;
  readonly conditions?: readonly Condition[];
}

export interface BackupSuccess {
  readonly time: string;
  readonly seconds: number;
  /** Undefined if Kubernetes has deleted the pod too early. */
  readonly backup?: string;
  /** A quantity, such as 41Mi. */
  readonly size?: string;
}

export interface BackupFailure {
  readonly time: string;
  readonly reason: string;
}

/** A cast is safe here, because the API server has validated the object against the schema. */
export function asBackup(object: KubernetesObject): RDbBackup {
  return object as unknown as RDbBackup;
}

export const backupSpecFields = {
  cluster: true,
  to: storeFields,
  schedule: true,
  keep: true,
  encryptionKey: secretEntryFields,
  suspend: true,
} as const satisfies Fields<RDbBackupSpec>;

export const backupStatusFields = {
  observedGeneration: true,
  lastSuccess: {
    time: true,
    seconds: true,
    backup: true,
    size: true,
  } satisfies Fields<BackupSuccess>,
  lastFailure: { time: true, reason: true } satisfies Fields<BackupFailure>,
  lastStartTime: true,
  nextTime: true,
  job: true,
  pendingJob: true,
  conditions: true,
} as const satisfies Fields<RDbBackupStatus>;
