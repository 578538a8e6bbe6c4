/**
 * Takes one cluster through its life with volumes: it gets them, stops, starts, grows and shrinks. Then it
 * is deleted, and a new one continues with its data.
 */
import { expect } from 'chai';
import { Redis } from 'ioredis';
import { after, before, describe, it } from 'mocha';
import { waitUntil } from '../cluster/run-command.ts';
import { readObject } from '../support/api-server.ts';
import { demoObject, makeCluster, nodeHost, nodePods, waitUntilStable } from '../support/demo.ts';
import { readCommands, runShell } from '../support/documented-commands.ts';
import { testEnvironment } from '../support/environment.ts';
import {
  apply,
  type Condition,
  deleteNamespace,
  getItems,
  kubectl,
  makeNamespace,
} from '../support/kubectl.ts';
import { requireOperator } from '../support/operator.ts';
import { deleteVolumes, makeVolumes, persistence } from '../support/volumes.ts';

const stored = { namespace: 'e2e-volumes', name: 'sleepy', nodes: 5, shards: 12 };
const { namespace, name } = stored;
const cluster = { ...stored, replicationFactor: 3 };
const againMs = 180_000;
const keys = Array.from({ length: 500 }, (_, index) => `key:${index}`);

describe('a cluster with volumes', function volumes() {
  this.timeout(2 * againMs);

  before(async () => {
    await requireOperator();
    await deleteNamespace(namespace);
    await makeVolumes(cluster);
    await makeNamespace(namespace);
    await makeCluster(namespace, name, { nodes: 3, replicationFactor: 3 }, 120);
    await writeAll('first');
  });
  after(async () => {
    await deleteNamespace(namespace);
    await deleteVolumes(cluster);
  });

  /** The port `any` of a node accepts commands for all shards. */
  async function withClient<T>(use: (client: Redis) => Promise<T>): Promise<T> {
    const client = new Redis({ host: nodeHost(namespace, name, 0), port: 6380 });
    client.on('error', () => {});
    try {
      return await use(client);
    } finally {
      client.disconnect();
    }
  }
  const writeAll = (value: string) =>
    withClient((client) => Promise.all(keys.map((key) => client.set(key, `${key} ${value}`))));
  async function expectAll(value: string): Promise<void> {
    const found = await withClient((client) => Promise.all(keys.map((key) => client.get(key))));
    expect(found).to.deep.equal(keys.map((key) => `${key} ${value}`));
  }

  const patch = (spec: object) =>
    kubectl(
      ...['patch', 'rdb', name, '-n', namespace, '--type=merge'],
      ...['-p', JSON.stringify({ spec })],
    );
  const reasonOf = async (type: string) => {
    const { status } = await readObject<{ status: { conditions: readonly Condition[] } }>(
      'RDbCluster',
      { namespace, name },
    );
    return status.conditions.find((condition) => condition.type === type)?.reason;
  };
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
    await expectAll('first');
  });

  it('stops and starts again with all data', async () => {
    await writeAll('second');
    const before = await inSyncSets();
    await patch({ hibernate: true });
    await waitUntil('all pods have ended', againMs, async () => {
      return (await nodePods(namespace, name)).length === 0;
    });
    await waitUntil('the status shows it', againMs, async () => {
      return (await reasonOf('Ready')) === 'Hibernating';
    });
    // No node has left its in-sync sets.
    expect(await inSyncSets()).to.deep.equal(before);
    await patch({ hibernate: false });
    await ready();
    await expectAll('second');
  });

  it('gets a volume for a new node, and loses those of nodes that leave', async () => {
    await patch({ nodes: 5 });
    await ready();
    expect(await claims()).to.have.length(5);
    await patch({ nodes: 3 });
    await ready();
    await waitUntil('the volumes are gone', againMs, async () => (await claims()).length === 3);
    await expectAll('second');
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
    await writeAll('third');
    await kubectl('delete', 'rdb', name, '-n', namespace);
    await adoptVolumes();
    await expectAll('third');
    await writeAll('fourth');
    await expectAll('fourth');
  });

  it('continues with its volumes after the loss of all Secrets, as the docs describe', async () => {
    await kubectl('delete', 'rdb', name, '-n', namespace);
    await kubectl('delete', 'secret', '--all', '-n', namespace);
    const heading = 'If the Secret of the volumes is lost';
    const [commands = 'false'] = readCommands({ page: 'persistence.md', heading });
    const image = `image=${testEnvironment().image}\n`;
    await runShell(image + commands.replaceAll('demo', name), stored);
    await adoptVolumes();
    await expectAll('fourth');
  });
});
