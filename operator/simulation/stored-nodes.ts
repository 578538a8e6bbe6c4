/**
 * Adds to `FakeNodes` what matters in an outage. Processes start late, read their volumes slowly, refuse old Leases,
 * and delete the copies of shards that have left them.
 */
import { resourceTypes } from '@r-db/kubernetes/resources.ts';
import { isLaterLease } from '@r-db/proto/lease-order.ts';
import { type Member, memberText, type ShardLeaseContent, sameMember } from '@r-db/proto/leases.ts';
import type { ReplicaState } from '@r-db/proto/node-replicas.ts';
import { parsedShardLease } from '../parsed-leases.ts';
import type { World, WorldApi } from '../testing/world.ts';
import { type Ending, nodesMax } from './outage-plan.ts';

const { Lease, Pod } = resourceTypes;
export const shards = [0, 1, 2];
export const nodeNames = Array.from({ length: nodesMax }, (_, ordinal) => `demo-${ordinal}`);

interface Start {
  readonly kind: 'late' | 'slow';
  readonly delayMs: number;
}

export class StoredNodes {
  /** How the next process of a node starts. Default: at once. */
  readonly nextStarts = new Map<string, Start>();
  canStart = true;
  readonly #world: World<WorldApi>;
  /** The UID of the pod, by node with a process. */
  readonly #running = new Map<string, string | undefined>();
  readonly #starting = new Map<string, Start & { readonly sinceMs: number }>();
  readonly #lastDelayMs = new Map<string, number>();
  readonly #readUntilMs = new Map<string, number>();
  /** The latest Lease that a process has seen, by process and shard. */
  readonly #known = new Map<string, ShardLeaseContent>();

  constructor(world: World<WorldApi>) {
    this.#world = world;
    world.silent = true;
    world.kubernetes.trustsLease = (self, shard, lease) => this.#trustsLease(self, shard, lease);
  }

  endProcess(node: string, how: Ending): void {
    this.#running.delete(node);
    if (how !== 'crashed') this.#world.kubernetes.removePod(node);
    this.#world.kubernetes.breakPod(node);
  }

  act(): void {
    for (const node of nodeNames) this.#startProcess(node);
    this.#world.kubernetes.act();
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

  /** True if each pod has a process that has read its volume. */
  areAllUp(): boolean {
    const up = this.#listProcesses().filter(({ node }) => !this.#isReading(node));
    return up.length > 0 && up.length === this.#world.list(Pod).length;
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

  #startProcess(node: string): void {
    const { kubernetes } = this.#world;
    const nowMs = this.#world.nowMs();
    const uid = this.#world.find(Pod, node)?.metadata.uid;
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
    this.#readUntilMs.set(node, start.sinceMs + start.delayMs);
    kubernetes.restartContainer(node);
    if (!this.#isReading(node)) kubernetes.broken.delete(node);
  }

  #isReading(node: string): boolean {
    return this.#world.nowMs() < (this.#readUntilMs.get(node) ?? 0);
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
