import { expect } from 'chai';
import { afterEach, beforeEach, describe, it } from 'mocha';
import { expectNoLeak, type Harness, makeHarness, run } from './testing/engine-harness.ts';

describe('a stream whose consumer acknowledges nothing', function () {
  this.timeout(60_000);
  let harness: Harness;
  const send = (line: string): string => run(harness, line.split(' '));
  const countPending = (group: string): number =>
    Number(/:(\d+)/.exec(send(`XPENDING s ${group}`))?.[1]);
  const readEntries = (group: string, options: string): string =>
    send(`XREADGROUP GROUP ${group} c ${options} STREAMS s >`);
  const fillGroup = (group: string): void => {
    expect(send(`XGROUP CREATE s ${group} 0`)).to.equal('+OK\r\n');
    for (let count = 16_384; count >= 1; count /= 2) readEntries(group, `COUNT ${count}`);
    expect(readEntries(group, 'COUNT 1')).to.match(/^-ERR/);
  };

  beforeEach(() => {
    harness = makeHarness({ reservedBytes: 256 << 20, budgetBytes: 200 << 20 });
    for (let id = 1; id <= 34_000; id++) send(`XADD s ${id}-0 f v`);
    fillGroup('g');
  });
  afterEach(() => expectNoLeak(harness));

  it('accepts new entries', () => {
    for (const bytes of [1, 5_000, 1_000_000]) {
      expect(send(`XADD s * f ${'x'.repeat(bytes)}`)).to.match(/^\$/);
    }
  });

  it('refuses only reads that add pending entries, and names the reason', () => {
    const groups = send('XINFO GROUPS s');
    expect(countPending('g')).to.be.within(29_700, 29_800);
    expect(readEntries('g', 'COUNT 1')).to.match(/^-ERR too many pending entries.* XACK/);
    expect(send('XINFO GROUPS s')).to.equal(groups);
    expect(send('XREADGROUP GROUP g new-consumer STREAMS s 0')).to.match(/^\*1/);
    expect(readEntries('g', 'COUNT 1 NOACK')).to.match(/^\*1/);
    send('XACK s g 1 2 3');
    expect(readEntries('g', 'COUNT 1')).to.match(/^\*1/);
  });

  it('delivers entries to other groups', () => {
    fillGroup('other');
    expect(countPending('other')).to.be.within(1_800, 1_900);
  });

  it('lets new consumers claim entries, also if many groups are full', () => {
    for (let group = 0; group < 8; group++) fillGroup(`g${group}`);
    for (let pod = 0; pod < 250; pod++) {
      const name = `${pod}`.padEnd(35, 'x');
      expect(send(`XAUTOCLAIM s g a${name} 0 0 COUNT 1`)).to.include('\n1-0\r');
      expect(send(`XCLAIM s g b${name} 0 1-0`)).to.include('\n1-0\r');
    }
  });

  it('gives the whole room to XCLAIM with FORCE and to RESTORE, which restores use', () => {
    for (let length = 2_048; length >= 1; length /= 2) {
      const first = countPending('g') + 1;
      const ids = Array.from({ length }, (_, index) => first + index);
      send(`XCLAIM s g c 0 ${ids.join(' ')} FORCE JUSTID`);
    }
    const dump = send('DUMP s');
    const payload = dump.slice(dump.indexOf('\n') + 1, -2);
    expect(run(harness, ['RESTORE', 's', '0', payload, 'REPLACE'])).to.equal('+OK\r\n');
    expect(countPending('g')).to.equal(32_764);
    for (const line of ['XCLAIM s g c 0 34000 FORCE', 'XGROUP CREATE s other 0']) {
      expect(send(line)).to.match(/^-ERR the groups of a stream may have at most 1048576 bytes/);
    }
  });
});
