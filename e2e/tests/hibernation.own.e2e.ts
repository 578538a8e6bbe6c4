/**
 * Takes one cluster through its life with volumes: it gets them, stops, starts, grows and shrinks. Then it
 * is deleted, and a new one continues with its data.
 */
import { expect } from 'chai';
import { after, before, describe, it } from 'mocha';
import { waitUntil } from '../cluster/run-command.ts';
import { patchSpec, waitForCondition } from '../support/cluster-object.ts';
import { demoObject, makeCluster, nodePods, waitUntilStable } from '../support/demo.ts';
import { readCommands, runShell } from '../support/documented-commands.ts';
import { testEnvironment } from '../support/environment.ts';
import { apply, deleteNamespace, getItems, kubectl, makeNamespace } from '../support/kubectl.ts';
import { requireOperator } from '../support/operator.ts';
import { expectSampleKeys, writeSampleKeys } from '../support/sample-keys.ts';
import { deleteVolumes, makeVolumes, persistence } from '../support/volumes.ts';

const stored = { namespace: 'e2e-volumes', name: 'sleepy', nodes: 5, shards: 12 };
const { namespace, name } = stored;
const cluster = { ...stored, replicationFactor: 3 };
const againMs = 180_000;

describe('a cluster with volumes', function volumes() {
  this.timeout(2 * againMs);

  before(async () => {
    await requireOperator();
    await deleteNamespace(namespace);
    await makeVolumes(cluster);
    await makeNamespace(namespace);
    await makeCluster(namespace, name, { nodes: 3, replicationFactor: 3 }, 120);
    await writeSampleKeys(cluster, 'first');
  });
  after(async () => {
    await deleteNamespace(namespace);
    await deleteVolumes(cluster);
  });

  const patch = (spec: object) => patchSpec(cluster, spec);
  const ready = () => waitUntilStable({ namespace, name }, againMs / 1000);
  const claims = async () =>
    (await getItems('pvc', '-n', namespace)).map(({ metadata }) => metadata.name).sort();
  const inSyncSets = async () =>
    (
      await getItems(
        ...['leases', '-n', namespace, '-l', `rdb.dev/cluster=${name},rdb.dev/kind=Shard`],
      )
    ).map(({ metadata }) => metadata.annotations?.['rdb.dev/in-sync']);

  it('gets them while it serves and grows', async () => {
    await patch({ persistence, nodes: 4 });
    await waitUntil('each pod has a claim', againMs, async () => {
      const copies = (await inSyncSets()).map((members = '') => members.split(',').length);
      expect(Math.min(...copies), 'copies in sync').to.be.at.least(2);
      return (await claims()).length === 4;
    });
    await ready();
    expect(await claims()).to.deep.equal([0, 1, 2, 3].map((ordinal) => `data-${name}-${ordinal}`));
    const pods = await nodePods(namespace, name);
    for (const pod of pods) expect(JSON.stringify(pod)).to.contain('persistentVolumeClaim');
    await expectSampleKeys(cluster, 'first');
  });

  it('stops and starts again with all data', async () => {
    await writeSampleKeys(cluster, 'second');
    const before = await inSyncSets();
    await patch({ hibernate: true });
    await waitUntil('all pods have ended', againMs, async () => {
      return (await nodePods(namespace, name)).length === 0;
    });
    await waitForCondition(cluster, { type: 'Ready', reason: 'Hibernating' }, againMs);
    // No node has left its in-sync sets.
    expect(await inSyncSets()).to.deep.equal(before);
    await patch({ hibernate: false });
    await ready();
    await expectSampleKeys(cluster, 'second');
  });

  it('gets a volume for a new node, and loses those of nodes that leave', async () => {
    await patch({ nodes: 5 });
    await ready();
    expect(await claims()).to.have.length(5);
    await patch({ nodes: 3 });
    await ready();
    await waitUntil('the volumes are gone', againMs, async () => (await claims()).length === 3);
    await expectSampleKeys(cluster, 'second');
  });

  const retained = { ...persistence, whenDeleted: 'Retain' };

  async function adoptVolumes(): Promise<void> {
    const object = demoObject();
    const spec = { ...object.spec, persistence: retained };
    await apply({ ...object, metadata: { name, namespace }, spec });
    let command: string | undefined;
    await waitUntil('the operator asks', againMs, async () => {
      const messages = 'jsonpath={.status.conditions[*].message}';
      const text = await kubectl('get', 'rdb', name, '-n', namespace, '-o', messages);
      command = /kubectl (-n \S+ annotate .*)/.exec(text)?.[1];
      return command !== undefined;
    });
    await kubectl(...(command ?? '').split(' '));
    await ready();
  }

  it('is deleted, and a new one continues with its volumes', async () => {
    await patch({ persistence: retained });
    await ready();
    await writeSampleKeys(cluster, 'third');
    await kubectl('delete', 'rdb', name, '-n', namespace);
    await adoptVolumes();
    await expectSampleKeys(cluster, 'third');
    await writeSampleKeys(cluster, 'fourth');
    await expectSampleKeys(cluster, 'fourth');
  });

  it('continues with its volumes after the loss of all Secrets, as the docs describe', async () => {
    await kubectl('delete', 'rdb', name, '-n', namespace);
    await kubectl('delete', 'secret', '--all', '-n', namespace);
    const heading = 'If the Secret of the volumes is lost';
    const [commands = 'false'] = readCommands({ page: 'persistence.md', heading });
    const image = `image=${testEnvironment().image}\n`;
    await runShell(image + commands.replaceAll('demo', name), stored);
    await adoptVolumes();
    await expectSampleKeys(cluster, 'fourth');
  });
});
