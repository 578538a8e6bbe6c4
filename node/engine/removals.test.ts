import { expect } from 'chai';
import { describe, it } from 'mocha';
import { type Harness, makeHarness, run, sweepAll } from './testing/engine-harness.ts';

const send = (harness: Harness, line: string, nowMs?: number): string =>
  run(harness, line.split(' '), nowMs);

describe('removals', function () {
  this.timeout(60_000);

  it('leave no part of an expired hash to a reader whose clock is behind', () => {
    const harness = makeHarness({ shards: 1 });
    send(harness, 'HSETEX h PX 10 FIELDS 1 a 1');
    send(harness, 'HSET h b 2');
    send(harness, 'PEXPIRE h 20');
    harness.engine.sweep([0], 1, 1_000_021);
    expect(send(harness, 'HGETALL h', 1_000_019)).to.equal('*0\r\n');
    expect(send(harness, 'PERSIST h', 1_000_019)).to.equal(':0\r\n');
    sweepAll(harness, 1_000_021);
    expect(harness.engine.shardStatistics(0).bytes).to.equal(0);
  });

  it('by LTRIM leave page numbers that the list uses again', () => {
    const harness = makeHarness({ shards: 1 });
    let model: string[] = [];
    for (let round = 0; round < 60; round++) {
      const added = Array.from({ length: 5000 }, (_, index) =>
        `${round}:${index}`.padEnd(index % 50 === 0 ? 600 : 12, 'v'),
      );
      run(harness, ['RPUSH', '{a}l', ...added]);
      model = [...model, ...added].slice(-6000);
      send(harness, 'LTRIM {a}l -6000 -1');
      // The next elements also arrive while a part is half swept.
      if (round % 2 === 0) harness.engine.sweep([0], 10, 1_000_000);
      else sweepAll(harness, 1_000_000);
      const elements = model.map((text) => `$${text.length}\r\n${text}\r\n`).join('');
      expect(send(harness, 'LRANGE {a}l 0 -1')).to.equal(`*${model.length}\r\n${elements}`);
    }
    expect(send(harness, 'COPY {a}l {a}m')).to.equal(':1\r\n');
    send(harness, 'DEL {a}l {a}m');
    sweepAll(harness, 1_000_000);
    expect(harness.engine.shardStatistics(0).bytes).to.equal(0);
  });

  it('from a large sorted set succeed while a follower is full', () => {
    const harness = makeHarness({ shards: 1 });
    for (let first = 0; first < 40_000; first += 1000) {
      const pairs = Array.from(
        { length: 1000 },
        (_, index) => `${first + index} m${first + index}`,
      );
      send(harness, `ZADD z ${pairs.join(' ')}`);
    }
    const serving = harness.engine.serving(0);
    if (serving.role !== 'leader') throw new Error('the shard has no leader');
    harness.engine.publish(0, { ...serving, refuseMemory: true });
    // The leaves become short, and join their neighbours.
    for (let index = 20_000; index < 23_000; index++) {
      if (index % 10 !== 0) expect(send(harness, `ZREM z m${index}`)).to.equal(':1\r\n');
    }
    expect(send(harness, 'ZREMRANGEBYRANK z 0 -1001')).to.equal(':36300\r\n');
    expect(send(harness, 'ZRANK z m39999')).to.equal(':999\r\n');
  });

  it('by LTRIM also end in a copy that was made before the sweep', () => {
    const harness = makeHarness({ shards: 1 });
    for (let round = 0; round < 50; round++) send(harness, `RPUSH {a}l${' element'.repeat(1000)}`);
    send(harness, 'LTRIM {a}l 0 9');
    harness.engine.sweep([0], 3, 1_000_000);
    expect(send(harness, 'COPY {a}l {a}m')).to.equal(':1\r\n');
    sweepAll(harness, 1_000_000);
    expect(harness.engine.shardStatistics(0).bytes).to.be.below(20_000);
    expect(send(harness, 'LRANGE {a}m 0 -1')).to.equal(send(harness, 'LRANGE {a}l 0 -1'));
  });

  it('of pending entries do not follow from a high number of deliveries', () => {
    const harness = makeHarness({ shards: 1 });
    send(harness, 'XADD x 1 a b');
    send(harness, 'XGROUP CREATE x g 0');
    for (const line of [
      'XCLAIM x g c 0 1 FORCE RETRYCOUNT 9223372036854775807',
      'XCLAIM x g c 0 1',
      'XREADGROUP GROUP g c STREAMS x 0',
    ]) {
      send(harness, line);
      expect(send(harness, 'XPENDING x g - + 1'), line).to.contain(':4294967294\r\n');
    }
  });

  it('stop the engine instead of reporting success if not even the log has room', () => {
    const harness = makeHarness({ shards: 1, reservedBytes: 16 << 20, budgetBytes: 8 << 20 });
    const keys = Array.from({ length: 1000 }, (_, index) => `{a}${index}`);
    for (const key of keys) send(harness, `SET ${key} 1`);
    // Connections can take the whole address space.
    while (harness.engine.openConnection() !== 0);
    expect(() => run(harness, ['DEL', ...keys])).to.throw('unreachable');
  });

  it('of expired fields can lack memory, but conditions give no wrong answers then', () => {
    const harness = makeHarness({ shards: 1, reservedBytes: 16 << 20, budgetBytes: 8 << 20 });
    const fields = Array.from({ length: 40 }, (_, index) => `f${index}`);
    send(harness, `HSET h a 1 b ${'v'.repeat(200)} c ${'v'.repeat(100)}`);
    send(harness, 'HPEXPIRE h 10 FIELDS 2 a c');
    while (harness.engine.openConnection() !== 0);
    expect([
      send(harness, 'HEXPIRE h 10 NX FIELDS 1 a', 2_000_000),
      send(harness, `HSETEX h FNX FIELDS 40 ${fields.join(' 1 ')} 1`).slice(0, 4),
    ]).to.deep.equal(['*1\r\n:-2\r\n', '-OOM']);
  });
});
