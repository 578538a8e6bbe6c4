import { resourceTypes } from '@r-db/kubernetes/resources.ts';
import { expect } from 'chai';
import { afterEach, beforeEach, describe, it } from 'mocha';
import type { KubernetesObject } from '../kubernetes-objects.ts';
import { limits } from '../limits.ts';
import { World } from '../testing/world.ts';

const forbidden = (pod: string, why: string) => `pods "${pod}" is forbidden: ${why}`;

/**
 * Messages of Kubernetes for each cause, as the StatefulSet controller writes them into its Event.
 */
const refusals: readonly (readonly [cause: string, error: string, expected: RegExp])[] = [
  [
    'a quota',
    forbidden(
      'demo-0',
      'exceeded quota: team, requested: limits.memory=1Gi, used: limits.memory=0',
    ),
    /demo-0.*: no pod: exceeded quota: team, requested: limits\.memory=1Gi/,
  ],
  [
    'an admission webhook',
    'admission webhook "policy.example.com" denied the request: images must be signed',
    /admission webhook "policy\.example\.com" denied the request: images must be signed/,
  ],
  [
    'a security standard',
    forbidden('demo-0', 'violates PodSecurity "restricted:latest": runAsNonRoot != true'),
    /no pod: violates PodSecurity "restricted:latest"/,
  ],
  [
    'a missing service account',
    forbidden('demo-0', 'error looking up service account default/demo-nodes: not found'),
    /error looking up service account/,
  ],
  [
    'a limit range',
    forbidden('demo-0', 'maximum memory usage per Container is 512Mi, but limit is 1Gi'),
    /maximum memory usage per Container is 512Mi/,
  ],
];

