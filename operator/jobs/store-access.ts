/** Gives the pod of a Job access to the backups in a bucket or on a volume. */
import type { BackupStore, SecretEntry } from '../rdbcluster.ts';
import type { JobProgram } from './job-pod.ts';

const storeDirectory = '/backups';
const keyDirectory = '/etc/rdb-backup-key';

export interface StoreAccess {
  /** As `rdb backup` expects it. */
  readonly address: string;
  readonly program: Omit<JobProgram, 'image' | 'args'>;
}

export function accessStore(
  { s3, claimName }: BackupStore,
  key: SecretEntry | undefined,
): StoreAccess {
  const keyVolumes =
    key === undefined
      ? []
      : [
          {
            name: 'backup-key',
            secret: {
              secretName: key.name,
              items: [{ key: key.key, path: 'key' }],
              defaultMode: 0o440,
            },
          },
        ];
  const keyMounts =
    key === undefined ? [] : [{ name: 'backup-key', mountPath: keyDirectory, readOnly: true }];
  const keyVariables =
    key === undefined ? [] : [{ name: 'RDB_BACKUP_KEY_FILE', value: `${keyDirectory}/key` }];
  if (s3 === undefined) {
    return {
      address: storeDirectory,
      program: {
        environment: keyVariables,
        volumes: [
          { name: 'backups', persistentVolumeClaim: { claimName: claimName ?? '' } },
          ...keyVolumes,
        ],
        mounts: [{ name: 'backups', mountPath: storeDirectory }, ...keyMounts],
      },
    };
  }
  const { bucket, prefix, endpoint, region, secretName } = s3;
  const variables = { AWS_ENDPOINT_URL: endpoint, AWS_REGION: region };
  return {
    address: `s3://${[bucket, prefix].filter(Boolean).join('/')}`,
    program: {
      environment: [
        ...Object.entries(variables).flatMap(([name, value]) => (value ? [{ name, value }] : [])),
        ...keyVariables,
        ...loginVariables(secretName),
      ],
      volumes: keyVolumes,
      mounts: keyMounts,
    },
  };
}

/** The Job gets no other entries, because an RDbBackup can name every Secret of its namespace. */
function loginVariables(name: string): JobProgram['environment'] {
  return [
    { key: 'AWS_ACCESS_KEY_ID' },
    { key: 'AWS_SECRET_ACCESS_KEY' },
    { key: 'AWS_SESSION_TOKEN', optional: true },
  ].map((entry) => ({ name: entry.key, valueFrom: { secretKeyRef: { name, ...entry } } }));
}

/** Equal for stores in which backups of a cluster would be in the same folder. */
export function storeKey({ s3, claimName }: BackupStore): string {
  return s3 === undefined
    ? `${claimName}`
    : `${s3.endpoint?.replace(/\/+$/, '') ?? 's3:/'}/${s3.bucket}/${s3.prefix ?? ''}`;
}
