/**
 * Runs one soak test on one local cluster. Its rounds fill the memory, write under faults, and
 * delete everything, while hostile clients are active. It adds all violations to the findings.
 */
import { type ChildProcess, fork } from 'node:child_process';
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
import { lostWrites } from '../history/figures.ts';
import { check } from '../history/linearizability.ts';
import type { Operation } from '../history/operation.ts';
import { RecordedClients } from '../support/recorded-clients.ts';
import type { AttackTask } from './attack.ts';
import { Findings } from './findings.ts';
import { soakLimits } from './limits.ts';
import { type Fault, planRounds, type Round } from './plan.ts';
import { Watcher } from './watcher.ts';
import { WritersProcess } from './writers-process.ts';

export interface SoakOptions {
  readonly minutes: number;
  readonly seed: number;
  readonly nodes: number;
  readonly compresses: boolean;
  readonly whenFull: EvictionPolicy;
  /** Whether clients also write collections. Not with eviction, which removes jobs from queues. */
  readonly collections: boolean;
  /** Whether nodes store their data. Then the faults include outages of all nodes. */
  readonly persistence: boolean;
  readonly print: (line: string) => void;
}

export interface SoakResult {
  readonly rounds: number;
  readonly operations: number;
  readonly peakBytes: number;
  readonly violations: ReadonlyMap<string, number>;
}

export async function soak(options: SoakOptions): Promise<SoakResult> {
  const { minutes, seed, nodes, print } = options;
  const endMs = performance.now() + minutes * 60_000;
  const random = seededRandom(seed);
  const evicts = options.whenFull !== 'Refuse';
  const findings = new Findings({ print, evicts });
  const ports = await freePorts(nodes);
  const expected = new Set<string>();
  const logFile = join(tmpdir(), `rdb-soak-${seed}.log`);
  writeFileSync(logFile, '');
  print(`logs of the nodes: ${logFile}`);
  const noCgroup = whyNoMemoryCgroup();
  if (noCgroup !== undefined) print(`the memory of nodes is measured but not limited: ${noCgroup}`);
  await using data = options.persistence
    ? await mkdtempDisposable(join(tmpdir(), 'rdb-soak-data-'))
    : undefined;
  await using cluster = await startLocalCluster({
    ports,
    memoryLimitBytes: soakLimits.nodeMemoryBytes,
    data: data?.path,
    compresses: options.compresses,
    whenFull: options.whenFull,
    inMemoryCgroups: noCgroup === undefined,
    environment: process.env,
    onLine: (node, line) => appendFileSync(logFile, `${node} ${line}\n`),
    onDeath: (node, how) => {
      if (!expected.delete(node)) findings.add('a node ended without a fault', `${node}: ${how}`);
    },
  });
  await using watcher = new Watcher(cluster, findings);
  const soaked = new Soak({
    ...{ cluster, ports, findings, expected, evicts, print },
    collections: options.collections,
  });
  const attacker = soaked.startAttacker(Math.floor(random() * 2 ** 31));
  try {
    let rounds = 0;
    for (const round of planRounds(random, options)) {
      if (rounds > 0 && performance.now() > endMs) break;
      await soaked.play(round, ++rounds);
    }
    findings.finish();
    return {
      rounds,
      operations: soaked.operations,
      peakBytes: watcher.peakBytes,
      violations: findings.counts,
    };
  } finally {
    attacker.kill('SIGKILL');
  }
}

interface SoakParts {
  readonly cluster: LocalCluster;
  readonly ports: readonly NodePorts[];
  readonly findings: Findings;
  /** Names of nodes that an injected fault is about to end. */
  readonly expected: Set<string>;
  /** Whether full nodes evict keys. */
  readonly evicts: boolean;
  readonly collections: boolean;
  readonly print: (line: string) => void;
}

class Soak {
  readonly #parts: SoakParts;
  operations = 0;

  constructor(parts: SoakParts) {
    this.#parts = parts;
  }

  startAttacker(seed: number): ChildProcess {
    const task: AttackTask = { ports: this.#parts.ports, seed };
    const attacker = fork(join(import.meta.dirname, 'attack.ts'), [JSON.stringify(task)]);
    return attacker.on('message', (attack) => this.#parts.findings.observeAttack(`${attack}`));
  }

  async play({ valueBytes, faults, seed }: Round, number: number): Promise<void> {
    const { cluster, ports, findings, evicts, collections, print } = this.#parts;
    const startMs = performance.now();
    print(
      `round ${number}: values of ${valueBytes.join(' to ')} bytes, then ` +
        faults
          .map(({ kind, node }) => (kind === 'outage' ? 'kill all nodes' : `${kind} node ${node}`))
          .join(', '),
    );
    const addresses = {
      resp: ports.map(({ resp }) => `${localhost}:${resp}`),
      grpc: ports.map(({ grpc }) => `${localhost}:${grpc}`),
      shards: cluster.shards,
    };
    const any = ports.map((node) => `${localhost}:${node.any}`);
    await using folder = await mkdtempDisposable(join(tmpdir(), 'rdb-soak-'));
    await using writers = new WritersProcess(
      {
        ...{ ...addresses, valueBytes, seed, evicts, prefix: `w${number}` },
        ...(collections ? { any } : {}),
      },
      (report) => {
        this.operations += report.succeeded;
        for (const refusal of report.refusals) findings.judge(refusal);
        for (const fault of report.faults) findings.add('wrong data, or no success', fault);
      },
    );
    const recorded = await RecordedClients.start(
      { ...addresses, intervalMs: soakLimits.recordedIntervalMs },
      { prefix: `h${number}`, folder: folder.path },
    );
    try {
      await writers.run('fill');
      await writers.run('churn');
      for (const fault of faults) await this.#strike(fault);
      await writers.run('calm');
      await writers.run('read');
      await writers.run('remove');
      await writers.run('probe');
      const history = await recorded.finish();
      this.operations += history.length;
      // There, an evicted key looks like a lost write. The writers distinguish them.
      if (!evicts) this.#judge(history);
    } finally {
      recorded.kill();
    }
    print(`round ${number}: took ${Math.round((performance.now() - startMs) / 1_000)} s`);
  }

  #judge(history: readonly Operation[]): void {
    const { findings } = this.#parts;
    for (const fault of check(history).faults) findings.add('not linearizable', fault);
    const lost = lostWrites(history);
    if (lost > 0) findings.add('acknowledged writes lost', `${lost}`);
  }

  /**
   * Injects one fault. Resolves when every copy is in sync again, because otherwise the next fault
   * could take the last copy.
   */
  async #strike({ kind, node: ordinal }: Fault): Promise<void> {
    const { cluster, findings, expected } = this.#parts;
    const node = cluster.nodes[ordinal];
    if (node === undefined) throw new RangeError(`there is no node ${ordinal}`);
    await sleep(soakLimits.calmMs);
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

  #incarnationsOf(nodes: readonly string[]): ReadonlySet<string> {
    const { cluster } = this.#parts;
    const members = Array.from(
      { length: cluster.shards },
      (_, shard) => cluster.shard(shard).inSync,
    );
    return new Set(
      members
        .flat()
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
