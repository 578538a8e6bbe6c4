/**
 * The contract of a LeaseStore, as tests. All stores must pass them: in memory, over a channel, and
 * on a Kubernetes API (a fake one in unit tests, a real one in `e2e/`).
 */
import type { OwnerReference } from '@r-db/kubernetes/resources.ts';
import { annotationNames } from '@r-db/proto/leases.ts';
import { expect } from 'chai';
import { afterEach, beforeEach, describe, it } from 'mocha';
import type { ContractFaults } from './contract-faults.ts';
import { describeFaults } from './contract-faults.ts';
import { EventLog, newShardLease, nextShardName, shardSelector } from './contract-tools.ts';
import type { Lease, LeaseAdmin } from './lease-store.ts';
import { LeaseStoreError } from './lease-store-error.ts';

export type { ContractFaults, OrderedFault } from './contract-faults.ts';

/** A store under test. Disposing it ends everything that was started for it. */
export interface ContractStore extends AsyncDisposable {
  readonly store: LeaseAdmin;
  /** Another store with the same Leases, without faults. */
  readonly other: LeaseAdmin;
  /** Sends a raw object as an update without using the store. Returns the stored Lease. */
  putRaw(raw: unknown): Promise<Lease>;
  /** Undefined if faults are impossible, as on a real API server. */
  readonly faults?: ContractFaults;
  /**
   * Owner of a Lease in one test. It must exist in a real cluster, because the garbage collector
   * deletes orphans.
   */
  readonly owner?: OwnerReference;
}

export interface ContractOptions {
  /** Whether `makeStore` returns stores with faults. */
  readonly faults: boolean;
}

const absentOwner = { apiVersion: 'v1', kind: 'ConfigMap', name: 'demo', uid: 'f00d' };

