/** Imports the data of a live Redis or Valkey, of one server or of all masters of a Redis Cluster. */
import { setTimeout as wait } from 'node:timers/promises';
import { slotCount } from '@r-db/proto/limits.ts';
import { isValidPort } from '@r-db/proto/ports.ts';
import type { SlotRange } from '@r-db/proto/slots.ts';
import { formatAddress } from '../addresses.ts';
import { RdbError } from '../rdb-error.ts';
import type { RedisAddress, RedisConnection } from '../redis/redis-connection.ts';
import { type Reply, ReplyError } from '../redis/reply-parser.ts';
import { connectSource, SourceError } from './connect-source.ts';
import { CutOver, PausedSourceError } from './cut-over.ts';
import { type FollowOptions, followServer } from './follow-server.ts';
import { createSlotCheck, requireEmptySlots } from './foreign-slots.ts';
import { cutOverPollMs, cutOverSilenceMs } from './limits.ts';
import { ReplicationLink } from './replication-link.ts';
import { scanServer } from './scan-server.ts';
import { propertyIn, requireList, requireMaster } from './source-keys.ts';

export interface ServerImportOptions
  extends Omit<FollowOptions, 'cutOver' | 'hasOtherMasters' | 'requireOwnKey'> {
  /** Resolves when the cluster should take over. Until then, the import follows the source. */
  readonly cutOver: Promise<void>;
  /** Rejects if the cluster has lost imported keys. It is called before the pause and after the last write. */
  readonly checkCluster?: () => Promise<void>;
}

export interface Master extends RedisAddress {
  /** In a Redis Cluster, this text has the owners of all slots when the master was found. */
  readonly slotOwners?: string;
  /** Its ID in a Redis Cluster. */
  readonly id?: string;
  /** Its slots in a Redis Cluster. */
  readonly slots?: readonly SlotRange[];
}

interface MasterList {
  readonly masters: readonly Master[];
  readonly isCluster: boolean;
  /** The ID of the server that has sent the list, if it has named one. */
  readonly senderId?: string | undefined;
}

type ConnectOptions = Pick<FollowOptions, 'timeoutMs' | 'signal'>;

interface CheckOptions extends ConnectOptions {
  /** The last advice in errors. Only an import that has begun leaves keys in the cluster. */
  readonly retry: string;
}

/**
 * Resolves when the cluster has taken over from all servers. Hosted services that accept no replicas are
 * copied without later changes. Rejects with RdbError; then the source accepts writes again, unless the error names it.
 */
export async function importMasters(
  masters: readonly Master[],
  options: ServerImportOptions,
): Promise<void> {
  const { report, writer } = options;
  const hasOtherMasters = masters.length > 1;
  const failure = new AbortController();
  const signal = AbortSignal.any([options.signal, failure.signal]);
  const cutOver = new CutOver(options.cutOver, masters.length, async () => {
    report.addEvictions(await writer.evictions.countNewEvictions());
    while (report.needsAcceptance) {
      if (report.acceptsMissing === false) throw missingDataError();
      await wait(cutOverPollMs, undefined, { signal });
    }
    await options.checkCluster?.();
  });
  await Promise.all(
    masters.map((master) => {
      const requireOwnKey = createSlotCheck(
        formatAddress(master),
        listForeignSlots(master, masters),
      );
      const following = { ...options, cutOver, signal, hasOtherMasters, requireOwnKey };
      return importMaster(master, following).catch((error: unknown) => failure.abort(error));
    }),
  );
  // The last writes before the pause can have made a key too long.
  if (cutOver.hasPaused && report.needsAcceptance) failure.abort(missingDataError());
  if (!signal.aborted) {
    await requireSameOwners(masters, { ...options, retry: 'import again with --flush' })
      .then(options.checkCluster)
      .catch((error: unknown) => failure.abort(error));
  }
  if (!signal.aborted) {
    const writable = await cutOver.renewPauses(options.timeoutMs);
    if (writable.length === 0) return;
    failure.abort(brokenPauseError(writable));
  }
  const paused = await cutOver.endPauses(options.timeoutMs);
  if (paused.length === 0) throw signal.reason;
  throw new PausedSourceError(
    'UNAVAILABLE',
    `writes can still be paused at ${paused.join(', ')}: send CLIENT UNPAUSE there. The import has failed: ${signal.reason?.message}`,
  );
}

const listForeignSlots = (master: Master, all: readonly Master[]): readonly SlotRange[] =>
  all.flatMap((one) => (one === master ? [] : (one.slots ?? [])));

