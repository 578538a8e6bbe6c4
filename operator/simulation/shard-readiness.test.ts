import { readinessOf } from '@r-db/node/agent/readiness.ts';
import { memberText, type ShardLeaseContent } from '@r-db/proto/leases.ts';
import { expect } from 'chai';
import { describe, it } from 'mocha';
import { freshShard } from '../specs/lease-objects.ts';
import { delaysReadiness } from './shard-readiness.ts';

const self = { node: 'demo-0', incarnation: 'a'.repeat(16) };
const earlier = { node: 'demo-0', incarnation: 'b'.repeat(16) };
const other = { node: 'demo-1', incarnation: 'c'.repeat(16) };

function* listLeases(): Generator<ShardLeaseContent | undefined> {
  yield undefined;
  for (const assignment of [['demo-0'], ['demo-1'], ['demo-0', 'demo-1', 'demo-2']]) {
    for (const inSync of [[], [self], [earlier], [other], [self, other], [earlier, other]]) {
      // The model doesn't wait for a leader if the process is in sync.
      const leaders = inSync.includes(self) ? inSync : [...inSync, undefined];
      for (const leader of leaders) yield { ...freshShard(assignment), inSync, leader };
    }
  }
}

describe('the model of readiness', () => {
  it('agrees with the real node', () => {
    for (const lease of listLeases()) {
      for (const minInSyncReplicas of [1, 2, 3]) {
        const { ready } = readinessOf({
          ...{ self, minInSyncReplicas, stopping: false, wasReady: false, isolation: undefined },
          ...{ watchReady: true, missingLeases: [], hasVolume: true, isOpeningVolume: false },
          nodeLease: { kind: 'held' },
          ended: new Set([memberText(earlier)]),
          assigned: new Map([[0, lease]]),
        });
        const isDelayed = delaysReadiness(lease, { self, minInSyncReplicas });
        expect(isDelayed, JSON.stringify({ lease, minInSyncReplicas })).to.equal(!ready);
      }
    }
  });
});
