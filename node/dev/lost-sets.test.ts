import { realScheduler } from '@r-db/kubernetes/scheduler.ts';
import { MemoryLeases } from '@r-db/leases/memory-leases.ts';
import { parseShardLease, shardLeaseName } from '@r-db/proto/leases.ts';
import { expect } from 'chai';
import { describe, it } from 'mocha';
import { LostSets } from './lost-sets.ts';
import { makeLeases } from './make-leases.ts';

const shape = { cluster: 'local', clusterId: 'id', nodes: 2, shards: 12 };
const inSync = ['local-0', 'local-1'].map((node) => ({ node, incarnation: '0123456789abcdef' }));
const numbers = Array.from({ length: shape.shards }, (_, shard) => shard);

describe('shards of a local cluster whose members have all ended', () => {
  it('continue after one reading of the volumes, also if one of them has no copy', async () => {
    const leases = new MemoryLeases({ scheduler: realScheduler });
    const content = {
      ...{ inSync, assignment: inSync.map(({ node }) => node), leader: undefined },
      ...{ epoch: 1, generation: 1, revision: 1, lastFailover: undefined },
    };
    await makeLeases(leases.client('supervisor'), shape, {
      shards: numbers.map(() => content),
      nodes: inSync.map(({ node, incarnation }) => ({ podUid: node, ended: [incarnation] })),
    });
    const names = inSync.map((member, sequence) => ({ member, generation: 1, epoch: 1, sequence }));
    const chosen: (string | undefined)[] = [];
    const done = Promise.withResolvers<void>();
    const problems: string[] = [];
    let readings = 0;
    const supervisor = leases.client('supervisor');
    const lostSets = new LostSets({
      shape,
      leases: {
        update: async (before, write) => {
          const result = await supervisor.update(before, write);
          const parsed = parseShardLease(leases.objects.get(before.name) ?? before);
          chosen.push(parsed.ok ? parsed.content.recoverFrom?.node : undefined);
          if (before.name === shardLeaseName(shape.cluster, shape.shards - 1)) done.resolve();
          return result;
        },
      },
      leaseOf: (name) => leases.objects.get(name),
      stored: {
        readCopies: async () => {
          readings++;
          return [new Map(numbers.slice(1).map((shard) => [shard, names]))];
        },
      },
      onProblem: (message) => problems.push(message),
    });
    lostSets.handleEnd(0);
    await new Promise(setImmediate);
    expect(readings).to.equal(0);
    lostSets.handleEnd(1);
    await done.promise;
    expect(readings).to.equal(1);
    expect(chosen).to.deep.equal(numbers.slice(1).map(() => 'local-1'));
    expect(problems.join()).to.match(/^the data folder has no complete copy of shard 0,/);
  });
});
