/**
 * A scenario injects one fault, or several of a kind, while recorded clients are active. It measures
 * the effect on each shard and checks the history.
 */
import { randomBytes } from 'node:crypto';
import { appendFileSync, mkdtempSync } from 'node:fs';
import { join } from 'node:path';
import { setTimeout as sleep } from 'node:timers/promises';
import { ports } from '@r-db/operator/object-names.ts';
import { expect } from 'chai';
import { waitUntil } from '../cluster/run-command.ts';
import {
  lostWrites,
  type Quantiles,
  quantiles,
  successEnds,
  unavailableMs,
} from '../history/figures.ts';
import { type Judgement, judge } from '../history/judge.ts';
import { check } from '../history/linearizability.ts';
import { nowNs, type Operation } from '../history/operation.ts';
import {
  byFrequency,
  type FigureRow,
  type Figures,
  figuresFile,
  type HistoryRow,
} from '../history/report.ts';
import { nodeAddresses, nodePods } from './demo.ts';
import { testEnvironment } from './environment.ts';
import type { Pod } from './pods.ts';
import { RecordedClients, type RecordedCluster } from './recorded-clients.ts';
import { incarnationsOf, ledBy, nodeOf, type Shard, shardsOf } from './shards.ts';

export interface FaultCluster {
  readonly namespace: string;
  readonly name: string;
  readonly nodes: number;
  readonly shards: number;
  readonly replicationFactor: number;
}

/** The role in the shards that the hit node had. */
export type Role = 'leader' | 'follower' | 'nothing';

export interface Findings {
  readonly title: string;
  readonly history: readonly Operation[];
  readonly judgement: Judgement;
  readonly lost: number;
  /** Figures of all strikes, by the role that the shards lost. */
  readonly figures: ReadonlyMap<Role, { readonly reads: Quantiles; readonly writes: Quantiles }>;
}

interface Strike {
  /** Names of the nodes that were hit. */
  readonly nodes: readonly string[];
  readonly before: readonly Shard[];
  readonly fromNs: bigint;
  readonly toNs: bigint;
}

/** Time until all replicas are in sync again: the restart of a pod, and its catch-up. */
const wholeMs = 90_000;
/** Time without a fault before a strike and after its end. */
const calmMs = 1_000;

export class FaultScenario {
  readonly title: string;
  readonly cluster: FaultCluster;
  readonly #clients: RecordedClients;
  readonly #folder: string;
  readonly #strikes: Strike[] = [];
  #endNs: bigint | undefined;

  private constructor(
    title: string,
    cluster: FaultCluster,
    clients: RecordedClients,
    folder: string,
  ) {
    this.title = title;
    this.cluster = cluster;
    this.#clients = clients;
    this.#folder = folder;
  }

  /**
   * Waits until the cluster is complete, and starts the clients. `title` is the name of the fault
   * in the report.
   */
  static async open(
    title: string,
    cluster: FaultCluster,
    { patience }: Pick<RecordedCluster, 'patience'> = {},
  ): Promise<FaultScenario> {
    await waitUntilInSync(cluster);
    const folder = mkdtempSync(join(testEnvironment().reports, `history-${cluster.name}-`));
    const clients = await RecordedClients.start(
      {
        resp: nodeAddresses(cluster, ports.resp),
        grpc: nodeAddresses(cluster, ports.grpc),
        shards: cluster.shards,
        patience,
      },
      { prefix: `h${randomBytes(4).toString('hex')}`, folder },
    );
    await sleep(calmMs);
    return new FaultScenario(title, cluster, clients, folder);
  }

  /** Runs `body` in a scenario. Kills the clients if it fails. */
  static async play(
    title: string,
    cluster: FaultCluster,
    body: (scenario: FaultScenario) => Promise<void>,
    options: { readonly finalReads?: boolean } & Pick<RecordedCluster, 'patience'> = {},
  ): Promise<Findings> {
    const scenario = await FaultScenario.open(title, cluster, options);
    try {
      await body(scenario);
      return await scenario.#close(options);
    } finally {
      scenario.#clients.kill();
    }
  }

  /** Returns the current leaders and in-sync sets. */
  shards(): Promise<readonly Shard[]> {
    return shardsOf(this.cluster.namespace, this.cluster.name);
  }

  /** Returns the pods, sorted by the number of shards that they lead, the highest first. */
  async podsByLeadership(): Promise<readonly Pod[]> {
    const shards = await this.shards();
    const pods = await nodePods(this.cluster.namespace, this.cluster.name);
    const led = ({ metadata }: Pod) => ledBy(shards, metadata.name);
    return [...pods].sort((a, b) => led(b) - led(a));
  }

  /** Returns the pod that leads the most shards. */
  async leadingPod(): Promise<Pod> {
    const [pod] = await this.podsByLeadership();
    if (pod === undefined) throw new Error('the cluster has no pods');
    return pod;
  }

  /**
   * Injects a fault. `act` starts it and resolves when it is over. The figures cover the time
   * between. `before` has the shards, if the API server can't be asked now.
   */
  async strike(
    nodes: readonly string[],
    act: (before: readonly Shard[]) => Promise<void>,
    before?: readonly Shard[],
  ): Promise<void> {
    // Checked at the last moment. A shard without a leader or with a smaller set was hit by
    // another fault before.
    const shards = before ?? (await waitUntilInSync(this.cluster));
    const fromNs = nowNs();
    await act(shards);
    this.#strikes.push({ nodes, before: shards, fromNs, toNs: nowNs() });
  }

