/** The port `any` refuses replies above 36 MiB. So no command may consume that much data. */
import { expect } from 'chai';
import { describe, it } from 'mocha';
import { makeHarness, run } from './testing/engine-harness.ts';

const ids = Array.from({ length: 40 }, (_, index) => `${index + 1}-1`);

/** Runs `maker` for each ID, which replaces `#`. Its last word gets 1 MB. */
function fillKey(maker: string): (line: string) => string {
  const harness = makeHarness({ shards: 1, reservedBytes: 512 << 20, budgetBytes: 400 << 20 });
  const ask = (line: string) => run(harness, line.replace('ALL', ids.join(' ')).split(' '));
  for (const id of ids) expect(ask(maker.replace('#', id) + 'x'.repeat(1e6))).to.match(/^[:$]/);
  return ask;
}

const idsOf = (reply: string) => reply.match(/\d+-1/g);

describe('a backlog of long entries', () => {
  const parts = [ids.slice(0, 17), ids.slice(17, 34), ids.slice(34)];

  it('is read in parts, and only returned entries count as delivered', () => {
    const ask = fillKey('XADD k # f ');
    ask('XGROUP CREATE k g 0');
    let known = '0';
    for (const part of parts) {
      expect(idsOf(ask(`XREAD STREAMS k ${known}`))).to.deep.equal(part);
      expect(idsOf(ask('XREADGROUP GROUP g c STREAMS k >'))).to.deep.equal(part);
      expect(idsOf(ask(`XPENDING k g (${known} + 99`))).to.deep.equal(part);
      known = part.at(-1) ?? '';
    }
    expect(idsOf(ask('XREADGROUP GROUP g c STREAMS k 0'))).to.deep.equal(parts[0]);
    expect(idsOf(ask('XRANGE k - +'))).to.deep.equal(ids);
  });

  it('shares the bound with the other streams of the command', () => {
    const ask = fillKey('XADD k # f ');
    ask('XADD {k}2 99-1 f v');
    for (const key of ['k', '{k}2']) ask(`XGROUP CREATE ${key} g 0`);
    expect(idsOf(ask('XREAD STREAMS k {k}2 0 0'))).to.deep.equal(parts[0]);
    const replies = parts.map(() => ask('XREADGROUP GROUP g c STREAMS k {k}2 > >'));
    expect(replies.map((reply) => reply.slice(0, 2))).to.deep.equal(['*1', '*1', '*2']);
    expect(replies.flatMap(idsOf)).to.deep.equal([...ids, '99-1']);
  });

  it('is claimed in parts', () => {
    const ask = fillKey('XADD k # f ');
    ask('XGROUP CREATE k g 0');
    expect(idsOf(ask('XCLAIM k g a 0 ALL FORCE JUSTID'))).to.deep.equal(ids);
    expect(idsOf(ask('XCLAIM k g b 0 ALL'))).to.deep.equal(parts[0]);
    expect(idsOf(ask('XAUTOCLAIM k g c 0 18'))).to.deep.equal(['35-1', ...ids.slice(17, 34)]);
    const owned = ['b', 'c', 'a'].map((name) => idsOf(ask(`XPENDING k g - + 99 ${name}`)));
    expect(owned).to.deep.equal(parts);
  });
});

describe('a removal with a very long reply', () => {
  for (const [maker, counter, ...lines] of [
    ['HSET k # ', 'HLEN', 'HGETDEL k FIELDS 40 ALL', 'HGETEX k PXAT 1 FIELDS 40 ALL'],
    ['RPUSH k #', 'LLEN', 'LPOP k 40', 'RPOP k 39', 'LMPOP 1 k LEFT COUNT 40'],
    ['SADD k #', 'SCARD', 'SPOP k 40', 'SPOP k 39'],
    ['ZADD k 1 #', 'ZCARD', 'ZPOPMIN k 40', 'ZPOPMAX k 39', 'ZMPOP 1 k MIN COUNT 40'],
  ] as const) {
    it(`is refused and changes nothing: ${lines.join(', ')}`, () => {
      const ask = fillKey(maker);
      for (const line of lines) expect(ask(line).slice(0, 200), line).to.match(/^-ERR .* bytes/);
      expect(ask(`${counter} k`)).to.equal(':40\r\n');
    });
  }
});
