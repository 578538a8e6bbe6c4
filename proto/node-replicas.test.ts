import { expect } from 'chai';
import { describe, it } from 'mocha';
import { inSyncIncarnationsMax } from './limits.ts';
import { formatReplicas, type NodeReplicas, parseReplicas } from './node-replicas.ts';

const incarnation = '0123456789abcdef';
const answer: NodeReplicas = {
  node: 'demo-0',
  incarnation,
  clusterId: 'uid-1',
  minInSyncReplicas: 2,
  replicas: [
    {
      shard: 3,
      leading: true,
      epoch: 7,
      generation: 2,
      lastEpoch: 6,
      lastSequence: 12,
      leaseLost: false,
      revision: 40,
      inSync: [{ node: 'demo-0', incarnation }],
      splitEpoch: 4,
      storedCopy: [
        { member: { node: 'demo-0', incarnation }, generation: 1, epoch: 6, sequence: 9 },
      ],
    },
    {
      shard: 12,
      leading: false,
      epoch: 0,
      generation: 0,
      lastEpoch: 0,
      lastSequence: 0,
      leaseLost: true,
      revision: 0,
      inSync: [],
      slots: 'Parent',
      firstSlot: 4096,
      parent: 0,
    },
  ],
};

describe('the answer to GET /replicas', () => {
  it('survives formatting and parsing', () => {
    expect(parseReplicas(formatReplicas(answer))).to.deep.equal(answer);
  });

  it('is rejected if an in-sync set is larger than that of any Lease', () => {
    const parseWith = (members: number) => {
      const inSync = Array(members).fill({ node: 'demo-0', incarnation });
      const replicas = answer.replicas.map((replica) => ({ ...replica, inSync }));
      return parseReplicas(formatReplicas({ ...answer, replicas }));
    };
    expect(parseWith(inSyncIncarnationsMax)).not.to.equal(undefined);
    expect(parseWith(inSyncIncarnationsMax + 1)).to.equal(undefined);
  });

  it('is rejected if any part is invalid', () => {
    const text = formatReplicas(answer);
    for (const [part, other] of [
      ['"epoch":7', '"epoch":-7'],
      ['"epoch":7', '"epoch":1e99'],
      ['"leading":true', '"leading":1'],
      ['"leaseLost":false,', ''],
      ['"splitEpoch":4', '"splitEpoch":-4'],
      ['"sequence":9', '"sequence":"9"'],
      [`"member":"demo-0/${incarnation}"`, '"member":"demo-0"'],
      ['"firstSlot":4096', '"firstSlot":16384'],
      ['"parent":0', '"parent":99'],
      ['"slots":"Parent"', '"slots":"None"'],
      [`demo-0/${incarnation}`, 'demo-0'],
      ['"node":"demo-0"', '"node":"Demo"'],
      ['"minInSyncReplicas":2,', ''],
      ['"replicas":[', '"replicas":{'],
    ] as const) {
      expect(text).to.contain(part);
      expect(parseReplicas(text.replace(part, other)), other).to.equal(undefined);
    }
    expect(parseReplicas('404')).to.equal(undefined);
  });
});
