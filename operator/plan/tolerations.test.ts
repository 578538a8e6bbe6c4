import { resourceTypes } from '@r-db/kubernetes/resources.ts';
import { expect } from 'chai';
import { afterEach, beforeEach, describe, it } from 'mocha';
import type { JsonObject } from '../canonical-json.ts';
import { limits } from '../limits.ts';
import { annotations } from '../object-names.ts';
import type { RDbClusterSpec } from '../rdbcluster.ts';
import { defaultSpec, World } from '../testing/world.ts';

const toleration = (key: string) => ({ key, operator: 'Exists', effect: 'NoExecute' });
const limited = (key: string) => ({ ...toleration(key), tolerationSeconds: 300 });
const unreachable = 'node.kubernetes.io/unreachable';
const notReady = 'node.kubernetes.io/not-ready';

describe('the time that a pod tolerates an outage of its host', () => {
  let world: World;
  beforeEach(async () => {
    world = await World.start();
  });
  afterEach(() => world[Symbol.asyncDispose]());

  const pod = () => world.get(resourceTypes.Pod, 'demo-0');

  /** Gives the pod these tolerations, as an admission plugin does, and returns what is left. */
  async function admit(tolerations: readonly JsonObject[]): Promise<unknown> {
    await world.settle();
    const { uid } = pod().metadata;
    world.edit(resourceTypes.Pod, 'demo-0', (before) => ({
      ...before,
      spec: { ...before.spec, tolerations },
    }));
    await world.settle();
    expect(pod().metadata.uid).to.equal(uid);
    return pod().spec?.['tolerations'];
  }

  it('loses the limit of Kubernetes without a restart, and other taints keep theirs', async () => {
    world.create();
    const left = await admit([limited(notReady), limited('spot'), limited(unreachable)]);
    expect(left).to.deep.equal([toleration(notReady), limited('spot'), toleration(unreachable)]);
  });

  it('keeps a limit of the spec', async () => {
    world.create({ scheduling: { tolerations: [limited(unreachable)] } });
    const left = await admit([limited(unreachable), limited(notReady)]);
    expect(left).to.deep.equal([limited(unreachable), toleration(notReady)]);
  });

  it('keeps a limit of the spec for all taints', async () => {
    const all = { operator: 'Exists', effect: 'NoExecute', tolerationSeconds: 60 };
    world.create({ scheduling: { tolerations: [all] } });
    expect(await admit([all])).to.deep.equal([all]);
  });

  it('keeps a limit that a webhook has set for all taints', async () => {
    const all = { operator: 'Exists', effect: 'NoExecute', tolerationSeconds: 60 };
    world.create();
    const left = await admit([limited(unreachable), all]);
    expect(left).to.deep.equal([toleration(unreachable), all]);
  });

  it('loses its limit while the spec is invalid', async () => {
    world.create();
    await world.settle();
    world.editSpec({ replicationFactor: 5 });
    expect(await admit([limited(unreachable)])).to.deep.equal([toleration(unreachable)]);
    expect(world.reasonOf('ConfigurationValid')).to.equal('Invalid');
  });

  it('loses its limit while errors of the API server block other changes', async () => {
    world.create();
    await world.settle();
    world.api.setFault(({ verb, resource }) =>
      verb === 'update' && resource.kind === 'StatefulSet' ? { code: 500 } : undefined,
    );
    world.editSpec({ terminationGracePeriodSeconds: 60 });
    world.edit(resourceTypes.Pod, 'demo-0', (before) => ({
      ...before,
      spec: { ...before.spec, tolerations: [limited(unreachable)] },
    }));
    await world.reconcile({ failures: limits.failuresUnreported }).catch(() => undefined);
    expect(world.reasonOf('Degraded')).to.equal('ApiErrors');
    expect(pod().spec?.['tolerations']).to.deep.equal([toleration(unreachable)]);
  });

  it('keeps its limit while the cluster is paused', async () => {
    world.create();
    await world.settle();
    world.editSpec({ paused: true });
    expect(await admit([limited(unreachable)])).to.deep.equal([limited(unreachable)]);
  });

  /** Gives the pod a limit, and answers each update that removes it with this status. */
  async function protectLimit(code: number, spec: Partial<RDbClusterSpec> = {}): Promise<void> {
    world.create(spec);
    await world.settle();
    world.api.setFault(({ verb, resource, name, body }) => {
      const isUpdate = verb === 'update' && resource.kind === 'Pod' && name === 'demo-0';
      const isRemoval = isUpdate && !JSON.stringify(body).includes('tolerationSeconds');
      return isRemoval ? { code, message: 'the webhook objects' } : undefined;
    });
    world.edit(resourceTypes.Pod, 'demo-0', (before) => ({
      ...before,
      spec: { ...before.spec, tolerations: [limited(unreachable)] },
    }));
  }

  it('delays no restart of lost shards while a webhook fails', async () => {
    await protectLimit(500);
    world.kubernetes.restartContainer('demo-1');
    // After an error, the controller would ignore the timers of all phases.
    expect((await world.settle()).kind).to.equal('done');
    expect(world.reasonOf('Available')).to.equal('ShardsLed');
  });

  it('is retried after pauses, and reported if a webhook continues to fail', async () => {
    await protectLimit(500);
    expect((await world.reconcile()).recheckInMs).to.be.at.most(limits.backoffFirstMs);
    expect(world.reasonOf('Degraded')).to.equal('NoFault');
    await world.passMinutes(10);
    world.api.setFault(() => undefined);
    await world.settle();
    expect(world.condition('Degraded')?.message).to.contain('the webhook objects');
    expect(world.reasonOf('Progressing')).to.equal('Stable');
    await world.passMinutes(1);
    expect(pod().spec?.['tolerations']).to.deep.equal([toleration(unreachable)]);
    expect(world.reasonOf('Degraded')).to.equal('NoFault');
  });

  for (const code of [400, 403]) {
    it(`delays no label if a policy protects it with the status ${code}`, async () => {
      await protectLimit(code);
      world.editSpec({ podMetadata: { labels: { team: 'shop' } } });
      await world.settle();
      expect(pod().metadata.labels).to.include({ team: 'shop' });
      expect(world.condition('Degraded')?.message).to.match(
        /scheduling\.tolerations.*webhook objects/,
      );
    });

    it(`hides no question about a rollout after the status ${code}`, async () => {
      await protectLimit(code, { nodes: 1 });
      world.editSpec({ image: 'rdb.dev/r-db:next' });
      await world.settle();
      expect(world.condition('Progressing')?.message).to.contain(annotations.acceptDataLoss);
      expect(world.eventReasons()).to.include('AwaitingDataLossAcceptance');
    });

    it(`hides no lost shard after the status ${code}`, async () => {
      await protectLimit(code, { failover: { ...defaultSpec.failover, totalLoss: 'Hold' } });
      world.kubernetes.restartContainer('demo-1');
      await world.settle();
      expect(world.reasonOf('Ready')).to.equal('AwaitingDataLossAcceptance');
      expect(world.eventReasons()).to.include('DataLossHeld');
    });
  }

  it('is reported, and retried only after a pause, if a webhook restores it', async () => {
    world.create();
    await world.settle();
    const tolerations = [limited(unreachable)];
    let writes = 0;
    world.api.setFault(({ verb, resource, body }) => {
      if (verb !== 'update' || resource.kind !== 'Pod') return undefined;
      const { spec, metadata } = body as unknown as {
        spec: object;
        metadata: { annotations: object };
      };
      Object.assign(spec, { tolerations });
      Object.assign(metadata.annotations, { stamp: String(++writes) });
      return undefined;
    });
    expect(await admit(tolerations)).to.deep.equal(tolerations);
    expect(writes).to.equal(1);
    expect(world.reasonOf('Degraded')).to.equal('TolerationsLimited');
    expect(world.condition('Degraded')?.message).to.match(/demo-0: a webhook or a policy restores/);
    world.api.setFault(() => undefined);
    world.offsetMs += limits.restoredLimitRetryMs;
    await world.settle();
    expect(pod().spec?.['tolerations']).to.deep.equal([toleration(unreachable)]);
    expect(world.reasonOf('Degraded')).to.equal('NoFault');
  });

  it('is no fault if the pod has changed meanwhile', async () => {
    await protectLimit(409);
    expect((await world.reconcile()).kind).to.equal('done');
  });
});
