/** An idle cluster puts almost no load on the API server. */
import { setTimeout as sleep } from 'node:timers/promises';
import { limits } from '@r-db/operator/limits.ts';
import { expect } from 'chai';
import { before, describe, it } from 'mocha';
import { waitUntil } from '../cluster/run-command.ts';
import { auditPosition, writesSince } from '../support/audit.ts';
import { demo, nodePods, requireDemo } from '../support/demo.ts';
import { operatorUser, serviceAccountUser } from '../support/operator.ts';

/** This is long enough for each node to renew its Lease (every 20 s). */
const idleMs = 25_000;
const quietMs = limits.figuresEveryMs + limits.figuresTimeoutMs;
const settledMs = 4 * quietMs;

describe('an idle cluster', function idle() {
  this.timeout(2 * 60_000);

  before(() => requireDemo());

  it('gets no writes from the operator, and its nodes only renew their Leases', async () => {
    const operator = await operatorUser();
    const [pod] = await nodePods(demo.namespace, demo.name);
    if (pod === undefined) throw new Error('the cluster has no pod');
    const node = serviceAccountUser(pod);
    await settled(operator);
    const position = auditPosition();
    await sleep(idleMs); // There is no event for the absence of writes.
    const writes = writesSince(position).filter(({ namespace }) => namespace === demo.namespace);
    expect(writes.filter(({ user }) => user === operator)).to.deep.equal([]);
    const renewals = writes.filter(({ user }) => user === node);
    expect(new Set(renewals.map(({ object }) => object))).to.deep.equal(
      new Set([0, 1, 2].map((ordinal) => `leases/${demo.name}-node-${ordinal}`)),
    );
    expect(renewals.length).to.be.at.most(2 * demo.nodes);
    for (const { verb, code } of renewals) expect([verb, code]).to.deep.equal(['update', 200]);
  });
});

/** The operator reads the figures of the status in intervals. So the last ones come late. */
async function settled(operator: string): Promise<void> {
  let quietSince = { position: auditPosition(), ms: performance.now() };
  await waitUntil('the operator has written its last status', settledMs, () => {
    const written = writesSince(quietSince.position).some(
      ({ user, namespace }) => user === operator && namespace === demo.namespace,
    );
    if (written) quietSince = { position: auditPosition(), ms: performance.now() };
    return performance.now() - quietSince.ms > quietMs;
  });
}
