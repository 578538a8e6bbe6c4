import type { LeaseEvent, LeaseWatch } from '@r-db/leases/lease-store.ts';
import { leaseSelector, shardLeaseName, shardOfLeaseName } from '@r-db/proto/leases.ts';
import { shardsMax } from '@r-db/proto/limits.ts';
import type { ReplicaState } from '@r-db/proto/node-replicas.ts';
import type { NodeAddresses } from '../runtime/topology.ts';
import type { FollowerState } from './agent-link.ts';
import { BackupReads } from './backup-reads.ts';
import type { CopyReader } from './copy-reader.ts';
import { type Incarnation, incarnation, nodeOf } from './core/identity.ts';
import type { CoreEvent, TotalLoss } from './core/inputs-and-effects.ts';
import type { Sessions } from './core/session-table.ts';
import type { ShardCore } from './core/shard-core.ts';
import { Departure } from './departure.ts';
import { redirectDuring } from './early-redirects.ts';
import { emptyBatch } from './empty-batch.ts';
import type { NodeMemory } from './follower-memory.ts';
import { GatheredShards } from './gathered-shards.ts';
import { type HandOverOrder, HandOverOrders, type HandOverRefusal } from './hand-over-orders.ts';
import { LeaseRequests } from './lease-requests.ts';
import { limits } from './limits.ts';
import { copiedBytesOf } from './memory-reserve.ts';
import { PeerNetwork } from './peer-network.ts';
import { Redirects } from './redirects.ts';
import { reportFollowers, reportReplicas } from './replica-reports.ts';
import type { CopySource, ReplicaVolume } from './replica-volume.ts';
import type { ReplicationMemory } from './replication-memory.ts';
import { RequestGate } from './request-gate.ts';
import type { ShardHostOptions } from './shard-host-options.ts';
import { ShardReports } from './shard-reports.ts';
import { ShardRunner } from './shard-runner.ts';
import { ShardSplits } from './shard-splits.ts';
import { Wakes } from './shard-wakes.ts';
import { SharedBudgets } from './shared-budgets.ts';
import { SharedNodes } from './shared-nodes.ts';
import { StoreProbe } from './store-probe.ts';

export class ShardHost implements AsyncDisposable {
  readonly #options: ShardHostOptions;
  readonly #runners: ShardRunner[] = [];
  readonly #makeRunner: (shard: number, hasSlots: boolean) => ShardRunner;
  readonly #splits: ShardSplits;
  /** The newest settings. A shard that begins later needs them, too. */
  #settings: Pick<ShardHostOptions, 'totalLoss' | 'replication'>;
  readonly #leases: LeaseRequests[] = [];
  readonly #network: PeerNetwork | undefined;
  readonly #budgets: SharedBudgets;
  readonly #backupReads: BackupReads;
  readonly #storeProbe: StoreProbe;
  readonly #wakes: Wakes;
  readonly #redirects: Redirects;
  readonly #sharedNodes: SharedNodes;
  readonly #askTurnEnd: () => void;
  readonly #stopped = Promise.withResolvers<void>();
  readonly #volumeOpened = Promise.withResolvers<void>();
  readonly #reports: ShardReports;
  /** Incarnations of this very pod that have certainly ended. Empty until `start`. */
  readonly #ended = new Set<Incarnation>();
  readonly #orders = new HandOverOrders();
  readonly #gathered: GatheredShards;
  #addresses: ReadonlyMap<string, NodeAddresses> = new Map();
  #watch: LeaseWatch | undefined;
  #departure: Departure | undefined;
  /** Leases of this turn can still move slots between shards without a copy. */
  #hasNewLeases = false;
  #isDiskFailing = false;
  #turnEnds = false;
  #started = false;
  #closed = false;

