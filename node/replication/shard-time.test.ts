import { expect } from 'chai';
import { describe, it } from 'mocha';
import { makeShardTime, ShardTime } from './shard-time.ts';

const day = 86_400_000;

function clocks() {
  const clock = { wall: 1_000_000, monotonic: 500 };
  const troubles: string[] = [];
  const options = { wallMs: () => clock.wall, monotonicMs: () => clock.monotonic };
  const time = new ShardTime({
    ...options,
    offsets: makeShardTime(options),
    onTrouble: (message) => troubles.push(message),
  });
  return {
    clock,
    troubles,
    time,
    pass(ms: number) {
      for (let passed = 0; passed < ms; passed += 100) {
        clock.wall += 100;
        clock.monotonic += 100;
        time.adjust();
      }
    },
  };
}

describe('ShardTime', () => {
  it('equals a correct wall clock', () => {
    const { clock, time, pass, troubles } = clocks();
    pass(10_000);
    expect(time.nowMs()).to.equal(clock.wall);
    expect(troubles).to.deep.equal([]);
  });

  it("doesn't jump with the wall clock, and reports the difference", () => {
    for (const jump of [day, -day]) {
      const { clock, time, pass, troubles } = clocks();
      const before = time.nowMs();
      clock.wall += jump;
      expect(time.nowMs()).to.equal(before);
      pass(10_000);
      expect(time.nowMs() - before).to.be.within(9_900, 10_100);
      expect(troubles).to.have.length(1);
      expect(troubles[0]).to.contain('the wall clock is');
    }
  });

  it('follows a small correction slowly, and never runs backwards', () => {
    const { clock, time, pass } = clocks();
    clock.wall -= 500;
    let last = time.nowMs();
    for (let step = 0; step < 600; step++) {
      pass(100);
      expect(time.nowMs()).to.be.at.least(last);
      last = time.nowMs();
    }
    expect(time.nowMs()).to.equal(clock.wall);
  });

  it('does not fall at a correction, however long ago the last one was', () => {
    const { clock, time } = clocks();
    clock.wall -= day;
    for (const ms of [200, 60_000, 1, 200]) {
      clock.monotonic += ms;
      const before = time.nowMs();
      time.adjust();
      expect(time.nowMs()).to.equal(before);
    }
  });

  it('has other microseconds for each command, also while it is corrected', () => {
    for (const jumpMs of [0, -3, -day, day]) {
      const { clock, time } = clocks();
      const startMs = clock.wall + jumpMs;
      const steps = Array.from({ length: 100_000 }, (_, step) => {
        const before = time.nowMicroseconds();
        clock.monotonic += 0.007;
        clock.wall = Math.floor(startMs + step * 0.007);
        if (step % 9_999 === 0) time.adjust();
        return time.nowMicroseconds() - before;
      });
      expect(steps.filter((microseconds) => microseconds < 6)).to.deep.equal([]);
      expect(Math.floor(time.nowMicroseconds() / 1000)).to.equal(time.nowMs());
    }
  });

  it('is never behind the time of a leader', () => {
    const { clock, time } = clocks();
    time.followLeader('demo-1', clock.wall + 700);
    expect(time.nowMs()).to.equal(clock.wall + 700);
    time.followLeader('demo-1', clock.wall - 700);
    expect(time.nowMs()).to.equal(clock.wall + 700);
  });

  it('still follows a correction while leaders follow each other', () => {
    const nodes = [clocks(), clocks(), clocks()];
    for (const { clock } of nodes) clock.wall -= 500;
    for (let beat = 0; beat < 600; beat++) {
      for (const node of nodes) node.pass(100);
      for (const leader of nodes) {
        for (const { time } of nodes) time.followLeader('demo-1', leader.time.nowMs());
      }
    }
    for (const { clock, time } of nodes) expect(time.nowMs()).to.equal(clock.wall);
  });

  it('ignores a leader that is a day ahead', () => {
    const { clock, time, troubles } = clocks();
    time.followLeader('demo-1', clock.wall + day);
    expect(time.nowMs()).to.equal(clock.wall);
    expect(troubles[0]).to.contain('demo-1').and.contain('ahead');
  });

  it('reports a leader that is far ahead once, and again after its clock was correct', () => {
    const { clock, time, pass, troubles } = clocks();
    for (const aheadMs of [day, day, day, 0, day, day]) {
      time.followLeader('demo-1', clock.wall + aheadMs);
      time.followLeader('demo-2', clock.wall);
      pass(100);
    }
    expect(troubles).to.have.length(2);
  });
});
