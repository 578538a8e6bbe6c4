/** Reads the command line of `rdb backup`. */
import { readFile } from 'node:fs/promises';
import { parseArgs } from 'node:util';
import type { BackupStore } from './backup-store.ts';
import { parseKey } from './encrypt.ts';
import { BackupError } from './errors.ts';
import { FolderStore } from './folder-store.ts';
import { S3Store } from './s3-store.ts';

export const usage = `rdb backup create STORE [--keep N]         write the data of the cluster into a new backup
rdb backup list STORE                      show all complete backups, oldest first
rdb backup restore STORE [NAME]            write the newest backup, or the named one, into the cluster

  STORE                 a folder, or s3://BUCKET/FOLDER
  --keep N              afterwards, delete all backups of this cluster but the newest N
  --replace             the cluster can have keys; those with the same names are replaced
  --key-file FILE       encrypts the backup with this key, of at least 32 characters (RDB_BACKUP_KEY_FILE)
  --addresses HOST:PORT gRPC addresses of some nodes, separated by commas (RDB_ADDRESSES)

RDB_USER and RDB_PASSWORD are the login. It needs the access level Admin. For S3, set AWS_ACCESS_KEY_ID
and AWS_SECRET_ACCESS_KEY, and AWS_ENDPOINT_URL for a store that isn't AWS.
`;

export interface BackupArguments {
  readonly verb: 'create' | 'list' | 'restore';
  readonly store: BackupStore;
  /** The name of a backup. */
  readonly backup: string | undefined;
  readonly keep: number | undefined;
  readonly replaces: boolean;
  readonly key: Buffer | undefined;
  readonly addresses: string | undefined;
  /** `create` writes the name and size of the backup into this file, as JSON. */
  readonly resultFile: string | undefined;
}

/** Returns undefined if the user asks for help. Throws BackupError if an argument is invalid. */
export async function readArguments(
  args: readonly string[],
  environment: NodeJS.ProcessEnv,
): Promise<BackupArguments | undefined> {
  const { values, positionals } = parse(args);
  const [verb, store, backup, ...more] = positionals;
  if (values.help || verb === undefined) return undefined;
  if (verb !== 'create' && verb !== 'list' && verb !== 'restore') {
    throw new BackupError(`"${verb}" must be create, list or restore`);
  }
  if (store === undefined) throw new BackupError(`${verb} needs a store, such as ./backups`);
  const extra = verb === 'restore' ? more[0] : backup;
  if (extra !== undefined) throw new BackupError(`"${extra}" is one argument too many`);
  const keep = values.keep === undefined ? undefined : Number(values.keep);
  if (keep !== undefined && !(Number.isInteger(keep) && keep > 0)) {
    throw new BackupError(`--keep must be a number from 1, not "${values.keep}"`);
  }
  const keyFile = values['key-file'] ?? environment['RDB_BACKUP_KEY_FILE'];
  return {
    ...{ verb, backup, keep },
    store: openStore(store, environment),
    replaces: values.replace === true,
    key: keyFile ? parseKey(await readKey(keyFile)) : undefined,
    addresses: values.addresses,
    resultFile: environment['RDB_RESULT_FILE'] || undefined,
  };
}

/** Opens a folder, or the bucket in a URL such as `s3://bucket/folder`. */
function openStore(store: string, environment: NodeJS.ProcessEnv): BackupStore {
  if (!store.startsWith('s3:')) return new FolderStore(store);
  const [, bucket, prefix = ''] = /^s3:\/\/([^/]+)(?:\/(.*?))?\/*$/.exec(store) ?? [];
  if (bucket === undefined) throw new BackupError(`"${store}" must be s3://BUCKET/FOLDER`);
  // The URL of an object would lose these names, but the prefix of a list would keep them.
  if (prefix.split('/').some((name) => name === '.' || name === '..')) {
    throw new BackupError(`"${store}" must name its folder without . and ..`);
  }
  // The values of a Secret often end with a line break.
  const readVariable = (name: string) => environment[name]?.trim() || undefined;
  const accessKeyId = readVariable('AWS_ACCESS_KEY_ID');
  const secretAccessKey = readVariable('AWS_SECRET_ACCESS_KEY');
  if (!accessKeyId || !secretAccessKey) {
    throw new BackupError('S3 needs AWS_ACCESS_KEY_ID and AWS_SECRET_ACCESS_KEY');
  }
  for (const name of ['AWS_ACCESS_KEY_ID', 'AWS_SESSION_TOKEN']) {
    // These values become headers, and the error about an invalid header quotes it.
    if (/[^ -~]/.test(readVariable(name) ?? '')) {
      throw new BackupError(`${name} must be one line of printable ASCII characters`);
    }
  }
  const endpoint = readVariable('AWS_ENDPOINT_URL');
  // Otherwise the error of each request would quote the password.
  if (endpoint?.includes('@')) {
    throw new BackupError(
      'AWS_ENDPOINT_URL must not contain a login. Use AWS_ACCESS_KEY_ID and AWS_SECRET_ACCESS_KEY',
    );
  }
  return new S3Store({
    ...{ bucket, prefix, accessKeyId, secretAccessKey },
    sessionToken: readVariable('AWS_SESSION_TOKEN'),
    endpoint,
    region: readVariable('AWS_REGION') ?? 'us-east-1',
  });
}

function parse(args: readonly string[]) {
  try {
    return parseArgs({
      args: [...args],
      allowPositionals: true,
      options: {
        addresses: { type: 'string' },
        help: { type: 'boolean', short: 'h' },
        keep: { type: 'string' },
        'key-file': { type: 'string' },
        replace: { type: 'boolean' },
      },
    });
  } catch (error) {
    throw new BackupError((error as Error).message);
  }
}

async function readKey(file: string): Promise<string> {
  try {
    return await readFile(file, 'utf8');
  } catch (error) {
    throw new BackupError(`can't read the key: ${(error as Error).message}`);
  }
}
