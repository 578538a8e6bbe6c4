/** Only `demo-1` has the last writes of some shards. Its volume is good, but it is late, or lacks the memory to read it. */
import { resourceTypes } from '@r-db/kubernetes/resources.ts';
import { expect } from 'chai';
import { afterEach, beforeEach, describe, it } from 'mocha';
import { annotations } from '../object-names.ts';
import type { RDbClusterSpec, TotalLoss } from '../rdbcluster.ts';
import { freshShard } from '../specs/lease-objects.ts';
import { defaultSpec, World } from '../testing/world.ts';

const { Lease, Pod } = resourceTypes;
const persistence = { mode: 'Log', volumeClaim: {}, whenDeleted: 'Retain' } as const;
const allShards = [0, 1, 2, 3, 4, 5];
const backOffSeconds = [10, 20, 40, 80, 160, 300, 300, 300];

describe('the good volume of a failing node', () => {
  let world: World;
  beforeEach(async () => {
    world = await World.start();
  });
  afterEach(() => world[Symbol.asyncDispose]());

  async function start(totalLoss: TotalLoss, spec: Partial<RDbClusterSpec> = {}): Promise<void> {
    world.create({ ...spec, persistence, failover: { ...defaultSpec.failover, totalLoss } });
    await world.settle();
  }

  function deleteLeases(shards: readonly number[]): void {
    for (const shard of shards) {
      world.api.objects.delete(Lease, world.get(Lease, `demo-shard-${shard}`) as never);
    }
  }

  function endPod(): void {
    world.tools.history.recordEndedPod(world.get(Pod, 'demo-1').metadata.uid ?? '');
    world.kubernetes.removePod('demo-1');
  }

  function reportState(state: object): void {
    const terminated = { finishedAt: new Date(world.nowMs()).toISOString(), reason: 'OOMKilled' };
    const containerStatuses = [{ name: 'node', restartCount: 5, state, lastState: { terminated } }];
    const { status } = world.get(Pod, 'demo-1');
    world.edit(
      Pod,
      'demo-1',
      (pod) => ({ ...pod, status: { ...status, containerStatuses } }),
      'status',
    );
  }

  async function crashWhileReading(minutes = 0): Promise<void> {
    const { kubernetes } = world;
    kubernetes.restartContainer('demo-1');
    reportState({ running: {} });
    const hasLease = (shard: number) => world.find(Lease, `demo-shard-${shard}`) !== undefined;
    const replicas = kubernetes.copies.report('demo-1', allShards.length, hasLease);
    const answer = world.answerOf(
      'demo-1',
      replicas.map(({ storedCopy: _, ...one }) => one),
    );
    world.answers.set('demo-1', { ...answer, ...kubernetes.lastMemberOf('demo-1') });
    await world.passMinutes(minutes);
    world.answers.delete('demo-1');
    reportState({ waiting: { reason: 'CrashLoopBackOff' } });
  }

  async function expectNoLoss(): Promise<void> {
    world.kubernetes.restartContainer('demo-1');
    world.kubernetes.broken.delete('demo-1');
    await world.passMinutes(2);
    expect(world.kubernetes.copies.losses).to.eql([]);
  }

  async function crashRepeatedly(afterAttempt = (_seconds: number) => {}): Promise<void> {
    for (const seconds of backOffSeconds) {
      await crashWhileReading();
      afterAttempt(seconds);
      world.offsetMs += (seconds % 60) * 1_000;
      await world.passMinutes(Math.floor(seconds / 60));
    }
  }

  async function crashSilently(attempts: number): Promise<void> {
    for (let attempt = 0; attempt < attempts; attempt++) {
      world.kubernetes.restartContainer('demo-1');
      reportState({ waiting: { reason: 'CrashLoopBackOff' } });
      await world.passMinutes(5);
    }
  }

  for (const deleted of [[], allShards]) {
    describe(`with Reset, and ${deleted.length} deleted Leases`, () => {
      beforeEach(async () => {
        await start('Reset');
        world.kubernetes.breakPod('demo-1');
        for (const node of ['demo-0', 'demo-2']) world.kubernetes.restartContainer(node);
        deleteLeases(deleted);
      });

      it('survives long back-offs', async () => {
        await crashRepeatedly();
        await expectNoLoss();
      });

      it('survives a restart of the operator', async () => {
        await crashRepeatedly((seconds) => {
          if (seconds === 160) world.restartOperator();
        });
        await expectNoLoss();
      });

      it('waits for a person if the operator gets no answer during the attempts', async () => {
        await crashSilently(5);
        expect(world.kubernetes.copies.losses).to.eql([]);
        const messages = world.cluster.status?.conditions?.map(({ message }) => message);
        const shards = /accept-data-loss=([\d-]+)/.exec(`${messages}`)?.[1] ?? '';
        world.annotate({ [annotations.acceptDataLoss]: shards });
        await crashSilently(3);
        expect(world.eventReasons()).to.include('ShardsReset');
      });

      it('survives the replacement of its crashing pod', async () => {
        await crashRepeatedly();
        endPod();
        await world.passMinutes(3);
        await expectNoLoss();
      });

      it('survives the replacement of its pod during a long read', async () => {
        await crashWhileReading(11);
        endPod();
        await world.passMinutes(3);
        await expectNoLoss();
      });

      it('is given up after its attempts have ended', async () => {
        await crashSilently(3);
        await world.passMinutes(18);
        expect(world.eventReasons()).to.include('ShardsReset');
      });
    });
  }

  it('survives Reset if other nodes have older copies, and nobody knows the last set', async () => {
    const { kubernetes } = world;
    const others = ['demo-0', 'demo-2'];
    kubernetes.nodesAct = true;
    await start('Reset', { replicationFactor: 2 });
    for (const node of others) kubernetes.breakPod(node);
    await world.passMinutes(1);
    kubernetes.breakPod('demo-1');
    deleteLeases(allShards);
    for (const node of others) {
      kubernetes.restartContainer(node);
      kubernetes.broken.delete(node);
    }
    world.restartOperator();
    await crashSilently(3);
    expect(world.condition('Degraded')?.message).to.contain(`${annotations.acceptDataLoss}=0-5`);
    await expectNoLoss();
  });

  it('survives Reset if a restored Lease names the earlier node of its shard', async () => {
    const { kubernetes } = world;
    kubernetes.nodesAct = true;
    await start('Reset');
    const self = kubernetes.lastMemberOf('demo-1');
    const moved = { ...freshShard(['demo-1']), inSync: self ? [self] : [], epoch: 9 };
    kubernetes.copies.commit(0, moved);
    kubernetes.copies.release('demo-0', 0);
    kubernetes.restartContainer('demo-0');
    kubernetes.breakPod('demo-1');
    world.restartOperator();
    await crashSilently(3);
    expect(kubernetes.copies.losses).to.eql([]);
    expect(world.condition('Progressing')?.message).to.contain(
      `${annotations.acceptDataLoss}=0,2-3`,
    );
  });

  it('survives a used acceptance, while another accepted shard has no Lease', async () => {
    await start('Hold');
    world.kubernetes.breakPod('demo-0');
    deleteLeases([0]);
    world.kubernetes.copies.loseVolume('demo-1');
    endPod();
    world.annotate({ [annotations.acceptDataLoss]: '0,2-3' });
    await world.passMinutes(15);
    expect(world.eventReasons()).to.include('ShardsReset');
    expect(world.cluster.metadata.annotations?.[annotations.acceptDataLoss]).to.equal('0');
    world.kubernetes.broken.add('demo-1');
    endPod();
    await world.passMinutes(13);
    await expectNoLoss();
  });

  it('can be given up without withdrawing an acceptance that still waits', async () => {
    await start('Hold');
    world.kubernetes.breakPod('demo-0');
    deleteLeases([0]);
    world.annotate({ [annotations.acceptDataLoss]: '0' });
    world.kubernetes.broken.add('demo-1');
    endPod();
    await world.passMinutes(12);
    expect(world.condition('Degraded')?.message).to.contain(`${annotations.acceptDataLoss}=0,2-3`);
  });

  it('is named in the advice that would give it up together with a vanished pod', async () => {
    await start('Hold');
    world.kubernetes.broken.add('demo-0');
    world.kubernetes.removePod('demo-0');
    world.kubernetes.breakPod('demo-1');
    await crashWhileReading();
    world.kubernetes.restartContainer('demo-2');
    world.kubernetes.nodesAct = false;
    deleteLeases(allShards);
    world.restartOperator();
    await world.passMinutes(12);
    expect(world.condition('Degraded')?.message).to.contain('waiting for demo-0, demo-1. Only if');
  });
});