describe('the reason why a node is not ready', () => {
  let world: World;
  beforeEach(async () => {
    world = await World.start();
  });
  afterEach(() => world[Symbol.asyncDispose]());

  async function later(ms: number): Promise<void> {
    world.offsetMs += ms;
    await world.settle();
  }

  function setStatus(pod: string, status: object): void {
    world.edit(resourceTypes.Pod, pod, (object) => ({ ...object, status }), 'status');
  }

  for (const [cause, error, expected] of refusals) {
    it(`is reported if ${cause} refuses pods, and the pods start when it does not`, async () => {
      for (const node of [0, 1, 2]) world.kubernetes.refused.set(`demo-${node}`, error);
      world.create({ replicationFactor: 3 });
      await world.settle();
      await later(limits.podMissingMs);
      expect(world.condition('Degraded')).to.include({ status: 'True', reason: 'PodsNotCreated' });
      expect(world.condition('Degraded')?.message).to.match(expected);
      expect(world.reasonOf('Ready')).to.equal('Blocked');
      expect(world.condition('Ready')?.message).to.match(expected);
      expect(world.reasonOf('Progressing')).to.equal('Creating');
      await later(limits.faultBlocksAfterMs);
      expect(world.condition('Progressing')).to.include({ status: 'False', reason: 'Blocked' });
      expect(world.eventReasons()).to.include('PodsNotCreated');
      world.kubernetes.refused.clear();
      await later(limits.podRetryMs);
      expect(world.reasonOf('Ready')).to.equal('Ready');
      expect(world.reasonOf('Degraded')).to.equal('NoFault');
    });
  }

  it('is reported for a single pod of a serving cluster', async () => {
    world.create({ replicationFactor: 3 });
    await world.settle();
    world.kubernetes.refused.set('demo-1', forbidden('demo-1', 'exceeded quota: team'));
    world.kubernetes.removePod('demo-1');
    await world.settle();
    await later(limits.podMissingMs);
    expect(world.condition('Degraded')?.message).to.equal('demo-1: no pod: exceeded quota: team');
    expect(world.reasonOf('Available')).to.equal('ShardsLed');
  });

  it('is explained by a pod of a deleted StatefulSet that has not ended', async () => {
    world.create({ replicationFactor: 3 });
    await world.settle();
    world.edit(resourceTypes.Pod, 'demo-0', (pod) => {
      const ownerReferences =
        pod.metadata.ownerReferences?.map((one) => ({ ...one, uid: 'old' })) ?? [];
      return { ...pod, metadata: { ...pod.metadata, ownerReferences } };
    });
    world.kubernetes.removePod('demo-1');
    await world.reconcile();
    world.offsetMs += limits.podMissingMs;
    await world.reconcile();
    expect(world.condition('Degraded')?.message).to.contain('waits for the end of demo-0');
  });

  it('is not explained by a refusal of a pod that has run since', async () => {
    world.kubernetes.refused.set('demo-1', forbidden('demo-1', 'exceeded quota: team'));
    world.create({ replicationFactor: 3 });
    await world.settle();
    world.kubernetes.refused.clear();
    await later(limits.podRetryMs);
    await later(limits.podRetryMs);
    expect(world.reasonOf('Ready')).to.equal('Ready');
    world.kubernetes.removePod('demo-1');
    await world.reconcile();
    world.offsetMs += limits.podMissingMs;
    await world.reconcile();
    expect(world.condition('Degraded')?.message).to.equal(
      'demo-1: no pod: its StatefulSet gives no reason',
    );
  });

  it('makes the StatefulSet controller retry, but not too often, and not while paused', async () => {
    world.kubernetes.refused.set('demo-0', 'no');
    world.create({ replicationFactor: 3 });
    await world.settle();
    await later(limits.podMissingMs);
    const tries = () =>
      world.list(resourceTypes.Event).filter(({ metadata }) => /^demo\.\d/.test(metadata.name));
    const before = tries().length;
    await later(limits.podRetryMs / 2);
    expect(tries()).to.have.length(before);
    await later(limits.podRetryMs / 2);
    expect(tries()).to.have.length(before + 1);
    world.editSpec({ paused: true });
    await world.settle();
    const paused = tries().length;
    await later(limits.podRetryMs * 2);
    expect(tries()).to.have.length(paused);
  });

  it('does not come from an old warning', async () => {
    world.kubernetes.warn({ kind: 'StatefulSet', name: 'demo' }, 'FailedCreate', 'old news');
    world.offsetMs += limits.warningAgeMaxMs;
    world.create({ replicationFactor: 3 });
    await world.settle();
    world.kubernetes.refused.set('demo-1', 'new');
    for (const { metadata } of world.list(resourceTypes.Event)) {
      const event = world.api.objects.get(resourceTypes.Event, 'default', metadata.name);
      if (event !== undefined && !/old/.test(JSON.stringify(event))) {
        world.api.objects.delete(resourceTypes.Event, event);
      }
    }
    world.kubernetes.removePod('demo-1');
    await world.reconcile();
    world.offsetMs += limits.podMissingMs;
    await world.reconcile();
    expect(world.condition('Degraded')?.message).to.contain('its StatefulSet gives no reason');
  });

  it('is reported for existing pods that do not start', async () => {
    world.create({ replicationFactor: 3 });
    await world.settle();
    world.kubernetes.broken.add('demo-1');
    world.kubernetes.act();
    const time = new Date(world.nowMs()).toISOString();
    const notReady = { type: 'Ready', status: 'False', lastTransitionTime: time };
    const waiting = (state: object, more: object = {}) => ({
      phase: 'Pending',
      conditions: [notReady],
      containerStatuses: [{ name: 'node', ready: false, state, ...more }],
    });
    const rows: readonly (readonly [status: object, expected: RegExp])[] = [
      [
        waiting({ waiting: { reason: 'ErrImagePull', message: 'not found' } }),
        /^demo-1: ErrImagePull: not found$/,
      ],
      [
        waiting(
          { waiting: { reason: 'CrashLoopBackOff' } },
          {
            restartCount: 3,
            lastState: { terminated: { exitCode: 1, reason: 'Error', message: 'unknown RDB_X\n' } },
          },
        ),
        /^demo-1: CrashLoopBackOff \(3 restarts, last exit code 1: unknown RDB_X\)$/,
      ],
      [
        waiting(
          { running: {} },
          { restartCount: 4, lastState: { terminated: { exitCode: 137, reason: 'OOMKilled' } } },
        ),
        /^demo-1: CrashLoopBackOff \(4 restarts, last exit code 137, OOMKilled\)$/,
      ],
    ];
    for (const [status, expected] of rows) {
      setStatus('demo-1', status);
      await world.reconcile();
      expect(world.condition('Degraded')).to.include({ reason: 'NodesUnhealthy' });
      expect(world.condition('Degraded')?.message).to.match(expected);
    }
    const scheduled = { type: 'PodScheduled', status: 'False', message: '0/3 nodes: no memory' };
    setStatus('demo-1', { phase: 'Pending', conditions: [scheduled, notReady] });
    await world.reconcile();
    expect(world.reasonOf('Degraded')).to.equal('NoFault');
    world.offsetMs += limits.podStartMs;
    await world.reconcile();
    expect(world.condition('Degraded')?.message).to.equal(
      "demo-1: can't be scheduled: 0/3 nodes: no memory",
    );
  });

  it('comes from Events if the status of the pod does not explain it', async () => {
    world.create({ replicationFactor: 3 });
    await world.settle();
    const time = new Date(world.nowMs()).toISOString();
    const notReady = { type: 'Ready', status: 'False', lastTransitionTime: time };
    const creating = [{ name: 'node', state: { waiting: { reason: 'ContainerCreating' } } }];
    setStatus('demo-2', {
      phase: 'Pending',
      conditions: [notReady],
      containerStatuses: creating,
    });
    world.offsetMs += limits.podStartMs;
    await world.reconcile();
    // A slow image pull is no fault. The scheduling warning is obsolete, since the pod has a host
    // now.
    world.kubernetes.warn({ kind: 'Pod', name: 'demo-2' }, 'FailedScheduling', 'no room');
    await world.reconcile();
    expect(world.reasonOf('Degraded')).to.equal('NoFault');
    world.kubernetes.warn({ kind: 'Pod', name: 'demo-2' }, 'FailedMount', 'secret "x" not found');
    await world.reconcile();
    expect(world.condition('Degraded')?.message).to.equal(
      'demo-2: its pod does not start: FailedMount: secret "x" not found',
    );
  });

  it('is the rejection by the kubelet, although each pod only exists for a moment', async () => {
    world.create({ replicationFactor: 3 });
    await world.settle();
    const cause = 'forbidden sysctl: "net.core.somaxconn" not allowlisted';
    const degradedAfter = async (status?: object): Promise<string | undefined> => {
      world.kubernetes.removePod('demo-2');
      if (status !== undefined) {
        world.kubernetes.act();
        setStatus('demo-2', status);
      }
      await world.reconcile();
      return world.condition('Degraded')?.message;
    };
    const rejected = { phase: 'Failed', message: `Pod was rejected: ${cause}` };
    for (const status of [rejected, undefined, { phase: 'Pending' }]) {
      expect(await degradedAfter(status)).to.equal(
        `demo-2: the kubelet rejects its pods: ${cause}`,
      );
    }
    await world.settle();
    expect(await degradedAfter({ phase: 'Pending' })).to.equal('No fault is known.');
  });

  it('is no rejection after the kubelet has admitted a later pod', async () => {
    world.create({ replicationFactor: 3 });
    await world.settle();
    const containerStatuses = [
      { name: 'node', state: { waiting: { reason: 'ContainerCreating' } } },
    ];
    const degradedAfter = async (status: object): Promise<string | undefined> => {
      world.kubernetes.removePod('demo-2');
      world.kubernetes.act();
      setStatus('demo-2', status);
      await world.reconcile();
      return world.condition('Degraded')?.message;
    };
    const rejected = { phase: 'Failed', message: 'Pod was rejected: no room', containerStatuses };
    expect(await degradedAfter(rejected)).to.contain('the kubelet rejects its pods');
    for (const status of [{ phase: 'Pending', containerStatuses }, { phase: 'Pending' }]) {
      expect(await degradedAfter(status)).to.equal('No fault is known.');
    }
  });

  it('is no mount that failed before the node started', async () => {
    world.create({ replicationFactor: 3 });
    await world.settle();
    const timeNow = () => new Date(world.nowMs()).toISOString();
    const conditions = [{ type: 'Ready', status: 'False', lastTransitionTime: timeNow() }];
    world.kubernetes.warn({ kind: 'Pod', name: 'demo-2' }, 'FailedMount', 'not yet attached');
    world.offsetMs += limits.podStartMs;
    const containerStatuses = [{ name: 'node', state: { running: { startedAt: timeNow() } } }];
    setStatus('demo-2', { phase: 'Pending', conditions, containerStatuses });
    await world.reconcile();
    expect(world.reasonOf('Degraded')).to.equal('NoFault');
    world.offsetMs += limits.unhealthyAfterMs;
    await world.reconcile();
    expect(world.condition('Degraded')?.message).to.equal(
      'demo-2: not ready for more than a minute',
    );
  });

  const startFaults = {
    FailedMount: {},
    ErrImagePull: {
      containerStatuses: [{ name: 'node', state: { waiting: { reason: 'ErrImagePull' } } }],
    },
    unbound: { conditions: [{ type: 'PodScheduled', status: 'False', message: 'unbound' }] },
  };
  for (const [fault, status] of Object.entries(startFaults)) {
    it(`blocks a change of size only if it lasts: ${fault}`, async () => {
      world.create({ nodes: 3, replicationFactor: 2 });
      await world.settle();
      world.kubernetes.broken.add('demo-3');
      world.editSpec({ nodes: 4 });
      await world.settle();
      setStatus('demo-3', { phase: 'Pending', ...status });
      world.offsetMs += limits.podStartMs;
      world.kubernetes.warn({ kind: 'Pod', name: 'demo-3' }, 'FailedMount', 'not bound');
      await world.reconcile();
      expect(world.condition('Degraded')?.message).to.contain(fault);
      expect(world.reasonOf('Progressing')).to.equal('ChangingNodes');
      world.offsetMs += limits.faultBlocksAfterMs;
      await world.reconcile();
      expect(world.reasonOf('Progressing')).to.equal('Blocked');
    });
  }

  it('names a lost host, and the command that confirms that it is off', async () => {
    world.create({ replicationFactor: 3 });
    await world.settle();
    world.kubernetes.lostHosts.set('host-1', world.nowMs());
    world.kubernetes.broken.add('demo-1');
    await world.settle();
    expect(world.condition('Degraded')).to.include({ status: 'True', reason: 'HostsLost' });
    expect(world.condition('Degraded')?.message).to.match(
      /^demo-1: host host-1 does not answer since .*taint nodes host-1 node\.kubernetes\.io\/out-of-service=nodeshutdown:NoExecute$/,
    );
    expect(world.eventReasons()).to.include('HostsLost');
  });

  it('adds the deletion of a pod that tolerates this confirmation', async () => {
    const tolerations = [{ operator: 'Exists', effect: 'NoExecute' }];
    world.create({ replicationFactor: 3, scheduling: { tolerations } });
    await world.settle();
    world.kubernetes.lostHosts.set('host-1', world.nowMs());
    world.kubernetes.broken.add('demo-1');
    await world.settle();
    expect(world.condition('Degraded')?.message).to.match(
      /nodeshutdown:NoExecute && kubectl delete pod demo-1 -n [\w-]+$/,
    );
  });

  for (const [containers, readinessGates, reason] of [
    ['True', undefined, 'HostsLost'],
    ['True', [{ conditionType: 'balancer' }], 'NodesUnhealthy'],
    ['False', undefined, 'NodesUnhealthy'],
  ] as const) {
    const gate = readinessGates === undefined ? 'no' : 'a';
    it(`is ${reason} for an unknown host, ContainersReady ${containers} and ${gate} gate`, async () => {
      world.kubernetes.listHosts = () => [];
      world.create({ replicationFactor: 3 });
      await world.settle();
      const lastTransitionTime = new Date(world.nowMs()).toISOString();
      const conditions = [
        { type: 'Ready', status: 'False', lastTransitionTime },
        { type: 'ContainersReady', status: containers, lastTransitionTime },
      ];
      const editPod = (change: (pod: KubernetesObject) => object, subresource?: 'status') =>
        world.edit(resourceTypes.Pod, 'demo-1', (pod) => ({ ...pod, ...change(pod) }), subresource);
      editPod(({ spec }) => ({ spec: { ...spec, readinessGates } }));
      editPod(({ status }) => ({ status: { ...status, conditions } }), 'status');
      world.offsetMs += limits.unhealthyAfterMs;
      await world.reconcile();
      expect(world.reasonOf('Degraded')).to.equal(reason);
    });
  }

  it('is a lost host if a pod does not end and the operator may not read hosts', async () => {
    world.kubernetes.listHosts = () => [];
    world.create({ replicationFactor: 3 });
    await world.settle();
    // A finalizer keeps the deleted pod.
    world.edit(resourceTypes.Pod, 'demo-1', (pod) => ({
      ...pod,
      metadata: { ...pod.metadata, finalizers: ['kubelet/is-gone'] },
    }));
    world.kubernetes.deletePod('demo-1');
    await world.reconcile();
    expect(world.reasonOf('Degraded')).to.equal('NoFault');
    world.offsetMs += limits.podOverdueMs;
    await world.reconcile();
    expect(world.reasonOf('Degraded')).to.equal('HostsLost');
    world.editSpec({ threads: 2 });
    await world.settle();
    expect(world.condition('Progressing')?.message).to.contain('waiting for the end of demo-1');
  });
});