const brokenPauseError = (masters: readonly string[]): RdbError =>
  new RdbError(
    'INVALID',
    `the pause of ${masters.join(', ')} can have ended early, so writes can be missing: import again with --flush`,
  );

const missingDataError = (): RdbError =>
  new RdbError(
    'INVALID',
    'data is missing, so the cluster has not taken over, and the source accepts writes: correct the data, or use --accept-missing (spec.acceptMissing of an RDbImport)',
  );

/**
 * A key that moves away looks like a deleted key, and the import might not follow its new master. Each
 * master is asked, because the others learn of a move later.
 */
async function requireSameOwners(masters: readonly Master[], options: CheckOptions): Promise<void> {
  for (const master of masters) {
    if (master.slotOwners === undefined) continue;
    if ((await readSlotOwners(master, options)) === master.slotOwners) continue;
    throw new RdbError(
      'INVALID',
      `slots of the source have moved to another master, so keys can be missing: ${options.retry}, while nobody moves slots`,
    );
  }
}

/** Returns the owners of all slots, as this master of a Redis Cluster knows them. Rejects if another server answers. */
async function readSlotOwners(master: Master, options: CheckOptions): Promise<string | undefined> {
  const { masters, isCluster, senderId = master.id } = await listMasters(master, options);
  if (!isCluster || senderId !== master.id) throw wrongAddressError(master, options);
  return masters[0]?.slotOwners;
}

async function importMaster(master: Master, options: FollowOptions): Promise<void> {
  const link = await ReplicationLink.open(master, options).catch((error: unknown) => {
    if (!(error instanceof ReplyError)) throw error;
    // Such a server accepts replicas later, and a scan would miss its further writes.
    if (/^(BUSY|LOADING|NOMASTERLINK|MASTERDOWN)\b/.test(error.message)) {
      throw refusalOf(formatAddress(master), error);
    }
    return undefined;
  });
  try {
    if (link !== undefined) return await followServer(master, link, options);
    await scanServer(master, options);
    options.report.addEvictions(await options.writer.evictions.countNewEvictions());
    // The other masters need not wait for this one, and it has nothing to wait for.
    options.cutOver.countMaster();
  } catch (error) {
    if (!(error instanceof ReplyError)) throw error;
    throw refusalOf(formatAddress(master), error);
  }
}

/**
 * Returns all masters of the Redis Cluster to which the server belongs, or only this server. Rejects with
 * RdbError if that is a replica or a Sentinel, if a slot is moving, or if slots have failed. It also rejects if a master
 * announces a wrong address, or has keys of another one.
 */
export async function findMasters(
  address: RedisAddress,
  { timeoutMs, signal }: ConnectOptions,
): Promise<readonly Master[]> {
  const options = { timeoutMs, signal, retry: 'import again' };
  const { masters, isCluster } = await listMasters(address, options);
  if (!isCluster) return masters;
  const addresses = new Set<string>();
  for (const master of masters) {
    if (addresses.has(formatAddress(master))) throw wrongAddressError(master, options);
    addresses.add(formatAddress(master));
  }
  // Otherwise the import would only notice a foreign server or an outdated list during the pause.
  await requireSameOwners(masters, options);
  for (const master of masters) {
    await using source = await connectSource(master, options);
    source.silenceMsMax = cutOverSilenceMs;
    await requireEmptySlots(source, listForeignSlots(master, masters));
  }
  return masters;
}

const wrongAddressError = (master: RedisAddress, { retry }: CheckOptions): RdbError =>
  new RdbError(
    'INVALID',
    `${formatAddress(master)} doesn't lead to exactly one master of the source, so keys can be missing: let each master announce its own address (cluster-preferred-endpoint-type), and ${retry}`,
  );

