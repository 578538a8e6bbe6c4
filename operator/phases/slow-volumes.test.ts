/** All pods have restarted, and one node needs a long time to read its volume. */
import { expect } from 'chai';
import { describe, it } from 'mocha';
import { annotations } from '../object-names.ts';
import { World } from '../testing/world.ts';

const persistence = { mode: 'Log', volumeClaim: {}, whenDeleted: 'Retain' } as const;

describe('shards with a member that still reads its volume', () => {
  for (const hasRestarted of [false, true]) {
    it(`continue only after a person has accepted the loss (new operator: ${hasRestarted})`, async () => {
      await using world = await World.start();
      world.create({ replicationFactor: 3, persistence });
      await world.settle();
      for (const node of ['demo-0', 'demo-1', 'demo-2']) world.kubernetes.restartContainer(node);
      if (hasRestarted) world.restartOperator();
      const { tools } = world;
      const fetchReplicas: typeof tools.fetchReplicas = async (target) => {
        const answer = await tools.fetchReplicas(target);
        if (target.node !== 'demo-2' || answer === undefined) return answer;
        return { ...answer, replicas: answer.replicas.map(({ storedCopy: _, ...one }) => one) };
      };
      world.tools = { ...tools, fetchReplicas };
      await world.passMinutes(12);
      expect(world.eventReasons()).not.to.include('ShardsRecovered');
      const command = `${annotations.acceptDataLoss}=0-5`;
      expect(world.condition('Progressing')?.message).to.include(command);

      world.annotate({ [annotations.acceptDataLoss]: '0-5' });
      await world.passMinutes(2);
      expect(world.eventReasons()).to.include('ShardsRecovered');
    });
  }
});

describe('shards whose members lack copies, while a node reads its volume', () => {
  /** `emptied`: the nodes with a new volume. `demo-2` never ends its reading, and `nextIncarnation` names its process. */
  async function loseVolumes(world: World, emptied: string[], nextIncarnation?: () => string) {
    world.create({ replicationFactor: 3, persistence });
    await world.settle();
    for (const node of ['demo-0', 'demo-1', 'demo-2']) world.kubernetes.restartContainer(node);
    const { tools } = world;
    const fetchReplicas: typeof tools.fetchReplicas = async (target) => {
      const answer = await tools.fetchReplicas(target);
      if (answer === undefined) return undefined;
      if (emptied.includes(target.node)) {
        return { ...answer, replicas: answer.replicas.map((one) => ({ ...one, storedCopy: [] })) };
      }
      if (target.node !== 'demo-2') return answer;
      const replicas = answer.replicas.map(({ storedCopy: _, ...one }) => one);
      return { ...answer, replicas, incarnation: nextIncarnation?.() ?? answer.incarnation };
    };
    world.tools = { ...tools, fetchReplicas };
  }

  const cases = [
    { emptied: ['demo-1'], event: 'ShardsRecovered' },
    { emptied: ['demo-0', 'demo-1'], event: 'ShardsReset' },
  ];
  for (const { emptied, event } of cases) {
    it(`wait for it despite an accepted loss, with new volumes in ${emptied}`, async () => {
      await using world = await World.start();
      await loseVolumes(world, emptied);
      world.annotate({ [annotations.acceptDataLoss]: '0-5' });
      await world.passMinutes(15);
      expect(world.eventReasons()).not.to.include(event);
      expect(world.condition('Progressing')?.message).not.to.contain('kubectl');
    });

    it(`continue after an accepted loss if it crashes at each attempt, with new volumes in ${emptied}`, async () => {
      await using world = await World.start();
      await loseVolumes(world, emptied, () => world.offsetMs.toString(16).padStart(16, '0'));
      await world.passMinutes(12);
      expect(world.eventReasons()).not.to.include(event);
      expect(world.condition('Progressing')?.message)
        .to.contain('Each attempt of demo-2 to read its volume fails')
        .and.to.contain(`${annotations.acceptDataLoss}=0-5`);
      world.annotate({ [annotations.acceptDataLoss]: '0-5' });
      await world.passMinutes(2);
      expect(world.eventReasons()).to.include(event);
    });
  }
});
