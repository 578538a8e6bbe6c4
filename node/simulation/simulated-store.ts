/**
 * The simulated API server with Leases, versions, compare-and-set and watches. Its faults: replies
 * get lost, requests arrive long after their sender has given up, and watches send old objects.
 */

import type {
  Lease,
  LeaseChange,
  LeaseEvent,
  LeaseStore,
  UpdateOutcome,
} from '@r-db/leases/lease-store.ts';
import {
  failedUpdate,
  LeaseStoreError,
  type LeaseStoreErrorCode,
} from '@r-db/leases/lease-store-error.ts';
import { changedRaw, leaseOf } from '@r-db/leases/raw-lease.ts';
import {
  formatShardLease,
  leaseLabels,
  shardLeaseName,
  shardOfLeaseName,
} from '@r-db/proto/leases.ts';
import {
  type Epoch,
  epoch,
  type Generation,
  generation,
  type Incarnation,
  nodeOf,
  revision,
} from '../replication/core/identity.ts';
import type { Cause, ShardLease } from '../replication/core/lease.ts';
import { memberOf, readShardLease } from '../replication/shard-lease.ts';
import type { SimulatedNetwork } from './simulated-network.ts';
import type { World } from './simulation-world.ts';

/** The identity of every simulated cluster. */
export const identity = { cluster: 'demo', clusterId: '6d1f6c1e-0000-4000-8000-000000000001' };

export interface StoreFaults {
  /**
   * `refusing`: requests fail at once. `silent`: nothing answers. `forbidden`: nodes have lost
   * their rights.
   */
  outage: 'none' | 'refusing' | 'silent' | 'forbidden';
  latencyMs: number;
  /** Share of lost replies. */
  lost: number;
  /**
   * Share of requests that arrive after their sender has given up. `lateOf`: the same for
   * compare-and-sets with one cause.
   */
  late: number;
  lateOf: Readonly<Partial<Record<Cause, number>>>;
  /** Share of writes that are rejected with status 429. */
  busy: number;
  /** Longest delay of a watch event. */
  watchMs: number;
}

/** The effect of a compare-and-set, for faults at the worst moment. */
export interface Stored {
  readonly shard: number;
  readonly cause: Cause;
  readonly by: string;
  readonly late: boolean;
  readonly before: ShardLease;
  readonly after: ShardLease;
}

/** The process that sends a request. */
export interface Client {
  readonly node: string;
  readonly alive: boolean;
  /** Runs a callback now, or when the process continues. */
  readonly run: (what: () => void, channel?: object) => void;
}

/** Milliseconds after which a request without an answer fails. It may still take effect. */
const deadlineMs = 1_000;

interface Watcher {
  readonly client: Client;
  readonly onEvent: (event: LeaseEvent) => void;
  /**
   * The last object sent to the watcher, by shard. A list also reports if one of them was deleted.
   */
  readonly known: (Lease | undefined)[];
  /** How many of all changes were reported; undefined before the first list. */
  changes: number | undefined;
}

/** A stored object, with its content for cores and checkers. */
interface StoredLease {
  readonly object: Lease;
  readonly lease: ShardLease;
}

interface Request<T> {
  readonly client: Client;
  readonly shard: number;
  readonly resolve: (answer: T) => void;
  readonly reject: (error: LeaseStoreError) => void;
  /** The cause of a write. */
  readonly cause: Cause | undefined;
}

export class SimulatedStore {
  readonly faults: StoreFaults = {
    outage: 'none',
    latencyMs: 3,
    lost: 0,
    late: 0,
    lateOf: {},
    busy: 0,
    watchMs: 20,
  };
  readonly #world: World;
  readonly #network: SimulatedNetwork;
  readonly #leases: (StoredLease | undefined)[] = [];
  readonly #lastLeases: (ShardLease | undefined)[] = [];
  readonly #watchers = new Set<Watcher>();
  readonly #changes: LeaseEvent[] = [];
  /** A shard was split, or a split is planned. */
  #hasSplits = false;
  #version = 0;
  #uids = 0;
  readonly counts = { reads: 0, writes: 0 };
  /** Compare-and-sets that can still be stored. */
  readonly #writes = new Set<{ readonly client: Client }>();
  /** Called when a compare-and-set is stored, and when one is late. */
  onStored: (stored: Stored) => void = () => {};
  onLate: (shard: number, by: string) => void = () => {};
  /** Called when a node starts the next generation of a shard. */
  onReset: (shard: number, generation: Generation) => void = () => {};