async function listMasters(address: RedisAddress, options: CheckOptions): Promise<MasterList> {
  await using source = await connectSource(address, options);
  source.silenceMsMax = cutOverSilenceMs;
  const information = await ask(source, 'INFO', 'cluster').catch((error: unknown) => {
    // Without a login, only the first command shows that the source refuses the connection.
    const isBroken = error instanceof RdbError && error.reason === 'OUTCOME_UNKNOWN';
    throw isBroken ? new SourceError(error, address) : error;
  });
  if (!/^cluster_enabled:1/m.test(String(information))) {
    const replication = await ask(source, 'INFO', 'replication');
    requireMaster(replication);
    if (propertyIn(replication, 'role') === undefined) await requireNoSentinel(source);
    return { masters: [address], isCluster: false };
  }
  const nodes = String(await ask(source, 'CLUSTER', 'NODES'));
  const [, moving] = /\[(\d+)-[<>]-/.exec(nodes) ?? [];
  if (moving !== undefined) {
    throw new RdbError(
      'INVALID',
      `${source.name} is moving the slot ${moving}, so keys can be missing: finish the move, and ${options.retry}`,
    );
  }
  await requireServedSlots(source, options);
  const ranges = requireList(await ask(source, 'CLUSTER', 'SLOTS'), 'CLUSTER SLOTS');
  if (ranges.length === 0) {
    throw new RdbError(
      'INVALID',
      `${source.name} belongs to a cluster in which no master has a slot: assign the slots, or import its RDB file`,
    );
  }
  const masters = new Map<string, Master & { readonly slots: SlotRange[] }>();
  const owners: string[] = [];
  for (const range of ranges) {
    const [first, last, master] = requireList(range, 'CLUSTER SLOTS');
    const [host, port, id, details] = requireList(master, 'CLUSTER SLOTS');
    if (!isValidPort(Number(port))) {
      throw new RdbError(
        'INVALID',
        `${source.name} names a master without a valid port in CLUSTER SLOTS: correct its cluster-announce-port, or import its RDB file`,
      );
    }
    owners.push(`${first}-${last} ${id}`);
    // Without a host, it is the server that was asked.
    const found = { ...address, host: String(host ?? '') || address.host, port: Number(port) };
    const tls = tlsOfMaster(address, details);
    const name = `${id} ${formatAddress(found)}`;
    const slots = masters.get(name)?.slots ?? [];
    slots.push(parseSlotRange(source, [first, last]));
    masters.set(name, { ...found, tls, id: String(id), slots });
  }
  const slotOwners = owners.sort().join();
  return {
    masters: [...masters.values()].map((master) => ({ ...master, slotOwners })),
    isCluster: true,
    senderId: /^(\S+) \S+ myself\b/m.exec(nodes)?.[1],
  };
}

function parseSlotRange({ name }: RedisConnection, ends: readonly unknown[]): SlotRange {
  const [firstSlot = -1, lastSlot = -1] = ends.map(Number);
  if (0 <= firstSlot && firstSlot <= lastSlot && lastSlot < slotCount) {
    return { firstSlot, lastSlot };
  }
  throw new RdbError(
    'INVALID',
    `${name} names the invalid slots ${firstSlot}-${lastSlot} in CLUSTER SLOTS: import without a proxy, or import its RDB file`,
  );
}

/** A Sentinel refuses replicas and lists no databases, so a scan would succeed without any key. */
async function requireNoSentinel(source: RedisConnection): Promise<void> {
  if (propertyIn(await ask(source, 'INFO', 'sentinel'), 'sentinel_masters') === undefined) return;
  throw new RdbError(
    'INVALID',
    `${source.name} is a Sentinel, which has no keys: import from the server that SENTINEL GET-MASTER-ADDR-BY-NAME names`,
  );
}

/** CLUSTER SLOTS lists the slots of a failed master, and omits those of a forgotten one. Their keys would be missing. */
async function requireServedSlots(source: RedisConnection, { retry }: CheckOptions): Promise<void> {
  const state = String(await ask(source, 'CLUSTER', 'INFO'));
  // A cluster without any slot gets other advice.
  const assigned = Number(propertyIn(state, 'cluster_slots_assigned')) || slotCount;
  const failed = Math.max(
    Number(propertyIn(state, 'cluster_slots_fail') ?? 0),
    slotCount - assigned,
  );
  if (failed === 0) return;
  throw new RdbError(
    'INVALID',
    `${source.name} has ${failed} slots without a working master, so keys can be missing: repair it, and ${retry}`,
  );
}

/**
 * Masters usually announce IP addresses, which certificates lack. So the name in the URL is also valid, and
 * the `hostname` in the details of CLUSTER SLOTS. A verified server has sent these.
 */
function tlsOfMaster({ host, tls }: RedisAddress, details: Reply | undefined): RedisAddress['tls'] {
  if (tls === undefined) return undefined;
  const words = Array.isArray(details) ? details.map(String) : [];
  const announced = words.filter((_, index) => index % 2 === 1 && words[index - 1] === 'hostname');
  return { ...tls, alternativeName: [host, ...announced] };
}

async function ask(source: RedisConnection, ...words: readonly string[]): Promise<Reply> {
  return await source.call(...words).catch((error: unknown) => {
    throw error instanceof ReplyError ? refusalOf(source.name, error) : error;
  });
}

const refusalOf = (name: string, { message }: ReplyError): RdbError =>
  new RdbError('INVALID', `${name} refuses a command of the import: ${message}`);
