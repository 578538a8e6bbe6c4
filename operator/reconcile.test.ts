import { resourceTypes } from '@r-db/kubernetes/resources.ts';
import { expect } from 'chai';
import { afterEach, beforeEach, describe, it } from 'mocha';
import { limits } from './limits.ts';
import { World } from './testing/world.ts';

describe('reconcile', () => {
  let world: World;
  beforeEach(async () => {
    world = await World.start();
  });
  afterEach(() => world[Symbol.asyncDispose]());

  it('creates a cluster from a minimal object', async () => {
    world.create();
    await world.settle();
    expect(world.reasonOf('Ready')).to.equal('Ready');
    expect(world.cluster.status).to.deep.include({
      observedGeneration: 1,
      nodes: 3,
      readyNodes: 3,
      version: '0.1.0',
      minInSyncReplicas: 1,
      totalLoss: 'Reset',
    });
    expect(world.cluster.status?.shards?.summary).to.equal('6/6');
    expect(world.list(resourceTypes.Lease)).to.have.length(3 + 6);
    expect(world.eventReasons()).to.deep.equal(['Available', 'Creating']);
  });

  it('creates Leases and everything that pods need before the StatefulSet', async () => {
    world.create();
    await world.reconcile();
    const created = world.api.writes.filter(({ verb }) => verb === 'create');
    const kinds = created.map(({ resource }) => resource.kind).filter((kind) => kind !== 'Event');
    expect(kinds.at(-1)).to.equal('StatefulSet');
    expect(kinds.filter((kind) => kind === 'Lease')).to.have.length(9);
  });

  it('writes nothing if nothing has changed', async () => {
    world.create();
    await world.settle();
    const before = world.api.writes.length;
    await world.reconcile();
    world.restartOperator();
    await world.reconcile();
    expect(world.api.writes.slice(before)).to.deep.equal([]);
  });

  it('sends every change of an object with its resourceVersion', async () => {
    world.create();
    await world.settle();
    world.editSpec({ terminationGracePeriodSeconds: 60, podMetadata: { labels: { team: 'a' } } });
    await world.settle();
    const updates = world.api.writes.filter(({ verb }) => verb === 'update' || verb === 'patch');
    expect(updates).to.have.length.above(5);
    for (const { body, resource } of updates) {
      const { resourceVersion } = body['metadata'] as { resourceVersion?: string };
      expect(resourceVersion, resource.kind).to.be.a('string');
    }
  });

  it('writes host and zone of a node into its Lease', async () => {
    world.create();
    await world.settle();
    const lease = world.get(resourceTypes.Lease, 'demo-node-1');
    expect(lease.metadata.annotations).to.include({
      'rdb.dev/host': 'host-1',
      'rdb.dev/zone': 'z2',
    });
  });

  it('repairs changed fields, and keeps fields that others have added', async () => {
    world.create();
    await world.settle();
    world.edit(resourceTypes.Service, 'demo', (service) => ({
      ...service,
      metadata: {
        ...service.metadata,
        annotations: { ...service.metadata.annotations, mine: '1' },
      },
      spec: { ...service.spec, ports: [], clusterIP: '10.96.0.7' },
    }));
    await world.settle();
    const { metadata, spec } = world.get(resourceTypes.Service, 'demo');
    expect(metadata.annotations).to.include({ mine: '1' });
    expect(spec?.['clusterIP']).to.equal('10.96.0.7');
    expect(spec?.['ports']).to.have.length(3);
  });

  it('removes foreign labels from selectors, which would select no pod', async () => {
    world.create({ replicationFactor: 3 });
    await world.settle();
    const { Service, PodDisruptionBudget, NetworkPolicy } = resourceTypes;
    const edits = [
      [Service, 'selector', { role: 'master' }],
      [PodDisruptionBudget, 'selector', { matchExpressions: [{ key: 'a', operator: 'Exists' }] }],
      [NetworkPolicy, 'podSelector', { matchExpressions: [{ key: 'a', operator: 'Exists' }] }],
    ] as const;
    for (const [resource, field, more] of edits) {
      const { spec } = world.get(resource, 'demo');
      const selector = { ...(spec?.[field] as object), ...more };
      world.edit(resource, 'demo', (one) => ({ ...one, spec: { ...spec, [field]: selector } }));
      await world.settle();
      expect(world.get(resource, 'demo').spec).to.deep.equal(spec);
    }
  });

  it('creates deleted objects again', async () => {
    world.create();
    await world.settle();
    const deleted = [
      [resourceTypes.ConfigMap, 'demo-config'],
      [resourceTypes.Service, 'demo-nodes'],
      [resourceTypes.Role, 'demo-nodes'],
    ] as const;
    for (const [resource, name] of deleted) {
      const object = world.api.objects.get(resource, 'default', name);
      if (object !== undefined) world.api.objects.delete(resource, object);
    }
    await world.settle();
    for (const [resource, name] of deleted) world.get(resource, name);
    expect(world.reasonOf('Ready')).to.equal('Ready');
  });

  it('removes foreign settings from the ConfigMap, because pods mount all of it', async () => {
    world.create();
    await world.settle();
    const before = world.get(resourceTypes.ConfigMap, 'demo-config').data;
    world.edit(resourceTypes.ConfigMap, 'demo-config', (object) => ({
      ...object,
      data: { ...object.data, RDB_LOG_LEVEL: 'silent' },
    }));
    await world.settle();
    expect(world.get(resourceTypes.ConfigMap, 'demo-config').data).to.deep.equal(before);
  });

  it('patches labels and annotations onto running pods without replacing them', async () => {
    world.create({ podMetadata: { labels: { team: 'a' }, annotations: { note: 'x' } } });
    await world.settle();
    const before = world.get(resourceTypes.Pod, 'demo-0').metadata.uid;
    world.editSpec({ podMetadata: { labels: { stage: 'b' } } });
    await world.settle();
    const { uid, labels, annotations: texts } = world.get(resourceTypes.Pod, 'demo-0').metadata;
    expect(uid).to.equal(before);
    expect(labels).to.include({ stage: 'b', 'apps.kubernetes.io/pod-index': '0' });
    expect(labels).not.to.have.property('team');
    expect(texts).not.to.have.property('note');
    expect(world.reasonOf('Ready')).to.equal('Ready');
  });

  it('changes a reloadable setting without replacing pods', async () => {
    world.create();
    await world.settle();
    const before = world.get(resourceTypes.Pod, 'demo-0').metadata.uid;
    world.editSpec({
      failover: { promiseMilliseconds: 3000, replaceNodeAfterSeconds: 600, totalLoss: 'Hold' },
    });
    await world.settle();
    expect(world.get(resourceTypes.ConfigMap, 'demo-config').data).to.include({
      RDB_PROMISE_MILLISECONDS: '3000',
      RDB_TOTAL_LOSS: 'Hold',
    });
    expect(world.get(resourceTypes.Pod, 'demo-0').metadata.uid).to.equal(before);
    expect(world.reasonOf('Ready')).to.equal('Ready');
  });

  it('keeps the image of a cluster when the operator is upgraded', async () => {
    world.create();
    await world.settle();
    const version = world.api.objects.version;
    world.tools = { ...world.tools, image: 'rdb.dev/r-db:next' };
    await world.settle();
    expect(world.api.objects.version).to.equal(version);
  });

  it('leaves the deletion of a cluster to the owner references', async () => {
    world.create();
    await world.settle();
    const cluster = world.api.objects.get(resourceTypes.RDbCluster, 'default', 'demo');
    if (cluster !== undefined) world.api.objects.delete(resourceTypes.RDbCluster, cluster);
    const writes = world.api.writes.length;
    expect((await world.reconcile()).kind).to.equal('gone');
    expect(world.api.writes).to.have.length(writes);
    const left = Object.values(resourceTypes).flatMap((resource) => world.list(resource));
    expect(left.map(({ kind }) => kind).filter((kind) => kind !== 'Event')).to.deep.equal([]);
  });

  it('creates nothing while paused, and reports that', async () => {
    world.create({ paused: true });
    await world.settle();
    expect(world.reasonOf('Ready')).to.equal('Paused');
    expect(world.list(resourceTypes.Lease)).to.deep.equal([]);
    world.editSpec({ paused: false });
    await world.settle();
    world.editSpec({ paused: true, terminationGracePeriodSeconds: 60 });
    await world.settle();
    expect(world.reasonOf('Ready')).to.equal('Paused');
    expect(world.reasonOf('Progressing')).to.equal('Paused');
  });

  it('never changes an object of another owner, and names it', async () => {
    const object = { metadata: { name: 'demo' }, spec: { selector: { app: 'other' } } };
    world.api.objects.create(resourceTypes.Service, 'default', object);
    world.create();
    const outcome = await world.settle();
    expect(outcome.kind).to.equal('blocked');
    expect(world.reasonOf('Ready')).to.equal('Blocked');
    expect(world.condition('Degraded')).to.include({ reason: 'ForeignObject', status: 'True' });
    expect(world.condition('Degraded')?.message).to.contain('Service demo');
    expect(world.get(resourceTypes.Service, 'demo').spec).to.deep.equal(object.spec);
    expect(world.find(resourceTypes.StatefulSet, 'demo')).to.equal(undefined);
    const service = world.api.objects.get(resourceTypes.Service, 'default', 'demo');
    if (service !== undefined) world.api.objects.delete(resourceTypes.Service, service);
    await world.settle();
    expect(world.reasonOf('Ready')).to.equal('Ready');
  });

  it('waits until Kubernetes has deleted the objects of an earlier cluster with the same name', async () => {
    world.create();
    await world.settle();
    world.edit(resourceTypes.ConfigMap, 'demo-config', (object) => ({
      ...object,
      metadata: {
        ...object.metadata,
        ownerReferences: object.metadata.ownerReferences?.map((owner) => ({
          ...owner,
          uid: 'old',
        })),
      },
    }));
    await world.settle();
    expect(world.reasonOf('Progressing')).to.equal('AwaitingDeletion');
    expect(world.reasonOf('Degraded')).to.equal('NoFault');
  });

  it('reports missing permissions and rejected objects', async () => {
    world.create();
    world.api.setFault(({ verb, resource }) =>
      verb === 'create' && resource.kind === 'Role' ? { code: 403 } : undefined,
    );
    expect((await world.settle()).kind).to.equal('blocked');
    expect(world.reasonOf('Degraded')).to.equal('Forbidden');
    world.api.setFault(({ verb, resource }) =>
      verb === 'create' && resource.kind === 'StatefulSet' ? { code: 422 } : undefined,
    );
    await world.settle();
    expect(world.reasonOf('ConfigurationValid')).to.equal('Rejected');
    expect(world.reasonOf('Ready')).to.equal('ConfigurationInvalid');
    world.api.setFault(() => undefined);
    await world.settle();
    expect(world.reasonOf('Ready')).to.equal('Ready');
    expect(world.reasonOf('Degraded')).to.equal('NoFault');
  });

  for (const field of ['data', 'binaryData'] as const) {
    it(`removes an entry that somebody adds to ${field} of the ConfigMap, because nodes would read it`, async () => {
      world.create();
      await world.settle();
      const { ConfigMap } = resourceTypes;
      const before = world.get(ConfigMap, 'demo-config');
      const entries = { ...before[field], RDB_PASSWORD: 'ZXZpbA==' };
      await world.tools.api.replace(ConfigMap, { ...before, [field]: entries });
      await world.settle();
      expect(world.get(ConfigMap, 'demo-config')[field]).to.deep.equal(before[field]);
    });
  }

  it('explains that pods must restart after somebody made their ConfigMap immutable', async () => {
    world.create();
    await world.settle();
    const message = 'data: Forbidden: field is immutable when `immutable` is set';
    world.api.setFault(({ verb, resource }) =>
      verb === 'update' && resource.kind === 'ConfigMap' ? { code: 422, message } : undefined,
    );
    world.editSpec({ logLevel: 'debug' });
    await world.settle();
    expect(world.condition('ConfigurationValid')?.message).to.match(/Delete it, and then restart/);
  });

  it('reports contradictions in the spec that the schema accepts', async () => {
    world.create({ resources: { limits: { memory: '600Mi', cpu: '8' } } });
    await world.settle();
    expect(world.condition('ConfigurationValid')).to.include({
      status: 'False',
      reason: 'Invalid',
    });
    expect(world.condition('ConfigurationValid')?.message).to.contain('at least 775Mi');
  });

  it('reports a percentage that leaves too little memory for data', async () => {
    world.create({
      resources: { limits: { memory: '512Mi' } },
      memory: { budgetPercent: 10, whenFull: 'Refuse' },
    });
    await world.settle();
    expect(world.condition('ConfigurationValid')?.message).to.contain(
      'at least 640Mi for a memory.budgetPercent of 10',
    );
  });

  it('retries after errors, and reports them only if they persist', async () => {
    world.create();
    await world.settle();
    world.editSpec({ terminationGracePeriodSeconds: 60 });
    for (const code of [409, 429, 500, 503]) {
      world.api.setFault(({ verb, resource }) =>
        verb === 'update' && resource.kind === 'StatefulSet' ? { code } : undefined,
      );
      const error = await world.reconcile().catch((thrown: unknown) => thrown);
      expect(error, String(code)).to.include({ name: 'ApiError' });
      expect(world.reasonOf('Degraded')).to.equal('NoFault');
    }
    await world.reconcile({ failures: limits.failuresUnreported }).catch(() => {});
    expect(world.reasonOf('Degraded')).to.equal('ApiErrors');
    world.api.setFault(() => undefined);
    await world.settle();
    expect(world.reasonOf('Degraded')).to.equal('NoFault');
  });

  it('reports failed pods at once, and others after a minute', async () => {
    world.create();
    world.kubernetes.broken.add('demo-1');
    await world.settle();
    expect(world.reasonOf('Ready')).to.equal('Creating');
    expect(world.reasonOf('Degraded')).to.equal('NoFault');
    world.offsetMs += limits.unhealthyAfterMs + 1000;
    await world.settle();
    expect(world.condition('Degraded')?.reason).to.equal('NodesUnhealthy');
    expect(world.condition('Degraded')?.message).to.contain('demo-1');
    world.edit(
      resourceTypes.Pod,
      'demo-1',
      (pod) => ({
        ...pod,
        status: {
          ...pod.status,
          containerStatuses: [
            { name: 'node', state: { waiting: { reason: 'ErrImageNeverPull' } } },
          ],
        },
      }),
      'status',
    );
    await world.reconcile();
    expect(world.condition('Degraded')?.message).to.contain('ErrImageNeverPull');
  });
});