export function leaseStoreContract(
  name: string,
  makeStore: () => Promise<ContractStore>,
  { faults }: ContractOptions,
): void {
  describe(`LeaseStore: ${name}`, () => {
    let context: ContractStore;
    let store: LeaseAdmin;
    let leaseName: string;

    beforeEach(async () => {
      context = await makeStore();
      store = context.store;
      leaseName = nextShardName();
    });
    afterEach(async () => {
      for (const lease of await context.other.list(shardSelector)) {
        await context.other.delete(lease.name, lease.uid);
      }
      await context[Symbol.asyncDispose]();
    });

    it('returns undefined for a missing Lease', async () => {
      expect(await store.get(leaseName)).to.equal(undefined);
    });

    it('returns a Lease as it was created', async () => {
      const created = await store.create(newShardLease(leaseName));
      expect(created.uid).not.to.equal('');
      expect(created.resourceVersion).not.to.equal('');
      const read = await store.get(leaseName);
      expect(read).to.deep.equal(created);
      const { labels, annotations, spec } = newShardLease(leaseName);
      expect(read).to.deep.include({ name: leaseName, labels, annotations, spec });
    });

    it('does not create a Lease twice', async () => {
      const created = await store.create(newShardLease(leaseName));
      const error = await codeOf(store.create(newShardLease(leaseName)));
      expect(error).to.equal('AlreadyExists');
      expect(await store.get(leaseName)).to.deep.equal(created);
    });

    it('lists by labels', async () => {
      const first = await store.create(newShardLease(nextShardName()));
      const second = await store.create(newShardLease(nextShardName()));
      const node = newShardLease(nextShardName());
      await store.create({ ...node, labels: { ...node.labels, 'rdb.dev/kind': 'Node' } });
      const names = (await store.list(shardSelector)).map((lease) => lease.name);
      expect(names).to.have.members([first.name, second.name]);
    });

    it('changes only the given fields, and keeps unknown ones', async () => {
      const { owner = absentOwner } = context;
      const lease = await store.create({
        ...newShardLease(leaseName),
        ownerReferences: [owner],
        annotations: { ...newShardLease(leaseName).annotations, 'example.com/mine': 'kept' },
      });
      const outcome = await store.update(lease, {
        annotations: { [annotationNames.inSync]: 'demo-0/0123456789abcdef', 'rdb.dev/zone': null },
        spec: { holderIdentity: 'demo-0/0123456789abcdef', leaseTransitions: 1 },
      });
      const read = await store.get(leaseName);
      expect(outcome).to.deep.equal({ kind: 'won', lease: read });
      expect(read?.resourceVersion).not.to.equal(lease.resourceVersion);
      expect(read?.uid).to.equal(lease.uid);
      expect(read?.annotations).to.include({
        'example.com/mine': 'kept',
        [annotationNames.inSync]: 'demo-0/0123456789abcdef',
        [annotationNames.assignment]: 'demo-0',
      });
      expect(read?.spec).to.deep.include({
        holderIdentity: 'demo-0/0123456789abcdef',
        leaseTransitions: 1,
        acquireTime: '2026-11-23T12:00:00.123456Z',
      });
      expect(JSON.stringify(read?.raw)).to.contain(owner.uid);
    });

    it('removes an annotation that is set to null', async () => {
      const lease = await store.create(newShardLease(leaseName));
      await store.update(lease, { annotations: { [annotationNames.zone]: 'a' } });
      const read = await getExisting(store, leaseName);
      expect(read.annotations).to.include({ [annotationNames.zone]: 'a' });
      await store.update(read, { annotations: { [annotationNames.zone]: null } });
      const { annotations } = await getExisting(store, leaseName);
      expect(annotations).not.to.have.property(annotationNames.zone);
    });

    it('raises the revision with every update', async () => {
      const lease = await store.create(newShardLease(leaseName));
      const first = await updateLease(store, lease);
      const second = await updateLease(store, first);
      expect(first.annotations[annotationNames.revision]).to.equal('2');
      expect(second.annotations[annotationNames.revision]).to.equal('3');
      expect(new Set([lease, first, second].map((one) => one.resourceVersion)).size).to.equal(3);
    });

    it('uses a revision of the caller only if it is higher', async () => {
      const lease = await store.create(newShardLease(leaseName));
      const higher = { annotations: { [annotationNames.revision]: '9' } };
      expect(
        (await updateLease(store, lease, higher)).annotations[annotationNames.revision],
      ).to.equal('9');
      const read = await getExisting(store, leaseName);
      const lower = { annotations: { [annotationNames.revision]: '3' } };
      expect(
        (await updateLease(store, read, lower)).annotations[annotationNames.revision],
      ).to.equal('10');
    });

    it('ignores an identical object: no new version, and no event', async () => {
      const lease = await store.create(newShardLease(leaseName));
      const events = new EventLog();
      await using watch = store.watch(shardSelector, events.push);
      await watch.ready;
      expect(await context.putRaw(lease.raw)).to.deep.equal(lease);
      const changed = await updateLease(store, lease);
      await events.until((event) => event.lease.resourceVersion === changed.resourceVersion);
      expect(events.versionsOf(leaseName)).to.deep.equal([
        lease.resourceVersion,
        changed.resourceVersion,
      ]);
    });

    it('accepts only one of two updates of the same version', async () => {
      const lease = await store.create(newShardLease(leaseName));
      const take = (node: string) => ({ spec: { holderIdentity: `${node}/0123456789abcdef` } });
      const outcomes = await Promise.all([
        store.update(lease, take('demo-0')),
        context.other.update(lease, take('demo-1')),
      ]);
      const kinds = outcomes.map((outcome) => outcome.kind);
      expect(kinds.sort()).to.deep.equal(['unresolved', 'won']);
      const winner = outcomes.find((outcome) => outcome.kind === 'won');
      expect(await store.get(leaseName)).to.deep.equal(winner?.lease);
    });

    it('does not change a Lease on an old version', async () => {
      const lease = await store.create(newShardLease(leaseName));
      const current = await updateLease(context.other, lease);
      const outcome = await store.update(lease, { spec: { leaseTransitions: 7 } });
      expect(outcome.kind).to.equal('unresolved');
      expect(await store.get(leaseName)).to.deep.equal(current);
    });

    it('does not update a missing Lease', async () => {
      const lease = await store.create(newShardLease(leaseName));
      await store.delete(leaseName, lease.uid);
      const { kind } = await store.update(lease, {});
      // An API server that gets a UID returns 409 instead of 404. The caller must read again.
      expect(kind).to.be.oneOf(['refused', 'unresolved']);
      expect(await store.get(leaseName)).to.equal(undefined);
    });

    it('distinguishes a new Lease from a deleted one with the same name', async () => {
      const old = await store.create(newShardLease(leaseName));
      await store.delete(leaseName, old.uid);
      const young = await store.create(newShardLease(leaseName));
      expect(young.uid).not.to.equal(old.uid);
      expect((await store.update(old, {})).kind).to.equal('unresolved');
      expect(await codeOf(store.delete(leaseName, old.uid))).to.equal('Conflict');
      expect(await store.get(leaseName)).to.deep.equal(young);
    });

    it('ignores the deletion of a missing Lease', async () => {
      const lease = await store.create(newShardLease(leaseName));
      await store.delete(leaseName, lease.uid);
      await store.delete(leaseName, lease.uid);
      expect(await store.get(leaseName)).to.equal(undefined);
    });

    it('reports existing Leases to a watch, then every change in order, then the deletion', async () => {
      const lease = await store.create(newShardLease(leaseName));
      const events = new EventLog();
      await using watch = store.watch(shardSelector, events.push);
      await watch.ready;
      expect(events.versionsOf(leaseName)).to.deep.equal([lease.resourceVersion]);
      const versions = [lease.resourceVersion];
      let current = lease;
      for (let update = 0; update < 5; update++) {
        current = await updateLease(context.other, current);
        versions.push(current.resourceVersion);
      }
      await context.other.delete(leaseName, current.uid);
      await events.until(({ kind }) => kind === 'deleted');
      expect(events.versionsOf(leaseName)).to.deep.equal(versions);
      expect(watch.ageMs()).to.be.within(0, 60_000);
    });

    it('reports a replaced Lease to a watch as deleted, then as new', async () => {
      const old = await store.create(newShardLease(leaseName));
      const events = new EventLog();
      await using watch = store.watch(shardSelector, events.push);
      await watch.ready;
      await context.other.delete(leaseName, old.uid);
      const young = await context.other.create(newShardLease(leaseName));
      await events.until(({ lease }) => lease.uid === young.uid);
      expect(events.summary(leaseName)).to.deep.equal([
        `put ${old.uid}`,
        `deleted ${old.uid}`,
        `put ${young.uid}`,
      ]);
    });

    it('reports to a watch only Leases with its labels, and nothing after it was closed', async () => {
      const events = new EventLog();
      const watch = store.watch(shardSelector, events.push);
      await watch.ready;
      const node = newShardLease(nextShardName());
      const labels = { ...node.labels, 'rdb.dev/kind': 'Node' };
      const stranger = await context.other.create({ ...node, labels });
      const lease = await context.other.create(newShardLease(leaseName));
      await events.until((event) => event.lease.name === leaseName);
      expect(events.versionsOf(stranger.name)).to.deep.equal([]);
      await watch[Symbol.asyncDispose]();
      const count = events.all.length;
      await updateLease(context.other, lease);
      const later = new EventLog();
      await using second = store.watch(shardSelector, later.push);
      await second.ready;
      expect(events.all.length).to.equal(count);
      await context.other.delete(stranger.name, stranger.uid);
    });

    it('aborts requests by their signal', async () => {
      const lease = await store.create(newShardLease(leaseName));
      const signal = AbortSignal.abort();
      expect(await codeOf(store.get(leaseName, { signal }))).to.equal('Aborted');
      expect(await codeOf(store.list(shardSelector, { signal }))).to.equal('Aborted');
      expect((await store.update(lease, {}, { signal })).kind).to.equal('unresolved');
    });

    if (faults) describeFaults(() => context);
  });
}

async function updateLease(store: LeaseAdmin, lease: Lease, change = {}): Promise<Lease> {
  const outcome = await store.update(lease, change);
  if (outcome.kind === 'won') return outcome.lease;
  throw new Error(`update of ${lease.name} is ${outcome.kind}: ${outcome.message}`);
}

async function getExisting(store: LeaseAdmin, name: string): Promise<Lease> {
  const lease = await store.get(name);
  if (lease === undefined) throw new Error(`${name} is missing`);
  return lease;
}

async function codeOf(promise: Promise<unknown>): Promise<string> {
  try {
    await promise;
    return 'no error';
  } catch (error) {
    return error instanceof LeaseStoreError ? error.code : `not a LeaseStoreError: ${error}`;
  }
}
