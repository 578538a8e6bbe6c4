import { EventEmitter, once } from 'node:events';
import { kubeconfigTextConnection } from '@r-db/kubernetes/kubeconfig.ts';
import { KubernetesClient } from '@r-db/kubernetes/kubernetes-client.ts';
import { resourceTypes } from '@r-db/kubernetes/resources.ts';
import { realScheduler } from '@r-db/kubernetes/scheduler.ts';
import { expect } from 'chai';
import { afterEach, beforeEach, describe, it } from 'mocha';
import { serveHttp } from './http-server.ts';
import { limits } from './limits.ts';
import { Operator } from './operator.ts';
import { metricNames } from './operator-metrics.ts';
import { World } from './testing/world.ts';

describe('the operator as a process', () => {
  let world: World;
  let changes: EventEmitter;
  const operators: Operator[] = [];
  let warnings: object[];
  beforeEach(async () => {
    world = await World.start();
    changes = new EventEmitter();
    warnings = [];
    world.api.objects.onChange(({ resource }) => {
      if (resource.kind !== 'Event') setImmediate(() => changes.emit('change'));
    });
  });
  afterEach(async () => {
    for (const operator of operators.splice(0)) await operator[Symbol.asyncDispose]();
    await world[Symbol.asyncDispose]();
  });

  function start(identity: string, watchNamespaces: readonly string[] = []): Operator {
    const ignore = () => {};
    const warn = (fields: object) => {
      warnings.push(fields);
      changes.emit('warning');
    };
    const operator = new Operator({
      client: (onRequest) =>
        new KubernetesClient({
          connection: kubeconfigTextConnection(world.api.kubeconfig()),
          onRequest,
        }),
      scheduler: realScheduler,
      log: { debug: ignore, info: ignore, warn, error: ignore },
      image: 'rdb.dev/r-db:test',
      namespace: 'default',
      podLabels: {},
      identity,
      watchNamespaces,
      leaderElection: true,
      leaderElectionName: 'rdb-operator',
      nowMs: () => world.nowMs(),
      random: () => 0.5,
      randomHex: (bytes) => '0123456789abcdef'.repeat(bytes / 8),
      fetchFigures: async () => undefined,
      fetchReplicas: world.tools.fetchReplicas,
      onLost: (reason) => {
        throw new Error(`lost: ${reason}`);
      },
    });
    operators.push(operator);
    operator.start();
    return operator;
  }

  /** Simulates Kubernetes and the nodes after every change, until the condition is true. */
  async function until(holds: () => boolean): Promise<void> {
    while (!holds()) {
      await once(changes, 'change');
      world.kubernetes.act();
    }
  }

  it('creates a cluster from watch events alone', async () => {
    start('a');
    world.create();
    await until(() => world.reasonOf('Ready') === 'Ready');
    expect(world.get(resourceTypes.Lease, 'rdb-operator').spec).to.include({ holderIdentity: 'a' });
    world.kubernetes.restartContainer('demo-1');
    await until(() => world.reasonOf('Degraded') === 'DataReset');
    await until(() => world.reasonOf('Ready') === 'Ready');
  });

  for (const code of [403, 404]) {
    it(`works without the type RDbImport until it exists: ${code}`, async () => {
      let isMissing = true;
      world.api.setFault(({ resource }) =>
        isMissing && resource.kind === 'RDbImport' ? { code } : undefined,
      );
      const operator = start('a');
      world.create();
      await until(() => world.reasonOf('Ready') === 'Ready');
      expect(operator.unready()).to.equal(undefined);
      const error = code === 404 ? /^CustomResourceDefinition rdbimports.rdb.dev does not/ : /403/;
      expect(warnings).to.have.length(1);
      expect(warnings[0]).to.have.property('plural', 'rdbimports');
      expect(warnings[0]).to.have.property('error').that.matches(error);
      isMissing = false;
      world.createImport();
      const statusOf = () => world.get(resourceTypes.RDbImport, 'takeover').status;
      await until(() => statusOf() !== undefined);
    });
  }

  for (const [resource, name] of [
    [resourceTypes.RDbCluster, 'demo'],
    [resourceTypes.StatefulSet, 'demo'],
    [resourceTypes.Pod, 'demo-0'],
    [resourceTypes.Lease, 'demo-shard-0'],
  ] as const) {
    it(`leaves only its own cluster alone while a ${resource.kind} is too large`, async () => {
      const pad = (padding?: string) => world.edit(resource, name, (one) => ({ ...one, padding }));
      world.create();
      await world.settle();
      pad('x'.repeat(300_000));
      world.editSpec({ logLevel: 'debug' });
      const before = world.api.writes.length;
      start('a');
      world.create({}, 'other');
      while (
        world.get(resourceTypes.RDbCluster, 'other').status === undefined ||
        !world.eventReasons().includes('ObjectTooLarge')
      ) {
        await once(changes, 'change');
      }
      const writes = world.api.writes
        .slice(before)
        .filter((write) => JSON.stringify([write.name, write.body]).includes('demo'));
      expect(writes.map(({ body }) => body['reason'])).to.deep.equal(['ObjectTooLarge']);
      expect(writes[0]?.body['note']).to.include(`${resource.kind} ${name} is too large`);
      pad();
      const { metadata } = world.cluster;
      while (world.cluster.status?.observedGeneration !== metadata.generation) {
        await once(changes, 'change');
      }
    });
  }

  it('names the list that it waits for', async () => {
    world.api.setFault(({ resource }) =>
      resource.kind === 'RDbCluster' ? { code: 404 } : undefined,
    );
    const operator = start('a');
    while (warnings.length === 0) await once(changes, 'warning');
    expect(operator.unready()).to.match(
      /API server: rdbclusters \(CustomResourceDefinition rdbclusters.rdb.dev does not exist/,
    );
  });

  it('elects one leader, and reports which', async () => {
    const first = start('a');
    world.create();
    await until(() => world.reasonOf('Ready') === 'Ready');
    const second = start('b');
    const leading = async (operator: Operator) =>
      /^rdb_operator_leader (\d)$/m.exec(await operator.metrics.registry.metrics())?.[1];
    expect([await leading(first), await leading(second)]).to.deep.equal(['1', '0']);
  });

  it('queues nothing as a standby, and catches up when it takes over', async () => {
    const first = start('a');
    await until(() => world.find(resourceTypes.Lease, 'rdb-operator') !== undefined);
    const second = start('b');
    world.create();
    await until(() => world.reasonOf('Ready') === 'Ready' && second.unready() === undefined);
    await settled();
    expect(await second.metrics.registry.metrics()).to.match(/^rdb_operator_queue_length 0$/m);
    operators.shift();
    await first[Symbol.asyncDispose]();
    // New figures would also cause a reconcile, but not that of a missing cluster.
    world.createBackup({ cluster: 'missing' });
    await until(() => world.get(resourceTypes.RDbBackup, 'nightly').status !== undefined);
  });

  it('shows every listed metric, and no series of a deleted cluster', async () => {
    const operator = start('a');
    world.create();
    await until(() => world.reasonOf('Ready') === 'Ready');
    const server = await serveHttp({
      port: 0,
      metrics: async () => ({
        contentType: operator.metrics.registry.contentType,
        body: await operator.metrics.registry.metrics(),
      }),
      unready: () => operator.unready(),
    });
    const get = async (path: string) => {
      const response = await fetch(`http://127.0.0.1:${server.port}${path}`);
      return { code: response.status, text: await response.text() };
    };
    try {
      const { text } = await get('/metrics');
      for (const name of metricNames) expect(text).to.contain(`# TYPE ${name}`);
      expect(text).to.contain(
        'rdb_operator_nodes{namespace="default",cluster="demo",state="wanted"} 3',
      );
      expect((await get('/healthz')).code).to.equal(200);
      expect((await get('/readyz')).code).to.equal(200);
      expect((await get('/')).code).to.equal(404);
    } finally {
      await server[Symbol.asyncDispose]();
    }
  });

  for (const kind of ['ConfigMap', 'Job']) {
    it(`reports the conditions as metrics while each write of a ${kind} fails`, async () => {
      world.create();
      await world.settle();
      world.api.setFault(({ verb, resource }) => {
        const isWrite = resource.kind === kind && (verb === 'create' || verb === 'update');
        return isWrite ? { code: 500, message: 'the webhook fails' } : undefined;
      });
      if (kind === 'Job') world.createBackup();
      else world.editSpec({ logLevel: 'debug' });
      const { metrics } = start('a');
      // The first failures write no status.
      while (warnings.length <= limits.failuresUnreported) await once(changes, 'warning');
      expect(await metrics.registry.metrics()).to.contain('type="Available"');
    });
  }

  it('writes nothing while nothing changes but renewed node Leases', async () => {
    start('a');
    world.create();
    await until(() => world.reasonOf('Ready') === 'Ready');
    await settled();
    const before = writes();
    world.edit(resourceTypes.Lease, 'demo-node-0', (lease) => ({
      ...lease,
      metadata: {
        ...lease.metadata,
        annotations: { ...lease.metadata.annotations, 'rdb.dev/revision': '99' },
      },
      spec: { ...lease.spec, renewTime: new Date().toISOString().replace('Z', '000Z') },
    }));
    await settled();
    expect(writes()).to.equal(before);
  });

  /** Writes of the operator, except those of its election Lease. */
  function writes(): number {
    return world.api.writes.filter(({ name }) => name !== 'rdb-operator').length;
  }

  /** Waits until more than one coalescing interval has passed without a change. */
  async function settled(): Promise<void> {
    for (let quiet = 0; quiet < 3; quiet++) {
      const version = world.api.objects.version;
      await new Promise<void>((resolve) => realScheduler.after(60, resolve));
      if (world.api.objects.version !== version) quiet = -1;
    }
  }
});
