import { EventEmitter, once } from 'node:events';
import { kubeconfigTextConnection } from '@r-db/kubernetes/kubeconfig.ts';
import { KubernetesClient } from '@r-db/kubernetes/kubernetes-client.ts';
import { resourceTypes } from '@r-db/kubernetes/resources.ts';
import { expect } from 'chai';
import { describe, it } from 'mocha';
import { CachedView } from './cached-view.ts';
import { labelCluster, ownedLabels } from './object-names.ts';
import { World } from './testing/world.ts';

const { Pod } = resourceTypes;

describe('the caches of the operator', () => {
  for (const cluster of [undefined, 'other']) {
    it(`drop an object from its cluster if its label becomes ${cluster}`, async () => {
      await using world = await World.start();
      const labels = ownedLabels('demo', 'node');
      world.api.objects.create(Pod, 'default', { metadata: { name: 'demo-0', labels } });
      const connection = kubeconfigTextConnection(world.api.kubeconfig());
      using _closing = { [Symbol.dispose]: () => connection.close() };
      const events = new EventEmitter();
      const changed = new Set<string>();
      await using view = new CachedView({
        client: new KubernetesClient({ connection }),
        namespaces: [],
        onChange: (key) => changed.add(key),
        onPod: () => events.emit('pod'),
        onError: () => {},
      });
      await view.ready();
      changed.clear();
      world.edit(Pod, 'demo-0', (pod) => ({
        ...pod,
        metadata: { ...pod.metadata, labels: { ...labels, [labelCluster]: cluster } },
      }));
      await once(events, 'pod');
      expect(await view.listOfCluster(Pod, { namespace: 'default', name: 'demo' })).to.have.length(
        0,
      );
      expect([...changed]).to.include('default/demo');
    });
  }
});
