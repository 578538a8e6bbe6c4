import { ManualScheduler } from '@r-db/kubernetes/testing/manual-scheduler.ts';
import { expect } from 'chai';
import { afterEach, beforeEach, describe, it } from 'mocha';
import { FiguresCollector } from '../figures-collector.ts';
import { observeCluster } from '../observe-cluster.ts';
import { World } from '../testing/world.ts';

const persistence = {
  mode: 'Log',
  sync: 'EverySecond',
  whenDeleted: 'Retain',
  volumeClaim: {},
} as const;

describe('the only copies of a node that is away', () => {
  let world: World;
  beforeEach(async () => {
    world = await World.start();
  });
  afterEach(() => world[Symbol.asyncDispose]());

  async function shardsOf(node: string): Promise<number[]> {
    const { shards } = await observeCluster(world.view, world.cluster);
    return [...shards.keys()].filter((one) => shards.get(one)?.content?.assignment.includes(node));
  }

  /** Cordons the other hosts while demo-2 is away. Returns the number of moves that wait for it. */
  async function countMoves({ ownBytes = 175, otherBytes = 175, isOperatorNew = false }) {
    await world.settle();
    const collector = new FiguresCollector({
      tools: {
        ...world.tools,
        fetchFigures: async ({ node }) => {
          const bytes = node === 'demo-2' ? ownBytes : otherBytes;
          const load = { keys: 1, bytes, operationsPerSecond: 0 };
          const led = (await shardsOf(node)).map((shard) => ({ shard, ...load }));
          return { memoryUsed: 0.35, budgetBytes: 1000, led };
        },
      },
      view: world.view,
      clusters: () => [{ namespace: 'default', name: 'demo' }],
      scheduler: new ManualScheduler(),
      onChange: () => {},
    });
    const before = await shardsOf('demo-2');
    if (!isOperatorNew) await collector.collect();
    world.kubernetes.broken.add('demo-2');
    world.kubernetes.act();
    world.kubernetes.cordonedHosts.add('host-0').add('host-1');
    for (let round = 0; round < 3; round++) {
      await collector.collect();
      await world.reconcile({ figures: collector.of('default/demo') });
    }
    expect(await shardsOf('demo-2')).to.deep.equal(before);
    if (!world.condition('Evictable')?.message.includes('are ready: demo-2')) return 0;
    return Number(world.condition('Balanced')?.message.match(/(\d+) wait/)?.[1]);
  }

  it('keep their room', async () => {
    world.create({ persistence });
    expect(await countMoves({ ownBytes: 300, otherBytes: 100 })).to.equal(0);
  });

  it('count like other shards if the operator never saw their sizes', async () => {
    world.create({ persistence });
    expect(await countMoves({ isOperatorNew: true })).to.equal(0);
  });

  it('allow moves that fit', async () => {
    world.create({ persistence });
    expect(await countMoves({ ownBytes: 50 })).to.equal(4);
  });

  it('need no room without a volume, because they restart empty', async () => {
    world.create();
    expect(await countMoves({})).to.equal(4);
  });
});
