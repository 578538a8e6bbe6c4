import { expect } from 'chai';
import { describe, it } from 'mocha';
import { processLimits } from './limits.ts';
import { makePauseCheck, type Pause } from './pause-watch.ts';

describe('the watch for pauses', () => {
  it('reports each pause of half a promise, with the processor time that it took', () => {
    const clock = { nowMs: 0, cpuMs: 0 };
    const pauses: Pause[] = [];
    const check = makePauseCheck({
      monotonicMs: () => clock.nowMs,
      cpuMicroseconds: () => clock.cpuMs * 1000,
      promiseMs: () => 1000,
      onPause: (pause) => pauses.push(pause),
    });
    for (const [pauseMs, cpuMs] of [
      [499, 400],
      [1200, 3],
      [0, 90],
      [500, 480],
    ] as const) {
      clock.nowMs += processLimits.pauseCheckMs + pauseMs;
      clock.cpuMs += cpuMs;
      check();
    }
    expect(pauses).to.deep.equal([
      { pauseMs: 1200, cpuMs: 3 },
      { pauseMs: 500, cpuMs: 480 },
    ]);
  });
});
