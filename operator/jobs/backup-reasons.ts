/** The conditions and Events of an RDbBackup. `write-reference.ts` writes docs/rdbbackup.md from them. */
import { conditionMaker } from '../condition-format.ts';
import type { Reason } from '../reason.ts';

const nothing = '';

export const backupConditions = {
  BackedUp: 'The last backup was successful.',
  Running: 'A backup is being made now. The reason explains why not.',
} as const;

export const backupReasons = {
  BackedUp: {
    BackupComplete: {
      status: true,
      meaning: 'The last backup was successful.',
      action: nothing,
    },
    NoBackupYet: { status: false, meaning: 'There has been no backup yet.', action: nothing },
    BackupFailed: {
      status: false,
      meaning: 'The last backup failed. The message has the reason.',
      action:
        'Correct the cause. The schedule makes the next backup. Without a schedule, create another RDbBackup.',
    },
  },
  Running: {
    Running: { status: true, meaning: 'A backup is being made.', action: nothing },
    Idle: { status: false, meaning: 'No backup is due.', action: nothing },
    Waiting: {
      status: false,
      meaning: 'A backup is due. The message names what it waits for.',
      action: nothing,
    },
    CannotStart: {
      status: false,
      meaning: 'The pod of the backup can not start. The message has the reason.',
      action:
        'Correct the cause, such as the name of a Secret. The pod then starts by itself. After a change of a spec, the operator replaces the Job. If it has no pod, delete it yourself.',
    },
    JobRefused: {
      status: false,
      meaning: 'Kubernetes refuses the Job of the backup. The message has the reason.',
      action: 'Raise the quota, or correct what the message names. The operator tries again.',
    },
    Suspended: {
      status: false,
      meaning: 'spec.suspend is true.',
      action: 'Set it to false. If a backup was due in the meantime, it begins at once.',
    },
    ScheduleInvalid: {
      status: false,
      meaning: 'spec.schedule is invalid, so no backup begins.',
      action: 'Correct spec.schedule. It has five fields: minute, hour, day, month, weekday.',
    },
    StoreInUse: {
      status: false,
      meaning:
        'Another RDbBackup with a schedule writes backups of this cluster to the same place. Each would delete those of the other.',
      action: 'Create it again with another s3.prefix or claimName.',
    },
    ClusterMissing: {
      status: false,
      meaning: 'The cluster does not exist. Its backups stay where they are.',
      action: 'Create the RDbCluster, or delete the RDbBackup.',
    },
  },
} as const satisfies Record<keyof typeof backupConditions, Record<string, Reason>>;

export const backupEvents = {
  BackupComplete: 'A backup is complete. The message has its name and size.',
  BackupFailed: 'A backup has failed. The message has the reason.',
} as const;

export const backupCondition = conditionMaker(backupReasons);
