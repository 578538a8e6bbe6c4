import { randomRuns } from '@r-db/proto/testing/random-runs.ts';
import { expect } from 'chai';
import * as fc from 'fast-check';
import { describe, it } from 'mocha';
import { CollectionModel, collectionCommand } from './testing/collection-model.ts';
import {
  compactWhole,
  contents,
  expectNoLeak,
  frame,
  type Harness,
  makeHarness,
  run,
  sweepAll,
} from './testing/engine-harness.ts';
import { listOf, parseReply, type Reply } from './testing/parse-reply.ts';
import { pagedModule } from './testing/variants.ts';
import { Stop } from './types.ts';

/** Runs HSCAN and SSCAN until the end of the collection. Others run once. */
function runCommand(harness: Harness, command: readonly string[], nowMs: number): Reply {
  if (!/^[HS]SCAN$/.test(command[0] ?? '')) return parseReply(run(harness, command, nowMs));
  const found: string[] = [];
  let cursor = '0';
  do {
    const reply = parseReply(run(harness, [...command, cursor], nowMs));
    if (!Array.isArray(reply)) throw new Error(`no scan: ${JSON.stringify(reply)}`);
    cursor = String(reply[0]);
    found.push(...listOf(reply[1] as Reply));
  } while (cursor !== '0');
  return found;
}

/** No reply of the random commands shows whether a write has kept the expiry of its key. */
function expectSameExpiries(harness: Harness, model: CollectionModel, nowMs: number): void {
  for (const [key, { expireAtMs }] of model.keys) {
    if (expireAtMs <= nowMs) continue;
    const expected = Number.isFinite(expireAtMs) ? expireAtMs : -1;
    expect(runCommand(harness, ['PEXPIRETIME', key], nowMs), key).to.equal(expected);
  }
}

const action = fc.oneof(
  { weight: 12, arbitrary: collectionCommand },
  { weight: 1, arbitrary: fc.constantFrom('sweep', 'compact', 'wait') },
);

describe('large hashes and sets', function () {
  this.timeout(300_000);

  it('behave like plain maps, and leave no pages behind', async () => {
    const modules = [undefined, await pagedModule()];
    const actions = fc.array(action, { minLength: 1, maxLength: 60 });
    await fc.assert(
      fc.property(actions, fc.constantFrom(...modules), (some, module) => {
        const harness = makeHarness({ shards: 1 }, module);
        const model = new CollectionModel();
        let nowMs = 1_000_000;
        for (const one of some) {
          if (one === 'wait') nowMs += 10_000;
          else if (one === 'compact') compactWhole(harness);
          else if (one === 'sweep') harness.engine.sweep([0], 2, nowMs);
          else model.check(one as string[], runCommand(harness, one as string[], nowMs), nowMs);
          expectSameExpiries(harness, model, nowMs);
        }
        const live = model.liveKeys(nowMs);
        sweepAll(harness, nowMs);
        expect(harness.engine.shardStatistics(0).keys).to.equal(live.length);
        expect(contents(harness, nowMs).length).to.equal(live.length);
        run(harness, ['DEL', '{t}x', ...live], nowMs);
        sweepAll(harness, nowMs);
        expect(harness.engine.shardStatistics(0).bytes).to.equal(0);
        expectNoLeak(harness);
      }),
      { numRuns: randomRuns(400) },
    );
  });

  it('end a scan at once if its cursor is above all elements', () => {
    const harness = makeHarness();
    const fields = Array.from({ length: 1000 }, (_, index) => [`field ${index}`, 'value']).flat();
    run(harness, ['HSET', 'k', ...fields]);
    run(harness, ['SADD', 's', 'a', 'b']);
    for (const cursor of ['4294967296', '9000000000000']) {
      expect(run(harness, ['HSCAN', 'k', cursor])).to.equal('*2\r\n$1\r\n0\r\n*0\r\n');
      expect(run(harness, ['SSCAN', 's', cursor])).to.equal('*2\r\n$1\r\n0\r\n*0\r\n');
    }
  });

  it('are refused by COPY if they have too many records', () => {
    const harness = makeHarness();
    const jobs = Array.from({ length: 1000 }, (_, index) => `${index} ${'x'.repeat(300)}`);
    for (let count = 0; count < 4; count++) run(harness, ['RPUSH', '{t}jobs', ...jobs]);
    expect(run(harness, ['COPY', '{t}jobs', '{t}copy'])).to.equal(':1\r\n');
    run(harness, ['RPUSH', '{t}jobs', ...jobs]);
    expect(run(harness, ['COPY', '{t}jobs', '{t}other'])).to.match(
      /^-ERR COPY makes at most 4096 records/,
    );
    expect(run(harness, ['LLEN', '{t}copy'])).to.equal(':4000\r\n');
  });

  it('are sent in parts, as they were at one moment', () => {
    const harness = makeHarness({ shards: 1 });
    const fields = Array.from({ length: 20_000 }, (_, index) => `field${index}`);
    for (let at = 0; at < fields.length; at += 1000) {
      const pairs = fields.slice(at, at + 1000).flatMap((field) => [field, `${field}=`]);
      run(harness, ['HSET', 'h', ...pairs]);
    }
    // This value is sent directly from its page.
    const long = 'x'.repeat(100_000);
    run(harness, ['HSET', 'h', 'long', long]);
    const all = listOf(parseReply(run(harness, ['HGETALL', 'h'])));
    expect(all.length).to.equal(40_002);
    const found = new Map(all.flatMap((one, at) => (at % 2 === 0 ? [[one, all[at + 1]]] : [])));
    expect(found.get('long')).to.equal(long);
    for (const field of fields) expect(found.get(field)).to.equal(`${field}=`);
    expect(listOf(parseReply(run(harness, ['HKEYS', 'h']))).sort()).to.deep.equal(
      [...fields, 'long'].sort(),
    );
    expect(listOf(parseReply(run(harness, ['HVALS', 'h']))).length).to.equal(20_001);

    // Another client changes the hash after the first part.
    const { engine } = harness;
    const other = { ...harness, connection: engine.openConnection() };
    const input = frame('HKEYS', 'h');
    engine.input.set(input);
    const start = engine.input.byteOffset;
    const stop = engine.execute(harness.connection, start, 0, input.length, 0, 1_000_000, 1);
    expect(stop).to.equal(Stop.OutputFull);
    expect(engine.isInReply(harness.connection)).to.equal(true);
    run(other, ['DEL', 'h']);
    sweepAll(harness, 1_000_000);
    engine.closeConnection(harness.connection);
    engine.closeConnection(other.connection);
    expectNoLeak({ ...harness, connection: engine.openConnection() });
  });
});
