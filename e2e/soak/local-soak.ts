/** Runs a soak test on a local cluster, with signals as faults, while hostile clients are active. */
import { fork } from 'node:child_process';
import { appendFileSync, writeFileSync } from 'node:fs';
import { mkdtempDisposable } from 'node:fs/promises';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { setTimeout as sleep } from 'node:timers/promises';
import { localhost, type NodePorts } from '@r-db/node/dev/cluster-ports.ts';
import { freePorts } from '@r-db/node/dev/free-ports.ts';
import { type LocalCluster, startLocalCluster } from '@r-db/node/dev/local-cluster.ts';
import { whyNoMemoryCgroup } from '@r-db/node/dev/memory-cgroup.ts';
import type { EvictionPolicy } from '@r-db/proto/eviction-policies.ts';
import type { Member, ShardLeaseContent } from '@r-db/proto/leases.ts';
import { seededRandom } from '@r-db/proto/seeded-random.ts';
import type { AttackTask } from './attack.ts';
import { startDelayedNetwork } from './delayed-network.ts';
import { Findings } from './findings.ts';
import { soakLimits } from './limits.ts';
import { peakResidentBytes } from './node-memory.ts';
import type { Fault } from './plan.ts';
import { soak } from './soak.ts';
import type { Observation, SoakedCluster } from './soaked-cluster.ts';

export interface LocalSoakOptions {
  readonly minutes: number;
  readonly seed: number;
  readonly nodes: number;
  readonly threads: number;
  readonly compresses: boolean;
  readonly whenFull: EvictionPolicy;
  readonly collections: boolean;
  /** Whether nodes store their data. Then the faults include outages of all nodes. */
  readonly persistence: boolean;
  /** Whether nodes that store their data confirm a write only after its sync. */
  readonly syncsAlways: boolean;
  /** Delay of the slowest link between nodes, in each direction. */
  readonly delayMs: number;
  readonly print: (line: string) => void;
}

/** Returns the number of violations. */
export async function soakLocalCluster(options: LocalSoakOptions): Promise<number> {
  const { seed, threads, persistence, delayMs, print } = options;
  const memoryLimitBytes =
    soakLimits.nodeMemoryBytes + (threads - 1) * soakLimits.threadMemoryBytes;
  const random = seededRandom(seed);
  const evicts = options.whenFull !== 'Refuse';
  const findings = new Findings({ print, evicts });
  const ports = await freePorts(options.nodes);
  const expected = new Set<string>();
  const logFile = join(tmpdir(), `rdb-soak-${seed}.log`);
  writeFileSync(logFile, '');
  print(`logs of the nodes: ${logFile}`);
  const noCgroup = whyNoMemoryCgroup();
  if (noCgroup !== undefined) print(`the memory of nodes is measured but not limited: ${noCgroup}`);
  await using data = persistence
    ? await mkdtempDisposable(join(tmpdir(), 'rdb-soak-data-'))
    : undefined;
  await using network = delayMs > 0 ? await startDelayedNetwork(ports, delayMs) : undefined;
  await using cluster = await startLocalCluster({
    ports,
    threads,
    memoryLimitBytes,
    data: data?.path,
    compresses: options.compresses,
    whenFull: options.whenFull,
    inMemoryCgroups: noCgroup === undefined,
    settings: options.syncsAlways ? { RDB_DATA_SYNC: 'Always' } : {},
    environment: process.env,
    nodeOptions: (ordinal) => network?.nodeOptions(ordinal) ?? [],
    onLine: (node, line) => appendFileSync(logFile, `${node} ${line}\n`),
    onDeath: (node, how) => {
      if (!expected.delete(node)) findings.add('a node ended without a fault', `${node}: ${how}`);
    },
  });
  const task: AttackTask = { ports, seed: Math.floor(random() * 2 ** 31) };
  const attacker = fork(join(import.meta.dirname, 'attack.ts'), [JSON.stringify(task)]);
  attacker.on('message', (attack) => findings.observeAttack(`${attack}`));
  try {
    const soaked = new SoakedProcesses({
      cluster,
      findings,
      expected,
      persistence,
      memoryLimitBytes,
    });
    await soak(soaked, { ...options, random, evicts, findings });
    return findings.total;
  } finally {
    attacker.kill('SIGKILL');
  }
}

/** An outage kills all nodes at once. */
type FaultKind = 'kill' | 'stop' | 'restart' | 'outage';

