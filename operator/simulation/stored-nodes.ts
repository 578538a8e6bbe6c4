/**
 * Adds to `FakeNodes` what matters in an outage. Processes start late, read their volumes slowly, refuse old Leases,
 * and delete the copies of shards that have left them.
 */
import { resourceTypes } from '@r-db/kubernetes/resources.ts';
import { isLaterLease } from '@r-db/proto/lease-order.ts';
import { type Member, memberText, type ShardLeaseContent, sameMember } from '@r-db/proto/leases.ts';
import type { ReplicaState } from '@r-db/proto/node-replicas.ts';
import { parsedShardLease } from '../parsed-leases.ts';
import { resolveMinInSync } from '../resolve-spec.ts';
import type { World, WorldApi } from '../testing/world.ts';
import { type Ending, nodesMax } from './outage-plan.ts';
import { PodReports } from './pod-reports.ts';
import { delaysReadiness } from './shard-readiness.ts';
import { simulationLimits } from './simulation-limits.ts';

const { Lease, Pod } = resourceTypes;
export const shards = [0, 1, 2];
export const nodeNames = Array.from({ length: nodesMax }, (_, ordinal) => `demo-${ordinal}`);

interface Start {
  readonly kind: 'late' | 'slow';
  readonly delayMs: number;
}

/** `backOffMs`: the time between a failed process and the next one. */
export type BadVolume =
  { readonly kind: 'damaged'; readonly backOffMs: number } | { readonly kind: 'without host' };

export class StoredNodes {
  /** How the next process of a node starts. Default: at once. */
  readonly nextStarts = new Map<string, Start>();
  /** The volumes that no process can read, by node. */
  readonly badVolumes = new Map<string, BadVolume>();
  canStart = true;
  readonly #world: World<WorldApi>;
  /** The UID of the pod, by node with a process. */
  readonly #running = new Map<string, string | undefined>();
  readonly #starting = new Map<string, Start & { readonly sinceMs: number }>();
  readonly #lastDelayMs = new Map<string, number>();
  readonly #readUntilMs = new Map<string, number>();
  /** The latest Lease that a process has seen, by process and shard. */
  readonly #known = new Map<string, ShardLeaseContent>();

  /** The processes that have been ready. */
  readonly #ready = new Set<string>();
  readonly #reports: PodReports;

  constructor(world: World<WorldApi>) {
    this.#world = world;
    this.#reports = new PodReports(world);
    world.silent = true;
    world.kubernetes.trustsLease = (self, shard, lease) => this.#trustsLease(self, shard, lease);
  }

  endProcess(node: string, how: Ending): void {
    this.#running.delete(node);
    this.#world.kubernetes.unresolved.delete(node);
    if (how !== 'crashed') this.#world.kubernetes.removePod(node);
    this.#world.kubernetes.breakPod(node);
  }

