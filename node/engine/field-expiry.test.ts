import { randomRuns } from '@r-db/proto/testing/random-runs.ts';
import { expect } from 'chai';
import * as fc from 'fast-check';
import { describe, it } from 'mocha';
import {
  compactWhole,
  contents,
  expectNoLeak,
  makeHarness,
  run,
  sweepAll,
} from './testing/engine-harness.ts';
import { FieldModel, fieldCommand } from './testing/field-model.ts';
import { parseReply } from './testing/parse-reply.ts';
import { pagedModule } from './testing/variants.ts';

const action = fc.oneof(
  { weight: 15, arbitrary: fieldCommand },
  { weight: 2, arbitrary: fc.constantFrom('sweep', 'compact', 'wait', 'wait') },
);

describe('fields that expire', function () {
  this.timeout(300_000);

  it('behave like those of a plain model', async () => {
    const modules = [undefined, await pagedModule()];
    const actions = fc.array(action, { minLength: 1, maxLength: 60 });
    await fc.assert(
      fc.property(actions, fc.constantFrom(...modules), (some, module) => {
        const harness = makeHarness({ shards: 1 }, module);
        const model = new FieldModel();
        let nowMs = 1_000_000;
        for (const one of some) {
          if (one === 'wait') nowMs += 5000;
          else if (one === 'compact') compactWhole(harness);
          else if (one === 'sweep') harness.engine.sweep([0], 2, nowMs);
          else {
            const words = one as string[];
            model.check(words, parseReply(run(harness, words, nowMs)), nowMs);
          }
        }
        sweepAll(harness, nowMs);
        const live = model.liveKeys(nowMs);
        expect(contents(harness, nowMs).length).to.equal(live.length);
        expect(harness.engine.shardStatistics(0).keys).to.equal(live.length);
        run(harness, ['DEL', '{t}x', ...live], nowMs);
        sweepAll(harness, nowMs);
        expect(harness.engine.shardStatistics(0).bytes).to.equal(0);
        expectNoLeak(harness);
      }),
      { numRuns: randomRuns(400) },
    );
  });

  it('are refused while an older node is in the cluster', () => {
    const harness = makeHarness({ shards: 1 });
    const expire = ['HEXPIRE', 'k', '100', 'FIELDS', '1', 'a'];
    harness.engine.limitContentFormat(1);
    run(harness, ['HSET', 'k', 'a', '1']);
    expect(run(harness, expire)).to.match(/^-ERR some nodes have an older version/);
    expect(run(harness, ['HSETEX', 'new', 'EX', '9', 'FIELDS', '1', 'a', '1'])).to.match(/older/);
    expect(run(harness, ['HTTL', 'k', 'FIELDS', '1', 'a'])).to.equal('*1\r\n:-1\r\n');
    expect(harness.engine.usedContentFormat()).to.equal(1);
    harness.engine.limitContentFormat(2);
    expect(run(harness, expire)).to.equal('*1\r\n:1\r\n');
    expect(harness.engine.usedContentFormat()).to.equal(2);
    expectNoLeak(harness);
  });

  it('expire in a hash with many pages, whose sweep takes short steps', () => {
    const harness = makeHarness({ shards: 1 });
    const fields = Array.from({ length: 4000 }, (_, index) => `field ${index}`);
    run(harness, ['HSET', 'k', 'stays', '1']);
    const pairs = fields.flatMap((field) => [field, 'value']);
    run(harness, ['HSETEX', 'k', 'PX', '5000', 'FIELDS', '4000', ...pairs]);
    expect(run(harness, ['HLEN', 'k'])).to.equal(':4001\r\n');
    const laterMs = 1_010_000;
    expect(run(harness, ['HGETALL', 'k'], laterMs)).to.equal('*2\r\n$5\r\nstays\r\n$1\r\n1\r\n');
    expect(run(harness, ['HRANDFIELD', 'k'], laterMs)).to.equal('$5\r\nstays\r\n');
    expect(harness.engine.sweep([0], 5, laterMs)).to.be.at.most(6);
    expect(run(harness, ['HLEN', 'k'], laterMs)).to.match(/^:3\d\d\d\r\n/);
    sweepAll(harness, laterMs);
    expect(run(harness, ['HLEN', 'k'], laterMs)).to.equal(':1\r\n');
    expect(harness.engine.expiredFields()).to.equal(4000);
    expectNoLeak(harness);
  });

  it('do not stop the sweep if there is no memory for their pages', () => {
    const harness = makeHarness({ shards: 1, budgetBytes: 64 << 20, reservedBytes: 400 << 20 });
    const send = (line: string): string => run(harness, line.split(' '));
    const fields = Array.from({ length: 300 }, (_, index) => `f${index}`);
    for (let index = 0; index < 20; index++) {
      send(`HSET h${index} b ${'v'.repeat(900_000)} ${fields.join(' 1 ')} 1`);
      send(`HEXPIRE h${index} 1 FIELDS 300 ${fields.join(' ')}`);
    }
    let key = 0;
    while (send(`SET k${key} ${'v'.repeat(2000)} EX 100`) === '+OK\r\n') key++;
    // Longer names use up the reserve.
    key = 0;
    while (send(`RENAME k${key} {k${key}}${'v'.repeat(3000)}`) === '+OK\r\n') key++;
    for (let round = 0; round < 500; round++) {
      harness.engine.sweep([0], 512, 2_000_000);
      compactWhole(harness);
    }
    expect(harness.engine.memoryStatistics().used).to.be.below(30 << 20);
  });
});
