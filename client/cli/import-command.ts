/** `rdb import`: writes the keys of Redis or Valkey into the cluster. */
import { createReadStream } from 'node:fs';
import { readFile, stat, writeFile } from 'node:fs/promises';
import { createInterface } from 'node:readline';
import { addAbortSignal, type Readable } from 'node:stream';
import { clusterNodeId } from '@r-db/proto/external-addresses.ts';
import { ByteReader } from '../import/byte-reader.ts';
import { ClusterWriter, type WriterOptions } from '../import/cluster-writer.ts';
import { DatabaseMap } from '../import/database-map.ts';
import { watchGenerations } from '../import/generation-watch.ts';
import { importKeys } from '../import/import-keys.ts';
import { ImportReport } from '../import/import-report.ts';
import { findMasters, importMasters, type Master } from '../import/import-server.ts';
import { parseName } from '../import/key-names.ts';
import { databases, pauseMs, progressMs, shownKeyBytes, shownKeysMax } from '../import/limits.ts';
import { hasFurtherData, laterWrites, versionOf } from '../import/rdb-file.ts';
import { readOrders, serveProgress, summarizeProgress } from '../import/serve-progress.ts';
import { isSourceAddress, namesDatabase, parseSourceAddress } from '../import/source-address.ts';
import type { TlsOptions } from '../login.ts';
import type { Client } from '../rdb-client.ts';
import { RdbError } from '../rdb-error.ts';
import { findTlsProblem } from '../tls-settings.ts';
import { UsageError } from './arguments.ts';
import type { ClusterCommand, CommandContext } from './cli-command.ts';
import { exitCodes } from './exit-codes.ts';
import { jsonBytes, type Output, printable } from './output.ts';

const urlForm =
  'the URL must have the form redis://user:password@host:port, with a percent-encoded password';
/** The name of the option, and the order to take over although data is missing. */
const acceptMissing = 'accept-missing';

export const importData: ClusterCommand = {
  usage: '[FILE|-|URL]',
  summary:
    'write an RDB file (-: standard input) or the data of redis://host:port into the cluster; default: RDB_IMPORT_URL',
  options: {
    replace: { help: 'replace keys that exist; without this option, the cluster must be empty' },
    flush: { help: 'delete all keys of the cluster first' },
    'database-offset': {
      value: 'N',
      help: 'add N to the number of each database: 1 imports database 0 into /1 (default 0)',
    },
    'cut-over': { help: 'with a URL: pause writes there as soon as the cluster has all of them' },
    [acceptMissing]: {
      help: "take over and succeed without the data that the cluster can't store",
    },
  },
  takes: { min: 0, max: 1 },
  run: async (client, context) => {
    const { args, output, importFrom } = context;
    const [source = importFrom.url] = args.positionals;
    if (!source) throw new UsageError('an argument is missing: FILE|-|URL');
    const isLive = isSourceAddress(source);
    // The URL can contain a password, so no message shows it.
    if (source === importFrom.url && !isLive) throw new UsageError(`RDB_IMPORT_URL: ${urlForm}`);
    if (args.flag('replace') && args.flag('flush')) {
      throw new UsageError('at most one of --replace, --flush may be given');
    }
    if (args.flag('cut-over') && !isLive) {
      throw new UsageError('--cut-over needs the URL of a server, such as redis://host:6379');
    }
    const offset = args.integer('database-offset', { min: 0, max: databases - 1 });
    const report = new ImportReport();
    const run: Import = { client, context, report, databaseMap: new DatabaseMap(offset) };
    report.acceptsMissing = args.flag(acceptMissing);
    const startedMs = Date.now();
    const { progressPort, resultFile } = importFrom;
    const server = progressPort ? await serveProgress(report, Number(progressPort)) : undefined;
    const progress = setInterval(() => showProgress(run), progressMs);
    try {
      await (isLive ? importLive : importFile)(source, run);
    } catch (error) {
      showProblems(run);
      if (report.hasBegun) output.error('The import can already have changed keys of the cluster.');
      warnOfFlush(context, [String(error)]);
      throw error;
    } finally {
      clearInterval(progress);
      await server?.[Symbol.asyncDispose]();
    }
    showReport(run, Date.now() - startedMs);
    const { needsAcceptance, problems, sources } = report;
    const reasons = problems.map(({ reason }) => reason);
    warnOfFlush(context, reasons);
    const takesOver = args.flag('cut-over') || Boolean(importFrom.cutOverFile);
    const lacksWrites = takesOver && sources.some(({ warning }) => warning);
    if (needsAcceptance || lacksWrites) return exitCodes.failed;
    if (resultFile) await writeFile(resultFile, JSON.stringify(summarizeProgress(report)));
    return exitCodes.ok;
  },
};

interface Import {
  readonly client: Client;
  readonly context: CommandContext;
  readonly report: ImportReport;
  readonly databaseMap: DatabaseMap;
}

