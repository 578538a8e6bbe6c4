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

describe('a transaction with few arguments', () => {
  const repeat = (times: number, ...words: string[]): Commands => Array(times).fill(words);

  for (const [type, add, scan] of [
    ['hash', (name: string) => ['HSET', '{t}c', name, '1'], 'HSCAN'],
    ['set', (name: string) => ['SADD', '{t}c', name], 'SSCAN'],
    ['sorted set', (name: string) => ['ZADD', '{t}c', '1', name], 'ZSCAN'],
  ] as const) {
    it(`is charged for the elements of a ${type} that a scan skips`, () => {
      const harness = makeTimed();
      for (const name of numbers(10_000)) run(harness, add(name));
      const words = [scan, '{t}c', '0', 'MATCH', 'x', 'COUNT', '1000000'];
      expect(execute(harness, repeat(20, ...words))).to.match(refused);
      expect(execute(harness, repeat(3, ...words))).to.match(/^\*3\r/);
    });
  }

  it('is charged for comparisons of long members', () => {
    const harness = makeTimed();
    const prefix = 'a'.repeat(200_000);
    for (const name of numbers(20)) run(harness, ['GEOADD', '{t}g', '1', '1', prefix + name]);
    const words = ['GEORADIUS_RO', '{t}g', '1', '1', '1', 'km', 'ASC', 'COUNT', '1'];
    expect(execute(harness, repeat(10, ...words))).to.match(refused);
  });

  it('is charged for long keys that SORT looks up', () => {
    const harness = makeTimed();
    for (const name of numbers(32)) run(harness, ['SADD', '{t}e', name.padEnd(60_000, 'a')]);
    const gets = numbers(8).flatMap(() => ['GET', '{t}*']);
    const words = ['SORT_RO', '{t}e', 'BY', 'nosort', ...gets];
    expect(execute(harness, repeat(1, ...words))).to.match(/^\*1\r\n\*256\r/);
    expect(execute(harness, repeat(4, ...words))).to.match(refused);
  });

  it('is charged for the search of XINFO for the entries of each consumer', () => {
    const harness = makeTimed();
    for (const _ of numbers(5000)) run(harness, ['XADD', '{t}x', '*', 'a', 'b']);
    run(harness, ['XGROUP', 'CREATE', '{t}x', 'g', '0']);
    const read = (name: string, count: string) =>
      run(harness, ['XREADGROUP', 'GROUP', 'g', name, 'COUNT', count, 'STREAMS', '{t}x', '>']);
    read('first', '4000');
    for (const name of numbers(1000)) read(name, '1');
    const words = ['XINFO', 'STREAM', '{t}x', 'FULL', 'COUNT', '1'];
    expect(execute(harness, repeat(2, ...words))).to.match(refused);
  });

  it('does not read a long value that LCS compares with an empty one', () => {
    const harness = makeTimed();
    run(harness, ['SETRANGE', '{t}long', String(8 << 20), 'x']);
    const before = process.cpuUsage();
    for (const keys of [
      ['{t}long', '{t}none'],
      ['{t}none', '{t}long'],
    ]) {
      const reply = execute(harness, repeat(500, 'LCS', ...keys, 'LEN'));
      expect(reply).to.equal(`*500\r\n${':0\r\n'.repeat(500)}`);
    }
    // It takes some milliseconds. Reading the value each time would take over ten seconds.
    expect(process.cpuUsage(before).user).to.be.below(2_000_000);
  }).timeout(120_000);
});