  constructor(world: World, network: SimulatedNetwork) {
    this.#world = world;
    this.#network = network;
  }

  lease(shard: number): ShardLease | undefined {
    return this.#leases[shard]?.lease;
  }

  /** Returns the stored Lease, or the last one before its deletion. */
  lastLease(shard: number): ShardLease | undefined {
    return this.#lastLeases[shard];
  }

  /** Returns the store for one process. `listMs`: interval of the full lists of its watch. */
  client(client: Client, listMs = 2_000): LeaseStore {
    return {
      get: (name) => this.#get(client, shardNumber(name)),
      update: (lease, change) => this.#update(client, lease, change),
      watch: (_, onEvent) => ({
        ready: Promise.resolve(),
        ageMs: () => 0,
        [Symbol.asyncDispose]: this.#watch(
          { client, onEvent, known: [], changes: undefined },
          listMs,
        ),
      }),
      list: () => Promise.reject(new Error('the host of shards lists by its watch')),
    };
  }

  /** Whether a compare-and-set of this node can still be stored. */
  isWriting(node: string): boolean {
    return [...this.#writes].some(({ client }) => client.node === node);
  }

  /** Writes as the operator. Such a write always succeeds. */
  put(shard: number, change: Partial<ShardLease>): void {
    const before = this.#leases[shard];
    if (before !== undefined) this.#write(shard, { ...before.lease, ...change }, before.object);
  }

  /** Creates a new object with a new UID. */
  create(
    shard: number,
    first: {
      readonly assignment: readonly string[];
      readonly epoch?: Epoch;
      readonly generation?: Generation;
      readonly leader?: Incarnation | undefined;
      readonly inSync?: readonly Incarnation[];
      readonly firstSlot?: number | undefined;
      readonly parent?: number;
    },
  ): void {
    const { cluster, clusterId } = identity;
    const metadata = {
      name: shardLeaseName(cluster, shard),
      uid: `u${++this.#uids}`,
      resourceVersion: '0',
      labels: leaseLabels(cluster, 'Shard'),
      ownerReferences: [{ kind: 'RDbCluster', name: cluster, uid: clusterId }],
    };
    const wanted = {
      revision: revision(0),
      epoch: first.epoch ?? epoch(0),
      generation: first.generation ?? generation(1),
      leader: first.leader,
      inSync: first.inSync ?? [],
      assignment: first.assignment,
      firstSlot: first.firstSlot,
      parent: first.parent,
    };
    this.#write(shard, wanted, leaseOf({ metadata, spec: {} }));
  }

  /** Deletes a Lease by hand. */
  delete(shard: number): void {
    const before = this.#leases[shard];
    if (before === undefined) return;
    this.#leases[shard] = undefined;
    this.#world.note(() => `store ${shard}: deleted`);
    this.#notifyAll({ kind: 'deleted', lease: before.object });
  }

  #get(client: Client, shard: number): Promise<Lease | undefined> {
    this.counts.reads++;
    return new Promise((resolve, reject) => {
      this.#request({ client, shard, resolve, reject, cause: undefined }, () => {
        if (this.faults.outage === 'forbidden') throw failure('Forbidden');
        return this.#leases[shard]?.object;
      });
    });
  }

  async #update(client: Client, base: Lease, change: LeaseChange): Promise<UpdateOutcome> {
    this.counts.writes++;
    const shard = shardNumber(base.name);
    const wanted = leaseOf(changedRaw(base, change));
    const edit = read(shard, wanted);
    const cause = causeOf(client.node, read(shard, base), edit);
    try {
      const lease = await new Promise<Lease>((resolve, reject) => {
        this.#request({ client, shard, resolve, reject, cause }, (late) => {
          const before = this.#leases[shard];
          if (this.faults.outage === 'forbidden') throw failure('Forbidden');
          if (before === undefined) throw failure('NotFound');
          if (before.lease.version !== base.resourceVersion) throw failure('Conflict');
          // A late request was already accepted.
          if (!late && this.#world.random() < this.faults.busy) throw failure('TooManyRequests');
          const after = this.#store(shard, wanted);
          if (cause === 'TotalLoss') this.onReset(shard, after.lease.generation);
          this.onStored({
            ...{ shard, cause, by: client.node, late },
            ...{ before: before.lease, after: after.lease },
          });
          return after.object;
        });
      });
      return { kind: 'won', lease };
    } catch (error) {
      if (error instanceof LeaseStoreError) return failedUpdate(error);
      throw error;
    }
  }

  /**
   * Runs a request on the server after a delay. The sender gets the answer, or an error that leaves
   * the outcome open.
   */
  #request<T>(asked: Request<T>, run: (late: boolean) => T): void {
    const { client, shard, resolve, reject, cause } = asked;
    const { node } = client;
    const { clock, random } = this.#world;
    const { outage, lost, lateOf } = this.faults;
    const late = (cause && lateOf[cause]) ?? this.faults.late;
    const answer = (complete: () => void): void => {
      client.run(() => {
        complete();
        clock.runReactions();
      });
    };
    if (outage === 'refusing') {
      clock.after(this.#delay(), () => answer(() => reject(failure('Unavailable'))));
      return;
    }
    const cancelDeadline = clock.after(deadlineMs, () => answer(() => reject(failure('Timeout'))));
    if (this.#network.isCut(node, 'api') || (outage === 'silent' && random() < 0.5)) return;
    const isLate = outage === 'silent' || random() < late;
    if (isLate && cause !== undefined) this.onLate(shard, node);
    if (cause !== undefined) this.#writes.add(asked);
    clock.after(isLate ? random() * 4 * deadlineMs : this.#delay(), () => {
      this.#writes.delete(asked);
      const complete = outcomeOf(() => run(isLate), resolve, reject);
      if (random() < lost) return;
      clock.after(this.#delay(), () => {
        if (this.#network.isCut('api', node)) return;
        cancelDeadline();
        answer(complete);
      });
    });
  }

  /**
   * Sends all Leases now and every `listMs`, and each change with a delay. Returns a function that
   * ends the watch.
   */
  #watch(watcher: Watcher, listMs: number): () => Promise<void> {
    const { clock } = this.#world;
    this.#watchers.add(watcher);
    const list = () => {
      if (!this.#watchers.has(watcher)) return;
      clock.after(listMs, list);
      if (this.faults.outage !== 'none' || this.#isAway(watcher)) return;
      for (const [shard, stored] of this.#leases.entries()) {
        const known = watcher.known[shard];
        if (stored !== undefined) this.#notify(watcher, { kind: 'put', lease: stored.object });
        else if (known !== undefined) this.#notify(watcher, { kind: 'deleted', lease: known });
      }
      watcher.changes = this.#changes.length;
    };
    clock.after(this.#delay(), list);
    return async () => {
      this.#watchers.delete(watcher);
    };
  }

  #write(shard: number, wanted: Omit<ShardLease, 'uid' | 'version'>, base: Lease): void {
    const { leader, recoverFrom } = wanted;
    const content = {
      ...wanted,
      inSync: wanted.inSync.map(memberOf),
      eligible: wanted.eligible?.map(memberOf),
      leader: leader === undefined ? undefined : memberOf(leader),
      recoverFrom: recoverFrom && memberOf(recoverFrom),
      lastFailover: undefined,
    };
    const change = formatShardLease(content, this.#world.clock.nowMs);
    this.#store(shard, leaseOf(changedRaw(base, change)));
  }

  #store(shard: number, { raw }: Lease): StoredLease {
    const { metadata, ...rest } = raw as { readonly metadata: object };
    const resourceVersion = `${++this.#version}`;
    const object = leaseOf({ ...rest, metadata: { ...metadata, resourceVersion } });
    const lease = read(shard, object);
    const stored = { object, lease };
    this.#leases[shard] = stored;
    this.#lastLeases[shard] = lease;
    this.#hasSplits ||= lease.firstSlot !== undefined;
    this.#world.note(() => `store ${shard}: ${leaseText(lease)}`);
    this.#notifyAll({ kind: 'put', lease: object });
    return stored;
  }

  #notifyAll(event: LeaseEvent): void {
    const { random, clock } = this.#world;
    const number = this.#changes.push(event);
    for (const watcher of this.#watchers) {
      // Half of the watchers get the change quickly.
      const mostMs = random() < 0.5 ? Math.min(this.faults.watchMs, 10) : this.faults.watchMs;
      clock.after(random() * mostMs, () => {
        if (!this.#watchers.has(watcher) || this.#isAway(watcher)) return;
        if (this.#hasSplits && !this.#notifyOfEarlier(watcher, number)) return;
        this.#notify(watcher, event);
      });
    }
  }

  /**
   * An informer begins with a list, and then misses no change. Splits need this, because the slots of
   * a shard follow from several Leases. Other rules see only one Lease, and must bear more.
   * Returns false before the first list.
   */
  #notifyOfEarlier(watcher: Watcher, number: number): boolean {
    const { changes } = watcher;
    if (changes === undefined) return false;
    for (const event of this.#changes.slice(changes, number - 1)) this.#notify(watcher, event);
    watcher.changes = Math.max(changes, number);
    return true;
  }

  #notify({ client, known, onEvent }: Watcher, event: LeaseEvent): void {
    const shard = shardNumber(event.lease.name);
    if (event.kind === 'put') known[shard] = event.lease;
    else if (known[shard]?.uid === event.lease.uid) known[shard] = undefined;
    // An informer keeps the order of events.
    client.run(() => onEvent(event), this);
  }

  #isAway({ client }: Watcher): boolean {
    return this.#network.isCut('api', client.node);
  }

  #delay(): number {
    return this.faults.latencyMs * (0.2 + this.#world.random());
  }
}