async function importFile(
  file: string,
  { client, context, report, databaseMap }: Import,
): Promise<void> {
  const reader = new ByteReader(addAbortSignal(context.signal, await openFile(file, context)));
  const name = file === '-' ? 'standard input' : file;
  // With --flush, the next step deletes the keys of the cluster.
  await versionOf(reader).catch((error: Error) => {
    throw new UsageError(`${name}: ${error.message}`);
  });
  await using writer = await openWriter(client, context, report);
  const checkCluster = await watchGenerations(client, context.signal);
  const replaces = context.args.flag('replace');
  await importKeys(reader, { writer, report, databaseMap, replaces, name });
  await checkCluster();
  if (await hasFurtherData(reader)) report.addProblem(laterWrites);
  report.addEvictions(await writer.evictions.countNewEvictions());
}

async function importLive(
  url: string,
  { client, context, report, databaseMap }: Import,
): Promise<void> {
  const { args, timeoutMs, signal, importFrom } = context;
  const address = parseSourceAddress(url, await readCertificates(importFrom));
  if (address === undefined) {
    throw new UsageError(urlForm);
  }
  if (namesDatabase(url)) {
    throw new UsageError('an import copies all databases: remove the number at the end of the URL');
  }
  const masters = await findMasters(address, { timeoutMs, signal });
  if (args.flag('flush')) requireOtherCluster(client, masters);
  await using writer = await openWriter(client, context, report);
  const replaces = args.flag('replace');
  const checkCluster = await watchGenerations(client, signal);
  const options = { writer, report, databaseMap, replaces, timeoutMs, signal, checkCluster };
  if (args.flag('cut-over')) {
    await importMasters(masters, { ...options, cutOver: Promise.resolve() });
    return;
  }
  const ended = new AbortController();
  try {
    const cutOver = waitForOrder(context, report, ended.signal);
    await importMasters(masters, { ...options, cutOver });
  } finally {
    ended.abort();
  }
}

/** Another cluster of r_db can be the source, so a wrong RDB_ADDRESSES can name the same one. */
function requireOtherCluster(client: Client, masters: readonly Master[]): void {
  const { clusterId, nodes } = client.topology();
  const ownIds = [clusterNodeId(clusterId), ...nodes.map(({ id }) => id)];
  if (!masters.some(({ id }) => id !== undefined && ownIds.includes(id))) return;
  throw new RdbError(
    'INVALID',
    'the source is this cluster itself, so a flush would delete the keys before their import: correct the URL or the address of the cluster',
  );
}

/** Resolves at the first order to take over. Until the signal, a later order can accept missing data. */
function waitForOrder(
  { importFrom: { cutOverFile }, output, openInput }: CommandContext,
  report: ImportReport,
  signal: AbortSignal,
): Promise<void> {
  const ordered = Promise.withResolvers<void>();
  report.acceptsMissing ||= undefined;
  if (cutOverFile) {
    void (async () => {
      for await (const order of readOrders(cutOverFile, signal)) {
        if (order === acceptMissing) report.acceptsMissing = true;
        if (order === acceptMissing || order === 'true') ordered.resolve();
      }
    })();
    return ordered.promise;
  }
  output.error('Press Enter to pause writes at the source and let the cluster take over.');
  const input = openInput();
  signal.addEventListener('abort', () => input.destroy());
  createInterface({ input })
    .on('line', (line) => {
      if (line.trim() === acceptMissing) report.acceptsMissing = true;
      ordered.resolve();
    })
    .on('close', () => {
      report.acceptsMissing ??= false;
    });
  return ordered.promise;
}

async function readCertificates(files: CommandContext['importFrom']): Promise<TlsOptions> {
  const read = (file: string, variable: string): Promise<string> =>
    readFile(file, 'utf8').catch(({ message }: Error) => {
      throw new UsageError(`can't read the file of ${variable}: ${message}`);
    });
  const trust = files.ca ? { ca: await read(files.ca, 'RDB_IMPORT_CA') } : {};
  if (!files.certificate && !files.key) return trust;
  const both = 'RDB_IMPORT_CERTIFICATE and RDB_IMPORT_KEY';
  if (!files.certificate || !files.key) throw new UsageError(`${both} must be set together`);
  const certificate = await read(files.certificate, 'RDB_IMPORT_CERTIFICATE');
  const key = await read(files.key, 'RDB_IMPORT_KEY');
  const why = findTlsProblem({ certificate, key });
  if (why !== undefined) {
    throw new UsageError(`${both} must name a certificate and its key in the format PEM: ${why}`);
  }
  return { ...trust, certificate, key };
}

function warnOfSentinels(output: Output, sources: ImportReport['sources']): void {
  for (const { name } of sources.filter(({ hasSentinels }) => hasSentinels)) {
    output.error(
      `${name}: its Sentinels can take the pause for a failure, and promote a replica that accepts writes: ` +
        `send each of them SENTINEL SET <master> down-after-milliseconds ${2 * pauseMs}`,
    );
  }
}

