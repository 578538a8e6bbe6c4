import { expect } from 'chai';
import { describe, it } from 'mocha';
import { type Harness, makeHarness, run } from './testing/engine-harness.ts';

const send = (harness: Harness, line: string): string => run(harness, line.split(' '));

function makeCollections(elements: number): Harness {
  const harness = makeHarness({ shards: 1 });
  for (let index = 1; index <= elements; index++) {
    send(harness, `XADD x ${index}-0 f ${'v'.repeat(100)}`);
    send(harness, `HSET h f${index} ${'v'.repeat(100)}`);
    send(harness, `SADD {s}a a${index}`);
    send(harness, `SADD {s}b b${index}`);
  }
  send(harness, 'XGROUP CREATE x g 0');
  return harness;
}

function fillMemory(harness: Harness): void {
  for (const bytes of [1_000_000, 10_000, 100]) {
    const value = 'v'.repeat(bytes);
    for (let index = 0; ; index++) {
      if (run(harness, ['SET', `${bytes}:${index}`, value]).startsWith('-OOM')) break;
    }
  }
}

function fillFollower({ engine }: Harness, refuseReserve = false): void {
  const serving = engine.serving(0);
  if (serving.role !== 'leader') throw new Error('the shard has no leader');
  engine.publish(0, { ...serving, refuseMemory: true, refuseReserve });
}

describe('commands without the flag denyoom', () => {
  for (const elements of [5, 3_000]) {
    for (const [node, fill] of Object.entries({ leader: fillMemory, follower: fillFollower })) {
      it(`change collections of ${elements} elements while the ${node} is full`, () => {
        const harness = makeCollections(elements);
        fill(harness);
        for (const line of [
          'XREADGROUP GROUP g one COUNT 2 STREAMS x >',
          'XREADGROUP GROUP g two COUNT 500 STREAMS x >',
          'XAUTOCLAIM x g three 0 0',
          'XCLAIM x g four 0 1-0',
          'XACK x g 1-0',
          'XDEL x 1-0',
          'XACKDEL x g IDS 1 3-0',
          'HEXPIRE h 9000 FIELDS 1 f1',
          'HPEXPIRE h 9000000 FIELDS 1 f2',
          'HEXPIREAT h 9000000000 FIELDS 1 f3',
          'HPEXPIREAT h 9000000000000 FIELDS 1 f4',
          'HGETEX h EX 9000 FIELDS 1 f5',
          'SMOVE {s}a {s}b a1',
          'SMOVE {s}a {s}new a2',
        ]) {
          expect(send(harness, line), line).to.match(/^[*:][1-9]/);
        }
        expect(send(harness, `XADD x * f ${'v'.repeat(100_000)}`)).to.match(/^-OOM /);
      });
    }
  }

  it('leave memory for removals', () => {
    const harness = makeCollections(3_000);
    for (let key = 0; key < 2_000; key++) send(harness, `XGROUP CREATE q${key} g 0 MKSTREAM`);
    send(harness, 'XREADGROUP GROUP g one COUNT 500 STREAMS x >');
    fillMemory(harness);
    let reply = '';
    for (let key = 0; key < 2_000; key++) {
      reply = send(harness, `XREADGROUP GROUP g ${'c'.repeat(10_000)} STREAMS q${key} >`);
    }
    expect(reply).to.match(/^-OOM /);
    const { used, budget } = harness.engine.memoryStatistics();
    expect(used / budget).to.be.within(1.02, 1.04);
    for (const line of ['XACK x g 1-0', 'XDEL x 1-0', 'HDEL h f1', 'DEL q0']) {
      expect(send(harness, line), line).to.equal(':1\r\n');
    }
  });

  it('need no reserve to repeat the pending entries of a consumer', () => {
    const harness = makeCollections(3_000);
    const entries = send(harness, 'XREADGROUP GROUP g one COUNT 500 STREAMS x >');
    fillFollower(harness, true);
    expect(send(harness, 'XREADGROUP GROUP g one STREAMS x 0')).to.equal(entries);
    expect(send(harness, 'XADD x * f v')).to.match(/^-OOM /);
  });

  it('are refused when a follower has no reserve for them', () => {
    const harness = makeCollections(5);
    send(harness, 'XREADGROUP GROUP g one COUNT 1 STREAMS x >');
    fillFollower(harness, true);
    expect(send(harness, 'XREADGROUP GROUP g one STREAMS x >')).to.match(/^-OOM /);
    expect(send(harness, 'XACK x g 1-0')).to.equal(':1\r\n');
    expect(send(harness, 'XDEL x 1-0')).to.equal(':1\r\n');
  });

  it('RENAME refuses a longer name if a follower has no reserve', () => {
    const harness = makeHarness({ shards: 1 });
    send(harness, 'SET {k}a 1');
    fillFollower(harness);
    expect(send(harness, 'RENAME {k}a {k}aa')).to.equal('+OK\r\n');
    fillFollower(harness, true);
    expect(send(harness, 'RENAME {k}aa {k}aaa')).to.match(/^-OOM/);
    expect(send(harness, 'RENAME {k}aa {k}bb')).to.equal('+OK\r\n');
  });
});