  constructor(options: ShardHostOptions) {
    this.#options = options;
    const { shards, cluster, clusterId, engine, store, scheduler, wallMs } = options;
    const { replication, memoryBounds, broken, onFault = throwFault } = options;
    const gate = new RequestGate({
      first: limits.requestsInFlightFirst,
      most: limits.requestsInFlightMax,
      stepMs: limits.requestsStepMs,
      scheduler,
    });
    this.#budgets = new SharedBudgets(options);
    const { reserve, pace, logMemory, sessionMemory, followerMemory } = this.#budgets;
    this.#settings = { totalLoss: options.totalLoss, replication };
    this.#backupReads = new BackupReads({ engine, pace, runners: this.#runners });
    this.#redirects = new Redirects(engine);
    this.#reports = new ShardReports(options.onReport);
    this.#gathered = new GatheredShards({
      runners: this.#runners,
      scheduler,
      bytesMax: memoryBounds.batchBytes,
      requestTurnEnd: () => this.#requestTurnEnd(),
    });
    const storeProbe = new StoreProbe({
      scheduler,
      read: () => store.get(shardLeaseName(cluster, 0)),
      onReturn: () => {
        for (const runner of this.#runners) {
          // A core that knows no Lease has sent no request.
          if (runner.core.known.lastKnown !== undefined) runner.input({ kind: 'store-answers' });
        }
      },
    });
    this.#storeProbe = storeProbe;
    const { atTurnEnd = (task) => () => void scheduler.after(0, task) } = options;
    this.#askTurnEnd = atTurnEnd(() => this.#runTurnEnd());
    this.#wakes = new Wakes({
      shards,
      scheduler,
      wake: (shard) => this.#runners[shard]?.wake(),
    });
    const self = incarnation(options.self);
    this.#sharedNodes = new SharedNodes(self);
    const core = {
      self,
      gone: this.#ended,
      totalLoss: options.totalLoss,
      shards,
      emptyBatch,
      hasVolume: options.volume !== undefined,
      syncsAlways: options.volume?.syncsAlways === true,
      replication: {
        ...replication,
        logBytesMax: logMemory.shardBytes,
        logMemory,
        copiedBytesOf,
        broken,
      },
    };
    this.#network =
      options.network &&
      new PeerNetwork({
        ...options.network,
        self,
        runners: this.#runners,
        promiseMs: replication.promiseMs,
        broken,
        shardTime: options.shardTime,
        ...{ engine, scheduler, wallMs },
        leases: {
          write: (shard, lease) => this.#leases[shard]?.encode(lease) ?? new Uint8Array(0),
          read: (shard, bytes) => this.#leases[shard]?.decode(bytes),
        },
        reserve,
        followerMemory,
        peerBytesMax: memoryBounds.peerBytes,
        onSent: () => this.#requestTurnEnd(),
      });
    this.#makeRunner = (shard, hasSlots) => {
      const leases = new LeaseRequests({
        shard,
        identity: { cluster, clusterId },
        store,
        gate,
        storeProbe,
        scheduler,
        wallMs,
        leaderHeartbeatMs: () => this.#network?.leaderHeartbeatMs(shard),
      });
      this.#leases.push(leases);
      return new ShardRunner({
        shard,
        core: { ...core, hasSlots, seed: options.seed + shard },
        engine,
        leases,
        scheduler,
        stepClock: this.#network ?? scheduler,
        wakes: this.#wakes,
        wallMs,
        pace,
        reserve,
        sessionMemory,
        followerMemory,
        volume: options.volume,
        outBytes: () => (this.#gathered.isFull ? undefined : this.#gathered.inFlightBytes),
        send: (to, ofShard, message) => this.#network?.send(to, ofShard, message),
        onSealed: (batch) => this.#gathered.countSealed(batch),
        onResolved: (batch, outcome) => {
          this.#gathered.countResolved(batch);
          options.onResolved(batch, outcome);
        },
        onAbandoned: options.onAbandoned,
        onUnsealed: (runner) => this.scheduleSeal(runner.shard),
        onOtherLeader: (ofShard, leader) =>
          this.#redirects.setLeader(ofShard, leader === undefined ? undefined : nodeOf(leader)),
        mayCreateCopy: () =>
          !this.#hasNewLeases && (!this.#splits.isWaiting || this.#splits.update()),
        onSplit: (runner, effect) => this.#splits.split(runner, effect),
        onFault,
        onAccused: (peer, message) => this.#network?.refuse(peer, message),
        onChange: (changed, events) => this.#handleChange(changed, events),
      });
    };
    for (let shard = 0; shard < shards; shard++) this.#runners.push(this.#makeRunner(shard, true));
    this.#splits = new ShardSplits({
      engine,
      runners: this.#runners,
      redirects: this.#redirects,
      runnerOf: (shard) => this.#runnerOf(shard),
      broken,
    });
  }

  /**
   * Begins to follow the Leases and to lead shards, until `shutdown`. The agent calls this when the
   * node has its own Lease. `ended`: earlier starts of this very pod, which have certainly ended.
   */
  start(ended: readonly string[] = []): void {
    if (this.#closed || this.#started) return;
    this.#started = true;
    for (const one of ended) this.#ended.add(incarnation(one));
    const { volume, onFault = throwFault } = this.#options;
    if (volume === undefined) this.#watchLeases();
    else void this.#openVolume(volume).catch(onFault);
  }

  /** The cores must know the stored copies before the first Lease. */
  async #openVolume(volume: ReplicaVolume): Promise<void> {
    const source: CopySource = {
      rewritePart: (shard) => this.#runners[shard]?.rewritePart() ?? 'none',
      costOf: (entries) => this.#budgets.reserve.costOf(entries),
      memory: {
        budgetBytes: this.#budgets.reserve.budgetBytes,
        bytesOf: (shard) => this.#options.engine.shardStatistics(shard).bytes,
      },
    };
    volume.watchDisk((isFailing) => {
      this.#isDiskFailing = isFailing;
      this.#network?.setDiskFailing(isFailing);
      for (const runner of this.#runners) runner.input({ kind: 'disk', isFailing });
    });
    const copies = await redirectDuring(volume.open(source), this.#redirects, this.#options);
    for (const [shard, names] of copies) this.#runners[shard]?.input({ kind: 'copy-found', names });
    if (!this.#closed) this.#watchLeases();
    this.#volumeOpened.resolve();
  }

  /** Resolves when the volume is open. Without a volume, it never resolves. */
  get volumeOpened(): Promise<void> {
    return this.#volumeOpened.promise;
  }

  #watchLeases(): void {
    const { store, cluster } = this.#options;
    this.#watch = store.watch(leaseSelector(cluster, 'Shard'), (event) =>
      this.#handleLeaseEvent(event),
    );
  }

  get network(): PeerNetwork | undefined {
    return this.#network;
  }

  /** A thread has written to the open batch of this shard. It is sealed at the end of the turn. */
  scheduleSeal(shard: number): void {
    this.#gathered.add(shard);
  }

  /** Returns the node to which clients of this shard are redirected. Undefined: none is known. */
  otherLeader(shard: number): string | undefined {
    return this.#redirects.leader(shard);
  }

  /** Returns the answers to writes with a request ID. */
  sessions(shard: number): Sessions | undefined {
    return this.#runners[shard]?.sessions;
  }

  /** Returns whether writes of a shard wait for other replicas. */
  isReplicated(shard: number): boolean {
    return this.#runners[shard]?.isReplicated ?? false;
  }

  /**
   * Begins to read the copy of a shard, for a backup. `elsewhere`: this node doesn't lead it. `in-use`:
   * another reader has not ended.
   */
  readCopy(shard: number): CopyReader | 'elsewhere' | 'in-use' {
    return this.#backupReads.readCopy(shard);
  }

  /** Returns the memory of a shard's followers. Only the evictor calls this. */
  pollFollowerMemory(shard: number): NodeMemory[] {
    return this.#runners[shard]?.pollFollowerMemory() ?? [];
  }

  /** Returns the core of a shard, for statistics and tests. */
  core(shard: number): ShardCore | undefined {
    return this.#runners[shard]?.core;
  }

  /** Memory that replication uses now, in addition to the arena. */
  memory(): ReplicationMemory {
    const { logMemory, pace, sessionMemory } = this.#budgets;
    return {
      logBytes: logMemory.bytes,
      batchBytes: this.#gathered.inFlightBytes,
      peerBytes: this.#network?.bytes ?? 0,
      cutBytes: pace.bytes,
      sessionBytes: sessionMemory.bytes,
    };
  }

  /** Limits the bytes per second that this node sends for copies on other nodes. */
  setCopyBandwidth(bytesPerSecond: number): void {
    this.#budgets.pace.limitRate(bytesPerSecond);
  }

  /** Takes effect at once, also for shards that wait for a person. */
  setTotalLoss(totalLoss: TotalLoss): void {
    this.#settings = { ...this.#settings, totalLoss };
    for (const runner of this.#runners) runner.setTotalLoss(totalLoss);
  }

  /** Takes effect at once. */
  setReplication({ minInSync, promiseMs }: ShardHostOptions['replication']): void {
    this.#settings = { ...this.#settings, replication: { minInSync, promiseMs } };
    for (const runner of this.#runners) {
      runner.input({ kind: 'settings', minInSync, promiseMs });
    }
    this.#network?.setPromiseMs(promiseMs);
  }

  /** Sets the known addresses of the nodes. */
  setAddresses(addresses: ReadonlyMap<string, NodeAddresses>): void {
    this.#addresses = addresses;
    this.#redirects.setAddresses(addresses);
    this.#updatePeers();
  }

  /**
   * Asks the core to hand leadership over. Resolves when the hand-over has begun, or with the
   * reason why it can't begin. The Lease shows the final result.
   */
  async handOver({ shard, node, withinMs }: HandOverOrder): Promise<HandOverRefusal | undefined> {
    const runner = this.#runners[shard];
    if (runner === undefined) return invalid(`there is no shard ${shard}`);
    if (runner.core.leading === undefined) {
      return { reason: 'SHARD_MOVING', message: `this node does not lead shard ${shard}` };
    }
    const lease = runner.core.known.lastKnown;
    const to = lease?.inSync.find((member) => nodeOf(member) === node);
    if (to === undefined) return invalid(`${node} is not in the in-sync set of shard ${shard}`);
    if (to === this.#options.self) return undefined;
    const answer = this.#orders.addOrder({ shard, to });
    runner.input({ kind: 'hand-over', to, withinMs });
    return await answer;
  }

  /** Returns the followers of all shards that this node leads. */
  followers(): FollowerState[] {
    return reportFollowers(this.#runners);
  }

  /** The operator requests this before it recreates a lost Lease (rule: lease-recreated-by-some). */
  replicas(): ReplicaState[] {
    // A lost Lease ends the plan of a split. The reports must not describe the state before that.
    if (this.#splits.isWaiting) this.#splits.update();
    return reportReplicas(this.#runners, this.#options.volume);
  }

  /**
   * Hands over all leaderships. Resolves when every Lease that can change has changed. The caller
   * limits the time.
   */
  async shutdown(): Promise<void> {
    if (!this.#started) {
      // The host leads nothing, and must not begin to lead.
      this.#closed = true;
      return;
    }
    const { scheduler } = this.#options;
    const storeAnswers = (): Promise<void> => this.#storeAnswers();
    this.#departure = new Departure(this.#runners, { scheduler, storeAnswers });
    this.#network?.leave();
    this.#checkStopped();
    await this.#stopped.promise;
  }

  /** Resolves when the store has answered, even with an error. */
  async #storeAnswers(): Promise<void> {
    for (;;) {
      const answer = await this.#storeProbe.awaitAnswer();
      if (answer.kind === 'reached' || answer.forbidden) return;
    }
  }

  async [Symbol.asyncDispose](): Promise<void> {
    this.#closed = true;
    this.#storeProbe[Symbol.dispose]();
    for (const runner of this.#runners) runner.close();
    this.#wakes[Symbol.dispose]();
    this.#network?.[Symbol.dispose]();
    await this.#watch?.[Symbol.asyncDispose]();
  }

  #handleLeaseEvent(event: LeaseEvent): void {
    const shard = shardOfLeaseName(this.#options.cluster, event.lease.name);
    if (shard === undefined || shard >= shardsMax) return;
    if (this.#hasNewLeases) this.#splits.updateBeforeLease(this.#runnerOf(shard));
    this.#hasNewLeases = true;
    this.#requestTurnEnd();
    this.#runnerOf(shard).observed(event);
    const isPlanned = this.core(shard)?.known.lastKnown?.parent !== undefined;
    if (!isPlanned) this.#redirects.dropEarlyLeader(shard);
    this.#splits.updateAfterLease(this.#runnerOf(shard));
  }

  /** Returns the runner of a shard. A new shard has no slots on this node yet. */
  #runnerOf(shard: number): ShardRunner {
    while (this.#runners.length <= shard) this.#addRunner(this.#runners.length);
    return this.#runners[shard] as ShardRunner;
  }

  #addRunner(shard: number): void {
    const runner = this.#makeRunner(shard, false);
    this.#runners.push(runner);
    this.#splits.add(runner);
    this.#budgets.divideAmong(this.#runners.length);
    const { totalLoss, replication } = this.#settings;
    runner.setTotalLoss(totalLoss);
    runner.input({ kind: 'settings', ...replication });
    const peers = this.#network?.connected ?? [];
    for (const peer of peers) runner.input({ kind: 'peer', incarnation: peer, state: 'up' });
    if (this.#isDiskFailing) runner.input({ kind: 'disk', isFailing: true });
    if (this.#departure !== undefined) runner.shutdown();
  }

  #handleChange(runner: ShardRunner, events: readonly CoreEvent[]): void {
    const { shard, core } = runner;
    this.#network?.setLeading(shard, core.leading);
    this.#departure?.checkShard(runner);
    for (const event of events) this.#orders.answerOrders(shard, event);
    if (runner.unsealed) this.scheduleSeal(shard);
    if (this.#splits.isWaiting) this.#requestTurnEnd();
    if (this.#sharedNodes.update(shard, core.known.lastKnown)) this.#updatePeers();
    // Settings can arrive earlier, but the agent expects no report before it has sent the order to
    // start.
    if (this.#started && this.#reports.report(shard, core, events)) this.#checkStopped();
  }

  /** At most once per event-loop turn: seals the gathered batches and flushes the peer messages. */
  #requestTurnEnd(): void {
    if (this.#turnEnds || this.#closed) return;
    this.#turnEnds = true;
    this.#askTurnEnd();
  }

  #runTurnEnd(): void {
    this.#turnEnds = false;
    if (this.#closed) return;
    this.#budgets.reserve.refresh();
    this.#hasNewLeases = this.#splits.isWaiting && !this.#splits.update();
    if (this.#hasNewLeases) {
      this.#options.scheduler.after(limits.retryMs, () => this.#requestTurnEnd());
    }
    this.#gathered.seal();
    this.#options.volume?.writeNow();
    this.#network?.flush();
  }

  /** Keeps connections to all nodes, also for commands and messages of clients. */
  #updatePeers(): void {
    const names = new Set([...this.#sharedNodes.names, ...this.#addresses.keys()]);
    const addressed = [...names].map((node) => [node, this.#addresses.get(node)?.peer] as const);
    this.#network?.setAddresses(new Map(addressed));
  }

  #checkStopped(): void {
    if (this.#runners.every(({ core }) => core.stopped)) this.#stopped.resolve();
  }
}

const throwFault = (fault: unknown): void => {
  throw fault;
};

const invalid = (message: string): HandOverRefusal => ({ reason: 'INVALID', message });