/** Many failures advise --flush, but the user of --replace has other keys that must stay. */
function warnOfFlush({ args, output }: CommandContext, texts: readonly string[]): void {
  if (!args.flag('replace') || !texts.some((text) => text.includes('with --flush'))) return;
  output.error(
    'Warning: --flush would delete the keys of all databases. To keep other keys, delete only the imported ones, and use --replace again.',
  );
}

function showProgress(run: Import): void {
  const { context, report } = run;
  const { output, importFrom } = context;
  const { keys, sources } = report;
  warnOfSentinels(output, sources);
  const following = sources.filter(({ lagBytes }) => lagBytes !== undefined);
  if (following.length === 0) output.error(`${keys} keys`);
  for (const { name, phase, commands, lagBytes } of following) {
    output.error(`${name}: ${phase}, ${commands} commands, ${lagBytes} bytes behind`);
  }
  showProblems(run);
  if (following.length > 0 && report.needsAcceptance && report.acceptsMissing === undefined) {
    const how = importFrom.cutOverFile ? 'set spec.acceptMissing' : `enter "${acceptMissing}"`;
    output.error(
      `The cut-over waits for this data: delete or shorten it at the source, or ${how}.`,
    );
  }
}

async function openFile(name: string, { openInput }: CommandContext): Promise<Readable> {
  if (name === '-') return openInput();
  try {
    if ((await stat(name)).isFile()) return createReadStream(name, { highWaterMark: 1024 * 1024 });
  } catch (error) {
    throw new UsageError(`can't read "${name}": ${(error as Error).message}`);
  }
  throw new UsageError(`"${name}" must be an RDB file, such as dump.rdb, or - for standard input`);
}

/** Connects to the cluster, and checks that the import can't damage other keys. */
async function openWriter(
  client: Client,
  { args, access, timeoutMs, signal }: CommandContext,
  report: ImportReport,
): Promise<ClusterWriter> {
  const onRefusal: WriterOptions['onRefusal'] = (...refusal) => report.refuseKey(...refusal);
  const writer = await ClusterWriter.open(client, {
    access,
    timeoutMs,
    signal,
    onRefusal,
    removesRefusedKeys: true,
  });
  try {
    report.hasBegun = args.flag('flush');
    if (args.flag('flush')) await writer.deleteAllKeys();
    const keys = args.flag('replace') ? 0 : await writer.countKeys();
    // Earlier evictions don't belong to this import.
    await writer.evictions.countNewEvictions();
    report.hasBegun ||= keys === 0;
    if (keys === 0) return writer;
    const choice = '--flush deletes them first, and --replace only replaces those with equal names';
    throw new RdbError('INVALID', `the cluster already has ${keys} keys: ${choice}`);
  } catch (error) {
    await writer[Symbol.asyncDispose]();
    throw error;
  }
}

function showReport(run: Import, ms: number): void {
  const { output } = run.context;
  const { keys, expiredKeys, problems, sources } = run.report;
  if (output.json) {
    const shown = problems.map(({ reason, count, example }) => ({
      ...{ reason, count },
      ...(example === undefined ? {} : jsonBytes('example', example)),
    }));
    output.value({ keys, expiredKeys, seconds: ms / 1000, sources, problems: shown });
    return;
  }
  warnOfSentinels(output, sources);
  output.line(`${keys} keys imported`);
  if (expiredKeys > 0) output.line(`${expiredKeys} keys had expired`);
  const advice = sources.some(({ warning }) => warning)
    ? 'Another master was not paused, so writes can be missing. CLIENT UNPAUSE ends the pause.'
    : 'Connect all clients to the cluster now.';
  for (const { name, phase, commands, comparedKeys, warning } of sources) {
    if (warning !== undefined) output.error(`${name}: ${warning}`);
    if (phase !== 'done' || warning !== undefined) continue;
    output.line(`${name}: ${commands} later commands, ${comparedKeys} random keys are equal`);
    output.line(`${name} accepts no writes for ${pauseMs / 60_000} minutes. ${advice}`);
  }
  showProblems(run);
}

const quoteKey = (key: Buffer): string => `"${printable(key.subarray(0, shownKeyBytes))}"`;

function showProblems({ context: { output }, report, databaseMap }: Import): void {
  const { problems, missing } = report;
  for (const name of [...missing.keys()].slice(0, shownKeysMax)) {
    const { database, key } = parseName(name);
    output.error(`missing in ${databaseMap.describe(database)}: ${quoteKey(key)}`);
  }
  for (const { reason, count, example } of problems) {
    const key = example === undefined ? '' : `, such as ${quoteKey(example)}`;
    output.error(`not imported: ${count}${key}: ${reason}`);
  }
}
