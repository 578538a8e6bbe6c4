import { planPlacement } from '@r-db/planner/plan-placement.ts';
import { expect } from 'chai';
import { describe, it } from 'mocha';
import { copiesOfFullestNode, countSharedPlaces } from './fullest-node.ts';

const shards = 60;
const newShard = { assignment: [], inSync: new Set<string>(), bytes: 1e9, operationsPerSecond: 0 };

describe('the prediction of the fullest node', () => {
  for (const place of ['host', 'zone']) {
    it(`agrees with the planner if nodes share a ${place}`, () => {
      for (const places of [1, 2, 3, 4]) {
        for (let count = 3; count <= 9; count++) {
          const nodes = Array.from({ length: count }, (_, ordinal) => ({
            ...{ name: `demo-${ordinal}`, state: 'Serving' as const, host: `h${ordinal}` },
            [place]: `p${ordinal % places}`,
          }));
          for (const replicationFactor of [1, 2, 3]) {
            const input = { nodes, replicationFactor, balance: true };
            const plan = planPlacement({ ...input, shards: Array(shards).fill(newShard) });
            const copies = Map.groupBy(plan.assignments.flat(), (name) => name);
            const most = Math.max(...copies.values().map(({ length }) => length));
            const layout = { shards, replicationFactor, sharedPlaces: countSharedPlaces(nodes) };
            const title = `${replicationFactor} copies, ${count} nodes, ${places} places`;
            expect(copiesOfFullestNode(layout, count), title).to.be.within(most * 0.9, most);
          }
        }
      }
    });
  }
});