/** Only stored data survives an outage. */
export function listLocalFaults({ persistence }: Pick<Parts, 'persistence'>): FaultKind[] {
  return ['kill', 'stop', 'restart', ...(persistence ? ['outage' as const] : [])];
}

interface Parts {
  readonly cluster: LocalCluster;
  readonly findings: Findings;
  /** Names of nodes that an injected fault is about to end. */
  readonly expected: Set<string>;
  readonly persistence: boolean;
  readonly memoryLimitBytes: number;
}

class SoakedProcesses implements SoakedCluster<FaultKind> {
  readonly faultKinds: readonly FaultKind[];
  readonly nodes: number;
  readonly shards: number;
  readonly memoryLimitBytes: number;
  readonly addresses: SoakedCluster['addresses'];
  readonly #parts: Parts;

  constructor(parts: Parts) {
    this.#parts = parts;
    this.faultKinds = listLocalFaults(parts);
    this.nodes = parts.cluster.nodes.length;
    this.shards = parts.cluster.shards;
    this.memoryLimitBytes = parts.memoryLimitBytes;
    this.addresses = {
      resp: this.#addressesOf('resp'),
      any: this.#addressesOf('any'),
      grpc: this.#addressesOf('grpc'),
    };
  }

  async observe(): Promise<Observation> {
    const { cluster } = this.#parts;
    return {
      processes: cluster.nodes.flatMap(({ name, pid }, ordinal) => {
        if (pid === undefined) return [];
        // Prefers the figure of the cgroup, because the kernel kills a process that exceeds the
        // limit of its cgroup.
        const usage = cluster.memoryCgroups[ordinal]?.usage();
        return { name, pid, residentBytes: usage?.residentBytes ?? peakResidentBytes(pid) ?? 0 };
      }),
      shards: this.#leases().map(({ generation, lastFailover }) => {
        return { generation, lastFailover: JSON.stringify(lastFailover) };
      }),
      respAddresses: this.#addressesOf('resp'),
    };
  }

  async injectFault({ kind, node: ordinal }: Fault<FaultKind>): Promise<void> {
    const { cluster, findings, expected } = this.#parts;
    const node = cluster.nodes[ordinal];
    if (node === undefined) throw new RangeError(`there is no node ${ordinal}`);
    const struck = kind === 'outage' ? cluster.nodes : [node];
    const before = this.#incarnationsOf(struck.map(({ name }) => name));
    const end = findings.disturb({ isOutage: kind === 'outage' });
    if (kind === 'stop') {
      node.signal('SIGSTOP');
      await sleep(soakLimits.stopMs);
      node.signal('SIGCONT');
    } else {
      for (const one of struck) {
        expected.add(one.name);
        one.signal(kind === 'restart' ? 'SIGTERM' : 'SIGKILL');
      }
    }
    const isGone = (member: Member): boolean => kind !== 'stop' && before.has(member.incarnation);
    if (kind === 'outage') {
      // The outage lasts until enough nodes have their data again.
      await this.#until('every shard has two copies', soakLimits.wholeMs, ({ inSync }) => {
        return inSync.filter((member) => !isGone(member)).length >= 2;
      });
    }
    end();
    await this.#until('every shard has a leader', soakLimits.healthyMs, ({ leader }) => {
      return leader !== undefined && !isGone(leader);
    });
    const copies = Math.min(3, cluster.nodes.length);
    await this.#until('every copy is in sync', soakLimits.wholeMs, ({ inSync }) => {
      return inSync.length === copies && !inSync.some(isGone);
    });
  }

  #addressesOf(port: keyof NodePorts): readonly string[] {
    return this.#parts.cluster.ports.map((ports) => `${localhost}:${ports[port]}`);
  }

  #leases(): readonly ShardLeaseContent[] {
    return Array.from({ length: this.shards }, (_, shard) => this.#parts.cluster.shard(shard));
  }

  #incarnationsOf(nodes: readonly string[]): ReadonlySet<string> {
    return new Set(
      this.#leases()
        .flatMap(({ inSync }) => inSync)
        .filter((member) => nodes.includes(member.node))
        .map(({ incarnation }) => incarnation),
    );
  }

  /** Resolves when all shards pass the test. Adds a finding when the time is over. */
  async #until(
    what: string,
    timeoutMs: number,
    test: (shard: ShardLeaseContent) => boolean,
  ): Promise<void> {
    const { cluster, findings } = this.#parts;
    try {
      await cluster.until((shards) => shards.every(test), { timeoutMs });
    } catch {
      findings.add('not healthy in time', `${what}: not within ${timeoutMs / 1_000} s`);
    }
  }
}