const failure = (code: LeaseStoreErrorCode): LeaseStoreError => new LeaseStoreError(code, code);

/** Runs the request now. Returns a function that passes its outcome to the sender. */
function outcomeOf<T>(
  run: () => T,
  resolve: (answer: T) => void,
  reject: (error: LeaseStoreError) => void,
): () => void {
  try {
    const answer = run();
    return () => resolve(answer);
  } catch (error) {
    if (!(error instanceof LeaseStoreError)) throw error;
    return () => reject(error);
  }
}

function read(shard: number, lease: Lease): ShardLease {
  const reading = readShardLease(lease, { ...identity, shard });
  if (!reading.ok) throw new Error(reading.message);
  return reading.lease;
}

function shardNumber(name: string): number {
  const shard = shardOfLeaseName(identity.cluster, name);
  if (shard === undefined) throw new Error(`${name} is no Lease of a shard`);
  return shard;
}

/**
 * Returns the cause of a node's compare-and-set. It is derived from the change, because the Lease
 * doesn't contain it.
 */
function causeOf(by: string, before: ShardLease, after: ShardLease): Cause {
  if (after.parent !== undefined) return 'Prepare';
  if (after.generation !== before.generation) return 'TotalLoss';
  if (after.leader === undefined && after.inSync.length > before.inSync.length) return 'Reinstate';
  if (after.leader !== before.leader) {
    if (after.leader === undefined) return 'Shutdown';
    if (before.leader === undefined) return before.inSync.length === 0 ? 'Free' : 'Campaign';
    return nodeOf(after.leader) === by ? 'Campaign' : 'HandOver';
  }
  if (after.inSync.length > before.inSync.length) return 'Grow';
  return after.inSync.length < before.inSync.length ? 'Shrink' : 'Settle';
}

const leaseText = (lease: ShardLease): string => {
  const { uid, revision, epoch, generation, leader, inSync, parent } = lease;
  const eligible = lease.eligible === undefined ? '' : ` eligible=${lease.eligible}`;
  const planned = parent === undefined ? '' : ` parent=${parent}`;
  return `${uid} r${revision} e${epoch} g${generation} leader=${leader ?? '-'} set=${inSync.join(',') || '-'}${eligible}${planned}`;
};
