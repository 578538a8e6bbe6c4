/**
 * The tests of the contract that need faults: lost replies, late effects, stale lists, interrupted
 * watches.
 */
import { annotationNames } from '@r-db/proto/leases.ts';
import { expect } from 'chai';
import { beforeEach, describe, it } from 'mocha';
import { EventLog, newShardLease, nextShardName, shardSelector } from './contract-tools.ts';
import type { Lease, LeaseAdmin, UpdateOutcome } from './lease-store.ts';
import type { ContractStore } from './lease-store-contract.ts';

export type FaultOrder =
  /** The update takes effect, but its answer never arrives. */
  | 'lose-reply'
  /** The update reaches the server only after `release`, when its caller has already timed out. */
  | 'delay-request'
  /** The update takes effect, but the server returns 500. */
  | 'applied-500'
  /** The server returns this status code, and the update has no effect. */
  | 403
  | 409
  | 422
  | 429
  | 500;

export interface OrderedFault {
  /** Resolves when the request with the fault has been sent. */
  readonly struck: Promise<void>;
  /** Lets time pass until the caller times out. */
  expire(): Promise<void>;
  /** Lets a delayed request arrive. Resolves when the server has processed it. */
  release(): Promise<void>;
}

export interface ContractFaults {
  /** Sets the fault of the next update through the store under test. */
  nextUpdate(order: FaultOrder): OrderedFault;
  /** From now on, lists return the state before this number of changes. */
  staleLists(changes: number): void;
  /** Interrupts all watches until `heal`. */
  cutWatches(): Promise<{ heal(): Promise<void> }>;
}

/** For updates that must time out. The time is short, because some stores need real time for it. */
const shortTimeout = { timeoutMs: 60 };

export function describeFaults(context: () => ContractStore): void {
  describe('with faults', () => {
    const name = nextShardName();
    let store: LeaseAdmin;
    let other: LeaseAdmin;
    let faults: ContractFaults;
    let lease: Lease;

    beforeEach(async () => {
      const { store: under, other: direct, faults: orders } = context();
      if (orders === undefined) throw new Error('makeStore returned no faults');
      store = under;
      other = direct;
      faults = orders;
      lease = await other.create(newShardLease(name));
    });

    const take = { spec: { holderIdentity: 'demo-0/0123456789abcdef', leaseTransitions: 1 } };

    async function expired(order: FaultOrder): Promise<[UpdateOutcome, OrderedFault]> {
      const fault = faults.nextUpdate(order);
      const update = store.update(lease, take, shortTimeout);
      await fault.struck;
      await fault.expire();
      return [await update, fault];
    }

    it('leaves an update unresolved if its reply is lost; a read shows that it succeeded', async () => {
      const [outcome] = await expired('lose-reply');
      expect(outcome.kind).to.equal('unresolved');
      const read = await store.get(name);
      expect(read?.annotations[annotationNames.revision]).to.equal('2');
      expect(read?.spec.holderIdentity).to.equal(take.spec.holderIdentity);
    });

    it('lets a late update take effect after its caller timed out and read the old version', async () => {
      const [outcome, fault] = await expired('delay-request');
      expect(outcome.kind).to.equal('unresolved');
      expect(await store.get(name)).to.deep.equal(lease);
      await fault.release();
      const read = await store.get(name);
      expect(read?.annotations[annotationNames.revision]).to.equal('2');
      expect(read?.spec.holderIdentity).to.equal(take.spec.holderIdentity);
    });

    it('rejects a late update after another one succeeded on the same version', async () => {
      const [, fault] = await expired('delay-request');
      const outcome = await store.update(lease, {});
      expect(outcome.kind).to.equal('won');
      await fault.release();
      const read = await store.get(name);
      expect({ kind: 'won', lease: read }).to.deep.equal(outcome);
    });

    for (const [code, reason] of [
      [403, 'Forbidden'],
      [422, 'Invalid'],
      [429, 'TooManyRequests'],
    ] as const) {
      it(`reports an update as refused if the answer is ${code}`, async () => {
        faults.nextUpdate(code);
        const outcome = await store.update(lease, take);
        expect(outcome).to.include({ kind: 'refused', reason });
        expect(await store.get(name)).to.deep.equal(lease);
      });
    }

    for (const code of [409, 500] as const) {
      it(`leaves an update unresolved if the answer is ${code}`, async () => {
        faults.nextUpdate(code);
        expect((await store.update(lease, take)).kind).to.equal('unresolved');
        expect(await store.get(name)).to.deep.equal(lease);
      });
    }

    it('leaves an update unresolved if it took effect and the answer is 500', async () => {
      faults.nextUpdate('applied-500');
      expect((await store.update(lease, take)).kind).to.equal('unresolved');
      expect((await store.get(name))?.annotations[annotationNames.revision]).to.equal('2');
    });

    it('can list an old state, but always gets the current one', async () => {
      await other.update(lease, take);
      faults.staleLists(1);
      const listed = await store.list(shardSelector);
      expect(listed.map(({ resourceVersion }) => resourceVersion)).to.deep.equal([
        lease.resourceVersion,
      ]);
      expect((await store.get(name))?.annotations[annotationNames.revision]).to.equal('2');
    });

    it('heals a watch and reports what was changed, deleted and created again meanwhile', async () => {
      const gone = await other.create(newShardLease(nextShardName()));
      const replaced = await other.create(newShardLease(nextShardName()));
      const events = new EventLog();
      await using watch = store.watch(shardSelector, events.push);
      await watch.ready;
      const cut = await faults.cutWatches();
      await other.update(lease, take);
      await other.delete(gone.name, gone.uid);
      await other.delete(replaced.name, replaced.uid);
      const young = await other.create(newShardLease(replaced.name));
      const newcomer = await other.create(newShardLease(nextShardName()));
      await cut.heal();
      await events.until((event) => event.lease.uid === newcomer.uid);
      await events.until((event) => event.lease.uid === young.uid);
      await events.until((event) => event.lease.annotations[annotationNames.revision] === '2');
      await events.until((event) => event.kind === 'deleted' && event.lease.uid === gone.uid);
      expect(events.summary(replaced.name)).to.deep.equal([
        `put ${replaced.uid}`,
        `deleted ${replaced.uid}`,
        `put ${young.uid}`,
      ]);
      expect(events.summary(gone.name)).to.deep.equal([`put ${gone.uid}`, `deleted ${gone.uid}`]);
      expect(watch.ageMs()).to.be.within(0, 60_000);
    });
  });
}
