import { resourceTypes } from '@r-db/kubernetes/resources.ts';
import { expect } from 'chai';
import { afterEach, beforeEach, describe, it } from 'mocha';
import { limits } from '../limits.ts';
import { annotations } from '../object-names.ts';
import { parsedShardLease } from '../parsed-leases.ts';
import type { Figures } from '../reconcile-context.ts';
import { defaultSpec, World } from '../testing/world.ts';

const nodes = ['demo-0', 'demo-1', 'demo-2'];
const persistence = { mode: 'Log', volumeClaim: {}, whenDeleted: 'Retain' } as const;

describe('shards with stored copies', () => {
  let world: World;
  beforeEach(async () => {
    world = await World.start();
  });
  afterEach(() => world[Symbol.asyncDispose]());

  const start = async (
    replicationFactor: number,
    totalLoss: 'Hold' | 'Reset' = 'Hold',
  ): Promise<void> => {
    const failover = { ...defaultSpec.failover, totalLoss };
    world.create({ replicationFactor, persistence, failover });
    await world.settle();
    // More writes than a power failure takes.
    for (let write = 0; write < 5; write++) world.kubernetes.act();
  };
  const generations = () =>
    [0, 1, 2, 3, 4, 5].map((shard) =>
      Number(
        world.get(resourceTypes.Lease, `demo-shard-${shard}`).metadata.annotations?.[
          'rdb.dev/generation'
        ],
      ),
    );
  const messageOf = (reason: string): string => {
    const events = world.list(resourceTypes.Event) as unknown as { reason: string; note: string }[];
    return events.find((event) => event.reason === reason)?.note ?? '';
  };
  /** All processes end, and the nodes return one after the other. */
  const failPower = async (returning: readonly string[]): Promise<void> => {
    const { kubernetes } = world;
    for (const node of nodes) kubernetes.breakPod(node);
    kubernetes.copies.losePower(Math.random);
    for (const node of returning) {
      await world.settle();
      kubernetes.broken.delete(node);
      kubernetes.restartContainer(node);
    }
    await world.settle();
  };

  for (const lacksLease of [false, true]) {
    it(`outwait a long log ${lacksLease ? 'without' : 'with'} their Lease, also with Reset`, async () => {
      await start(3, 'Reset');
      const { tools } = world;
      let isSilent = false;
      const fetchReplicas: typeof tools.fetchReplicas = async (target) => {
        const answer = isSilent ? undefined : await tools.fetchReplicas(target);
        return (
          answer && { ...answer, replicas: answer.replicas.map(({ storedCopy: _, ...one }) => one) }
        );
      };
      world.tools = { ...tools, fetchReplicas };
      for (const node of nodes) world.kubernetes.restartContainer(node);
      if (lacksLease) {
        const { Lease } = resourceTypes;
        world.api.objects.delete(Lease, world.get(Lease, 'demo-shard-0') as never);
      }
      await world.passMinutes(12);
      isSilent = true;
      await world.reconcile();
      world.tools = tools;
      await world.passMinutes(1);
      expect(world.kubernetes.copies.losses).to.deep.equal([]);
      expect(world.eventReasons()).to.include('ShardsRecovered').and.not.include('ShardsReset');
    });
  }

  for (const paused of [false, true]) {
    it(`${paused ? 'wait in a pause' : 'continue'} although the spec is invalid`, async () => {
      await start(3);
      world.editSpec({ paused, resources: { limits: { memory: '1Mi' } } });
      await failPower(nodes);
      expect(world.reasonOf('ConfigurationValid')).to.equal('Invalid');
      expect(world.kubernetes.copies.losses).to.deep.equal([]);
      expect(generations()).to.deep.equal(Array(6).fill(paused ? 1 : 2));
    });
  }

  it('are not reported as lost if a failover follows before the next reconcile', async () => {
    await start(3);
    for (const node of nodes) world.kubernetes.restartContainer(node);
    await world.reconcile();
    world.kubernetes.act();
    expect(generations()).to.deep.equal([2, 2, 2, 2, 2, 2]);
    world.edit(resourceTypes.Lease, 'demo-shard-0', (lease) =>
      JSON.parse(JSON.stringify(lease).replace('RecoveredFromVolume', 'LeaderLost')),
    );
    world.restartOperator();
    await world.passMinutes(1);
    expect(world.eventReasons()).to.include('ShardsRecovered').and.not.include('ShardsReset');
  });

  for (const code of [403, 500]) {
    it(`continue although the API server refuses changes of claims with ${code}`, async () => {
      await start(3);
      world.api.setFault(({ verb, resource }) =>
        resource.kind === 'PersistentVolumeClaim' && verb === 'update' ? { code } : undefined,
      );
      world.editSpec({ persistence: { ...persistence, whenDeleted: 'Delete' } });
      for (const node of nodes) world.kubernetes.restartContainer(node);
      for (let failures = 0; failures < limits.failuresUnreported + 5; failures++) {
        world.kubernetes.act();
        await world.reconcile({ failures }).catch(() => undefined);
      }
      expect(generations()).to.deep.equal([2, 2, 2, 2, 2, 2]);
      expect(world.reasonOf('Degraded')).to.equal(code === 403 ? 'Forbidden' : 'ApiErrors');
      expect(world.reasonOf('Ready')).to.equal('Blocked');
      expect(world.reasonOf('Progressing')).to.equal('Blocked');
    });
  }

  it('wait for their volumes again after the fault that has held them, under Reset', async () => {
    await start(3, 'Reset');
    const { resources } = world.cluster.spec;
    world.editSpec({ resources: { limits: { memory: '1Mi' } } });
    for (const node of nodes) world.kubernetes.breakPod(node);
    for (const node of nodes) world.kubernetes.deletePod(node);
    await failPower(['demo-0']);
    world.offsetMs += 2 * limits.volumesMs;
    await world.settle();
    expect(world.condition('Degraded')?.message).to.include('Reset applies again');
    world.editSpec({ resources });
    await world.settle();
    expect(generations()).to.deep.equal([1, 1, 1, 1, 1, 1]);
    await failPower(nodes);
    expect(world.eventReasons()).to.include('ShardsRecovered').and.not.include('ShardsReset');
  });

  it('need a person for a missing volume while the spec is invalid, also under Reset', async () => {
    await start(2, 'Reset');
    world.editSpec({ resources: { limits: { memory: '1Mi' } } });
    world.kubernetes.breakPod('demo-2');
    for (const node of nodes) world.kubernetes.restartContainer(node);
    await world.settle();
    world.offsetMs += limits.volumesMs;
    await world.settle();
    expect(world.reasonOf('Degraded')).to.equal('DataLossHeld');
    // A new operator waits for the volume again, and must keep the acceptance meanwhile.
    world.restartOperator();
    world.annotate({ [annotations.acceptDataLoss]: '0-5' });
    await world.settle();
    world.offsetMs += limits.volumesMs;
    await world.settle();
    expect(generations()).to.deep.equal([2, 2, 2, 2, 2, 2]);
  });

  for (const order of [nodes, nodes.toReversed()]) {
    it(`continue after a power failure if ${order.join(', ')} return in this order`, async () => {
      await start(3);
      await failPower(order);
      expect(world.kubernetes.copies.losses).to.deep.equal([]);
      expect(generations()).to.deep.equal([2, 2, 2, 2, 2, 2]);
      expect(world.reasonOf('Ready')).to.equal('Ready');
      expect(messageOf('ShardsRecovered')).to.match(
        /^All nodes with shards 0-5 had ended. The shards continue with the stored copies of demo-/,
      );
      // Nothing was lost.
      world.offsetMs += limits.failoverSettledMs;
      await world.settle();
      expect(world.eventReasons()).not.to.include('ShardsReset');
      expect(messageOf('Failover')).to.contain('are loaded from volumes');
    });
  }

  it('continue on the node that had the only copy, under Reset', async () => {
    await start(1);
    for (let time = 0; time < 3; time++) {
      for (const node of nodes) world.kubernetes.restartContainer(node);
      await world.settle();
    }
    expect(world.kubernetes.copies.losses).to.deep.equal([]);
    expect(generations()).to.deep.equal([4, 4, 4, 4, 4, 4]);
  });

  it('wait for a person if a volume of a member does not return', async () => {
    await start(2);
    await failPower(['demo-0', 'demo-1']);
    // Shards 0 and 3 were on demo-0 and demo-1. All others may live on demo-2, as far as anybody knows.
    world.kubernetes.removePod('demo-2');
    world.kubernetes.nodesAct = false;
    await world.settle();
    world.offsetMs += limits.volumesMs;
    await world.settle();
    expect(world.condition('Degraded')?.reason).to.equal('DataLossHeld');
    expect(world.condition('Degraded')?.message).to.match(
      /^The volumes of demo-2 have not been read.*\n.* have stored copies on demo-0, demo-1, which can lack later writes/,
    );
    world.kubernetes.nodesAct = true;
    world.annotate({ [annotations.acceptDataLoss]: '0-5' });
    await world.settle();
    expect(generations()).to.deep.equal([2, 2, 2, 2, 2, 2]);
    expect(world.cluster.metadata.annotations).to.deep.equal({});
    expect(messageOf('ShardsRecovered')).to.contain('demo-');
  });

  for (const totalLoss of ['Hold', 'Reset'] as const) {
    it(`name the missing volume of their last member, and a way out, under ${totalLoss}`, async () => {
      await start(3, totalLoss);
      for (const node of nodes) {
        world.kubernetes.breakPod(node);
        world.kubernetes.deletePod(node);
        await world.settle();
      }
      expect(world.condition('Progressing')?.message).not.to.include('annotate');
      await failPower(['demo-0', 'demo-1']);
      const { reason, message = '' } = world.condition('Progressing') ?? {};
      expect(reason).to.equal('AwaitingVolumes');
      expect(message).to.match(/^Shards 0-5 wait for the volumes of demo-2,/);
      expect(message.includes('600 s in all, shards 0-5 restart with empty data')).to.equal(
        totalLoss === 'Reset',
      );
      expect(message).to.include(`${annotations.acceptDataLoss}=0-5`);
      world.annotate({ [annotations.acceptDataLoss]: '0-5' });
      await world.settle();
      expect(world.condition('Progressing')?.message).to.include(
        '60 s in all, shards 0-5 continue',
      );
      // The acceptance was meant for the other copies, so a missed answer must not empty the shards.
      world.restartOperator();
      await failPower([]);
      world.offsetMs += 2 * limits.copiesMs;
      await failPower(['demo-0', 'demo-1']);
      world.offsetMs += limits.copiesMs;
      await world.settle();
      expect(generations()).to.deep.equal([2, 2, 2, 2, 2, 2]);
      expect(world.eventReasons()).to.include('ShardsRecovered').and.not.include('ShardsReset');
    });
  }

  for (const isDeposed of [true, false]) {
    it(`${isDeposed ? 'ignore' : 'wait for'} a node outside the set that leads ${isDeposed ? 'an earlier' : 'a later'} epoch`, async () => {
      await start(3);
      const lease = parsedShardLease(world.get(resourceTypes.Lease, 'demo-shard-0')).content;
      if (!lease.ok) throw lease.error;
      const { epoch, revision, inSync } = lease.content;
      const replica = {
        ...{ shard: 0, leading: true, epoch: epoch + (isDeposed ? -1 : 1), revision, inSync },
        ...{ generation: 1, lastEpoch: 0, lastSequence: 0, leaseLost: false },
      };
      const { tools } = world;
      const fetchReplicas: typeof tools.fetchReplicas = async (target) => {
        const answer = await tools.fetchReplicas(target);
        if (target.node !== 'demo-2' || answer === undefined) return answer;
        const replicas = answer.replicas.map((one) =>
          one.shard === 0 ? { ...one, ...replica } : one,
        );
        return { ...answer, replicas };
      };
      world.tools = { ...tools, fetchReplicas };
      await failPower(nodes);
      expect(generations()[0]).to.equal(isDeposed ? 2 : 1);
    });
  }

  it('show the end of their wait although another fault blocks the cluster', async () => {
    await start(1, 'Reset');
    world.kubernetes.breakPod('demo-2');
    world.kubernetes.deletePod('demo-2');
    await world.settle();
    const { Service } = resourceTypes;
    const service = world.get(Service, 'demo');
    const metadata = { ...service.metadata, ownerReferences: [], labels: {} };
    await world.tools.api.replace(Service, { ...service, metadata });
    await world.settle();
    const { reason, message } = world.condition('Progressing') ?? {};
    expect(reason).to.equal('Blocked');
    expect(message).to.match(/After 600 s in all, shards 4-5 restart with empty data/);
  });

  it('do not begin empty if the members with copies are away just after an acceptance', async () => {
    await start(3);
    await failPower([]);
    for (const node of nodes) world.kubernetes.restartContainer(node);
    world.annotate({ [annotations.acceptDataLoss]: '0-5' });
    await world.settle();
    world.offsetMs += 2 * limits.copiesMs;
    await world.settle();
    await failPower(nodes);
    expect(world.kubernetes.copies.losses).to.deep.equal([]);
    expect(generations()).to.deep.equal([2, 2, 2, 2, 2, 2]);
  });

  it('wait for a limited time for a node outside of their assignment, after an acceptance', async () => {
    await start(1);
    world.kubernetes.breakPod('demo-2');
    world.kubernetes.restartContainer('demo-2');
    await world.settle();
    world.offsetMs += limits.volumesMs;
    await world.settle();
    world.kubernetes.breakPod('demo-0');
    world.annotate({ [annotations.acceptDataLoss]: '4-5' });
    await world.settle();
    expect(world.cluster.metadata.annotations).to.have.property(annotations.acceptDataLoss);
    world.offsetMs += limits.volumesMs;
    await world.settle();
    expect(world.cluster.metadata.annotations).to.deep.equal({});
  });

  it('wait for all volumes again at the next power failure, under Reset', async () => {
    await start(3, 'Reset');
    const { kubernetes } = world;
    for (const lost of [0, 0.9]) {
      for (const node of nodes) kubernetes.breakPod(node);
      // The volumes are in the order of the first writes. In the second round, only demo-0 loses some.
      let volume = 0;
      kubernetes.copies.losePower(() => (volume++ < 6 ? lost : 0));
      // All processes run again, and demo-0 is the first that has read its volume.
      for (const node of nodes) kubernetes.restartContainer(node);
      kubernetes.broken.delete('demo-0');
      await world.settle();
      expect(generations()).to.deep.equal(Array(6).fill(lost === 0 ? 1 : 2));
      world.offsetMs += limits.copiesMs / 2;
      kubernetes.broken.clear();
      await world.settle();
      for (let write = 0; write < 5; write++) kubernetes.act();
      world.offsetMs += limits.volumesMs;
      await world.settle();
    }
    expect(kubernetes.copies.losses).to.deep.equal([]);
    expect(generations()).to.deep.equal([3, 3, 3, 3, 3, 3]);
  });

  it('do not begin empty because a person has accepted an old copy, and its node is away', async () => {
    await start(1);
    const { kubernetes } = world;
    kubernetes.nodesAct = false;
    kubernetes.removePod('demo-0');
    world.restartOperator();
    await world.settle();
    world.offsetMs += limits.volumesMs;
    await world.settle();
    expect(world.condition('Degraded')?.message).to.contain('have stored copies on demo-0');
    world.annotate({ [annotations.acceptDataLoss]: '0-1' });
    await world.settle();
    expect(world.cluster.metadata.annotations).to.deep.equal({});
    // The node is lost once more before it has continued.
    kubernetes.breakPod('demo-0');
    for (let time = 0; time < 2; time++) {
      await world.settle();
      world.offsetMs += limits.volumesMs;
    }
    await world.settle();
    expect(generations()).to.deep.equal([1, 1, 1, 1, 1, 1]);
    kubernetes.broken.clear();
    kubernetes.nodesAct = true;
    await world.settle();
    expect(kubernetes.copies.losses).to.deep.equal([]);
    expect(generations()).to.deep.equal([2, 2, 1, 1, 1, 1]);
  });

  it('are not called lost while their volume can return', async () => {
    await start(1);
    world.kubernetes.breakPod('demo-2');
    world.kubernetes.restartContainer('demo-2');
    await world.settle();
    world.offsetMs += limits.volumesMs;
    await world.settle();
    expect(world.condition('Degraded')?.message).to.match(
      /^The volumes of demo-2 have not been read.*\nShards 4-5 have no other copy/,
    );
  });

  it('continue with another copy if the chosen volume is lost', async () => {
    await start(3);
    const { kubernetes } = world;
    kubernetes.nodesAct = false;
    for (const node of nodes) kubernetes.restartContainer(node);
    await world.settle();
    const chosen = () =>
      world.get(resourceTypes.Lease, 'demo-shard-0').metadata.annotations?.['rdb.dev/recover-from'];
    const first = chosen()?.split('/')[0] ?? '';
    expect(nodes).to.include(first);
    kubernetes.copies.loseVolume(first);
    await world.settle();
    expect(chosen()).not.to.contain(first);
    kubernetes.nodesAct = true;
    await world.settle();
    expect(kubernetes.copies.losses).to.deep.equal([]);
    expect(generations()).to.deep.equal([2, 2, 2, 2, 2, 2]);
  });

  describe('if the node with the best copies can not load them', () => {
    const blockFirstNode = (): void => {
      const { copies, unresolved } = world.kubernetes;
      const [report, recover] = [copies.report.bind(copies), copies.recover.bind(copies)];
      copies.recover = (shard, source, self) =>
        self.node !== 'demo-0' && recover(shard, source, self);
      copies.report = (node, ...others) =>
        report(node, ...others).map(({ storedCopy = [], ...replica }) => ({
          ...replica,
          storedCopy: storedCopy.map((name) =>
            node === 'demo-0' ? name : { ...name, sequence: 1 },
          ),
        }));
      unresolved.add('demo-0');
    };
    const followAdvice = async (): Promise<void> => {
      const [, value = ''] =
        /accept-data-loss=(\S+)/.exec(`${world.condition('Degraded')?.message}`) ?? [];
      world.annotate({ [annotations.acceptDataLoss]: value });
      await world.settle();
    };

    for (const end of ['restartContainer', 'removePod'] as const) {
      it(`continue with others after the command of the condition (${end})`, async () => {
        await start(3);
        const figures = {
          ...(world.figures() as Figures),
          failingStartingNodes: new Set(['demo-0']),
        };
        world.figures = () => figures;
        blockFirstNode();
        for (const node of nodes) world.kubernetes[end](node);
        await world.settle();
        if (end === 'removePod') await followAdvice();
        expect(world.reasonOf('Degraded')).to.equal('DiskFailing');
        expect(generations()).to.deep.equal([1, 1, 1, 1, 1, 1]);
        await followAdvice();
        expect(generations()).to.deep.equal([2, 2, 2, 2, 2, 2]);
        expect(world.cluster.metadata.annotations ?? {}).not.to.have.property(
          annotations.acceptDataLoss,
        );
      });
    }

    it('get a new template for it, although other pods are ready', async () => {
      await start(3);
      blockFirstNode();
      for (const node of nodes) world.kubernetes.restartContainer(node);
      await world.settle();
      world.editSpec({ resources: { limits: { memory: '2Gi' } } });
      await world.settle();
      expect(messageOf('ReplacingNode')).to.contain('Deleting pod demo-0');
    });
  });

  for (const isKnown of [true, false]) {
    const operator = isKnown ? 'the operator' : 'a new operator';
    it(`continue if ${operator} finds no Leases after the end of all nodes`, async () => {
      await start(2, 'Reset');
      const { kubernetes, api } = world;
      for (const node of nodes) kubernetes.breakPod(node);
      for (let shard = 0; shard < 6; shard++) {
        api.objects.delete(
          resourceTypes.Lease,
          api.objects.get(resourceTypes.Lease, 'default', `demo-shard-${shard}`) as never,
        );
      }
      if (!isKnown) world.restartOperator();
      for (const node of nodes) {
        kubernetes.restartContainer(node);
        await world.settle();
        kubernetes.broken.delete(node);
        await world.settle();
      }
      for (const waitMs of [limits.vanishedMs, limits.copiesMs]) {
        world.offsetMs += waitMs;
        await world.settle();
      }
      expect(kubernetes.copies.losses).to.deep.equal([]);
      expect(world.reasonOf('Ready')).to.equal('Ready');
    });
  }
});
