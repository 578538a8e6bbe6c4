/**
 * The operator deletes everything that belongs to a deleted cluster, and never touches other
 * objects.
 */
import { expect } from 'chai';
import { after, before, describe, it } from 'mocha';
import { waitUntil } from '../cluster/run-command.ts';
import { demoObject, makeCluster } from '../support/demo.ts';
import {
  apply,
  type Condition,
  deleteNamespace,
  getItems,
  getJson,
  kubectl,
  makeNamespace,
  wait,
} from '../support/kubectl.ts';
import { requireOperator } from '../support/operator.ts';

const namespace = 'e2e-deletion';
const kinds =
  'statefulset,pod,service,configmap,secret,serviceaccount,role,rolebinding,pdb,networkpolicy,lease';
const goneMs = 60_000;
const noticeMs = 30_000;

describe('deletion, and objects of other owners', function deletion() {
  this.timeout(2 * 60_000);

  before(async () => {
    await requireOperator();
    await makeNamespace(namespace);
  });
  after(() => deleteNamespace(namespace));

  const belongings = (cluster: string) =>
    getItems(kinds, '-n', namespace, '-l', `rdb.dev/cluster=${cluster}`);
  const removed = (cluster: string) =>
    waitUntil('everything is gone', goneMs, async () => {
      const left = await belongings(cluster);
      return (
        left.length === 0 ||
        `left: ${left.map(({ kind, metadata }) => `${kind} ${metadata?.name}`).join(', ')}`
      );
    });

  it('removes everything that was created for a cluster', async () => {
    await makeCluster(namespace, 'brief', { shards: 4 }, 60);
    expect((await belongings('brief')).length).to.be.above(10);
    await kubectl('delete', 'rdb', 'brief', '-n', namespace, '--timeout=60s');
    await removed('brief');
  });

  it('does not change a foreign object, and names the one that is in the way', async () => {
    const foreign = {
      apiVersion: 'v1',
      kind: 'Service',
      metadata: { name: 'taken', namespace, labels: { mine: 'yes' } },
      spec: { selector: { app: 'mine' }, ports: [{ port: 80 }] },
    };
    await apply(foreign);
    const before = await kubectl('get', 'service', 'taken', '-n', namespace, '-o', 'json');
    const object = demoObject();
    await apply({ ...object, metadata: { name: 'taken', namespace }, spec: { shards: 4 } });
    const degraded = async () => {
      const { status } = await getJson<{ status?: { conditions?: Condition[] } }>(
        ...['rdb', 'taken', '-n', namespace],
      );
      return status?.conditions?.find(({ type }) => type === 'Degraded');
    };
    await waitUntil(
      'the condition names the object',
      noticeMs,
      async () => (await degraded())?.reason === 'ForeignObject',
    );
    expect((await degraded())?.message).to.match(/Service.*taken/);
    expect(await kubectl('get', 'service', 'taken', '-n', namespace, '-o', 'json')).to.equal(
      before,
    );
    const events = await kubectl('events', '-n', namespace, '--for', 'rdb/taken');
    expect(events).to.match(/Warning +ForeignObject/);

    // After the object is deleted, the operator continues without help.
    await kubectl('delete', 'service', 'taken', '-n', namespace);
    await wait('condition=Ready', 60, '-n', namespace, 'rdb/taken');
    await kubectl('delete', 'rdb', 'taken', '-n', namespace, '--timeout=60s');
    await removed('taken');
  });
});
