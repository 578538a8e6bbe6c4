/** The operator without its process: caches, leader election, and the controller. */
import { OversizedObject } from '@r-db/kubernetes/bounded-json.ts';
import type { KubernetesClient } from '@r-db/kubernetes/kubernetes-client.ts';
import { isNotFound } from '@r-db/kubernetes/kubernetes-error.ts';
import { apiVersionOf, type Resource, resourceTypes } from '@r-db/kubernetes/resources.ts';
import type { Scheduler } from '@r-db/kubernetes/scheduler.ts';
import { KubernetesLeases } from '@r-db/leases/kubernetes-leases.ts';
import { CachedView } from './cached-view.ts';
import { failureText, isTransient, type Reconciled, runController } from './cluster-controller.ts';
import { messageOf } from './errors.ts';
import { EventRecorder } from './event-recorder.ts';
import { listWarnings } from './event-warnings.ts';
import { FiguresCollector } from './figures-collector.ts';
import { fetchImportProgress } from './jobs/fetch-progress.ts';
import { keyOf, keyText } from './kubernetes-objects.ts';
import { Election } from './leader-election.ts';
import { limits } from './limits.ts';
import { fetchFigures, fetchReplicas } from './node-client.ts';
import { ObjectTooLargeError } from './object-api.ts';
import { createObjectApi } from './object-client.ts';
import { ports } from './object-names.ts';
import { ObservationHistory } from './observation-history.ts';
import { type ClusterFigures, OperatorMetrics } from './operator-metrics.ts';
import { apiGroup, asCluster } from './rdbcluster.ts';
import type { Tools } from './reconcile-context.ts';
import { wantedNodes } from './wanted-nodes.ts';
import { WorkQueue } from './work-queue.ts';

/** The methods of a pino logger that the operator uses. */
export interface Log {
  debug(fields: object, message: string): void;
  info(fields: object, message: string): void;
  warn(fields: object, message: string): void;
  error(fields: object, message: string): void;
}

export interface OperatorOptions {
  /** Creates the client. It must call `onRequest` after each request. */
  client(
    onRequest: (done: { verb: string; code: string; durationSeconds: number }) => void,
  ): KubernetesClient;
  readonly scheduler: Scheduler;
  readonly log: Log;
  readonly image: string;
  readonly namespace: string;
  readonly podLabels: Readonly<Record<string, string>>;
  readonly identity: string;
  readonly watchNamespaces: readonly string[];
  readonly leaderElection: boolean;
  readonly leaderElectionName: string;
  /** Milliseconds since 1970. */
  nowMs(): number;
  random(): number;
  randomHex(bytes: number): string;
  readonly fetchFigures?: typeof fetchFigures;
  readonly fetchReplicas?: typeof fetchReplicas;
  /**
   * Called when the leadership is lost. The process must end, because another one may already be
   * the leader.
   */
  onLost(reason: string): void;
}

export class Operator implements AsyncDisposable {
  readonly metrics: OperatorMetrics;
  readonly #options: OperatorOptions;
  readonly #client: KubernetesClient;
  readonly #queue: WorkQueue;
  readonly #tools: Tools;
  readonly #view: CachedView;
  readonly #figures: FiguresCollector;
  readonly #election: Election;
  #controller: Promise<void> | undefined;
  readonly #watchErrors = new Map<string, { readonly error: string; readonly atMs: number }>();
  #isCacheFilled = false;

