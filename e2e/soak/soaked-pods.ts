/** The cluster of a soak test on Kubernetes: its faults, and the changes of its administrator. */
import { setTimeout as sleep } from 'node:timers/promises';
import { annotations, anyPort, ports } from '@r-db/operator/object-names.ts';
import { hosts } from '../cluster/layout.ts';
import { waitUntil } from '../cluster/run-command.ts';
import { readObject } from '../support/api-server.ts';
import { nodeAddresses, nodePods } from '../support/demo.ts';
import type { FaultCluster } from '../support/fault-scenario.ts';
import { type Condition, kubectl } from '../support/kubectl.ts';
import { operatorLabels, operatorNamespace } from '../support/operator.ts';
import { type Pod, processOf, signalPod } from '../support/pods.ts';
import { incarnationsOf, nodeOf, shardsOf } from '../support/shards.ts';
import { measureLog, renewVolume } from '../support/volumes.ts';
import type { Findings } from './findings.ts';
import { LastingData } from './lasting-data.ts';
import { soakLimits } from './limits.ts';
import { peakResidentBytes } from './node-memory.ts';
import type { Fault } from './plan.ts';
import type { Observation, SoakedCluster } from './soaked-cluster.ts';

const failures = ['kill', 'stop'] as const;
/** No operation may fail during these, except on a connection that was idle. */
const plannedChanges = ['delete', 'drain', 'roll', 'roll with a new operator', 'grow'] as const;
/** Only a cluster with volumes survives these. */
const fullRestarts = ['outage', 'delete all', 'hibernate'] as const;

type FaultKind = (typeof failures | typeof plannedChanges | typeof fullRestarts)[number];

interface Status {
  readonly metadata: { readonly generation: number };
  readonly status: { readonly observedGeneration: number; readonly conditions: Condition[] };
}

export class SoakedPods implements SoakedCluster<FaultKind> {
  readonly faultKinds: readonly FaultKind[];
  readonly nodes: number;
  readonly shards: number;
  readonly memoryLimitBytes = soakLimits.nodeMemoryBytes;
  readonly addresses: SoakedCluster['addresses'];
  readonly #cluster: FaultCluster;
  readonly #findings: Findings;
  readonly #hasVolumes: boolean;
  readonly #lasting: LastingData;
  /** How often the test has killed the container of a pod, by the UID of the pod. */
  readonly #kills = new Map<string, number>();
  #nodesNow: number;
  #processes: readonly { readonly name: string; readonly pid: number }[] = [];

  /** Waits until the cluster is complete, and writes the data that stays for the whole test. */
  static async open(
    cluster: FaultCluster,
    options: { readonly findings: Findings; readonly hasVolumes: boolean },
  ): Promise<SoakedPods> {
    const soaked = new SoakedPods(cluster, options);
    await soaked.#untilSettled();
    await soaked.#lasting.write();
    return soaked;
  }

  private constructor(
    cluster: FaultCluster,
    { findings, hasVolumes }: { readonly findings: Findings; readonly hasVolumes: boolean },
  ) {
    this.#cluster = cluster;
    this.#findings = findings;
    this.#hasVolumes = hasVolumes;
    this.faultKinds = [...failures, ...plannedChanges, ...(hasVolumes ? fullRestarts : [])];
    this.nodes = cluster.nodes;
    this.#nodesNow = cluster.nodes;
    this.shards = cluster.shards;
    this.addresses = {
      resp: nodeAddresses(cluster, ports.resp),
      any: nodeAddresses(cluster, anyPort),
      grpc: nodeAddresses(cluster, ports.grpc),
    };
    this.#lasting = new LastingData(this.addresses.any[0] ?? '');
  }

  async observe(): Promise<Observation> {
    return {
      processes: this.#processes.map(({ name, pid }) => {
        return { name, pid, residentBytes: peakResidentBytes(pid) ?? 0 };
      }),
      shards: await shardsOf(this.#cluster.namespace, this.#cluster.name),
      respAddresses: nodeAddresses(this.#cluster, ports.resp),
    };
  }

