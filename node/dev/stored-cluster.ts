/**
 * The folder of a local cluster that stores its data: the identity of the cluster, its shard Leases,
 * and a folder for the volume of each node.
 *
 * On Kubernetes, etcd keeps the Leases. Here, each change is synced before any node learns about it.
 * Otherwise an outdated in-sync set could select an outdated copy (rule: recover-by-old-lease).
 */

import { randomBytes, randomUUID } from 'node:crypto';
import {
  closeSync,
  existsSync,
  fdatasyncSync,
  fsyncSync,
  ftruncateSync,
  openSync,
  readFileSync,
  renameSync,
  writeFileSync,
  writeSync,
} from 'node:fs';
import { dirname, join } from 'node:path';
import type { Lease } from '@r-db/leases/lease-store.ts';
import { LeaseStoreError } from '@r-db/leases/lease-store-error.ts';
import { parseShardLease, type ShardLeaseContent, shardOfLeaseName } from '@r-db/proto/leases.ts';
import { realDisk } from '../persistence/disk.ts';
import { VolumeError } from '../persistence/errors.ts';
import {
  logBytesOf,
  readStoredCopies,
  type StoredCopyNames,
  syncLog,
} from '../persistence/stored-copies.ts';
import { lockFolder } from '../persistence/volume-lock.ts';
import { LocalClusterError } from './errors.ts';
import { limits } from './limits.ts';
import type { EarlierLeases } from './make-leases.ts';
import { recoverShard } from './recover-shard.ts';

export interface StoredIdentity {
  readonly format: 1;
  readonly clusterId: string;
  readonly hashSeed: string;
  readonly shards: number;
  /** Early folders lack it. */
  readonly replicationFactor?: number;
  /** By name of the node: a name for all its starts, like the UID of a pod. */
  readonly podUids: Readonly<Record<string, string>>;
}

export interface StoredClusterOptions {
  readonly folder: string;
  readonly nodes: readonly string[];
  readonly shards: number;
  readonly replicationFactor: number;
  /** How long an earlier process may need to end. The default is that of a node. */
  readonly lockMs?: number;
}

export class StoredCluster implements AsyncDisposable {
  readonly identity: StoredIdentity;
  /** The Leases with which the nodes start. */
  readonly earlier: EarlierLeases;
  /** Additional time until the nodes are ready, because they load their data. */
  readonly loadTimeoutMs: number;
  readonly #folder: string;
  readonly #lock: Disposable;
  readonly #leases: number;
  #leaseBytes: number;

  /**
   * Opens the folder, and creates it if necessary. Throws LocalClusterError if the folder belongs to
   * another cluster, is in use, or lacks the data of a shard.
   */
  static async open(options: StoredClusterOptions): Promise<StoredCluster> {
    try {
      return await openCluster(options);
    } catch (error) {
      if (error instanceof VolumeError) throw new LocalClusterError(error.message);
      if (!(error instanceof Error && 'code' in error)) throw error;
      // An error of the file system, for example a missing right.
      throw new LocalClusterError(
        `--data ${options.folder}: this folder can't be used: ${error.message}`,
      );
    }
  }

  constructor(
    folder: string,
    given: Pick<StoredCluster, 'identity' | 'earlier' | 'loadTimeoutMs'> & {
      readonly lock: Disposable;
    },
  ) {
    this.#folder = folder;
    this.#lock = given.lock;
    this.identity = given.identity;
    this.earlier = given.earlier;
    this.loadTimeoutMs = given.loadTimeoutMs;
    const lines = given.earlier.shards.map(leaseLine).join('');
    replaceFile(leasesPath(folder), lines);
    this.#leaseBytes = Buffer.byteLength(lines);
    this.#leases = openSync(leasesPath(folder), 'a');
  }