  constructor(options: OperatorOptions) {
    const { scheduler, log, nowMs, random } = options;
    this.#options = options;
    this.metrics = new OperatorMetrics({
      queueLength: () => this.#queue.length,
      watchAgeSeconds: () => this.#view.ageMs() / 1000,
    });
    this.#client = options.client(({ verb, code, durationSeconds }) =>
      this.metrics.observeRequest(verb, code, durationSeconds),
    );
    this.#queue = new WorkQueue({ scheduler, random });
    this.#tools = this.#makeTools();
    this.#view = new CachedView({
      client: this.#client,
      namespaces: options.watchNamespaces,
      onChange: (key) => {
        // Nobody takes keys from the queue of a standby, so former clusters would fill it.
        if (this.#controller !== undefined) this.#queue.addAfter(key, limits.coalesceMs);
      },
      onPod: (pod) => this.#tools.history.recordPod(pod),
      onError: (resource, error, name) => this.#logWatchError(resource, error, name),
    });
    this.#figures = new FiguresCollector({
      tools: this.#tools,
      view: this.#view,
      clusters: () => this.#view.clusters().map(keyOf),
      scheduler,
      onChange: (key) => this.#queue.add(key),
    });
    this.#election = new Election({
      store: this.#leases(options.namespace),
      name: options.leaderElectionName,
      identity: options.identity,
      scheduler,
      nowMs,
      onElected: () => this.#startLeading(),
      onLost: (reason) => this.#handleLostLeadership(reason),
      onError: (problem) => log.debug({ problem }, 'leader election'),
    });
  }

  start(): void {
    const { log, leaderElection } = this.#options;
    void this.#view.ready().then(() => {
      this.#isCacheFilled = true;
      log.info({}, 'caches filled');
    });
    if (leaderElection) this.#election.start();
    else this.#startLeading();
  }

  /** Returns the reason why a rollout of the operator should wait. A standby is ready, too. */
  unready(): string | undefined {
    if (this.#isCacheFilled) return undefined;
    const lists = this.#view.awaited.map((name) => {
      const error = this.#watchErrors.get(name)?.error;
      return error === undefined ? name : `${name} (${error})`;
    });
    return `waiting for the first lists from the API server: ${lists.join(', ')}`;
  }

  /** Waits for the running reconciles, then releases the leadership. */
  async [Symbol.asyncDispose](): Promise<void> {
    this.#figures.stop();
    this.#queue.close();
    await this.#controller;
    if (this.#options.leaderElection) await this.#election.stop();
    await this.#view[Symbol.asyncDispose]();
    this.#client.connection.close();
  }

  /**
   * Logs a repeated error only once in a while, since watches retry by themselves. If a permission
   * is missing, they retry forever.
   */
  #logWatchError(resource: Resource, cause: Error, name: string): void {
    const { log, scheduler } = this.#options;
    const { plural } = resource;
    const error = watchErrorText(resource, cause);
    const last = this.#watchErrors.get(name);
    const nowMs = scheduler.nowMs();
    const again = last?.error === error && nowMs - last.atMs < limits.watchErrorAgainMs;
    if (again) {
      log.debug({ plural, error }, 'watch');
      return;
    }
    this.#watchErrors.set(name, { error, atMs: nowMs });
    log.warn({ plural, error }, 'watch');
  }

  #startLeading(): void {
    const { log, random, scheduler } = this.#options;
    log.info({}, 'leading');
    this.metrics.leader.set(1);
    // With empty caches, all objects of a cluster would seem to be missing.
    this.#controller = this.#view.ready().then(() => {
      this.#figures.start();
      return runController({
        queue: this.#queue,
        tools: this.#tools,
        view: this.#view,
        figures: this.#figures,
        random,
        monotonicMs: () => scheduler.nowMs(),
        onReconciled: (result) => this.#handleReconciled(result),
      });
    });
    this.#view.reportAllClusters();
  }

  #handleLostLeadership(reason: string): void {
    this.metrics.leader.set(0);
    this.#queue.close();
    this.#options.onLost(reason);
  }

  #handleReconciled(result: Reconciled): void {
    const { log } = this.#options;
    const { key, durationMs, outcome, status, error, retryInMs } = result;
    const [namespace = '', cluster = ''] = key.split('/');
    this.metrics.observeReconcile(outcome?.kind ?? 'error', durationMs / 1000);
    // Alerts need the conditions most during a lasting error.
    if (status !== undefined) {
      const backups = outcome?.backups ?? this.metrics.listBackups({ namespace, cluster });
      void this.#updateMetrics({ namespace, name: cluster }, { status, backups });
    }
    if (outcome === undefined) {
      const fields = { namespace, cluster, retryInMs, error: failureText(result) };
      if (isTransient(error)) log.debug(fields, 'reconcile again');
      else log.warn(fields, 'reconcile failed');
      if (error instanceof ObjectTooLargeError) void this.#reportTooLarge(key, error);
      if (!(error instanceof Error && error.name === 'ApiError')) {
        log.error({ namespace, cluster, stack: (error as Error)?.stack }, 'unexpected error');
      }
      return;
    }
    log.debug({ namespace, cluster, durationMs, result: outcome.kind }, 'reconciled');
    if (outcome.kind === 'gone') this.metrics.removeCluster({ namespace, cluster });
  }

  /** Sends an Event, because the operator can't build a status without the object. */
  async #reportTooLarge(key: string, { message }: Error): Promise<void> {
    const object = this.#view.clusters().find((cluster) => keyText(keyOf(cluster)) === key);
    if (object === undefined) return;
    const { RDbCluster } = resourceTypes;
    const { metadata } = asCluster(object);
    // Kubernetes deletes old Events, so this one is repeated.
    const nowMs = this.#options.nowMs();
    const ageMs = nowMs - this.#tools.history.firstNoticedMs(`${metadata.uid} too large`, nowMs);
    const occasion = `${message} ${nowMs - (ageMs % limits.eventAgeMaxMs)}`;
    await this.#tools.events.record(
      { apiVersion: apiVersionOf(RDbCluster), kind: RDbCluster.kind, metadata },
      { reason: 'ObjectTooLarge', type: 'Warning', message, occasion },
    );
  }

  async #updateMetrics(
    key: { readonly namespace: string; readonly name: string },
    outcome: Pick<ClusterFigures, 'status' | 'backups'>,
  ): Promise<void> {
    const object = this.#view.clusters().find((cluster) => {
      const { namespace, name } = keyOf(cluster);
      return namespace === key.namespace && name === key.name;
    });
    if (object === undefined || object instanceof OversizedObject) return;
    const uid = asCluster(object).metadata.uid;
    const wanted = wantedNodes(asCluster(object));
    const losses = this.#tools.history.countLosses(uid);
    const { movedBytes } = this.#tools.history.moves.of(uid);
    const { namespace, name: cluster } = key;
    this.metrics.setCluster({ namespace, cluster }, { ...outcome, wanted, losses, movedBytes });
  }

  #makeTools(): Tools {
    const { nowMs, randomHex, image, identity, log, namespace, podLabels } = this.#options;
    const api = createObjectApi(this.#client);
    const figuresOf = this.#options.fetchFigures ?? fetchFigures;
    const fetchReplicasOf = this.#options.fetchReplicas ?? fetchReplicas;
    return {
      api,
      leases: (namespace) => this.#leases(namespace),
      events: new EventRecorder({
        api,
        instance: identity,
        nowMs,
        onLost: ({ reason }, error) => {
          this.metrics.countLostEvent();
          log.warn({ reason, error: messageOf(error) }, 'can not write an Event');
        },
      }),
      history: new ObservationHistory(),
      listHosts: () => this.#view.listHosts(),
      listWarnings: (regarding) => listWarnings(this.#client, regarding),
      fetchFigures: (node) => figuresOf(node, limits.figuresTimeoutMs),
      fetchReplicas: (node) => fetchReplicasOf(node, limits.replicasTimeoutMs),
      fetchImportProgress: (host) => fetchImportProgress({ host, port: ports.metrics }),
      location: { namespace, labels: podLabels },
      image,
      nowMs,
      randomHex,
    };
  }

  #leases(namespace: string): KubernetesLeases {
    return new KubernetesLeases({ client: this.#client, namespace });
  }
}

/** The API server only answers that it does not know the path. */
function watchErrorText({ group, plural }: Resource, error: Error): string {
  return isNotFound(error) && group === apiGroup
    ? `CustomResourceDefinition ${plural}.${group} does not exist: install it from the folder crds of this version`
    : error.message;
}
