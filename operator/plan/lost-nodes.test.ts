import { resourceTypes } from '@r-db/kubernetes/resources.ts';
import { expect } from 'chai';
import { afterEach, beforeEach, describe, it } from 'mocha';
import type { RDbClusterSpec } from '../rdbcluster.ts';
import { defaultSpec, World } from '../testing/world.ts';

describe('nodes that stay away, while not all of their copies can be replaced', () => {
  let world: World;
  beforeEach(async () => {
    world = await World.start();
    world.budgetBytes = 1000;
    for (let host = 0; host < 6; host++) world.kubernetes.zones.set(`host-${host}`, 'z1');
  });
  afterEach(() => world[Symbol.asyncDispose]());

  async function start(spec: Partial<RDbClusterSpec>, bytes = 1): Promise<void> {
    const { shards } = world.create(spec).spec;
    for (let shard = 0; shard < shards; shard++) world.loads.set(shard, { bytes });
    await world.passMinutes(1);
  }
  async function loseNodes(...ordinals: number[]): Promise<void> {
    for (const ordinal of ordinals) world.kubernetes.breakPod(`demo-${ordinal}`);
    await world.passMinutes(12);
  }
  /** Returns the number of copies that are in sync on working nodes, for each shard. */
  const countCopies = (): number[] =>
    world.listInSync().map((nodes) => new Set(nodes).difference(world.kubernetes.broken).size);

  async function expectRecovery(): Promise<void> {
    world.kubernetes.broken.clear();
    await world.passMinutes(2);
    expect(world.reasonOf('Progressing')).to.equal('Stable');
    expect(world.list(resourceTypes.Pod)).to.have.length(world.cluster.spec.nodes);
    expect(new Set(countCopies())).to.have.all.keys([world.cluster.spec.replicationFactor]);
  }

  it('leave a copy of each shard on both remaining nodes', async () => {
    await start({ nodes: 4, replicationFactor: 3 });
    await loseNodes(0, 1);
    expect(countCopies()).to.deep.equal([2, 2, 2, 2, 2, 2]);
    expect(world.cluster.status?.moves).to.equal(undefined);
    await expectRecovery();
  });

  it('let a single new node get copies', async () => {
    await start({ nodes: 3, replicationFactor: 3 });
    await loseNodes(0, 1);
    world.editSpec({ nodes: 4 });
    await world.passMinutes(1);
    expect(countCopies()).to.deep.equal([2, 2, 2, 2, 2, 2]);
    await expectRecovery();
  });

  it('leave the room to the shards with the fewest copies', async () => {
    // Each node has room for nine copies.
    await start({ nodes: 5, shards: 12, replicationFactor: 3 }, 90);
    await loseNodes(0, 1);
    expect(Math.min(...countCopies())).to.equal(2);
    expect(countCopies().reduce((sum, copies) => sum + copies)).to.equal(27);
    await expectRecovery();
  });

  for (const ordinal of [1, 4]) {
    it(`are replaced during a refused scale-in, with ordinal ${ordinal}`, async () => {
      await start({ nodes: 5, replicationFactor: 2 }, 200);
      world.editSpec({ nodes: 2 });
      await loseNodes(ordinal);
      expect(countCopies()).to.deep.equal([2, 2, 2, 2, 2, 2]);
      expect(world.reasonOf('ConfigurationValid')).to.equal('NotEnoughRoom');
    });
  }

  it('are replaced by leaving nodes until they return', async () => {
    await start({ nodes: 4, shards: 12, replicationFactor: 2 });
    world.editSpec({ nodes: 2 });
    await loseNodes(1);
    expect(Math.min(...countCopies())).to.equal(2);
    await expectRecovery();
  });

  for (const nodes of [4, 2]) {
    it(`are not replaced by a stalled node, with ${nodes} wanted nodes`, async () => {
      await start({ nodes: 4, shards: 12, replicationFactor: 2 });
      world.kubernetes.stuck.add('demo-2');
      world.editSpec({ nodes });
      await loseNodes(1);
      await world.passMinutes(6);
      expect(Math.min(...countCopies())).to.equal(2);
    });
  }

  it('are replaced although other shards have lost all copies', async () => {
    const failover = { ...defaultSpec.failover, totalLoss: 'Hold' } as const;
    await start({ nodes: 4, shards: 24, replicationFactor: 2, failover });
    await loseNodes(0, 1);
    expect(new Set(countCopies())).to.have.all.keys([0, 2]);
  });
});
