import { crc32 } from 'node:zlib';
import { expect } from 'chai';
import { describe, it } from 'mocha';
import { epoch, generation, incarnation } from '../core/identity.ts';
import { start } from '../core/position.ts';
import type { MessageBody } from '../core/replica-messages.ts';
import type { DataBody } from './data-in-transit.ts';
import { TestPeer, unsentBytesMax } from './testing/test-peer.ts';

const content = Buffer.alloc(2 ** 21);
const makeBody: Record<DataBody['kind'], (number: number) => DataBody> = {
  entries: (sequence) => ({
    ...{ kind: 'entries', previous: { ...start, sequence: sequence - 1 }, committed: 0 },
    entries: [{ epoch: epoch(1), sequence, content, checksum: crc32(content) }],
  }),
  'snapshot-cut': (index) => ({
    ...{ kind: 'snapshot-cut', snapshot: 1, after: 0, index, asOf: 0, cut: content },
  }),
};

describe('data on its way to a peer', () => {
  for (const [kind, make] of Object.entries(makeBody)) {
    it(`is only sent again after it has arrived, and has its own limit: ${kind}`, async () => {
      using leader = new TestPeer('demo-0', 'a', { promiseMs: 60_000 });
      using follower = new TestPeer('demo-1', 'b', { promiseMs: 60_000 });
      leader.peers.setAddresses(new Map([['demo-1', await follower.listen()]]));
      await Promise.all([leader.saw('demo-1/b up'), follower.saw('demo-0/a up')]);
      const isSent = (body: MessageBody, { shard = 0, inEpoch = 1 } = {}): boolean => {
        const before = leader.peers.unsentBytes;
        const message = { epoch: epoch(inEpoch), generation: generation(1), body };
        leader.peers.send(incarnation('demo-1/b'), shard, message);
        leader.peers.flush();
        return leader.peers.unsentBytes > before;
      };
      expect([1, 1, 2, 2].map((number) => isSent(make(number)))).to.deep.equal([
        true,
        false,
        true,
        false,
      ]);
      expect(isSent(make(2), { shard: 1 })).to.equal(true);
      expect(isSent(make(2), { shard: 1, inEpoch: 2 })).to.equal(true);
      isSent({ kind: 'commit', committed: 1 });
      await follower.until(() => follower.received.length > 0);
      const replies = Buffer.alloc(2 * unsentBytesMax);
      leader.peers.connectionTo('demo-1')?.answerRequest(1, { outcome: 'executed', replies });
      const sent = Array.from({ length: 40 }, (_, index) => isSent(make(2 + index)));
      expect(sent.indexOf(false)).to.equal(unsentBytesMax / content.length);
    });
  }
});
