/** Copies the data of a live server, follows its changes, and lets the cluster take over. */
import { setTimeout as wait } from 'node:timers/promises';
import { RdbError } from '../rdb-error.ts';
import type { RedisAddress, RedisConnection } from '../redis/redis-connection.ts';
import { type Reply, ReplyError } from '../redis/reply-parser.ts';
import { CatchUp } from './catch-up.ts';
import type { ClusterWriter } from './cluster-writer.ts';
import { compareSamples } from './compare-samples.ts';
import { connectSource } from './connect-source.ts';
import type { CutOver } from './cut-over.ts';
import type { DatabaseMap } from './database-map.ts';
import { ExpiringKeys } from './expiring-keys.ts';
import type { RequireOwnKey } from './foreign-slots.ts';
import { importKeys } from './import-keys.ts';
import type { ImportReport, SourceProgress } from './import-report.ts';
import { cutOverSilenceMs, offsetPollMs, pauseMs, progressMs } from './limits.ts';
import { harmsOtherMasters } from './replicated-keys.ts';
import type { ReplicationLink } from './replication-link.ts';
import { SentinelWatch, sentinelChannel } from './sentinel-watch.ts';
import { offsetIn, propertyIn, retryWhileBusy } from './source-keys.ts';
import { StreamWriter } from './stream-writer.ts';

export interface FollowOptions {
  readonly writer: ClusterWriter;
  readonly report: ImportReport;
  readonly databaseMap: DatabaseMap;
  /** Keys of the cluster can have the same names, and are replaced. */
  readonly replaces: boolean;
  /** Time to connect, in milliseconds. */
  readonly timeoutMs: number;
  readonly signal: AbortSignal;
  readonly cutOver: CutOver;
  /** Other masters of a Redis Cluster have further keys. */
  readonly hasOtherMasters: boolean;
  readonly requireOwnKey: RequireOwnKey;
}

/**
 * Resolves when the source accepts no more writes and the cluster has all of them. Closes the link.
 * Rejects with ReplyError or RdbError. Then the source can be paused.
 */
export async function followServer(
  address: RedisAddress,
  opened: ReplicationLink,
  options: FollowOptions,
): Promise<void> {
  const { writer, report } = options;
  await using link = opened;
  const progress = await announceSource(address, options);
  const expiring = new ExpiringKeys();
  await link.copyAll((reader) => importKeys(reader, { ...options, name: progress.name, expiring }));
  report.addEvictions(await writer.evictions.countNewEvictions());
  // The source or a proxy can close a connection that is idle during the copy.
  await using source = await connectSource(address, options);
  await requireSameHistory(source, link);
  await using cluster = await writer.connectAgain();
  const { valueBytesMax } = writer;
  const stream = new StreamWriter({ ...options, cluster, source, expiring, valueBytesMax });
  stream.applied = link.applied ?? 0;
  progress.phase = 'following';
  const isEnding = new AbortController();
  const signal = AbortSignal.any([options.signal, isEnding.signal]);
  const catchUp = new CatchUp();
  const following = { ...options, address, source, cluster, stream, progress, catchUp, signal };
  const measuring = measureLag(following);
  const takingOver = takeOver(following);
  try {
    await Promise.race([applyCommands(link, stream, options), measuring, takingOver]);
  } finally {
    isEnding.abort();
    // The end of the connections ends all three.
    for (const work of [measuring, takingOver]) work.catch(() => undefined);
  }
}

/** One check suffices, because this connection ends with its server. */
async function requireSameHistory(source: RedisConnection, link: ReplicationLink): Promise<void> {
  const history = propertyIn(await readReplication(source), 'master_replid');
  if (history === undefined || history === link.history) return;
  throw new RdbError(
    'INVALID',
    `${source.name} is no longer the server that has sent the copy: import again, with --flush`,
  );
}

async function announceSource(
  address: RedisAddress,
  options: FollowOptions,
): Promise<SourceProgress> {
  await using source = await connectSource(address, options);
  const progress = options.report.addSource(source.name);
  progress.hasSentinels = await hasSentinels(source);
  return progress;
}

