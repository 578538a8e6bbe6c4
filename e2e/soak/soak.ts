/**
 * Runs one soak test on one cluster. Its rounds fill the memory, write under faults, and delete
 * everything. It adds all violations to the findings.
 */
import { mkdtempDisposable, writeFile } from 'node:fs/promises';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { setTimeout as sleep } from 'node:timers/promises';
import { lostWrites } from '../history/figures.ts';
import { check } from '../history/linearizability.ts';
import { type Operation, toLines } from '../history/operation.ts';
import { RecordedClients } from '../support/recorded-clients.ts';
import type { Findings } from './findings.ts';
import { soakLimits } from './limits.ts';
import { planRounds, type Round } from './plan.ts';
import type { SoakedCluster } from './soaked-cluster.ts';
import { Watcher } from './watcher.ts';
import { WritersProcess } from './writers-process.ts';

export interface SoakOptions {
  /** No round begins after this time, except for the first one. */
  readonly minutes: number;
  readonly random: () => number;
  /** Whether full nodes evict keys. */
  readonly evicts: boolean;
  /** Whether clients also write collections. Not with eviction, which removes jobs from queues. */
  readonly collections: boolean;
  readonly findings: Findings;
  readonly print: (line: string) => void;
}

/** Prints each round, and at the end the figures and the kinds of violations. */
export async function soak<Kind extends string>(
  cluster: SoakedCluster<Kind>,
  options: SoakOptions,
): Promise<void> {
  const { minutes, random, findings, print } = options;
  const endMs = performance.now() + minutes * 60_000;
  await using watcher = new Watcher(cluster, findings);
  let rounds = 0;
  let operations = 0;
  for (const round of planRounds(random, cluster)) {
    if (rounds > 0 && performance.now() > endMs) break;
    const title = `round ${++rounds}`;
    const faults = round.faults.map(({ kind, node }) => `${kind} (node ${node})`);
    print(`${title}: values of ${round.valueBytes.join(' to ')} bytes, then ${faults.join(', ')}`);
    const startMs = performance.now();
    operations += await playRound(cluster, { ...round, number: rounds }, options);
    print(`${title}: took ${Math.round((performance.now() - startMs) / 1_000)} s`);
  }
  findings.finish();
  const mebibytes = (bytes: number): number => Math.round(bytes / 2 ** 20);
  print(
    `${rounds} rounds, ${operations} successful operations, largest resident memory of a node ` +
      `${mebibytes(watcher.peakBytes)} of ${mebibytes(cluster.memoryLimitBytes)} MiB`,
  );
  for (const [kind, count] of findings.counts) print(`${count} times: ${kind}`);
}

/** Returns the number of successful operations. */
async function playRound<Kind extends string>(
  cluster: SoakedCluster<Kind>,
  { valueBytes, faults, seed, number }: Round<Kind> & { readonly number: number },
  { findings, evicts, collections }: SoakOptions,
): Promise<number> {
  const { resp, grpc, any } = cluster.addresses;
  const addresses = { resp, grpc, shards: cluster.shards };
  let operations = 0;
  await using folder = await mkdtempDisposable(join(tmpdir(), 'rdb-soak-'));
  await using writers = new WritersProcess(
    {
      ...{ ...addresses, valueBytes, seed, evicts, prefix: `w${number}` },
      ...(collections ? { any } : {}),
    },
    (report) => {
      operations += report.succeeded;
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
    for (const fault of faults) {
      await sleep(soakLimits.calmMs);
      await cluster.injectFault(fault);
    }
    await writers.run('calm');
    await writers.run('read');
    await writers.run('remove');
    await writers.run('probe');
    await cluster.finishRound?.();
    const history = await recorded.finish();
    // There, an evicted key looks like a lost write. The writers distinguish them.
    if (!evicts) await judgeHistory(history, findings);
    return operations + history.length;
  } finally {
    recorded.kill();
  }
}

/** Keeps a history with a fault in a file, because no seed repeats its times. */
async function judgeHistory(history: readonly Operation[], findings: Findings): Promise<void> {
  const { verdict, faults } = check(history);
  const lost = lostWrites(history);
  if (faults.length === 0 && lost === 0) return;
  const file = join(tmpdir(), `rdb-soak-history-${Date.now()}.jsonl`);
  await writeFile(file, toLines(history));
  for (const fault of faults) findings.add(verdict, `${fault} (${file})`);
  if (lost > 0) findings.add('acknowledged writes lost', `${lost} (${file})`);
}

/** The time helps to find the lines of a violation in the logs of the nodes. */
export function printWithTime(line: string): void {
  process.stdout.write(`${new Date().toISOString().slice(11, 19)} ${line}\n`);
}
