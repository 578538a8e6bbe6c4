import { ManualScheduler } from '@r-db/kubernetes/testing/manual-scheduler.ts';
import { MemoryLeases } from '@r-db/leases/memory-leases.ts';
import { expect } from 'chai';
import { beforeEach, describe, it } from 'mocha';
import { Election } from './leader-election.ts';
import { limits } from './limits.ts';

describe('leader election', () => {
  let scheduler: ManualScheduler;
  let leases: MemoryLeases;
  let calls: string[];
  beforeEach(() => {
    scheduler = new ManualScheduler();
    leases = new MemoryLeases({ scheduler });
    calls = [];
  });

  function start(identity: string): Election {
    const election = new Election({
      store: leases.client(identity),
      name: 'rdb-operator',
      identity,
      scheduler,
      nowMs: () => 1_700_000_000_000 + scheduler.nowMs(),
      onElected: () => calls.push(`${identity} elected`),
      onLost: () => calls.push(`${identity} lost`),
    });
    election.start();
    return election;
  }

  it('elects one, and only one', async () => {
    start('a');
    await scheduler.advance(0);
    start('b');
    await scheduler.advance(60_000);
    expect(calls).to.deep.equal(['a elected']);
    expect(leases.objects.get('rdb-operator')?.spec).to.include({ holderIdentity: 'a' });
  });

  it('works with a slow API server, and ends in time with a silent one', async () => {
    leases.setFault(() => ({ replyDelayMs: 2500 }));
    start('a');
    await scheduler.advance(60_000);
    expect(calls).to.deep.equal(['a elected']);
    leases.setFault(() => ({ lose: 'request' }));
    await scheduler.advance(limits.electionLeaseMs);
    expect(calls).to.deep.equal(['a elected', 'a lost']);
  });

  it('elects another one if the first does not renew the Lease', async () => {
    start('a');
    await scheduler.advance(0);
    start('b');
    await scheduler.advance(5000);
    leases.setOutage('refusing', 'a');
    await scheduler.advance(limits.electionLeaseMs - limits.electionRetryMs);
    expect(calls).to.deep.equal(['a elected', 'a lost']);
    await scheduler.advance(3 * limits.electionRetryMs);
    expect(calls).to.deep.equal(['a elected', 'a lost', 'b elected']);
  });

  it('ends a leadership before another one can begin', async () => {
    start('a');
    await scheduler.advance(0);
    start('b');
    await scheduler.advance(1000);
    leases.setOutage('refusing', 'a');
    await scheduler.advance(60_000);
    expect(calls.indexOf('a lost')).to.be.below(calls.indexOf('b elected'));
  });

  it('hands over at once when it is stopped', async () => {
    const first = start('a');
    await scheduler.advance(0);
    start('b');
    await scheduler.advance(4000);
    const stopped = first.stop();
    await scheduler.advance(limits.electionRetryMs);
    await stopped;
    expect(calls).to.deep.equal(['a elected', 'b elected']);
    expect(first.isLeader).to.equal(false);
  });

  it('outlives an API server that is away for less than the deadline', async () => {
    start('a');
    await scheduler.advance(4000);
    leases.setOutage('refusing');
    await scheduler.advance(limits.electionRenewDeadlineMs - 2 * limits.electionRetryMs);
    leases.setOutage('none');
    await scheduler.advance(30_000);
    expect(calls).to.deep.equal(['a elected']);
  });
});
