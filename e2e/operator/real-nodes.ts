/**
 * Runs a process of a real node for each pod of a World. The nodes use the Leases of its API
 * server and read their configuration from its ConfigMap.
 *
 * Like a kubelet, it starts a process for each pod and sends SIGTERM when the pod is deleted. It
 * restarts a process that dies, in the same pod. It reports a pod as ready when the node answers
 * so.
 */
import { mkdirSync, mkdtempSync, renameSync, rmSync, writeFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { resourceTypes } from '@r-db/kubernetes/resources.ts';
import { type SocketServer, serveLeasesOnSocket } from '@r-db/leases/channel-socket.ts';
import { KubernetesLeases } from '@r-db/leases/kubernetes-leases.ts';
import { freePort } from '@r-db/node/dev/free-ports.ts';
import { ChildNode } from '@r-db/node/server/testing/child-node.ts';
import type { Pod } from '@r-db/operator/kubernetes-objects.ts';
import { fetchFigures, fetchReplicas, type NodeTarget } from '@r-db/operator/node-client.ts';
import { readPeerSecret } from '@r-db/operator/specs/peer-secret.ts';
import type { World } from '@r-db/operator/testing/world.ts';
import { wantedNodes } from '@r-db/operator/wanted-nodes.ts';

/** This is far more than an idle machine needs, because the machine may be busy. */
const foreverMs = 120_000;
const lookAgainMs = 100;
const answerMs = 2_000;
/** All nodes have the same address and different ports. */
const loopbackHost = '127.0.0.1';

export interface RealNodesOptions {
  /** Runs the operator for one step. Set this if an `Operator` works on its own. */
  readonly reconcile?: () => Promise<unknown>;
  /** Settings of the nodes in addition to those of the cluster. */
  readonly environment?: Readonly<Record<string, string>>;
}

export class RealNodes implements AsyncDisposable {
  readonly #world: World;
  readonly #folder: string;
  readonly #serving: SocketServer;
  readonly #options: RealNodesOptions;
  /** The processes, by the name of the node. */
  readonly #processes = new Map<string, { readonly pod: Pod; readonly child: ChildNode }>();
  readonly #ports = new Map<string, Readonly<Record<string, string>>>();
  #wake = (): void => {};

  static async start(world: World, options: RealNodesOptions = {}): Promise<RealNodes> {
    const folder = mkdtempSync(join(tmpdir(), 'rdb-operator-'));
    const store = new KubernetesLeases({ client: world.client, namespace: 'default' });
    const serving = await serveLeasesOnSocket({ path: join(folder, 'leases'), store });
    return new RealNodes(world, { folder, serving, options });
  }

  private constructor(
    world: World,
    parts: {
      readonly folder: string;
      readonly serving: SocketServer;
      readonly options: RealNodesOptions;
    },
  ) {
    this.#world = world;
    this.#folder = parts.folder;
    this.#serving = parts.serving;
    this.#options = parts.options;
    world.kubernetes.nodesAct = false;
    world.api.objects.onChange(() => this.#wake());
    world.tools = {
      ...world.tools,
      fetchReplicas: (target) => this.fetchReplicas(target, answerMs),
    };
  }

  /** Like the function of the operator, which expects all nodes on the same port. */
  readonly fetchReplicas: typeof fetchReplicas = async (target, timeoutMs) => {
    const at = this.#withPort(target);
    return at && (await fetchReplicas(at, timeoutMs));
  };

  readonly fetchFigures: typeof fetchFigures = async (target, timeoutMs) => {
    const at = this.#withPort(target);
    return at && (await fetchFigures(at, timeoutMs));
  };

  /** Kills the process of a node. */
  kill(node: string): void {
    this.#processes.get(node)?.child.child.kill('SIGKILL');
  }

  /** Address of one node, for clients. */
  get address(): { readonly host: string; readonly port: number } {
    const [process] = this.#processes.values();
    if (process === undefined) throw new Error('no node runs');
    return { host: loopbackHost, port: process.child.respPort };
  }

  /** Returns the ports of a node for clients. They are the same before the node exists. */
  async clientPortsOf(node: string): Promise<{ readonly resp: number; readonly grpc: number }> {
    const { RDB_RESP_PORT: resp, RDB_GRPC_PORT: grpc } = await this.#portsOf(node);
    return { resp: Number(resp), grpc: Number(grpc) };
  }

  /**
   * Lets operator, Kubernetes and nodes act until `done` returns true. Rejects after `timeoutMs`,
   * with the status of the cluster.
   */
  async converge(done: () => boolean, timeoutMs = foreverMs): Promise<void> {
    const reconcile = this.#options.reconcile ?? (() => this.#world.reconcile());
    const untilMs = Date.now() + timeoutMs;
    while (Date.now() < untilMs) {
      const { version } = this.#world.api.objects;
      await reconcile().catch(() => {});
      await this.#act();
      if (done()) return;
      if (this.#world.api.objects.version === version) await this.#somethingHappens();
    }
    throw new Error(
      `the cluster is not in the expected state after ${timeoutMs / 1000} s: ${JSON.stringify(this.#world.cluster.status)}`,
    );
  }

  async [Symbol.asyncDispose](): Promise<void> {
    await Promise.all(
      [...this.#processes.values()].map(({ child }) => child[Symbol.asyncDispose]()),
    );
    await this.#serving[Symbol.asyncDispose]();
    rmSync(this.#folder, { recursive: true, force: true });
  }

  async #act(): Promise<void> {
    const { kubernetes, cluster } = this.#world;
    this.#writeSettings();
    // A pod is not ready until its node answers so.
    for (let ordinal = 0; ordinal < wantedNodes(cluster); ordinal++) {
      if (!this.#processes.has(`demo-${ordinal}`)) kubernetes.broken.add(`demo-${ordinal}`);
    }
    kubernetes.act();
    const pods = new Map(this.#pods().map((pod) => [pod.metadata.name, pod]));
    for (const [node, { pod }] of this.#processes) {
      if (pods.get(node)?.metadata.uid === pod.metadata.uid) continue;
      kubernetes.broken.add(node);
      kubernetes.act();
      await this.#end(node);
    }
    await Promise.all(
      [...pods].map(async ([node, pod]) => {
        const child = this.#processes.get(node)?.child.child;
        const runs = child !== undefined && child.exitCode === null && child.signalCode === null;
        if (!runs) await this.#begin(node, pod);
      }),
    );
    for (const [node, { child }] of this.#processes) {
      const ready = await fetch(
        `http://${loopbackHost}:${child.environment['RDB_METRICS_PORT']}/readyz`,
        {
          headers: { connection: 'close' },
        },
      ).then(
        ({ ok }) => ok,
        () => false,
      );
      if (ready) kubernetes.broken.delete(node);
      else kubernetes.broken.add(node);
    }
    kubernetes.act();
  }

  #pods(): Pod[] {
    return this.#world.list(resourceTypes.Pod) as Pod[];
  }

  /** Sends SIGTERM to the node, and reports its end as the kubelet does. */
  async #end(node: string): Promise<void> {
    const process = this.#processes.get(node);
    if (process === undefined) return;
    process.child.child.kill('SIGTERM');
    await process.child.waitForExit();
    this.#processes.delete(node);
    this.#world.tools.history.recordPod({
      ...process.pod,
      metadata: { ...process.pod.metadata, deletionTimestamp: new Date().toISOString() },
      status: { containerStatuses: [{ name: 'node', state: { terminated: {} } }] },
    });
  }

  async #begin(node: string, pod: Pod): Promise<void> {
    const { metadata, spec } = this.#world.cluster;
    const secret = this.#world.find(resourceTypes.Secret, 'demo-peers');
    const { peerKey, hashSeed } = (secret && readPeerSecret(secret)) ?? {};
    if (peerKey === undefined || hashSeed === undefined) throw new Error('no Secret for the nodes');
    const child = new ChildNode({
      PATH: process.env['PATH'] ?? '',
      RDB_CLUSTER: 'demo',
      RDB_CLUSTER_ID: metadata.uid,
      RDB_NODE: node,
      RDB_POD_UID: pod.metadata.uid ?? '',
      RDB_SHARDS: String(spec.shards),
      RDB_HASH_SEED: hashSeed,
      RDB_PEER_KEY: peerKey,
      RDB_BIND_ADDRESS: loopbackHost,
      RDB_ADVERTISE_HOST: loopbackHost,
      ...(await this.#portsOf(node)),
      RDB_MEMORY_LIMIT: String(spec.resources.limits?.['memory']),
      RDB_LEASES: `socket:${join(this.#folder, 'leases')}`,
      RDB_CONFIG_DIRECTORY: join(this.#folder, 'config'),
      ...this.#options.environment,
    });
    this.#processes.set(node, { pod, child });
    await child.waitForOutput('"msg":"listening"');
  }

  /** Returns the same ports for each start, like a pod. */
  async #portsOf(node: string): Promise<Readonly<Record<string, string>>> {
    const known = this.#ports.get(node);
    if (known !== undefined) return known;
    const ports = {
      RDB_RESP_PORT: String(await freePort()),
      RDB_SENTINEL_PORT: String(await freePort()),
      RDB_ANY_PORT: String(await freePort()),
      RDB_GRPC_PORT: String(await freePort()),
      RDB_PEER_PORT: String(await freePort()),
      RDB_METRICS_PORT: String(await freePort()),
    };
    this.#ports.set(node, ports);
    return ports;
  }

  #writeSettings(): void {
    const { RDB_HASH_SEED: _, ...files } =
      this.#world.find(resourceTypes.ConfigMap, 'demo-config')?.data ?? {};
    const directory = join(this.#folder, 'config');
    mkdirSync(directory, { recursive: true });
    for (const [name, text] of Object.entries(files)) {
      writeFileSync(join(directory, `.${name}`), text);
      renameSync(join(directory, `.${name}`), join(directory, name));
    }
  }

  /** Returns undefined if the node has no process. */
  #withPort(target: NodeTarget): NodeTarget | undefined {
    const port = this.#processes.get(target.node)?.child.environment['RDB_METRICS_PORT'];
    return port === undefined
      ? undefined
      : { ...target, address: { host: loopbackHost, port: Number(port) } };
  }

  /**
   * Resolves after a write to the API server. Readiness changes without a write, so it also
   * resolves after a short time.
   */
  async #somethingHappens(): Promise<void> {
    const { promise, resolve } = Promise.withResolvers<void>();
    this.#wake = resolve;
    const timer = setTimeout(resolve, lookAgainMs);
    await promise;
    clearTimeout(timer);
  }
}
