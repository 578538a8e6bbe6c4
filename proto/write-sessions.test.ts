import { expect } from 'chai';
import * as fc from 'fast-check';
import { describe, it } from 'mocha';
import { sessionNumbersMax, sessionOffsetsMs } from './limits.ts';
import { sessionStartMs } from './session-id.ts';
import { Session, Sessions } from './write-sessions.ts';

const nowMs = 1_700_000_000_000;
/** Longest reservation of a client. */
const batchOperationsMax = 512;

function newSessions(): Sessions {
  let created = 0;
  return new Sessions({ nowMs: () => nowMs, random: (bytes) => bytes.fill(++created) });
}

describe('a session', () => {
  it('never releases a number whose answer is missing, and releases all others in the end', async () => {
    const step = fc.record({
      reserve: fc.integer({ min: 1, max: 5 }),
      takes: fc.array(fc.boolean(), { minLength: 5, maxLength: 5 }),
      answers: fc.array(fc.nat(), { maxLength: 6 }),
    });
    await fc.assert(
      fc.property(fc.array(step, { maxLength: 40 }), (steps) => {
        const session = new Session(new Uint8Array(16));
        const waiting: number[] = [];
        for (const { reserve, takes, answers } of steps) {
          const first = session.reserveNumbers(reserve);
          for (let i = 0; i < reserve; i++) {
            if (takes[i]) waiting.push(session.useNumber(first + i).number);
          }
          session.advanceAnsweredBelow();
          expect(session.answeredBelow).to.equal(Math.min(first + reserve, ...waiting));
          for (const one of answers) {
            const [number] = waiting.splice(one % Math.max(1, waiting.length), 1);
            if (number !== undefined) session.releaseNumber(number);
          }
        }
        for (const number of waiting) session.releaseNumber(number);
        session.advanceAnsweredBelow();
        expect(session.openNumbers).to.equal(0);
      }),
    );
  });
});

describe('sessions', () => {
  const writeOnce = (session: Session): void => {
    session.releaseNumber(session.useNumber(session.reserveNumbers(1)).number);
  };

  it('reuse one session while its writes are answered', () => {
    const sessions = newSessions();
    const first = sessions.findSession(1);
    expect(sessionStartMs(first.id)).to.equal(nowMs);
    for (let i = 0; i < 3 * sessionNumbersMax; i++) writeOnce(sessions.findSession(1));
    expect(sessions.findSession(1)).to.equal(first);
  });

  it('grow with the number of writes in flight, and are reused', () => {
    const sessions = newSessions();
    const used = new Set<Session>();
    const round = (): void => {
      const out: [Session, number][] = [];
      for (let batch = 0; batch < 6; batch++) {
        const session = sessions.findSession(batchOperationsMax);
        used.add(session);
        const number = session.reserveNumbers(batchOperationsMax);
        for (let i = 0; i < batchOperationsMax; i++) session.useNumber(number + i);
        out.push([session, number]);
        session.advanceAnsweredBelow();
        expect(session.openNumbers).to.be.at.most(sessionNumbersMax);
      }
      for (const [session, number] of out) {
        for (let i = 0; i < batchOperationsMax; i++) session.releaseNumber(number + i);
      }
    };
    for (let i = 0; i < 10; i++) round();
    expect(used.size).to.equal(6);
  });

  it('skip a session with an old unanswered write until the answer arrives', () => {
    const sessions = newSessions();
    const first = sessions.findSession(1);
    const stuck = first.useNumber(first.reserveNumbers(1));
    while (sessions.findSession(1) === first) writeOnce(first);
    expect(first.openNumbers).to.equal(sessionNumbersMax);
    expect(first.answeredBelow).to.equal(stuck.number);
    const second = sessions.findSession(1);
    first.releaseNumber(stuck.number);
    const fill = second.useNumber(second.reserveNumbers(sessionNumbersMax));
    expect(sessions.findSession(1)).to.equal(first);
    second.releaseNumber(fill.number);
  });

  it('replace an ended session, and change the start time if no node ever accepted one', () => {
    const sessions = newSessions();
    const first = sessions.findSession(1);
    first.isKnownToNodes = true;
    sessions.retireSession(first);
    const second = sessions.findSession(1);
    expect(second).to.not.equal(first);
    expect(sessionStartMs(second.id)).to.equal(nowMs);
    sessions.retireSession(first);
    expect(sessions.findSession(1), 'was already retired').to.equal(second);
    const offsets: number[] = [];
    for (let i = 0; i < sessionOffsetsMs.length + 2; i++) {
      sessions.retireSession(sessions.findSession(1));
      offsets.push((sessionStartMs(sessions.findSession(1).id) ?? 0) - nowMs);
    }
    expect(offsets.slice(0, 3)).to.deep.equal(sessionOffsetsMs.slice(1, 4));
    expect(offsets.at(-1)).to.equal(sessionOffsetsMs.at(-1));
  });
});
