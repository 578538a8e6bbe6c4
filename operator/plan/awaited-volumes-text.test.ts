import { expect } from 'chai';
import { describe, it } from 'mocha';
import { limits } from '../limits.ts';
import { annotations } from '../object-names.ts';
import { defaultSpec, World } from '../testing/world.ts';

const persistence = { mode: 'Log', volumeClaim: {}, whenDeleted: 'Retain' } as const;
const emptyStart = 'shards 0-1 restart with empty data';

/** The only volume of shards 0 and 1 is empty. They wait for `demo-2`, to which they can have moved. */
async function awaitOtherVolume(world: World, totalLoss: 'Hold' | 'Reset'): Promise<void> {
  const { kubernetes } = world;
  const failover = { ...defaultSpec.failover, totalLoss };
  world.create({ replicationFactor: 1, persistence, failover });
  await world.settle();
  kubernetes.breakPod('demo-2');
  kubernetes.copies.deleteVolume('demo-0');
  kubernetes.restartContainer('demo-0');
  await world.settle();
  expect(world.reasonOf('Progressing')).to.equal('AwaitingVolumes');
}

async function endWait(world: World): Promise<void> {
  world.offsetMs += limits.volumesMs;
  await world.settle();
}

describe('the message about awaited volumes, if no member has a copy', () => {
  it('announces no empty start under Hold', async () => {
    await using world = await World.start();
    await awaitOtherVolume(world, 'Hold');
    expect(world.condition('Progressing')?.message).not.to.include('empty data');
    await endWait(world);
    expect(world.eventReasons()).not.to.include('ShardsReset');
    expect(world.reasonOf('Degraded')).to.equal('DataLossHeld');
  });

  it('announces the empty start under Hold after an acceptance', async () => {
    await using world = await World.start();
    await awaitOtherVolume(world, 'Hold');
    world.annotate({ [annotations.acceptDataLoss]: '0-1' });
    await world.settle();
    expect(world.condition('Progressing')?.message).to.include(emptyStart);
  });

  it('announces the empty start under Reset, and that Hold prevents it', async () => {
    await using world = await World.start();
    await awaitOtherVolume(world, 'Reset');
    expect(world.condition('Progressing')?.message)
      .to.include(emptyStart)
      .and.include('Hold prevents that, unless you have accepted the loss');
  });
});
