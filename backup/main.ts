/** `rdb backup`: makes, lists and restores backups of a running cluster. */
import { writeFile } from 'node:fs/promises';
import { abortOnSignals } from '@r-db/client/cli/abort-on-signals.ts';
import { chooseCertificates, chooseLogin } from '@r-db/client/cli/choose-login.ts';
import { exitAfterOutput, ignoreClosedOutput } from '@r-db/client/cli/exit-after-output.ts';
import { exitCodes } from '@r-db/client/cli/exit-codes.ts';
import { printableLines } from '@r-db/client/cli/output.ts';
import { chooseAddresses, chooseConnectTimeout } from '@r-db/client/cli/run-command-line.ts';
import { ClusterWriter, type WriterOptions } from '@r-db/client/import/cluster-writer.ts';
import { watchGenerations } from '@r-db/client/import/generation-watch.ts';
import { evictionReason } from '@r-db/client/import/import-report.ts';
import { chooseAccess, parseTarget } from '@r-db/client/login.ts';
import { type Client, connect } from '@r-db/client/rdb-client.ts';
import { RdbError } from '@r-db/client/rdb-error.ts';
import { type BackupArguments, readArguments, usage } from './backup-options.ts';
import { createBackup } from './create-backup.ts';
import { BackupError } from './errors.ts';
import { connectMs } from './limits.ts';
import { logProgress } from './log-progress.ts';
import { listBackups, newestBackup } from './manifest.ts';
import { restoreBackup } from './restore-backup.ts';
import { deleteAbandonedBackups, deleteOldBackups } from './retention.ts';

type OpenWriter = (onRefusal: WriterOptions['onRefusal']) => Promise<ClusterWriter>;

const signal = abortOnSignals((name) => new BackupError(`ended by ${name}`));
ignoreClosedOutput();
const print = (line: string): boolean => process.stdout.write(`${line}\n`);
const log = (line: string): boolean => process.stderr.write(`${line}\n`);
const onProgress = logProgress(log);

await run().catch((error: unknown) => {
  // Errors of files have a code, such as ENOSPC.
  const isExpected = error instanceof BackupError || error instanceof RdbError;
  if (!isExpected && !(error instanceof Error && 'syscall' in error)) throw error;
  process.stderr.write(`rdb backup: ${printableLines(error.message)}\n`);
  process.exitCode = signal.aborted ? exitCodes.interrupted : exitCodes.failed;
});
await exitAfterOutput();

async function run(): Promise<void> {
  const given = await readArguments(process.argv.slice(2), process.env);
  if (given === undefined) process.stdout.write(usage);
  else if (given.verb === 'list') (await listBackups(given.store)).forEach(print);
  else {
    const addresses = chooseAddresses(given.addresses, process.env);
    const login = {
      ...(await chooseLogin(process.env)),
      ...(await chooseCertificates(process.env)),
    };
    const connectTimeoutMs = chooseConnectTimeout(process.env);
    const patience = connectTimeoutMs === undefined ? {} : { connectTimeoutMs };
    await using client = await connect({ ...login, ...patience, addresses, signal });
    if (given.verb === 'create') await create(client, given);
    else {
      const targets = addresses.map(parseTarget).filter((target) => target !== undefined);
      const access = chooseAccess(targets, login);
      const options = { access, signal, timeoutMs: connectMs };
      await restore(
        client,
        (onRefusal) => ClusterWriter.open(client, { ...options, onRefusal }),
        given,
      );
    }
  }
}

async function create(
  client: Client,
  { store, key, keep, resultFile }: BackupArguments,
): Promise<void> {
  if (keep !== undefined) {
    const moment = { cluster: client.topology().cluster, nowMs: Date.now() };
    // A refused deletion must not prevent the backup. `deleteOldBackups` reports it afterwards.
    const abandoned = await deleteAbandonedBackups(store, moment).catch(() => []);
    for (const one of abandoned) print(`deleted ${one}`);
  }
  const { name, manifest } = await createBackup({
    client,
    store,
    key,
    signal,
    onProgress,
    onRetry: (shard, reason) => log(`shard ${shard} will be read again: ${reason}`),
  });
  const bytes = manifest.shards.reduce((sum, shard) => sum + shard.bytes, 0);
  print(`${name}: ${(bytes / 1e6).toFixed(1)} MB in ${store.name}`);
  if (keep !== undefined) {
    const { clusterId } = client.topology();
    const old = await deleteOldBackups(store, { backup: name, clusterId, keep });
    for (const one of old) print(`deleted ${one}`);
  }
  // In Kubernetes, the last lines of the log replace a missing result. After an error they are the reason.
  if (resultFile === undefined) return;
  await writeFile(resultFile, JSON.stringify({ backup: name, bytes }));
}

async function restore(
  client: Client,
  openWriter: OpenWriter,
  { store, key, replaces, backup: named }: BackupArguments,
): Promise<void> {
  const backup = named ?? (await newestBackup(store));
  const checkCluster = await watchGenerations(client, signal);
  await using cluster = await openWriter(() => undefined);
  if (!replaces) await requireEmpty(cluster);
  // Earlier evictions don't belong to this restore.
  await cluster.evictions.countNewEvictions();
  const { keys, problems } = await restoreBackup({
    store,
    backup,
    key,
    openWriter,
    signal,
    onProgress,
  });
  await checkCluster();
  print(`${keys} keys restored from ${backup}`);
  // The backup of a full cache can be slightly too large. That must not keep its Service closed.
  const evictions = await cluster.evictions.countNewEvictions();
  if (evictions > 0) print(`warning: up to ${evictions} keys are missing: ${evictionReason}`);
  const [first] = problems;
  if (first === undefined) return;
  const refused = problems.reduce((sum, { count }) => sum + count, 0);
  throw new BackupError(
    `the cluster refused ${refused} keys, such as ${first.example}: ${first.reason}`,
  );
}

async function requireEmpty(writer: ClusterWriter): Promise<void> {
  const keys = await writer.countKeys();
  if (keys === 0) return;
  throw new BackupError(
    `the cluster already has ${keys} keys: use an empty one, or --replace to keep other keys`,
  );
}
