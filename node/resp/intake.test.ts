import { expect } from 'chai';
import { describe, it } from 'mocha';
import { makeHarness } from '../engine/testing/engine-harness.ts';
import { systemClock } from '../runtime/clock.ts';
import { makeStatistics, ProcessStatistics, type ThreadStatistics } from '../runtime/statistics.ts';
import { encode, RawClient } from '../server/testing/raw-client.ts';
import { serveResp } from '../server/testing/serve-resp.ts';
import { type ChunkSender, Intake } from './intake.ts';
import { inputLimits } from './limits.ts';
import { Outbox } from './outbox.ts';

function makeIntake({ full = false } = {}) {
  const { engine } = makeHarness({ budgetBytes: 8 << 20 });
  while (full && engine.allocateBuffer(1 << 16) !== 0);
  const { rows } = new ProcessStatistics(makeStatistics(1), 1);
  const statistics = rows[0] as ThreadStatistics;
  const outbox = new Outbox();
  const intake = new Intake({ engine, clock: systemClock(), outbox, statistics });
  const ran: string[] = [];
  const sender = (name: string): ChunkSender => ({
    taken: false,
    runTaken(base, length) {
      ran.push(`${name}:${Buffer.from(engine.view(base, length)).toString()}`);
      return 1;
    },
  });
  return { intake, sender, ran, statistics };
}

describe('intake', () => {
  it('runs the chunks of a turn at its end, in the order in which they came', async () => {
    const { intake, sender, ran } = makeIntake();
    const [first, second] = [sender('a'), sender('b')];
    expect(intake.takeChunk(first, Buffer.from('one'))).to.equal(true);
    expect(intake.takeChunk(second, Buffer.from('two'))).to.equal(true);
    expect([first.taken, second.taken]).to.deep.equal([true, true]);
    expect(ran).to.deep.equal([]);
    await new Promise(setImmediate);
    expect(ran).to.deep.equal(['a:one', 'b:two']);
    expect([first.taken, second.taken]).to.deep.equal([false, false]);
    intake.takeChunk(second, Buffer.from('three'));
    await new Promise(setImmediate);
    expect(ran.slice(2)).to.deep.equal(['b:three']);
  });

  it('accepts no long chunk, and none without memory', () => {
    const { intake, sender } = makeIntake();
    const { intakeChunkBytesMax } = inputLimits;
    expect(intake.takeChunk(sender('a'), Buffer.alloc(intakeChunkBytesMax))).to.equal(true);
    expect(intake.takeChunk(sender('b'), Buffer.alloc(intakeChunkBytesMax + 1))).to.equal(false);
    const poor = makeIntake({ full: true });
    const one = poor.sender('a');
    expect(poor.intake.takeChunk(one, Buffer.from('x'))).to.equal(false);
    expect(one.taken).to.equal(false);
  });

  for (const length of [1, inputLimits.intakeChunkBytesMax]) {
    it(`runs its chunks when it is full, with chunks of ${length}`, async () => {
      const { intake, sender, ran } = makeIntake();
      const count = inputLimits.intakeChunksMax * 2 + 1;
      for (let index = 0; index < count; index++) {
        expect(intake.takeChunk(sender(`${index}`), Buffer.alloc(length, 'x'))).to.equal(true);
      }
      expect(ran.length).to.be.greaterThan(count / 2);
      await new Promise(setImmediate);
      expect(ran).to.deep.equal(
        Array.from({ length: count }, (_, index) => `${index}:${'x'.repeat(length)}`),
      );
    });
  }

  it('counts the commands of all chunks', async () => {
    const { intake, sender, statistics } = makeIntake();
    for (const name of ['a', 'b', 'c']) intake.takeChunk(sender(name), Buffer.from('x'));
    await new Promise(setImmediate);
    let count = 0;
    for (let bucket = 0; bucket < 20; bucket++) count += statistics.bucket(bucket);
    expect(count).to.equal(3);
  });

  it('keeps the order of a connection between short and long chunks, and its last one', async () => {
    await using served = await serveResp();
    const long = 'v'.repeat(inputLimits.intakeChunkBytesMax);
    const clients = await Promise.all(
      Array.from({ length: 20 }, () => RawClient.connect(served.port)),
    );
    await Promise.all(
      clients.map(async (client, index) => {
        client.socket.setNoDelay(true);
        const key = `key${index}`;
        for (const value of ['short', long, 'end']) {
          client.send(encode(['SET', key, value]));
          client.send(encode(['GET', key]));
          // Only so are they chunks of their own.
          await new Promise(setImmediate);
        }
        client.socket.end(encode(['STRLEN', key]));
        const right = ['short', long, 'end'].map(
          (value) => `+OK\r\n$${value.length}\r\n${value}\r\n`,
        );
        const replies = `${right.join('')}:3\r\n`;
        expect(await client.read(replies.length)).to.equal(replies);
      }),
    );
  });
});
