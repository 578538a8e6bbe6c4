import { resourceTypes } from '@r-db/kubernetes/resources.ts';
import { expect } from 'chai';
import { afterEach, beforeEach, describe, it } from 'mocha';
import { World } from '../testing/world.ts';

describe('a rollout with minReadySeconds', () => {
  let world: World;
  let deleted: string[];
  beforeEach(async () => {
    world = await World.start();
    world.api.objects.nowMs = () => world.nowMs();
    deleted = [];
    world.api.objects.onChange(({ resource, before, after }) => {
      if (resource.kind === 'Pod' && before && !after) deleted.push(before.metadata.name);
    });
  });
  afterEach(() => world[Symbol.asyncDispose]());

  /** The old pods are younger than the time, too. */
  async function beginRollout(replicationFactor = 3): Promise<void> {
    world.create({ replicationFactor });
    await world.passMinutes(1);
    world.editSpec({ minReadySeconds: 300 });
    await world.passMinutes(0);
    expect(deleted).to.deep.equal([]);
    world.editSpec({ image: 'rdb.dev/r-db:next' });
    await world.passMinutes(0);
  }

  it('watches each new pod for that time, and does not wait after the last one', async () => {
    await beginRollout();
    await world.passMinutes(4);
    expect(deleted).to.deep.equal(['demo-2']);
    expect(world.condition('Progressing')?.message).to.match(
      /until demo-2 has been ready for 300 s, because of minReadySeconds$/,
    );
    await world.passMinutes(2);
    expect(deleted).to.have.length(2);
    await world.passMinutes(5);
    expect(deleted).to.have.length(3);
    expect(world.reasonOf('Ready')).to.equal('Ready');
  });

  it('keeps the old pods while the new one fails after some minutes', async () => {
    await beginRollout();
    for (let count = 0; count < 3; count++) {
      await world.passMinutes(4);
      world.kubernetes.removePod('demo-2');
    }
    await world.settle();
    expect(new Set(deleted)).to.deep.equal(new Set(['demo-2']));
  });

  for (const [minutes, replaced] of [
    [0, 1],
    [6, 2],
  ] as const) {
    it(`undoes the change of ${replaced} of 3 pods at once`, async () => {
      await beginRollout();
      await world.passMinutes(minutes);
      world.editSpec({ image: world.tools.image });
      await world.passMinutes(0);
      expect(deleted).to.have.length(2 * replaced);
      expect(world.reasonOf('Ready')).to.equal('Ready');
    });
  }

  it('continues when the spec no longer asks for the wait', async () => {
    await beginRollout();
    world.editSpec({ minReadySeconds: 0 });
    await world.settle();
    expect(deleted).to.have.length(3);
  });

  it('leaves the only copies on the old pods during the wait', async () => {
    for (let shard = 0; shard < 6; shard++) world.loads.set(shard, { bytes: 50e6 });
    await beginRollout(1);
    await world.passMinutes(4);
    expect(deleted).to.have.length(1);
    for (const { metadata } of world.list(resourceTypes.Pod)) {
      const copies = world.listInSync().filter((nodes) => nodes.includes(metadata.name));
      expect(copies).to.have.length.at.least(deleted.includes(metadata.name) ? 0 : 2);
    }
    await world.passMinutes(8);
    expect(deleted).to.have.length(3);
    expect(world.tools.history.countLosses(world.cluster.metadata.uid)).to.equal(0);
  });
});
