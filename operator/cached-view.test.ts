import { EventEmitter, once } from 'node:events';
import { kubeconfigTextConnection } from '@r-db/kubernetes/kubeconfig.ts';
import { KubernetesClient } from '@r-db/kubernetes/kubernetes-client.ts';
import { resourceTypes } from '@r-db/kubernetes/resources.ts';
import { realScheduler } from '@r-db/kubernetes/scheduler.ts';
import { expect } from 'chai';
import { describe, it } from 'mocha';
import { CachedView } from './cached-view.ts';
import { FiguresCollector } from './figures-collector.ts';
import { limits } from './limits.ts';
import { ObjectTooLargeError } from './object-api.ts';
import { labelCluster, ownedLabels } from './object-names.ts';
import { World } from './testing/world.ts';

const { Lease, Node, Pod } = resourceTypes;

describe('the caches of the operator', () => {
  for (const resource of [Pod, resourceTypes.ConfigMap, resourceTypes.RDbBackup]) {
    it(`refuse to return a huge ${resource.kind} of a watch, until it is deleted`, async () => {
      await using world = await World.start();
      world.create();
      const connection = kubeconfigTextConnection(world.api.kubeconfig());
      using _closing = { [Symbol.dispose]: () => connection.close() };
      const events = new EventEmitter();
      const onChange = () => events.emit('change');
      await using view = new CachedView({
        ...{ client: new KubernetesClient({ connection }), namespaces: [], onChange },
        onPod: () => {},
        onError: (_, error) => events.emit('error', error),
      });
      await view.ready();
      const huge = world.api.objects.create(resource, 'default', {
        spec: { padding: 'x'.repeat(5_000_000), cluster: 'demo' },
        metadata: { name: 'demo', labels: ownedLabels('demo', 'node') },
      });
      await once(events, 'change');
      const key = { namespace: 'default', name: 'demo' };
      for (const read of ['get', 'listOfCluster'] as const) {
        const error = await view[read](resource, key).catch((thrown: unknown) => thrown);
        expect(error).to.be.instanceOf(ObjectTooLargeError);
      }
      const options = { tools: world.tools, view, scheduler: realScheduler, onChange };
      await new FiguresCollector({ ...options, clusters: () => [key] }).collect();
      world.api.objects.delete(resource, huge, {});
      await once(events, 'change');
      expect(await view.listOfCluster(resource, key)).to.deep.equal([]);
    });
  }

  it('return objects with their kind, which a real API server omits in lists', async () => {
    await using world = await World.start();
    const { PersistentVolumeClaim } = resourceTypes;
    const metadata = { name: 'data-demo-0', labels: ownedLabels('demo', 'node') };
    Reflect.deleteProperty(
      world.api.objects.create(PersistentVolumeClaim, 'default', { metadata }),
      'kind',
    );
    const connection = kubeconfigTextConnection(world.api.kubeconfig());
    using _closing = { [Symbol.dispose]: () => connection.close() };
    const ignore = () => {};
    await using view = new CachedView({
      ...{ client: new KubernetesClient({ connection }), namespaces: [] },
      ...{ onChange: ignore, onPod: ignore, onError: ignore },
    });
    await view.ready();
    const claims = await view.listOfCluster(PersistentVolumeClaim, {
      namespace: 'default',
      name: 'demo',
    });
    expect(claims.map(({ kind }) => kind)).to.deep.equal(['PersistentVolumeClaim']);
  });

  it('ignore a huge Lease that a node of another cluster has labelled for this one', async () => {
    await using world = await World.start();
    const metadata = { labels: ownedLabels('demo', 'node') };
    const spec = { padding: 'x'.repeat(limits.cachedObjectBytesMax) };
    const create = (name: string) =>
      world.api.objects.create(Lease, 'default', { metadata: { ...metadata, name }, spec });
    for (const name of ['other-node-0', 'demo-node-1-shard-2']) create(name);
    const connection = kubeconfigTextConnection(world.api.kubeconfig());
    using _closing = { [Symbol.dispose]: () => connection.close() };
    const events = new EventEmitter();
    await using view = new CachedView({
      ...{ client: new KubernetesClient({ connection }), namespaces: [] },
      onChange: () => events.emit('change'),
      onPod: () => {},
      onError: (_, error) => events.emit('error', error),
    });
    await view.ready();
    const key = { namespace: 'default', name: 'demo' };
    expect(await view.listOfCluster(Lease, key)).to.deep.equal([]);
    create('demo-shard-2');
    await once(events, 'change');
    const error = await view.listOfCluster(Lease, key).catch((thrown: unknown) => thrown);
    expect(error).to.be.instanceOf(ObjectTooLargeError);
  });

  for (const [code, hosts] of [
    [503, 700],
    [403, 0],
  ] as const) {
    it(`begin with ${hosts} of 700 hosts after status ${code}, with many namespaces`, async () => {
      await using world = await World.start();
      const annotations = { padding: 'x'.repeat(12_000) };
      for (let host = 0; host < 700; host++) {
        world.api.objects.create(Node, undefined, {
          metadata: { name: `host-${host}`, annotations },
        });
      }
      let failures = code === 403 ? Number.POSITIVE_INFINITY : 4;
      world.api.setFault(({ resource }) =>
        resource === Node && failures-- > 0 ? { code } : undefined,
      );
      const connection = kubeconfigTextConnection(world.api.kubeconfig());
      using _closing = { [Symbol.dispose]: () => connection.close() };
      await using view = new CachedView({
        client: new KubernetesClient({ connection, answerBytesMax: limits.answerBytesMax }),
        namespaces: [...'abcdefgh'],
        ...{ onChange: () => {}, onPod: () => {}, onError: () => {} },
      });
      await view.ready();
      expect(await view.listHosts()).to.have.length(hosts);
      const kept = await view.get(Node, { namespace: '', name: 'host-0' });
      expect(kept?.metadata.annotations).to.equal(undefined);
    }).timeout(30_000);
  }

  it('leave out a namespace while it refuses a list, and serve the others', async () => {
    await using world = await World.start();
    world.create();
    world.api.setFault(({ resource, namespace }) =>
      namespace === 'deleted' || (namespace === 'default' && resource === Pod)
        ? { code: 403 }
        : undefined,
    );
    const connection = kubeconfigTextConnection(world.api.kubeconfig());
    using _closing = { [Symbol.dispose]: () => connection.close() };
    const change = Promise.withResolvers<string>();
    await using view = new CachedView({
      client: new KubernetesClient({ connection }),
      namespaces: ['default', 'deleted', 'other'],
      ...{ onChange: change.resolve, onPod: () => {}, onError: () => {} },
    });
    expect(await Promise.race([change.promise, view.ready()])).to.equal(undefined);
    expect(view.clusters()).to.deep.equal([]);
    world.api.setFault(() => undefined);
    expect(await change.promise).to.equal('default/demo');
    expect(view.clusters()).to.have.length(1);
  });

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
