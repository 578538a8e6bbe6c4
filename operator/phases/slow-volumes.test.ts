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
