import { expect } from 'chai';
import { describe, it } from 'mocha';
import { engineLimits } from './limits.ts';
import { frame, type Harness, makeHarness, run, runBytes } from './testing/engine-harness.ts';
import { Stop } from './types.ts';

type Commands = readonly (readonly string[])[];

const refused = /^-ERR a transaction may have at most/;
const repeat = (times: number, ...words: string[]): Commands => Array(times).fill(words);
/** Commands of the category `@slow`. */
const increment = ['BITFIELD', '{t}a', 'INCRBY', 'u8', '0', '1'];
const count = ['BITCOUNT', '{t}a'];
const framesOf = (commands: Commands): Buffer =>
  Buffer.concat(commands.map((words) => frame(...words)));

/** From now on, `commandMs` pass between two readings of the clock, of which the thread has a processor for `share`. */
function slowDown({ engine }: Harness, commandMs: number, share = 1): void {
  let nowMs = 0;
  engine.readMonotonicMs = () => {
    nowMs += commandMs;
    return nowMs;
  };
  engine.scriptHost = { runScript: () => 0, readCpuMicroseconds: () => nowMs * share * 1000 };
}

function executeOnce({ engine, connection }: Harness, commands: Commands): Stop {
  const bytes = framesOf(commands);
  engine.input.set(bytes);
  return engine.execute(connection, engine.input.byteOffset, 0, bytes.length, 0, 1_000_000, 0);
}

function executeTransaction(
  harness: Harness,
  commands: Commands,
  commandMs: number,
  share = 1,
): string {
  runBytes(harness, framesOf([['MULTI'], ...commands]));
  slowDown(harness, commandMs, share);
  return run(harness, ['EXEC']);
}

describe('commands that are much slower than their counted work', () => {
  it('end the call of a pipeline, and the next calls continue it', () => {
    const harness = makeHarness();
    slowDown(harness, 4);
    expect(executeOnce(harness, repeat(100, ...increment))).to.equal(Stop.OutputFull);
    expect(harness.engine.result.commands).to.equal(3);
    const { text } = runBytes(harness, framesOf(repeat(2, ...increment)));
    expect(text).to.equal('*1\r\n:4\r\n*1\r\n:5\r\n');
  });

  it('can follow each other a few times if they should be fast', () => {
    const harness = makeHarness();
    slowDown(harness, 50);
    expect(executeOnce(harness, repeat(100, 'INCR', 'a'))).to.equal(Stop.OutputFull);
    expect(harness.engine.result.commands).to.equal(engineLimits.untimedCommandsMax);
    expect(executeTransaction(harness, repeat(25, 'INCR', '{t}a'), 300)).to.match(refused);
  });

  it('end the call of a pipeline of transactions', () => {
    const harness = makeHarness();
    slowDown(harness, 6);
    const transaction = [['MULTI'], ['INCR', 'a'], ['EXEC']];
    executeOnce(harness, Array(50).fill(transaction).flat());
    expect(run(harness, ['GET', 'a'])).to.equal('$1\r\n2\r\n');
  });

  it('count as a full call, so that many connections do not share a turn', () => {
    const harness = makeHarness();
    slowDown(harness, 50);
    expect(executeOnce(harness, [['INCR', 'a']])).to.equal(Stop.Done);
    expect(harness.engine.result.work).to.be.at.least(engineLimits.callWorkMax);
  });

  for (const words of [increment, count, ['EXISTS', ...Array(8).fill('{t}a')]]) {
    it(`end a transaction of ${words[0]}, and the next one has its own time`, () => {
      const harness = makeHarness();
      expect(executeTransaction(harness, repeat(3, ...words), 300)).to.match(refused);
      expect(executeTransaction(harness, repeat(50, ...words), 10)).to.match(refused);
      expect(run(harness, ['EXISTS', '{t}a'])).to.equal(':0\r\n');
      expect(executeTransaction(harness, repeat(30, ...words), 10)).to.match(/^\*30\r/);
    });
  }

  it('have one time for all runs of a transaction whose replies need a longer buffer', () => {
    const harness = makeHarness({ reservedBytes: 256 << 20, budgetBytes: 200 << 20 });
    run(harness, ['SETRANGE', '{t}long', String(2 << 20), 'x']);
    const commands = [...repeat(20, ...count), ['GET', '{t}long']];
    expect(executeTransaction(harness, commands, 10)).to.match(refused);
    expect(executeTransaction(harness, commands, 5)).to.match(/^\*21\r/);
  });

  it('do not end a transaction whose thread only waits for a processor', () => {
    const commands = repeat(50, ...increment);
    expect(executeTransaction(makeHarness(), commands, 1000, 0.001)).to.match(/^\*50\r/);
  });
});
