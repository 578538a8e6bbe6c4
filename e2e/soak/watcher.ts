/** Watches a cluster: memory, processes, leaders, and shards that restarted empty. */
import { setTimeout as sleep } from 'node:timers/promises';
import type { Findings } from './findings.ts';
import { soakLimits } from './limits.ts';
import { readUsedShare } from './node-memory.ts';
import type { ObservedProcess, ObservedShard, SoakedCluster } from './soaked-cluster.ts';

const mebibyte = 1024 * 1024;

type WatchedCluster = Pick<SoakedCluster, 'observe' | 'memoryLimitBytes'>;

export class Watcher implements AsyncDisposable {
  readonly #cluster: WatchedCluster;
  readonly #findings: Findings;
  readonly #stop = new AbortController();
  readonly #watching: Promise<void>;
  readonly #overLimit = new Set<number>();
  #shards: readonly ObservedShard[] = [];
  #peakBytes = 0;

  constructor(cluster: WatchedCluster, findings: Findings) {
    this.#cluster = cluster;
    this.#findings = findings;
    this.#watching = this.#watch();
  }

  /** Largest resident memory of any node so far. */
  get peakBytes(): number {
    return this.#peakBytes;
  }

  async [Symbol.asyncDispose](): Promise<void> {
    this.#stop.abort();
    await this.#watching;
  }

  async #watch(): Promise<void> {
    while (!this.#stop.signal.aborted) {
      const { processes, shards, respAddresses } = await this.#cluster.observe();
      for (const process of processes) this.#checkProcess(process);
      this.#checkShards(shards);
      const share = await fullestShare(respAddresses);
      if (share !== undefined) this.#findings.observeMemory(share);
      await sleep(soakLimits.observeMs);
    }
  }

  #checkProcess({ name, pid, residentBytes }: ObservedProcess): void {
    const { memoryLimitBytes } = this.#cluster;
    this.#peakBytes = Math.max(this.#peakBytes, residentBytes);
    if (residentBytes <= memoryLimitBytes || this.#overLimit.has(pid)) return;
    this.#overLimit.add(pid);
    const [is, limit] = [residentBytes, memoryLimitBytes].map((each) => each / mebibyte);
    this.#findings.add('resident memory above the limit', `${name}: ${is} MiB of ${limit}`);
  }

  #checkShards(shards: readonly ObservedShard[]): void {
    const nowMs = Date.now();
    for (const [shard, now] of shards.entries()) {
      const before = this.#shards[shard];
      if (before === undefined) continue;
      // After an outage, a stored copy begins the next generation. The writers check its data.
      if (now.generation !== before.generation && !this.#findings.isOutage(nowMs)) {
        this.#findings.add('a shard lost all of its copies', `shard ${shard}`);
      }
      if (now.lastFailover !== before.lastFailover && !this.#findings.isDisturbed(nowMs)) {
        this.#findings.add('a leadership was lost without a fault', `shard ${shard}`);
      }
    }
    this.#shards = shards;
  }
}

/** Returns undefined while no node answers. */
async function fullestShare(addresses: readonly string[]): Promise<number | undefined> {
  const shares = await Promise.all(addresses.map(readUsedShare));
  const known = shares.filter((share) => share !== undefined);
  return known.length === 0 ? undefined : Math.max(...known);
}
