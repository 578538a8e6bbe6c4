import { expect } from 'chai';
import { describe, it } from 'mocha';
import { makeHarness, run } from './testing/engine-harness.ts';

const kept = 30;
const textOf = (step: number): string => String(step + kept).padStart(1000, 'x');

/** Each step adds an element, and removes the oldest one. */
const queues: Readonly<Record<string, (step: number) => readonly string[]>> = {
  'stream with MAXLEN': (step) => [`XADD k MAXLEN ${kept} 1-${step + 1} f ${textOf(step)}`],
  'stream with XDEL': (step) => [`XADD k 1-${step + kept} f ${textOf(step)}`, `XDEL k 1-${step}`],
  list: (step) => [`LPUSH k ${textOf(step)}`, `LTRIM k 0 ${kept - 1}`],
  hash: (step) => [`HSET k ${textOf(step)} v`, `HDEL k ${textOf(step - kept)}`],
  set: (step) => [`SADD k ${textOf(step)}`, `SREM k ${textOf(step - kept)}`],
  'sorted set': (step) => [`ZADD k ${step} ${textOf(step)}`, `ZREM k ${textOf(step - kept)}`],
};

describe('a collection whose elements were replaced hundreds of times', () => {
  for (const [kind, commandsOf] of Object.entries(queues)) {
    it(`keeps its size and its payload: ${kind}`, () => {
      const harness = makeHarness();
      let step = 0;
      const measureAt = (steps: number): readonly [usage: number, payload: number] => {
        for (; step < steps; step++) {
          for (const command of commandsOf(step)) run(harness, command.split(' '));
        }
        const usage = Number(run(harness, ['MEMORY', 'USAGE', 'k']).slice(1));
        return [usage, run(harness, ['DUMP', 'k']).length];
      };
      const [young, old] = [measureAt(10 * kept), measureAt(400 * kept)];
      expect(young[0]).to.be.above(kept * 1000);
      expect(old[0] / young[0]).to.be.closeTo(1, 0.1);
      expect(old[1] / young[1]).to.be.closeTo(1, 0.1);
    });
  }
});

describe('a list that is trimmed faster than it is swept', () => {
  it('needs no more memory over time', () => {
    const harness = makeHarness({ shards: 1 });
    const push = ['RPUSH', 'k', ...Array<string>(3000).fill('ten letters')];
    const [young = 0, , , , old] = Array.from({ length: 5 }, () => {
      for (let cut = 0; cut < 100; cut++) {
        run(harness, push);
        run(harness, ['LTRIM', 'k', '-500', '-1']);
      }
      for (let slice = 0; slice < 200; slice++) harness.engine.sweep([0], 512, 0);
      return harness.engine.memoryStatistics().records;
    });
    expect(old).to.be.below(1.2 * young);
  });
});
