import { resourceTypes } from '@r-db/kubernetes/resources.ts';
import { shardsMax } from '@r-db/proto/limits.ts';
import { expect } from 'chai';
import { describe, it } from 'mocha';
import { annotations } from './object-names.ts';
import { observeCluster } from './observe-cluster.ts';
import { World } from './testing/world.ts';

describe('the observed shards of a cluster', () => {
  it('stay within the limit, however many splits a tenant writes into the ConfigMap', async () => {
    await using world = await World.start();
    world.create({ shards: 6 });
    await world.settle();
    for (const splits of [shardsMax - 6, shardsMax - 5, 80_000]) {
      world.edit(resourceTypes.ConfigMap, 'demo-config', ({ metadata, ...rest }) => {
        const texts = { ...metadata.annotations, [annotations.splits]: '1/,'.repeat(splits) };
        return { ...rest, metadata: { ...metadata, annotations: texts } };
      });
      expect((await observeCluster(world.view, world.cluster)).shardCount).to.equal(shardsMax);
    }
  });
});
