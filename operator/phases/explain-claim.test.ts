import { resourceTypes } from '@r-db/kubernetes/resources.ts';
import { damagedVolumeAdvice } from '@r-db/proto/damaged-volume.ts';
import { expect } from 'chai';
import { afterEach, beforeEach, describe, it } from 'mocha';
import type { KubernetesObject } from '../kubernetes-objects.ts';
import { limits } from '../limits.ts';
import { defaultSpec, World } from '../testing/world.ts';

const claims = resourceTypes.PersistentVolumeClaim;
const persistence = { mode: 'Log', volumeClaim: {}, whenDeleted: 'Retain' } as const;

describe('volumes that stop their pods', () => {
  let world: World;
  beforeEach(async () => {
    world = await World.start();
  });
  afterEach(() => world[Symbol.asyncDispose]());

  /** The scheduler finds no host for this pod. */
  function leavePending(pod: string, message: string): void {
    const time = new Date(world.nowMs()).toISOString();
    const condition = { type: 'PodScheduled', status: 'False', lastTransitionTime: time, message };
    world.kubernetes.broken.add(pod);
    world.edit(resourceTypes.Pod, pod, (object) => ({
      ...object,
      spec: { ...object.spec, nodeName: undefined },
    }));
    const setStatus = (object: object) => ({ ...object, status: { conditions: [condition] } });
    world.edit(resourceTypes.Pod, pod, setStatus, 'status');
  }

  function leaveUnbound(pod: string): void {
    leavePending(pod, 'pod has unbound immediate PersistentVolumeClaims');
    const setPending = (object: object) => ({ ...object, status: { phase: 'Pending' } });
    world.edit(claims, `data-${pod}`, setPending, 'status');
  }

  for (const volumeClaim of [{}, { storageClassName: 'fsat' }]) {
    it(`are named if they keep the class of ${JSON.stringify(volumeClaim)} after a correction`, async () => {
      world.create({ replicationFactor: 3, persistence: { ...persistence, volumeClaim } });
      await world.settle();
      leaveUnbound('demo-1');
      const corrected = { storageClassName: 'fast' };
      world.editSpec({ persistence: { ...persistence, volumeClaim: corrected } });
      world.offsetMs += limits.podStartMs;
      await world.reconcile();
      expect(world.condition('Degraded')?.message).to.contain(
        'kubectl -n default delete pvc data-demo-1 --wait=false && kubectl -n default delete pod demo-1',
      );
    });
  }

  it('are named if a pod waits for them', async () => {
    world.create({ nodes: 2, persistence });
    await world.settle();
    for (const pod of ['demo-0', 'demo-1']) leaveUnbound(pod);
    const spec = { storageClassName: 'fast' };
    world.edit(claims, 'data-demo-0', (object) => ({ ...object, spec }));
    const note = 'storageclass.storage.k8s.io "fast" not found';
    const regarding = { kind: 'PersistentVolumeClaim', name: 'data-demo-0' };
    world.kubernetes.warn(regarding, 'ProvisioningFailed', note);
    world.offsetMs += limits.podStartMs;
    await world.reconcile();
    expect(world.condition('Degraded')?.message).to.equal(
      `demo-0: PersistentVolumeClaim data-demo-0 is pending: ${note}\n` +
        'demo-1: PersistentVolumeClaim data-demo-1 has no StorageClass, and Kubernetes has no default: ' +
        'set persistence.volumeClaim.storageClassName',
    );
  });

  function crashWithDamage(pod: string): void {
    const msg = `"/data" is damaged. ${damagedVolumeAdvice}`;
    const line = JSON.stringify({ level: 'fatal', err: { message: msg }, msg });
    const container = {
      ...{ name: 'node', restartCount: 3, state: { waiting: { reason: 'CrashLoopBackOff' } } },
      lastState: { terminated: { exitCode: 1, message: `${line.slice(20)}\n` } },
    };
    const status = { phase: 'Running', containerStatuses: [container] };
    world.kubernetes.broken.add(pod);
    world.edit(resourceTypes.Pod, pod, (object) => ({ ...object, status }), 'status');
  }

  it('have a command for their replacement if they are damaged, while other nodes serve the data', async () => {
    world.create({ replicationFactor: 3, persistence });
    await world.settle();
    crashWithDamage('demo-1');
    await world.reconcile();
    expect(world.condition('Degraded')?.message).to.equal(
      'demo-1: CrashLoopBackOff (3 restarts, last exit code 1: "/data" is damaged). ' +
        'Start with a new volume, because other nodes have the data: ' +
        'kubectl -n default delete pvc data-demo-1 --wait=false && kubectl -n default delete pod demo-1',
    );
    for (const pod of ['demo-0', 'demo-2']) crashWithDamage(pod);
    await world.reconcile();
    const message = world.condition('Degraded')?.message;
    expect(message).to.contain('Keep the volume').and.not.to.contain('delete');
  });

  it('have no command for their replacement while no other node serves the data', async () => {
    world.create({ replicationFactor: 3, persistence });
    await world.settle();
    crashWithDamage('demo-0');
    // The other nodes remove it from their sets, and then lose their hosts.
    await world.settle();
    for (const pod of ['demo-1', 'demo-2']) {
      leavePending(pod, "1 node(s) didn't match PersistentVolume's node affinity");
    }
    crashWithDamage('demo-0');
    world.offsetMs += limits.podStartMs;
    await world.reconcile();
    const message = world.condition('Degraded')?.message;
    expect(message?.match(/can have the only copy/g)).to.have.length(3);
    expect(message).not.to.contain('delete');
  });

  /** Only `demo-2` runs. It leads all shards, but never gets ready, because no second copy can join. */
  async function leaveLastLeader(stopPod: (pod: string) => void): Promise<void> {
    world.create({ replicationFactor: 3, persistence });
    await world.passMinutes(1);
    world.kubernetes.unresolved.add('demo-2');
    await world.settle();
    for (const pod of ['demo-0', 'demo-1']) stopPod(pod);
    world.offsetMs += limits.unhealthyAfterMs;
    const member = String(world.get(resourceTypes.Lease, 'demo-node-2').spec?.['holderIdentity']);
    for (const { metadata } of world.list(resourceTypes.Lease)) {
      if (!metadata.name.includes('-shard-')) continue;
      const annotations = { ...metadata.annotations, 'rdb.dev/in-sync': member };
      world.edit(resourceTypes.Lease, metadata.name, (lease) => ({
        ...lease,
        metadata: { ...metadata, annotations },
        spec: { ...lease.spec, holderIdentity: member },
      }));
    }
    const renewTime = new Date(world.nowMs()).toISOString().replace('Z', '000Z');
    world.edit(resourceTypes.Lease, 'demo-node-2', (lease) => ({
      ...lease,
      spec: { ...lease.spec, renewTime },
    }));
    setLeaderState({ running: { startedAt: new Date(world.nowMs() - 30_000).toISOString() } });
  }

  function setLeaderState(state: object): void {
    const containerStatuses = [{ name: 'node', ready: false, state }];
    const setState = (pod: KubernetesObject) => ({
      ...pod,
      status: { ...pod.status, containerStatuses },
    });
    world.edit(resourceTypes.Pod, 'demo-2', setState, 'status');
  }

  const loseHost = (pod: string) =>
    leavePending(pod, "1 node(s) didn't match PersistentVolume's node affinity");

  for (const [fault, stopPod] of Object.entries({ damaged: crashWithDamage, away: loseHost })) {
    it(`have a command for their replacement if they are ${fault}, and the last leader waits for them`, async () => {
      await leaveLastLeader(stopPod);
      await world.reconcile();
      const message = world.condition('Degraded')?.message;
      expect(message?.match(/delete pod .*/g)).to.deep.equal([
        'delete pod demo-0',
        'delete pod demo-1',
      ]);
      expect(message).to.contain(
        'demo-2: not ready, because shards 0-5 have fewer than 2 copies in sync.',
      );
    });
  }

  for (const [fault, stopPod] of Object.entries({ damaged: crashWithDamage, away: loseHost })) {
    it(`can have lost data if they are ${fault}, and other nodes have restarted their shards`, async () => {
      const failover = { ...defaultSpec.failover, totalLoss: 'Reset' } as const;
      world.create({ replicationFactor: 2, persistence, failover });
      await world.settle();
      const { kubernetes } = world;
      kubernetes.breakPod('demo-0');
      kubernetes.deletePod('demo-0');
      kubernetes.copies.deleteVolume('demo-1');
      kubernetes.restartContainer('demo-1');
      await world.passMinutes(12);
      expect(world.eventReasons()).to.include('ShardsReset');
      stopPod('demo-0');
      world.offsetMs += limits.volumesMs;
      await world.reconcile();
      expect(world.condition('Degraded')?.message)
        .to.contain('If they lost data then, this volume can still have it')
        .and.contain('delete pvc data-demo-0')
        .and.not.to.contain('nodes have the data');
    });
  }

  const endsOfLeader = {
    'has ended': () => setLeaderState({ terminated: { exitCode: 1 } }),
    'has restarted': () =>
      setLeaderState({ running: { startedAt: new Date(world.nowMs() + 2_000).toISOString() } }),
    'has lost its host': () => world.kubernetes.lostHosts.set('host-2', world.nowMs()),
  };
  for (const [end, endLeader] of Object.entries(endsOfLeader)) {
    it(`have no command for their replacement if that leader ${end}`, async () => {
      await leaveLastLeader(crashWithDamage);
      endLeader();
      await world.reconcile();
      const message = world.condition('Degraded')?.message;
      expect(message).to.contain('Keep the volume').and.not.to.contain('delete pvc');
    });
  }

  it('have one line for each command, so that a person can copy it', async () => {
    world.create({ replicationFactor: 3, persistence });
    await world.settle();
    for (const pod of ['demo-1', 'demo-2']) {
      leavePending(pod, "1 node(s) didn't match PersistentVolume's node affinity");
    }
    world.offsetMs += limits.podStartMs;
    await world.reconcile();
    expect(world.condition('Degraded')?.message.match(/delete pod .*/g)).to.deep.equal([
      'delete pod demo-1',
      'delete pod demo-2',
    ]);
  });

  for (const replicationFactor of [1, 3]) {
    it(`are named if their host is away, with replicationFactor ${replicationFactor}`, async () => {
      world.create({ replicationFactor, persistence });
      await world.settle();
      leavePending('demo-1', "1 node(s) didn't match PersistentVolume's node affinity");
      world.offsetMs += limits.podStartMs;
      await world.reconcile();
      expect(world.condition('Degraded')?.message).to.contain(
        replicationFactor === 1
          ? 'the volume can have the only copy of some shards'
          : 'kubectl -n default delete pvc data-demo-1 --wait=false && kubectl -n default delete pod demo-1',
      );
    });
  }
});