  /** The settings of a node that stores its data. */
  settingsOf(node: string): Record<string, string> {
    return {
      RDB_DATA_DIRECTORY: join(this.#folder, node),
      RDB_POD_UID: this.identity.podUids[node] ?? '',
    };
  }

  /** Reads the volumes of all nodes. Throws VolumeError if one is damaged. */
  readCopies(): Promise<readonly StoredCopyNames[]> {
    return readCopies(this.#folder, Object.keys(this.identity.podUids));
  }

  /**
   * Records the new state of a Lease, if it belongs to a shard. Throws LeaseStoreError if that is
   * impossible, for example because the disk is full.
   */
  recordLease(cluster: string, lease: Lease): void {
    const shard = shardOfLeaseName(cluster, lease.name);
    const parsed = parseShardLease(lease);
    if (shard === undefined || !parsed.ok) return;
    const line = Buffer.from(leaseLine(parsed.content, shard));
    try {
      for (let at = 0; at < line.length; at += writeSync(this.#leases, line, at));
      fdatasyncSync(this.#leases);
      this.#leaseBytes += line.length;
    } catch (error) {
      // Half a line would damage the next one.
      ftruncateSync(this.#leases, this.#leaseBytes);
      throw new LeaseStoreError('Unavailable', `it can't be stored: ${(error as Error).message}`);
    }
  }

  /** Call this when all nodes have ended. */
  async [Symbol.asyncDispose](): Promise<void> {
    for (const node of Object.keys(this.identity.podUids)) {
      await syncLog(realDisk, join(this.#folder, node));
    }
    closeSync(this.#leases);
    this.#lock[Symbol.dispose]();
  }
}

async function openCluster(options: StoredClusterOptions) {
  const { folder, nodes, shards, lockMs } = options;
  const lock = await lockFolder(folder, lockMs);
  try {
    const identity = readIdentity(options);
    for (const node of nodes) {
      // The nodes of a supervisor that was killed end soon after it.
      using _lock = await lockFolder(join(folder, node));
    }
    const copies = await readCopies(folder, nodes);
    const leases = readLeases(folder);
    const contents = Array.from({ length: shards }, (_, shard) => {
      const content = leases.get(shard);
      const names = copies.flatMap((ofNode) => ofNode.get(shard) ?? []);
      // Otherwise the shard would begin empty, or with an older copy (rule: recover-by-old-lease).
      if (names.some(({ epoch }) => epoch > (content?.epoch ?? 0))) {
        throw unusableFile(
          leasesPath(folder),
          `is missing, or older than the data of shard ${shard}`,
        );
      }
      return content && recoverShard({ shard, content, copies, folder });
    });
    const earlier = {
      shards: contents,
      nodes: nodes.map((node) => ({
        podUid: identity.podUids[node] ?? '',
        ended: endedOf(node, contents),
      })),
    };
    let bytes = 0;
    for (const node of nodes) bytes += await logBytesOf(realDisk, join(folder, node));
    const loadTimeoutMs = Math.ceil((bytes / limits.loadBytesPerSecondMin) * 1_000);
    return new StoredCluster(folder, { identity, earlier, loadTimeoutMs, lock });
  } catch (error) {
    lock[Symbol.dispose]();
    throw error;
  }
}

async function readCopies(folder: string, nodes: readonly string[]): Promise<StoredCopyNames[]> {
  const copies: StoredCopyNames[] = [];
  for (const node of nodes) copies.push(await readStoredCopies(realDisk, join(folder, node)));
  return copies;
}

/** All processes of the folder have ended, because each of them held a lock. */
function endedOf(node: string, contents: readonly (ShardLeaseContent | undefined)[]): string[] {
  const members = contents.flatMap((content) => content?.inSync ?? []);
  const own = members.filter((member) => member.node === node);
  return [...new Set(own.map(({ incarnation }) => incarnation))];
}

const identityPath = (folder: string): string => join(folder, 'cluster.json');
const leasesPath = (folder: string): string => join(folder, 'leases.jsonl');

const leaseLine = (content: ShardLeaseContent | undefined, shard: number): string =>
  content === undefined ? '' : `${JSON.stringify({ shard, content })}\n`;

function readIdentity(options: StoredClusterOptions): StoredIdentity {
  const { folder, nodes, shards, replicationFactor } = options;
  const text = readText(identityPath(folder));
  if (text === undefined) {
    if (existsSync(leasesPath(folder))) throw unusableFile(identityPath(folder), 'is missing');
    const identity: StoredIdentity = {
      format: 1,
      clusterId: randomUUID(),
      hashSeed: randomBytes(8).toString('hex'),
      shards,
      replicationFactor,
      podUids: Object.fromEntries(nodes.map((node) => [node, randomUUID()])),
    };
    replaceFile(identityPath(folder), JSON.stringify(identity, undefined, 2));
    return identity;
  }
  const identity = parseStored<StoredIdentity>(text, {
    path: identityPath(folder),
    fields: ['clusterId', 'hashSeed', 'shards', 'podUids'],
  });
  const stored = Object.keys(identity.podUids);
  const factor = identity.replicationFactor ?? replicationFactor;
  // The stored Leases keep their assignments, and no operator adapts them.
  if (
    identity.shards !== shards ||
    stored.join() !== nodes.join() ||
    factor !== replicationFactor
  ) {
    const shape = `--nodes ${stored.length} --shards ${identity.shards} --replication-factor ${factor}`;
    throw new LocalClusterError(
      `${folder} has the data of another cluster: start with ${shape}, or choose another folder`,
    );
  }
  return identity;
}

/** Returns the last known content of each shard Lease. */
function readLeases(folder: string): Map<number, ShardLeaseContent> {
  const contents = new Map<number, ShardLeaseContent>();
  const lines = (readText(leasesPath(folder)) ?? '').split('\n');
  // A line that was not synced can be incomplete. No node has acted on it.
  lines.pop();
  for (const line of lines) {
    const { shard, content } = parseStored<{ shard: number; content: ShardLeaseContent }>(line, {
      path: leasesPath(folder),
      fields: ['shard', 'content'],
    });
    contents.set(shard, content);
  }
  return contents;
}

/** Throws LocalClusterError unless the text is JSON with these fields. */
function parseStored<Stored extends object>(
  text: string,
  { path, fields }: { readonly path: string; readonly fields: readonly (keyof Stored)[] },
): Stored {
  try {
    const stored = JSON.parse(text) as Stored;
    if (fields.every((field) => field in stored)) return stored;
  } catch {
    // The error of the parser can quote the seed.
  }
  throw unusableFile(path, 'is damaged');
}

const unusableFile = (path: string, problem: string): LocalClusterError =>
  new LocalClusterError(
    `${path} ${problem}. Restore the whole folder from a copy, or choose another folder`,
  );

function readText(path: string): string | undefined {
  try {
    return readFileSync(path, 'utf8');
  } catch (error) {
    if ((error as NodeJS.ErrnoException).code === 'ENOENT') return undefined;
    throw error;
  }
}

/** After a failure, the file has either its old or its new content. */
function replaceFile(path: string, text: string): void {
  const next = `${path}.new`;
  writeFileSync(next, text, { flush: true, mode: 0o600 });
  renameSync(next, path);
  // Otherwise a power failure can undo the renaming, but not later changes of the file.
  const folder = openSync(dirname(path), 'r');
  fsyncSync(folder);
  closeSync(folder);
}
