import { expect } from 'chai';
import { before, describe, it } from 'mocha';
import { type Harness, makeHarness, run } from './testing/engine-harness.ts';

describe('a command that fails after much work', () => {
  let harness: Harness;

  before(() => {
    harness = makeHarness({ shards: 1, budgetBytes: 200 << 20, reservedBytes: 256 << 20 });
    const { keptMessages } = harness.engine;
    keptMessages.countReceivers = () => {
      keptMessages.work += 2_000;
      return -1;
    };
    const fields = Array<string>(100).fill('f');
    for (let index = 0; index < 1_000; index++) {
      const members = Array.from({ length: 40 }, (_, member) => `${index}:${member}`);
      const scored = members.slice(0, 10).flatMap((member) => ['0', member.padEnd(1_700, 'x')]);
      run(harness, ['XADD', 'x', '*', ...fields]);
      run(harness, ['SADD', 's', ...members]);
      run(harness, ['ZADD', 'z', ...scored]);
      run(harness, ['RPUSH', '{w}list', '1']);
      run(harness, ['RPUSH', 'long', 'x'.repeat(17_000)]);
      for (const last of 'ab') run(harness, ['ZADD', 'wide', '0', `${index}`.padEnd(9_000, last)]);
    }
    run(harness, ['SET', '{w}1', 'v'.repeat(5_000)]);
    run(harness, ['SET', '{x}text', 'v']);
    run(harness, ['XGROUP', 'CREATE', 'x', 'g', '0']);
  });

  for (const line of [
    'PUBLISH channel 1',
    'XRANGE x - +',
    'XINFO STREAM x FULL COUNT 0',
    'XREAD STREAMS x {x}text 0 0',
    'XREADGROUP GROUP g c STREAMS x {x}absent > >',
    'SUNION s s',
    'ZUNION 2 z z',
    'ZRANGE wide 0 -1',
    'LRANGE long 0 -1',
    'SORT_RO {w}list BY {w}* ALPHA',
  ]) {
    it(`counts towards the limit of its transaction: ${line}`, () => {
      expect(repeatInTransaction(line, 2)).to.match(/^\*2\r\n-/);
      expect(repeatInTransaction(line, 50)).to.match(/^-ERR a transaction may have at most/);
    });
  }

  for (const line of ['ZPOPMIN z 10000', 'LPOP long 1000']) {
    it(`ends a transaction that writes: ${line}`, () => {
      expect(repeatInTransaction(line, 50)).to.match(/^-EXECABORT .* a command may use at most/);
    });
  }

  it('keeps a transaction from deleting what it could not return', () => {
    for (const line of ['MULTI', 'LRANGE long 0 -1', 'DEL long']) run(harness, line.split(' '));
    expect(run(harness, ['EXEC'])).to.match(/^-EXECABORT /);
    expect(run(harness, ['LLEN', 'long'])).to.equal(':1000\r\n');
  });

  function repeatInTransaction(line: string, count: number): string {
    run(harness, ['MULTI']);
    for (let index = 0; index < count; index++) run(harness, line.split(' '));
    return run(harness, ['EXEC']);
  }
});
