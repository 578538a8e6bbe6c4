/**
 * From the chart and the image of version 0.1 to this version and back, while clients read and write. It needs a checkout
 * of that version, so it is a step of RELEASING.md: `npm run e2e -- --upgrade-from DIR`.
 */
import { join } from 'node:path';
import { expect } from 'chai';
import { Cluster } from 'ioredis';
import { before, describe, it } from 'mocha';
import { waitUntil } from '../cluster/run-command.ts';
import { productName } from '../image/product.ts';
import { makeCluster, nodeHost, nodePods } from '../support/demo.ts';
import { testEnvironment } from '../support/environment.ts';
import { waitUntilInSync } from '../support/fault-scenario.ts';
import { type Condition, getJson, helm, kubectl, makeNamespace, wait } from '../support/kubectl.ts';
import { operatorNamespace, release } from '../support/operator.ts';
import { Traffic } from '../support/traffic.ts';

const namespace = 'e2e-upgrade';
/** As in the example of version 0.1. */
const demo = { namespace, name: 'demo', nodes: 3, shards: 64, replicationFactor: 3 };
const keys = Array.from({ length: 1000 }, (_, index) => `key:${index}`);
const { earlierCheckout = '', layout, image } = testEnvironment();

describe('an upgrade from version 0.1', function () {
  this.timeout(400_000);

  before(async () => {
    await makeNamespace(operatorNamespace);
    await makeNamespace(namespace);
    await installChartOf(earlierCheckout);
    await kubectl('apply', '-n', namespace, '-f', join(earlierCheckout, 'examples', 'demo.yaml'));
    await wait('condition=Ready', 120, '-n', namespace, 'rdb/demo');
    await waitUntilInSync(demo);
    await withClient('demo', (client) => Promise.all(keys.map((key) => client.set(key, key))));
  });

  for (const [title, checkout] of [
    ['of the operator', layout.checkout],
    ['and its reversal', earlierCheckout],
    ['of the operator, a second time,', layout.checkout],
  ] as const) {
    it(`${title} restarts no node, and nodes can still be replaced`, async () => {
      await withoutFailures(async () => {
        const before = await podIds();
        await installChartOf(checkout);
        await expectOperatorToAct();
        expect(await podIds()).to.deep.equal(before);
        await kubectl('delete', 'pod', '-n', namespace, 'demo-1');
        await waitUntilInSync(demo);
      });
      await expectKeysIn('demo');
    });
  }

  it('of the nodes waits, because they would lose their data, and can be taken back', async () => {
    await withoutFailures(async () => {
      const before = await podIds();
      await patch({ image });
      expect(await untilAsked()).to.contain('nodes of version 0.1 can not send their data');
      await patch({ image: productName(earlierCheckout) });
      await wait('condition=Ready', 60, '-n', namespace, 'rdb/demo');
      expect(await podIds()).to.deep.equal(before);
    });
  });

  it('keeps the data if it is imported into a new cluster', async () => {
    await withClient('demo', (client) => client.expire('key:0', 3_600));
    await makeCluster(namespace, 'next', {}, 90);
    await kubectl('exec', '-n', namespace, 'next-0', '--', 'rdb', 'import', 'redis://demo:6379');
    await expectKeysIn('next');
    expect(await withClient('next', (client) => client.ttl('key:0'))).to.be.within(3_000, 3_600);
    await kubectl('delete', 'rdb', '-n', namespace, 'next');
  });

  it('of the nodes ends with a working cluster if the loss is accepted', async () => {
    await patch({ image });
    const [acceptance = ''] = /rdb\.dev\/accept-data-loss=\w+/.exec(await untilAsked()) ?? [];
    await kubectl('annotate', 'rdb', '-n', namespace, 'demo', acceptance);
    await wait(
      `jsonpath={.status.version}=${image.split(':').at(-1)}`,
      240,
      '-n',
      namespace,
      'rdb/demo',
    );
    await wait('condition=Ready', 90, '-n', namespace, 'rdb/demo');
    await waitUntilInSync(demo);
    await withClient('demo', (client) => Promise.all(keys.map((key) => client.set(key, key))));
    await expectKeysIn('demo');
  });

  it('of the nodes can not be taken back, and the attempt loses nothing', async () => {
    const before = await podIds();
    await patch({ image: productName(earlierCheckout) });
    await waitUntil('a node of version 0.1 fails', 120_000, async () => {
      const statuses = (await nodePods(namespace, 'demo')).map(({ status }) => status);
      return statuses.some(({ containerStatuses }) => containerStatuses?.[0]?.restartCount);
    });
    expect((await podIds()).filter((id) => before.includes(id))).to.have.length(2);
    await expectKeysIn('demo');
    await patch({ image });
    await waitUntilInSync(demo);
    await expectKeysIn('demo');
  });
});

async function installChartOf(checkout: string): Promise<void> {
  const chart = join(checkout, 'charts', 'rdb');
  await helm('upgrade', '--install', release, chart, '-n', operatorNamespace, '--wait');
}

/** Resolves when the new operator has reconciled a change that restarts no node. */
async function expectOperatorToAct(): Promise<void> {
  for (const minInSyncReplicas of [1, 2]) {
    await patch({ minInSyncReplicas });
    const { metadata } = await getJson<{ metadata: { generation: number } }>(
      ...['rdb', '-n', namespace, 'demo'],
    );
    const isObserved = `jsonpath={.status.observedGeneration}=${metadata.generation}`;
    await wait(isObserved, 60, '-n', namespace, 'rdb/demo');
  }
  await wait('condition=Ready', 60, '-n', namespace, 'rdb/demo');
}

/** Returns the message with which the operator asks whether data may be lost. */
async function untilAsked(): Promise<string> {
  let message: string | undefined;
  await waitUntil('the operator asks', 60_000, async () => {
    const { status } = await getJson<{ status: { conditions: Condition[] } }>(
      ...['rdb', '-n', namespace, 'demo'],
    );
    ({ message } =
      status.conditions.find((one) => one.reason === 'AwaitingDataLossAcceptance') ?? {});
    return message !== undefined;
  });
  return message ?? '';
}

async function withoutFailures(change: () => Promise<void>): Promise<void> {
  const traffic = new Traffic(hostsOf('demo'), { keys: 16 });
  await change().finally(() => traffic.stop());
  const { operations, errors, wrong, longestGapMs } = await traffic.stop();
  process.stdout.write(
    `      ${operations} operations, longest pause ${Math.round(longestGapMs)} ms\n`,
  );
  expect([...errors, ...wrong]).to.deep.equal([]);
}

async function expectKeysIn(cluster: string): Promise<void> {
  const values = await withClient(cluster, (client) =>
    Promise.all(keys.map((key) => client.get(key))),
  );
  expect(values).to.deep.equal(keys);
}

async function withClient<T>(cluster: string, use: (client: Cluster) => Promise<T>): Promise<T> {
  const client = new Cluster(hostsOf(cluster).map((host) => ({ host, port: 6379 })));
  return await use(client).finally(() => client.disconnect());
}

const hostsOf = (cluster: string): readonly string[] =>
  [0, 1, 2].map((ordinal) => nodeHost(namespace, cluster, ordinal));

const podIds = async (): Promise<readonly string[]> =>
  (await nodePods(namespace, 'demo')).map(({ metadata }) => metadata.uid);

const patch = (spec: object): Promise<string> =>
  kubectl('patch', 'rdb', '-n', namespace, 'demo', '--type=merge', '-p', JSON.stringify({ spec }));
