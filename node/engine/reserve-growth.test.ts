import { expect } from 'chai';
import { describe, it } from 'mocha';
import { compactWhole, type Harness, makeHarness, run } from './testing/engine-harness.ts';

const send = (harness: Harness, line: string): string => run(harness, line.split(' '));
const keyOf = (index: number): string => `{k}${String(index).padStart(9, '0')}`;
const value = 'v'.repeat(100);

function makeData(): Harness {
  const harness = makeHarness({ shards: 1, budgetBytes: 16 << 20, reservedBytes: 32 << 20 });
  for (let index = 1; index <= 50; index++) {
    send(harness, `RPUSH list ${value}`);
    send(harness, `HSET hash f${index} ${value}`);
    send(harness, `XADD stream ${index}-0 f ${value}`);
  }
  send(harness, 'XGROUP CREATE stream g 0');
  send(harness, 'XREADGROUP GROUP g one STREAMS stream >');
  send(harness, `SET {e}a ${'v'.repeat(1_000_000)} EX 9000`);
  send(harness, 'SET counter 100000');
  return harness;
}

function fillMemory(harness: Harness): number {
  let keys = 0;
  while (send(harness, `SET ${keyOf(keys)} ${value}`) === '+OK\r\n') keys++;
  return keys;
}

function expectWritesWithoutGrowth(harness: Harness): void {
  for (const line of [
    'LPOP list',
    'HDEL hash f1',
    `HSET hash f2 ${'w'.repeat(100)}`,
    'XACK stream g 1-0',
    'INCR counter',
    'EXPIRE {e}a 8000',
    'RENAME {e}a {e}b',
    'PERSIST {e}b',
  ]) {
    expect(send(harness, line), line).to.match(/^[$:+]/);
  }
}

describe('writes that add data to a full node', function () {
  this.timeout(60_000);

  const writes: Record<string, (key: string) => string[]> = {
    'first expiries': (key) => [`EXPIRE ${key} 9000`],
    'first and later expiries': (key) => [`GETEX ${key} EX 9000`, `EXPIRE ${keyOf(0)} 8000`],
    'equal values with an expiry': (key) => [`SET ${key} ${value} EX 9000`],
    'longer names': (key) => [`RENAME ${key} ${key}${value}`],
  };
  for (const [name, linesOf] of Object.entries(writes)) {
    it(`leave the reserve of removals and clients: ${name}`, () => {
      const harness = makeData();
      const keys = fillMemory(harness);
      // No slab becomes empty, because every second key stays.
      for (let index = 0; index < keys; index += 2) {
        for (const line of linesOf(keyOf(index))) send(harness, line);
      }
      const { used, budget } = harness.engine.memoryStatistics();
      expect(used / budget).to.be.below(1.04);
      expectWritesWithoutGrowth(harness);
      expect(harness.engine.allocateBuffer(100_000)).to.not.equal(0);
    });
  }

  it('continue when compaction has joined the gaps of the old records', () => {
    const harness = makeData();
    fillMemory(harness);
    let index = 0;
    while (send(harness, `EXPIRE ${keyOf(index)} 9000`) === ':1\r\n') index += 2;
    for (let tick = 0; tick < 10; tick++) compactWhole(harness);
    expect(send(harness, `EXPIRE ${keyOf(index)} 9000`)).to.equal(':1\r\n');
  });

  it('are refused if a follower has no reserve', () => {
    const harness = makeData();
    for (const index of [0, 1]) send(harness, `SET ${keyOf(index)} ${value}`);
    const serving = harness.engine.serving(0);
    if (serving.role !== 'leader') throw new Error('the shard has no leader');
    harness.engine.publish(0, { ...serving, refuseMemory: true });
    expect(send(harness, `EXPIRE ${keyOf(0)} 9000`)).to.equal(':1\r\n');
    harness.engine.publish(0, { ...serving, refuseMemory: true, refuseReserve: true });
    expect(send(harness, `EXPIRE ${keyOf(1)} 9000`)).to.match(/^-OOM /);
    expect(send(harness, `EXPIRE ${keyOf(1)} 0`)).to.equal(':1\r\n');
    expectWritesWithoutGrowth(harness);
  });
});