/** Returns false if the source refuses to count the subscribers of their channel. */
async function hasSentinels(source: RedisConnection): Promise<boolean> {
  try {
    const reply = await source.call('PUBSUB', 'NUMSUB', sentinelChannel);
    return Array.isArray(reply) && Number(reply[1]) > 0;
  } catch (error) {
    if (!(error instanceof ReplyError)) throw error;
    return false;
  }
}

async function applyCommands(
  link: ReplicationLink,
  stream: StreamWriter,
  { hasOtherMasters }: FollowOptions,
): Promise<void> {
  const sentinels = new SentinelWatch();
  for await (const commands of link.commands()) {
    for (const command of commands) {
      sentinels.checkCommand(command.words);
      if (hasOtherMasters && harmsOtherMasters(command.words)) {
        throw new RdbError(
          'INVALID',
          `a master has executed ${command.words[0]}, which an import of several masters can't repeat: import again with --flush, while nobody flushes or moves slots`,
        );
      }
    }
    await stream.apply(commands);
    link.applied = stream.applied;
  }
}

async function measureLag(options: TakeOver): Promise<void> {
  const { address, source, stream, progress, catchUp, cutOver, signal } = options;
  for (;;) {
    const forgetLag = setTimeout(() => {
      progress.lagBytes = undefined;
    }, progressMs);
    const offset = await readOffset(source).finally(() => clearTimeout(forgetLag));
    progress.commands = stream.commands;
    progress.lagBytes = Math.max(0, offset - stream.applied);
    catchUp.addSample({ nowMs: performance.now(), offset, applied: stream.applied });
    cutOver.reportLag(address, catchUp);
    await wait(offsetPollMs, undefined, { signal });
  }
}

interface TakeOver {
  readonly writer: ClusterWriter;
  readonly report: ImportReport;
  readonly databaseMap: DatabaseMap;
  readonly address: RedisAddress;
  readonly cutOver: CutOver;
  readonly signal: AbortSignal;
  readonly source: RedisConnection;
  readonly cluster: RedisConnection;
  readonly stream: StreamWriter;
  readonly progress: SourceProgress;
  readonly catchUp: CatchUp;
}

/** Pauses writes at the source, waits for the last one, and compares some keys. */
async function takeOver(options: TakeOver): Promise<void> {
  const { address, source, cluster, stream, progress, cutOver, signal, report, writer } = options;
  while (!options.catchUp.hasCaughtUp) await wait(offsetPollMs, undefined, { signal });
  await cutOver.isWanted;
  // A dead link or a backlog must not prolong the pause.
  await awaitWrites(options);
  await cutOver.ready();
  for (const server of [source, cluster]) server.silenceMsMax = cutOverSilenceMs;
  // With an idle source, nothing else has shown that this node still answers.
  await cluster.call('PING');
  stream.endRetries();
  progress.phase = 'taking over';
  try {
    await cutOver.pause(address, source);
  } catch (error) {
    if (!(error instanceof ReplyError)) throw error;
    throw new RdbError(
      'INVALID',
      `${source.name} can't pause writes, which needs Redis 6.2 or later: ${error.message}`,
    );
  }
  await awaitWrites(options);
  await stream.copyPostponedKeys();
  progress.lagBytes = 0;
  progress.commands = stream.commands;
  report.addEvictions(await writer.evictions.countNewEvictions());
  progress.comparedKeys = await compareSamples(source, cluster, {
    databaseMap: options.databaseMap,
    isMissing: (name) => report.hasEvictions || report.canBeMissing(name),
  });
  progress.phase = 'done';
}

/** Waits until the cluster has all writes that the source has now. */
async function awaitWrites({ source, stream, signal }: TakeOver): Promise<void> {
  const untilMs = Date.now() + pauseMs / 2;
  const last = await readOffset(source);
  while (stream.applied < last) {
    if (Date.now() > untilMs) {
      throw new RdbError('DEADLINE_EXCEEDED', `the last writes of ${source.name} don't arrive`);
    }
    await wait(offsetPollMs / 10, undefined, { signal });
  }
}

const readReplication = (source: RedisConnection): Promise<Reply> =>
  retryWhileBusy(() => source.call('INFO', 'replication'));

const readOffset = async (source: RedisConnection): Promise<number> =>
  offsetIn(await readReplication(source));
