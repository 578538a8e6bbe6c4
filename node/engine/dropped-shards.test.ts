/** Clients can send commands to a node that has dropped its copy of the shard, or that is still dropping it. */
import { expect } from 'chai';
import { describe, it } from 'mocha';
import { engineLimits } from './limits.ts';
import { frame, type Harness, makeHarness, run, runBytes } from './testing/engine-harness.ts';

const redirected = /^-CLUSTERDOWN [^\n]*\n$/;
const members = Array.from({ length: engineLimits.sliceMembers + 1 }, (_, index) => `${index}`);

/** In the memory behind, the link between two free records looks like the header of a record with a long value. */
function fillFirstMemory({ engine }: Harness): void {
  const linksLookLong = 1 << 24;
  for (let address = 0; address < linksLookLong;) {
    address = engine.allocateBuffer(30_000);
    expect(address).to.be.greaterThan(0);
  }
}

describe('a node without a copy of the shard', () => {
  for (const [name, pairs] of [
    ['SADD', members],
    ['ZADD', members.flatMap((member) => ['1', member])],
    ['HDEL', members],
    ['HGETDEL', ['FIELDS', String(members.length), ...members]],
    ['HEXPIRE', ['100', 'FIELDS', String(members.length), ...members]],
  ] as const) {
    it(`redirects a long ${name}`, () => {
      const harness = makeHarness({ shards: 1 });
      const { engine } = harness;
      engine.publish(0, { role: 'elsewhere' });
      while (!engine.dropShard(0, 100));
      for (let key = 0; key < 20; key++) {
        expect(run(harness, [name, `k${key}`, ...pairs])).to.match(redirected);
      }
    });
  }

  it('redirects pipelines of GET while it drops the copy', () => {
    const harness = makeHarness({ shards: 1 });
    const { engine } = harness;
    fillFirstMemory(harness);
    const keys = Array.from({ length: 2000 }, (_, index) => `{a}key ${index}`);
    runBytes(harness, Buffer.concat(keys.map((key) => frame('SET', key, 'v'.repeat(20)))));
    engine.publish(0, { role: 'elsewhere' });
    // All keys are in one cell. Its tables refer to their records until the last one is free.
    expect(engine.dropShard(0, 1)).to.equal(false);
    const { text } = runBytes(harness, Buffer.concat(keys.map((key) => frame('GET', key))));
    expect(text.split('\n')).to.have.length(keys.length + 1);
    expect(text).to.match(/^(-CLUSTERDOWN [^\n]*\n)+$/);
  });
});
