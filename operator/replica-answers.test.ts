import { inSyncIncarnationsMax, shardsMax, storedNamesMax } from '@r-db/proto/limits.ts';
import { formatFigures, parseFigures } from '@r-db/proto/node-figures.ts';
import { formatReplicas, parseReplicas } from '@r-db/proto/node-replicas.ts';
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
      ...{ firstSlot: 16_368, parent: shardsMax - 1, slots: 'Splitting' },
      inSync: Array(inSyncIncarnationsMax).fill(member),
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
    expect(parseReplicas(text)?.replicas).to.have.length(shardsMax);
  });
});

describe('the longest figures of a node', () => {
  it('fit into the bound of the operator', () => {
    const amount = 2 ** 34;
    const shard = { shard: shardsMax, keys: amount, bytes: amount, operationsPerSecond: 1e6 / 3 };
    const figures = { memoryUsed: 0.5, budgetBytes: amount, led: Array(shardsMax).fill(shard) };
    const text = formatFigures(figures);
    expect(text.length).to.be.below(limits.figuresBytesMax);
    expect(parseFigures(text)).to.deep.equal(figures);
  });
});