  async injectFault({ kind, node }: Fault<FaultKind>): Promise<void> {
    const pods = await this.#pods();
    const pod = pods[node];
    if (pod === undefined) throw new RangeError(`there is no node ${node}`);
    const { namespace, name } = this.#cluster;
    const inNamespace = (...words: string[]) => kubectl(...words, '-n', namespace);
    const roll = () => inNamespace('rollout', 'restart', `statefulset/${name}`);
    const faults: Readonly<Record<FaultKind, () => Promise<unknown>>> = {
      kill: () =>
        this.#replace([pod], async () => {
          this.#findings.disturb()();
          this.#kill(pod);
        }),
      stop: () => this.#stop(pod),
      delete: () => this.#replace([pod], () => inNamespace('delete', 'pod', pod.metadata.name)),
      drain: () => this.#replace([pod], () => this.#drain(pod.spec.nodeName)),
      roll: () => this.#replace(pods, roll),
      'roll with a new operator': () =>
        this.#replace(pods, async () => {
          await roll();
          await sleep(soakLimits.calmMs);
          await kubectl('delete', 'pod', '-n', operatorNamespace, '-l', operatorLabels, '--now');
        }),
      grow: () => this.#grow(),
      outage: () =>
        this.#restartAll(pods, async () => {
          for (const one of pods) this.#kill(one);
        }),
      'delete all': () =>
        this.#restartAll(pods, () =>
          inNamespace('delete', 'pod', ...pods.map(({ metadata }) => metadata.name)),
        ),
      hibernate: () => this.#restartAll(pods, () => this.#hibernate()),
    };
    await this.#change(faults[kind]);
  }

  /** A cluster that has grown shrinks now, because only now the other nodes have room. */
  async finishRound(): Promise<void> {
    if (this.#hasVolumes) await this.#awaitShortLogs();
    await this.#change(() => this.#scale(this.nodes));
    for (const fault of await this.#lasting.findFaults()) this.#findings.add('wrong data', fault);
  }

  /**
   * A change can crowd a host, and the operator then moves a pod, at most twice an hour. The test
   * lifts this limit, so that the move is part of the change and can't meet a later fault.
   */
  async #change(act: () => Promise<unknown>): Promise<void> {
    const { namespace, name } = this.#cluster;
    await kubectl('annotate', 'statefulset', '-n', namespace, name, `${annotations.podSpread}-`);
    await this.#findings.duringChange(act);
  }

  /** Call this before the cluster shrinks. A shard that returns would replace a forgotten copy. */
  async #awaitShortLogs(): Promise<void> {
    await waitSlowly('the logs of the emptied nodes are short', async () => {
      const logs = Array.from({ length: this.#nodesNow }, (_, node) => {
        return measureLog(this.#cluster, node);
      });
      return Math.max(...logs) <= soakLimits.emptiedLogBytesMax || `${logs.join(', ')} bytes`;
    });
  }

  #kill(pod: Pod): void {
    this.#kills.set(pod.metadata.uid, (this.#kills.get(pod.metadata.uid) ?? 0) + 1);
    signalPod(pod, 'SIGKILL');
  }

  async #stop(pod: Pod): Promise<void> {
    const end = this.#findings.disturb();
    signalPod(pod, 'SIGSTOP');
    await sleep(soakLimits.stopMs);
    signalPod(pod, 'SIGCONT');
    end();
    await this.#untilSettled();
  }

  async #drain(host: string): Promise<void> {
    const selector = `--pod-selector=rdb.dev/cluster=${this.#cluster.name}`;
    const timeout = `--timeout=${soakLimits.changeMs / 1_000}s`;
    try {
      await kubectl('drain', host, selector, timeout, '--delete-emptydir-data');
    } finally {
      await kubectl('uncordon', host);
    }
  }

  async #grow(): Promise<void> {
    if (this.#nodesNow > this.nodes) return;
    if (this.#hasVolumes) await renewVolume(this.#cluster, this.nodes);
    await this.#scale(this.nodes + 1);
  }

  async #scale(nodes: number): Promise<void> {
    this.#nodesNow = nodes;
    await this.#patch({ nodes });
    await this.#untilSettled();
  }

  async #hibernate(): Promise<void> {
    await this.#patch({ hibernate: true });
    await waitSlowly('all pods have ended', async () => (await this.#pods()).length === 0);
    await this.#patch({ hibernate: false });
  }

  async #restartAll(pods: readonly Pod[], act: () => Promise<unknown>): Promise<void> {
    const end = this.#findings.disturb({ isOutage: true });
    await this.#replace(pods, act).finally(end);
  }

  /** Resolves when `act` has replaced the processes of these pods, and the new ones are in sync. */
  async #replace(pods: readonly Pod[], act: () => Promise<unknown>): Promise<void> {
    const names = pods.map(({ metadata }) => metadata.name);
    const before = await incarnationsOf(this.#cluster.namespace, this.#cluster.name);
    await act();
    await this.#untilSettled([...before].filter((one) => names.includes(nodeOf(one))));
  }

  /** Rejects if the cluster is not complete in time, because the next fault could lose data. */
  async #untilSettled(endedIncarnations: readonly string[] = []): Promise<void> {
    await waitSlowly('the cluster is complete', () => this.#isComplete(endedIncarnations));
    const pods = await this.#pods();
    this.#processes = pods.filter(isRunning).map((pod) => {
      return { name: pod.metadata.name, pid: processOf(pod) };
    });
    for (const { metadata, status } of pods) {
      const restarts = status.containerStatuses?.[0]?.restartCount ?? 0;
      if (restarts <= (this.#kills.get(metadata.uid) ?? 0)) continue;
      this.#kills.set(metadata.uid, restarts);
      this.#findings.add('a node ended without a fault', metadata.name);
    }
  }

  /** Returns true, or what is missing. */
  async #isComplete(endedIncarnations: readonly string[]): Promise<true | string> {
    const { namespace, name, replicationFactor } = this.#cluster;
    const running = await incarnationsOf(namespace, name);
    const old = endedIncarnations.find((one) => running.has(one));
    if (old !== undefined) return `${old} has not ended`;
    const lacking = (await shardsOf(namespace, name)).find(({ leader, inSync }) => {
      return !leader || inSync.filter((one) => running.has(one)).length !== replicationFactor;
    });
    if (lacking !== undefined) return `shard ${lacking.shard} has ${lacking.inSync.join()}`;
    const { metadata, status } = await readObject<Status>('RDbCluster', { namespace, name });
    if (status.observedGeneration !== metadata.generation) return 'the status is old';
    const unfinished = status.conditions.find(({ type, status: value }) => {
      return (type === 'Ready' && value !== 'True') || (type === 'Progressing' && value === 'True');
    });
    if (unfinished !== undefined) return unfinished.message;
    const pods = await this.#pods();
    const ready = pods.filter(isRunning);
    const isAll = pods.length === this.#nodesNow && ready.length === pods.length;
    if (!isAll) return `${ready.length} of ${pods.length} pods are ready`;
    const usedHosts = new Set(pods.map(({ spec }) => spec.nodeName));
    const isSpread = usedHosts.size === Math.min(pods.length, hosts.length);
    return isSpread || `the pods are only on ${[...usedHosts].join(' and ')}`;
  }

  #pods(): Promise<readonly Pod[]> {
    return nodePods(this.#cluster.namespace, this.#cluster.name);
  }

  async #patch(spec: object): Promise<void> {
    const { namespace, name } = this.#cluster;
    const patch = JSON.stringify({ spec });
    await kubectl('patch', 'rdb', '-n', namespace, name, '--type=merge', '-p', patch);
  }
}

function isRunning({ metadata, status }: Pod): boolean {
  return status.containerStatuses?.[0]?.ready === true && !metadata.deletionTimestamp;
}

/** Pauses between the attempts, because kubectl takes processor time from the nodes. */
async function waitSlowly(what: string, condition: () => Promise<boolean | string>): Promise<void> {
  await waitUntil(what, soakLimits.changeMs, async () => {
    const result = await condition();
    if (result !== true) await sleep(2 * soakLimits.observeMs);
    return result;
  });
}
