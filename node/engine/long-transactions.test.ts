import { expect } from 'chai';
import { describe, it } from 'mocha';
import { frame, type Harness, makeHarness, run, runBytes } from './testing/engine-harness.ts';

type Commands = readonly (readonly string[])[];

const refused = /^-ERR a transaction may have at most/;
const numbers = (length: number): string[] => Array.from({ length }, (_, index) => `${index}`);

/** Each reading of the clock takes `stepMicroseconds`. */
function makeTimed(stepMicroseconds = 0): Harness {
  const harness = makeHarness({ reservedBytes: 256 << 20, budgetBytes: 200 << 20 });
  let readings = 0;
  harness.engine.scriptHost = {
    runScript: () => 0,
    readCpuMicroseconds: () => ++readings * stepMicroseconds,
  };
  return harness;
}

function execute(harness: Harness, commands: Commands): string {
  runBytes(harness, Buffer.concat([['MULTI'], ...commands].map((words) => frame(...words))));
  return run(harness, ['EXEC']);
}

describe('a transaction with more work than the longest command', () => {
  const hashes = numbers(4096).map((key) => ['HSET', `{t}${key}`, 'a', 'b']);

  for (const bytes of [50, 900, 10_000]) {
    it(`starts 1,000 delayed jobs of ${bytes} bytes as RQ does`, () => {
      const harness = makeTimed();
      const ids = numbers(20_000).map((id) => id.padStart(36, 'a'));
      for (const id of ids) run(harness, ['ZADD', '{t}scheduled', '1', id]);
      for (const id of ids) run(harness, ['RPUSH', '{t}queue', id]);
      const due = ids.slice(0, 1000);
      const saveJob = (id: string, value: string): string[] => [
        ...['HSET', `{t}${id}`, 'data', 'd'.repeat(bytes)],
        ...numbers(22).flatMap((field) => [`field ${field}`, value]),
      ];
      for (const id of due) run(harness, saveJob(id, 'before'));
      const reads = due.map((id) => ['HGETALL', `{t}${id}`]);
      expect(execute(harness, reads)).to.match(/^\*1000\r/);
      const moves = due.flatMap((id) => [
        ['HSET', `{t}${id}`, 'status', 'queued'],
        saveJob(id, 'after'),
        ['RPUSH', '{t}queue', id],
        ['ZREM', '{t}scheduled', id],
      ]);
      expect(execute(harness, moves)).to.match(/^\*4000\r/);
      expect(run(harness, ['LLEN', '{t}queue'])).to.equal(':21000\r\n');
    }).timeout(30_000);
  }

  it('is undone when its time ends, and the next one has its own time', () => {
    const harness = makeTimed(5_000);
    expect(execute(harness, hashes)).to.match(refused);
    expect(run(harness, ['EXISTS', '{t}0'])).to.equal(':0\r\n');
    expect(execute(harness, hashes.slice(0, 2200))).to.match(/^\*2200\r/);
  });

  it('needs no time for GET and SET, or for the work of one command', () => {
    const harness = makeTimed(1e6);
    const strings = numbers(10_000).map((key) => ['SET', `{t}s${key}`, 'v']);
    expect(execute(harness, [...strings, ...hashes.slice(0, 2000)])).to.match(/^\*12000\r/);
  });

  it('is undone if it writes more records than a script', () => {
    const harness = makeTimed();
    const members = numbers(16_000).map((member) => ['ZADD', '{t}z', member, member]);
    expect(execute(harness, members)).to.match(refused);
    expect(run(harness, ['EXISTS', '{t}z'])).to.equal(':0\r\n');
  });

  it('gets no more time for messages', () => {
    const messages = numbers(4000).map((text) => ['PUBLISH', 'news', text]);
    expect(execute(makeTimed(), messages)).to.match(refused);
  });
});