  /**
   * Resolves when every shard has a leader, and the sets contain no old incarnation of these
   * nodes.
   */
  async waitForSuccessors(nodes: readonly string[], before: readonly Shard[]): Promise<void> {
    const old = new Set(
      before.flatMap(({ inSync }) => inSync.filter((each) => nodes.includes(nodeOf(each)))),
    );
    await waitUntil('other nodes lead the shards', wholeMs, async () =>
      (await this.shards()).every(
        ({ leader, inSync }) => leader !== undefined && !inSync.some((each) => old.has(each)),
      ),
    );
  }

  /** Resolves when every replica is in sync again. */
  async waitUntilInSync(): Promise<void> {
    await waitUntilInSync(this.cluster);
  }

  /**
   * Ignores the operations that began later. After a total loss the data of the history is gone,
   * and the clients were informed.
   */
  endHistory(atNs: bigint): void {
    this.#endNs = atNs;
  }

  async #close(options: { readonly finalReads?: boolean }): Promise<Findings> {
    await sleep(calmMs);
    const endNs = this.#endNs;
    const all = await this.#clients.finish(options);
    const history = endNs === undefined ? all : cutAt(all, endNs);
    const judgement = await judge(testEnvironment().judge, history, this.#folder);
    const lost = lostWrites(history);
    const figures = figuresOf(history, this.#strikes);
    this.#report(history, judgement, lost, figures);
    const ours = check(history);
    expect(judgement.verdict, `${judgement.bad.join()}; ${ours.faults.join('; ')}`).to.equal(
      'linearizable',
    );
    expect(ours.verdict, ours.faults.join('; ')).to.equal('linearizable');
    expect(lost, 'acknowledged writes lost').to.equal(0);
    return { title: this.title, history, judgement, lost, figures };
  }

  #report(
    history: readonly Operation[],
    { verdict, operations }: Judgement,
    lost: number,
    figures: Findings['figures'],
  ): void {
    const errors = (wanted: Operation['outcome']) =>
      byFrequency(
        history.filter(({ outcome }) => outcome === wanted).map(({ error }) => error ?? ''),
      );
    const rows = [...figures].map(
      ([shards, { reads, writes }]): FigureRow => ({ fault: this.title, shards, reads, writes }),
    );
    const row: HistoryRow = {
      ...{ fault: this.title, operations, failed: errors('failed'), unknown: errors('unknown') },
      ...{ lost, verdict },
    };
    appendFigures({ rows, histories: [row] });
  }
}

/** Adds figures to the tables that are printed and stored at the end of all tests. */
export function appendFigures(figures: Figures): void {
  appendFileSync(join(testEnvironment().reports, figuresFile), `${JSON.stringify(figures)}\n`);
}

/**
 * Returns the history up to a moment. Operations that were in flight then have an unknown outcome.
 */
function cutAt(history: readonly Operation[], atNs: bigint): readonly Operation[] {
  return history
    .filter(({ startNs }) => BigInt(startNs) <= atNs)
    .map((one) =>
      BigInt(one.endNs) <= atNs || one.outcome !== 'ok'
        ? one
        : { ...one, outcome: 'unknown', error: 'CUT' },
    );
}

/**
 * Resolves when the in-sync set of each shard has all its copies, and all of them are running
 * incarnations.
 */
export async function waitUntilInSync(cluster: FaultCluster): Promise<readonly Shard[]> {
  const { namespace, name, nodes, shards, replicationFactor } = cluster;
  let found: readonly Shard[] = [];
  await waitUntil('all replicas are in sync', wholeMs, async () => {
    const living = await incarnationsOf(namespace, name);
    found = await shardsOf(namespace, name);
    return (
      living.size === nodes &&
      found.length === shards &&
      found.every(
        ({ leader, inSync }) =>
          leader !== undefined &&
          inSync.length === replicationFactor &&
          inSync.every((each) => living.has(each)),
      )
    );
  });
  return found;
}

/** Resolves when the first node of each assignment leads. Then no hand-over is due soon. */
export async function waitUntilLeadersReturn(cluster: FaultCluster): Promise<void> {
  await waitUntil('every shard is led by the first of its assignment', wholeMs, async () =>
    (await waitUntilInSync(cluster)).every(
      ({ leader, assignment }) => nodeOf(leader) === assignment[0],
    ),
  );
}

function figuresOf(
  history: readonly Operation[],
  strikes: readonly Strike[],
): ReadonlyMap<Role, { reads: Quantiles; writes: Quantiles }> {
  const samples = new Map<Role, { reads: number[]; writes: number[] }>();
  for (const { shard } of strikes[0]?.before ?? []) {
    const reads = successEnds(history, { shard, access: 'reads' });
    const writes = successEnds(history, { shard, access: 'writes' });
    for (const { nodes, before, ...window } of strikes) {
      const role = roleOf(nodes, before[shard]);
      const of = samples.get(role) ?? { reads: [], writes: [] };
      samples.set(role, of);
      of.reads.push(unavailableMs(reads, window));
      of.writes.push(unavailableMs(writes, window));
    }
  }
  const roles = (['leader', 'follower', 'nothing'] as const).filter((role) => samples.has(role));
  return new Map(
    roles.map((role) => {
      const { reads, writes } = samples.get(role) ?? { reads: [], writes: [] };
      return [role, { reads: quantiles(reads), writes: quantiles(writes) }];
    }),
  );
}

function roleOf(nodes: readonly string[], shard: Shard | undefined): Role {
  if (nodes.includes(nodeOf(shard?.leader))) return 'leader';
  return shard?.inSync.some((each) => nodes.includes(nodeOf(each))) ? 'follower' : 'nothing';
}
