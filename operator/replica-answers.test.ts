import { shardsMax, storedNamesMax } from '@r-db/proto/limits.ts';
import { formatReplicas } from '@r-db/proto/node-replicas.ts';
import { expect } from 'chai';
import { describe, it } from 'mocha';
import { limits } from './limits.ts';

describe('the longest answer of a node about its replicas', () => {
  it('fits into the bound of the operator, which would take its volume for missing', () => {
    const member = { node: `${'n'.repeat(52)}-1023`, incarnation: 'a'.repeat(16) };
    const [epoch, generation, sequence] = [2 ** 32, 2 ** 16, 2 ** 48];
    const replica = {
      ...{ shard: shardsMax, leading: false, leaseLost: false, epoch, generation },
      ...{ lastEpoch: epoch, lastSequence: sequence, revision: epoch, splitEpoch: epoch },
      inSync: Array(10).fill(member),
      storedCopy: Array(storedNamesMax).fill({ member, generation, epoch, sequence }),
    };
    const replicas = Array(shardsMax).fill(replica);
    const text = formatReplicas({
      ...member,
      clusterId: 'c'.repeat(36),
      minInSyncReplicas: 2,
      replicas,
    });
    expect(text.length).to.be.below(limits.replicasBytesMax);
  });
});
