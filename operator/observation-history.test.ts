import { setFlagsFromString } from 'node:v8';
import { runInNewContext } from 'node:vm';
import { expect } from 'chai';
import { describe, it } from 'mocha';
import type { Pod } from './kubernetes-objects.ts';
import { ObservationHistory } from './observation-history.ts';

function measureHeap(): number {
  setFlagsFromString('--expose-gc');
  runInNewContext('gc')();
  return process.memoryUsage().heapUsed;
}

function makeRejectedPod(namespace: string, ownerUid: string): Pod {
  const owner = { apiVersion: 'apps/v1', kind: 'StatefulSet', name: 'demo', controller: true };
  return {
    ...{ apiVersion: 'v1', kind: 'Pod' },
    metadata: {
      namespace,
      name: 'demo-0',
      uid: 'pod',
      ownerReferences: [{ ...owner, uid: ownerUid }],
    },
    status: { phase: 'Failed', message: 'Pod was rejected: no room' },
  };
}

/** The API server accepts any text as the UID of an owner. */
describe('the remembered rejections of pods', () => {
  const statefulSet = {
    ...{ apiVersion: 'apps/v1', kind: 'StatefulSet' },
    metadata: { namespace: 'default', name: 'demo', uid: 'set' },
  };

  it('take little memory if a tenant invents owners with long UIDs', () => {
    const history = new ObservationHistory();
    const bytesBefore = measureHeap();
    for (let count = 0; count < 200; count++) {
      const ownerUid = Buffer.alloc(200_000, `${count}-`).toString();
      history.recordPod(makeRejectedPod('default', ownerUid));
    }
    expect(measureHeap() - bytesBefore).to.be.below(10 * 2 ** 20);
    expect(history.findRejection(statefulSet, 'demo-0')).to.equal(undefined);
  });

  it('only count in the namespace of the pod', () => {
    const history = new ObservationHistory();
    history.recordPod(makeRejectedPod('other', 'set'));
    expect(history.findRejection(statefulSet, 'demo-0')).to.equal(undefined);
    history.recordPod(makeRejectedPod('default', 'set'));
    expect(history.findRejection(statefulSet, 'demo-0')).to.equal('no room');
  });
});
