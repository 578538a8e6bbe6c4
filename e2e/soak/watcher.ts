/** Watches a local cluster: memory, processes, leaders, and shards that restarted empty. */
import { setTimeout as sleep } from 'node:timers/promises';
import { localhost } from '@r-db/node/dev/cluster-ports.ts';
import type { LocalCluster } from '@r-db/node/dev/local-cluster.ts';
import type { ShardLeaseContent } from '@r-db/proto/leases.ts';
import type { Findings } from './findings.ts';
import { soakLimits } from './limits.ts';
import { peakResidentBytes, usedShare } from './node-memory.ts';

const mebibyte = 1024 * 1024;

export class Watcher implements AsyncDisposable {
  readonly #cluster: LocalCluster;
  readonly #findings: Findings;
  readonly #stop = new AbortController();
  readonly #watching: Promise<void>;
  readonly #shards = new Map<number, ShardLeaseContent>();
  readonly #overLimit = new Set<number>();
  #peakBytes = 0;

  constructor(cluster: LocalCluster, findings: Findings) {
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
      this.#lookAtProcesses();
      this.#lookAtShards();
      const share = await this.#fullestShare();
      if (share !== undefined) this.#findings.observeMemory(share);
      await sleep(soakLimits.observeMs);
    }
  }

  #lookAtProcesses(): void {
    for (const [ordinal, { name, pid }] of this.#cluster.nodes.entries()) {
      if (pid === undefined) continue;
      // Prefers the figure of the cgroup, because the kernel kills a process that exceeds the
      // limit of its cgroup.
      const usage = this.#cluster.memoryCgroups[ordinal]?.usage();
      const bytes = usage?.residentBytes ?? peakResidentBytes(pid) ?? 0;
      this.#peakBytes = Math.max(this.#peakBytes, bytes);
      if (bytes <= soakLimits.nodeMemoryBytes || this.#overLimit.has(pid)) continue;
      this.#overLimit.add(pid);
      const [is, limit] = [bytes, soakLimits.nodeMemoryBytes].map((each) => each / mebibyte);
      this.#findings.add('resident memory above the limit', `${name}: ${is} MiB of ${limit}`);
    }
  }

  #lookAtShards(): void {
    const nowMs = Date.now();
    for (let shard = 0; shard < this.#cluster.shards; shard++) {
      const before = this.#shards.get(shard);
      const now = this.#cluster.shard(shard);
      this.#shards.set(shard, now);
      if (before === undefined) continue;
      // After an outage, a stored copy begins the next generation. The writers check its data.
      if (now.generation !== before.generation && !this.#findings.isOutage(nowMs)) {
        this.#findings.add('a shard lost all of its copies', `shard ${shard}`);
      }
      const failover = now.lastFailover?.time;
      if (failover !== before.lastFailover?.time && !this.#findings.isDisturbed(nowMs)) {
        this.#findings.add('a leadership was lost without a fault', `shard ${shard}`);
      }
    }
  }

  /** Returns undefined while no node answers. */
  async #fullestShare(): Promise<number | undefined> {
    const shares = this.#cluster.ports.map(async ({ metrics }) => {
      try {
        const response = await fetch(`http://${localhost}:${metrics}/metrics`, {
          signal: AbortSignal.timeout(soakLimits.observeMs * 2),
        });
        return usedShare(await response.text()) ?? [];
      } catch {
        return [];
      }
    });
    const known = (await Promise.all(shares)).flat();
    return known.length === 0 ? undefined : Math.max(...known);
  }
}