  act(): void {
    for (const node of nodeNames) {
      this.#failOnDamage(node);
      this.#startProcess(node);
    }
    this.#updateReadiness();
    this.#world.kubernetes.act();
    this.#reports.writeReports(this.#listProcesses());
    for (const shard of shards) {
      const lease = this.readLease(shard);
      if (lease === undefined) continue;
      for (const self of this.#listProcesses()) this.#followLease(self, shard, lease);
    }
  }

  /** Sets the answers that the operator gets in its next reconcile. */
  updateAnswers({ isReachable }: { readonly isReachable: boolean }): void {
    const world = this.#world;
    world.answers.clear();
    for (const self of isReachable ? this.#listProcesses() : []) {
      const replicas = shards.map((shard) => this.#reportReplica(self, shard));
      world.answers.set(self.node, { ...world.answerOf(self.node, replicas), ...self });
    }
  }

  /** Returns for how long the node has been late so far, or was late at its last start. */
  measureDelayMs(node: string): number {
    const start = this.#starting.get(node);
    if (start === undefined) return this.#lastDelayMs.get(node) ?? 0;
    return start.kind === 'late' ? Math.min(start.delayMs, this.#world.nowMs() - start.sinceMs) : 0;
  }

  /** Returns when the next late node starts. Infinity: none is late. */
  findNextStartMs(): number {
    const times = [...this.#starting.values()].map(({ sinceMs, delayMs }) => sinceMs + delayMs);
    return Math.min(...times.filter((atMs) => atMs > this.#world.nowMs()));
  }

  /** True if each pod with a good volume has a process that has read it. */
  areAllUp(): boolean {
    const up = this.#listProcesses().filter(({ node }) => !this.#isReading(node));
    const pods = this.#world.list(Pod).map(({ metadata }) => metadata.name);
    const isUp = (name: string) => up.some(({ node }) => node === name);
    return pods.length > 0 && pods.every((name) => isUp(name) || this.badVolumes.has(name));
  }

  isLed(shard: number): boolean {
    const lease = this.readLease(shard);
    if (lease?.leader === undefined || !this.#world.kubernetes.isAlive(lease.leader)) return false;
    return this.#trustsLease(lease.leader, shard, lease);
  }

  readLease(shard: number): ShardLeaseContent | undefined {
    const raw = this.#world.find(Lease, `demo-shard-${shard}`);
    const parsed = raw && parsedShardLease(raw).content;
    return parsed?.ok ? parsed.content : undefined;
  }

  #failOnDamage(node: string): void {
    const volume = this.badVolumes.get(node);
    if (volume?.kind !== 'damaged' || !this.#running.has(node)) return;
    if (this.#world.nowMs() < (this.#readUntilMs.get(node) ?? 0)) return;
    this.endProcess(node, 'crashed');
    this.#reports.recordDamage(node);
    this.nextStarts.set(node, { kind: 'late', delayMs: volume.backOffMs });
  }

  /** A new process serves, but only gets ready when its shards accept writes. */
  #updateReadiness(): void {
    const { kubernetes, cluster } = this.#world;
    const minInSyncReplicas = resolveMinInSync(cluster.spec);
    kubernetes.unresolved.clear();
    for (const self of this.#listProcesses()) {
      if (this.#ready.has(memberText(self)) || this.#isReading(self.node)) continue;
      const isWaiting = shards.some((shard) =>
        delaysReadiness(this.readLease(shard), { self, minInSyncReplicas }),
      );
      if (isWaiting) kubernetes.unresolved.add(self.node);
      else this.#ready.add(memberText(self));
    }
  }

  #startProcess(node: string): void {
    const { kubernetes } = this.#world;
    const nowMs = this.#world.nowMs();
    const pod = this.#world.find(Pod, node);
    const uid = pod?.spec?.['nodeName'] === undefined ? undefined : pod.metadata.uid;
    if (uid !== undefined && this.#running.get(node) === uid) {
      if (!this.#isReading(node)) kubernetes.broken.delete(node);
      return;
    }
    this.#running.delete(node);
    kubernetes.broken.add(node);
    if (uid === undefined || !this.canStart) return;
    const next = this.nextStarts.get(node) ?? { kind: 'late', delayMs: 0 };
    const start = this.#starting.get(node) ?? { ...next, sinceMs: nowMs };
    if (!this.#starting.has(node)) this.nextStarts.delete(node);
    this.#starting.set(node, start);
    if (start.kind === 'late' && nowMs < start.sinceMs + start.delayMs) return;
    // A node can't start without its node Lease.
    if (this.#world.find(Lease, node.replace('-', '-node-')) === undefined) return;
    this.#starting.delete(node);
    this.#lastDelayMs.set(node, start.kind === 'late' ? start.delayMs : 0);
    this.#running.set(node, uid);
    const failsAtMs = this.badVolumes.has(node) ? nowMs + simulationLimits.outageStepMs : 0;
    this.#readUntilMs.set(node, Math.max(start.sinceMs + start.delayMs, failsAtMs));
    kubernetes.restartContainer(node);
    if (!this.#isReading(node)) kubernetes.broken.delete(node);
  }

  #isReading(node: string): boolean {
    return this.badVolumes.has(node) || this.#world.nowMs() < (this.#readUntilMs.get(node) ?? 0);
  }

  #listProcesses(): Member[] {
    return [...this.#running]
      .filter(([node, uid]) => this.#world.find(Pod, node)?.metadata.uid === uid)
      .flatMap(([node]) => this.#world.kubernetes.lastMemberOf(node) ?? []);
  }

  /** A process refuses a Lease that is older than its knowledge or its copy (rules: restored-lease-trusted, recover-by-old-lease). */
  #trustsLease(self: Member, shard: number, lease: ShardLeaseContent): boolean {
    const known = this.#known.get(`${memberText(self)}/${shard}`);
    if (known !== undefined && isLaterLease(known, lease)) return false;
    if (lease.recoverFrom !== undefined || lease.inSync.length === 0) return true;
    const names = this.#world.kubernetes.copies.namesOf(self.node, shard);
    return names.every(({ epoch }) => epoch <= lease.epoch);
  }

  #followLease(self: Member, shard: number, lease: ShardLeaseContent): void {
    const key = `${memberText(self)}/${shard}`;
    const known = this.#known.get(key);
    if (known === undefined || !isLaterLease(known, lease)) this.#known.set(key, lease);
    const nodes = [...lease.assignment, ...lease.inSync.map(({ node }) => node)];
    if (nodes.includes(self.node) || this.#isReading(self.node)) return;
    // A node only deletes its copy while it is connected to a leader (rule: last-copy-forgotten).
    if (this.isLed(shard) && this.#trustsLease(self, shard, lease)) {
      this.#world.kubernetes.copies.release(self.node, shard);
    }
  }

  #reportReplica(self: Member, shard: number): ReplicaState {
    const known = this.#known.get(`${memberText(self)}/${shard}`);
    const { epoch = 0, generation = 0, revision = 0, inSync = [], leader } = known ?? {};
    const storedCopy = this.#world.kubernetes.copies.namesOf(self.node, shard);
    const own = storedCopy.findLast(({ member }) => sameMember(member, self));
    const isMember = inSync.some((member) => sameMember(member, self));
    return {
      ...{ shard, epoch, revision, inSync, leading: sameMember(leader, self) },
      generation: isMember ? generation : 0,
      ...{ lastEpoch: own?.epoch ?? 0, lastSequence: own?.sequence ?? 0 },
      leaseLost: known === undefined || this.readLease(shard) === undefined,
      ...(!this.#isReading(self.node) && { storedCopy }),
    };
  }
}
