/**
 * Periodically asks all nodes for their data and load: for the status of their clusters, and to
 * plan moves and the number of nodes.
 */

import { resourceTypes } from '@r-db/kubernetes/resources.ts';
import type { Scheduler } from '@r-db/kubernetes/scheduler.ts';
import type { NodeFigures } from '@r-db/proto/node-figures.ts';
import { keyText, type ObjectKey, type Pod } from './kubernetes-objects.ts';
import { limits } from './limits.ts';
import { eachBounded, ObjectTooLargeError, type View } from './object-api.ts';
import { observeCluster } from './observe-cluster.ts';
import { roundFigure, sumShards } from './plan/build-status.ts';
import { nodesWithFailingDisks } from './plan/failing-disks.ts';
import { memoryLevel, memoryText } from './plan/judge-memory.ts';
import { cpuCoresOf } from './plan/pod-cpu.ts';
import { isReady, isStarting } from './plan/pod-health.ts';
import { ledShards } from './plan/serving-copies.ts';
import { estimateShardBytes } from './plan/shard-sizes.ts';
import { startPatienceMs, trackStarts } from './plan/start-progress.ts';
import { targetOf } from './query-node.ts';
import { asCluster } from './rdbcluster.ts';
import type { Figures, NodeLoad, ShardLoad, Tools } from './reconcile-context.ts';

export interface FiguresOptions {
  readonly tools: Pick<Tools, 'fetchFigures' | 'history' | 'nowMs'>;
  readonly view: View;
  clusters(): readonly ObjectKey[];
  readonly scheduler: Scheduler;
  /** Called if new figures change the status of this cluster. */
  onChange(key: string): void;
}

export class FiguresCollector {
  readonly #options: FiguresOptions;
  readonly #figures = new Map<string, Figures>();
  #cancel = () => {};
  #stopped = false;
  #retryMs: number = limits.figuresFirstMs;

  constructor(options: FiguresOptions) {
    this.#options = options;
  }

  of(key: string): Figures | undefined {
    return this.#figures.get(key);
  }

  start(delayMs: number = limits.figuresFirstMs): void {
    this.#cancel = this.#options.scheduler.after(delayMs, () => {
      void this.collect().then(() => {
        if (!this.#stopped) this.start(this.#nextDelayMs());
      });
    });
  }

  /** If a leader has not answered, asks again soon, and then less and less often. */
  #nextDelayMs(): number {
    const isWhole = [...this.#figures.values()].every(({ shards }) => shards !== undefined);
    const delayMs = isWhole ? limits.figuresEveryMs : this.#retryMs;
    this.#retryMs = isWhole ? limits.figuresFirstMs : Math.min(2 * delayMs, limits.figuresEveryMs);
    return delayMs;
  }

  stop(): void {
    this.#stopped = true;
    this.#cancel();
  }

  async collect(): Promise<void> {
    const keys = this.#options.clusters();
    const names = new Set(keys.map(keyText));
    for (const name of this.#figures.keys()) if (!names.has(name)) this.#figures.delete(name);
    await eachBounded(keys, limits.workers, async (key) => {
      await this.measure(key);
    });
  }

  /** Asks the nodes of one cluster now, and stores their figures. Returns undefined if the cluster can't be read. */
  async measure(key: ObjectKey): Promise<Figures | undefined> {
    const figures = await this.#collectOne(key).catch((error: unknown) => {
      // The reconcile reports this error.
      if (error instanceof ObjectTooLargeError) return undefined;
      throw error;
    });
    if (figures === undefined) return undefined;
    const before = this.#figures.get(keyText(key));
    this.#figures.set(keyText(key), figures);
    if (statusText(figures) !== statusText(before)) this.#options.onChange(keyText(key));
    return figures;
  }

  /** Returns undefined if the cluster no longer exists. */
  async #collectOne(key: ObjectKey): Promise<Figures | undefined> {
    const { view, tools } = this.#options;
    const object = await view.get(resourceTypes.RDbCluster, key);
    if (object === undefined) return undefined;
    const cluster = asCluster(object);
    const observed = await observeCluster(view, cluster);
    const led = ledShards(observed);
    const nodes = new Map<string, NodeLoad>();
    const shards = new Map<number, ShardLoad>();
    const startingMemory = new Map<string, number>();
    const fullStartingNodes = new Set<string>();
    const failingStartingNodes = new Set<string>();
    const isolatedNodes = new Set<string>();
    await eachBounded(observed.nodes, limits.requestsAtOnce, async (node) => {
      const { name, pod } = node;
      const target = isReady(pod) || isStarting(pod) ? targetOf(tools, cluster, node) : undefined;
      const answer = target && (await tools.fetchFigures(target));
      if (answer === undefined) return;
      if (answer.isIsolated === true) isolatedNodes.add(name);
      if (!isReady(pod)) {
        startingMemory.set(name, answer.memoryUsed);
        if (memoryLevel(answer.memoryUsed) === 'full') fullStartingNodes.add(name);
        if (answer.isDiskFailing === true) failingStartingNodes.add(name);
        return;
      }
      nodes.set(name, loadOf(answer, pod));
      for (const { shard, ...load } of answer.led) {
        const leader = observed.shards.get(shard)?.content?.leader;
        if (led.has(shard) && leader?.node === name) shards.set(shard, load);
      }
    });
    const isWhole = shards.size === led.size && led.size > 0;
    const before = this.of(keyText(key));
    const nowMs = tools.nowMs();
    return {
      collectedMs: nowMs,
      shards: isWhole ? shards : undefined,
      estimatedBytes: estimateShardBytes(observed, shards, before),
      nodes,
      startProgress: trackStarts(observed, {
        before: before?.startProgress,
        startingMemory,
        nowMs,
      }),
      fullStartingNodes,
      failingStartingNodes,
      isolatedNodes,
    };
  }
}

function loadOf(answer: NodeFigures, pod: Pod | undefined): NodeLoad {
  const { memoryUsed, budgetBytes, cpuCores, splitsShards = false, isDiskFailing = false } = answer;
  // A node can't read its CPU request reliably: the weight of its control group depends on the
  // container runtime. The pod has both, also after a change in place.
  const available = cpuCoresOf(pod);
  const isKnown = cpuCores !== undefined && available !== undefined;
  const cpuUsed = isKnown ? cpuCores / available : undefined;
  const cutOff = answer.isCutOff === true ? { isCutOff: true } : {};
  return { memoryUsed, budgetBytes, cpuUsed, splitsShards, isDiskFailing, ...cutOff };
}

/**
 * The part of the figures that the status shows. Only a change of this text triggers a reconcile.
 */
function statusText(figures: Figures | undefined): string {
  if (figures === undefined) return '';
  const { shards, nodes, fullStartingNodes = [], isolatedNodes = [] } = figures;
  const levels = [...nodes]
    .map(([node, { memoryUsed, isCutOff }]) => [node, memoryLevel(memoryUsed), isCutOff].join(' '))
    .sort();
  const data = sumShards(shards);
  const amounts = data === undefined ? '' : `${roundFigure(data.keys)} ${roundFigure(data.bytes)}`;
  const unready = [...fullStartingNodes, ...[...isolatedNodes].map((node) => `${node} isolated`)];
  for (const [pod, progress] of figures.startProgress ?? []) {
    if (startPatienceMs(progress, figures.collectedMs) > 0) unready.push(`${pod} advances`);
  }
  const disks = nodesWithFailingDisks(figures).map((node) => `${node} disk`);
  return [amounts, memoryText(nodes), ...levels, ...disks, ...unready.sort()].join();
}
