import { expect } from 'chai';
import { describe, it } from 'mocha';
import { pino } from 'pino';
import { ClientLog } from './client-log.ts';
import { serverLimits } from './limits.ts';

const { clientLogBytesMax, clientLogPeriodMs } = serverLimits;

function openLog(level = 'info') {
  const lines: string[] = [];
  const time = { nowMs: 0 };
  const log = new ClientLog(
    pino({ level }, { write: (line) => lines.push(line) }),
    () => time.nowMs,
  );
  return { lines, time, log };
}

describe('the log of clients', () => {
  for (const message of ['', 'text', '\x01'.repeat(1024)]) {
    it(`bounds a flood of lines with ${message.length} characters`, () => {
      const { lines, log } = openLog();
      for (let count = 0; count < 10_000; count++) log.writeLine('warn', message);
      expect(lines).to.have.length.above(0);
      expect(Buffer.byteLength(lines.slice(0, -1).join(''))).to.be.below(clientLogBytesMax);
    });
  }

  it('counts no lines below its level', () => {
    const { lines, log } = openLog('warn');
    for (let count = 0; count < 1000; count++) log.writeLine('info', 'flood');
    log.writeLine('warn', 'warning');
    expect(lines).to.have.length(1);
  });

  it('continues in the next period, and counts the dropped lines', () => {
    const { lines, time, log } = openLog();
    for (let count = 0; count < 1000; count++) log.writeLine('info', 'flood');
    const leftOut = 1000 - lines.splice(0).length;
    time.nowMs += clientLogPeriodMs;
    log.writeLine('error', 'first', new Error('cause'));
    log.writeLine('info', 'second');
    const [first, second] = lines.map((line) => JSON.parse(line));
    expect(first).to.include({ msg: 'first', leftOut });
    expect(first.err).to.include({ message: 'cause' });
    expect(second).to.not.have.any.keys('leftOut', 'err');
  });
});
