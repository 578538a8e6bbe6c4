import { expect } from 'chai';
import { describe, it } from 'mocha';
import { findCrowdedPod } from './crowded-hosts.ts';

/** Returns the host that should get one of two pods on the host `a`. Both hosts have a taint. */
function findTarget(toleration: object): string | undefined {
  const taints = [{ key: 'database', effect: 'NoSchedule' }];
  const hosts = new Map(['a', 'b'].map((name) => [name, { name, labels: {}, taints }]));
  const pod = { metadata: {}, spec: { nodeName: 'a' } };
  const nodes = [0, 1].map((ordinal) => ({ name: `demo-${ordinal}`, ordinal, pod }));
  const spec = { scheduling: { tolerations: [{ operator: 'Exists', ...toleration }] } };
  const context = { hosts, observed: { nodes }, findings: {}, nowMs: 0, cluster: { spec } };
  return findCrowdedPod(context as unknown as Parameters<typeof findCrowdedPod>[0])?.to;
}

describe('a free host with a taint', () => {
  it('gets a pod whose toleration has an equal, missing or empty key and effect', () => {
    const tolerations = [
      { key: 'database', effect: 'NoSchedule' },
      {},
      { key: '' },
      { effect: '' },
    ];
    expect(tolerations.map(findTarget)).to.deep.equal(['b', 'b', 'b', 'b']);
  });

  it('gets no pod with another toleration', () => {
    expect(findTarget({ key: 'other' })).to.equal(undefined);
    expect(findTarget({ effect: 'NoExecute' })).to.equal(undefined);
  });
});
