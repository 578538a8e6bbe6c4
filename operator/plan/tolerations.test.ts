import { resourceTypes } from '@r-db/kubernetes/resources.ts';
import { expect } from 'chai';
import { afterEach, beforeEach, describe, it } from 'mocha';
import type { JsonObject } from '../canonical-json.ts';
import { World } from '../testing/world.ts';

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
});
