import { expect } from 'chai';
import { beforeEach, describe, it } from 'mocha';
import type { Serving } from '../engine/shard-functions.ts';
import { ControlBlockPublisher } from './control-block-publisher.ts';
import { epoch, generation, incarnation } from './core/identity.ts';
import type { CoreServing } from './core/inputs-and-effects.ts';
import { FollowerMemory } from './follower-memory.ts';
import { limits } from './limits.ts';

const follower = incarnation('demo-1/b');

const leader = (inEpoch: number): CoreServing => ({
  role: 'leader',
  epoch: epoch(inEpoch),
  generation: generation(1),
  alone: false,
  readUntilMs: 0,
  writable: true,
});

describe('the control block of a new leader', () => {
  let followerMemory: FollowerMemory;
  let published: Serving[];
  let become: (serving: CoreServing) => void;
  let publisher: ControlBlockPublisher;

  beforeEach(() => {
    followerMemory = new FollowerMemory();
    published = [];
    const core = {
      serving: { role: 'elsewhere' } as CoreServing,
      otherLeader: undefined,
      otherMembers: () => [follower],
      freshAsOfMs: undefined,
      holding: { generation: undefined, epoch: epoch(1) },
    };
    publisher = new ControlBlockPublisher(core, {
      shard: 0,
      engine: { publish: (_, serving) => published.push(serving) },
      followerMemory,
      onOtherLeader: () => {},
    });
    become = (serving) => {
      core.serving = serving;
      publisher.publish(serving);
    };
  });

  it('accepts writes, although a follower was full when this node led before', () => {
    become(leader(1));
    followerMemory.set(follower, 0);
    publisher.updateMemory();
    expect(published.at(-1)).to.include({ role: 'leader', refuseMemory: true });
    become({ role: 'elsewhere' });
    followerMemory.set(follower, limits.followerFreeBytesMin);
    become(leader(3));
    expect(published.at(-1)).to.include({ role: 'leader', refuseMemory: false });
  });

  it('refuses bookkeeping only while a follower has no reserve', () => {
    become(leader(1));
    for (const bytes of [1, 0, 1]) {
      followerMemory.set(follower, bytes);
      publisher.updateMemory();
      expect(published.at(-1)).to.include({ refuseMemory: true, refuseReserve: bytes === 0 });
    }
  });

  it('refuses writes from the start if a follower is full', () => {
    followerMemory.set(follower, limits.followerFreeBytesMin - 1);
    become(leader(1));
    expect(published.at(-1)).to.include({ role: 'leader', refuseMemory: true });
  });
});
