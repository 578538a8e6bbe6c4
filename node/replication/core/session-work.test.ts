import { expect } from 'chai';
import { describe, it } from 'mocha';
import { limits } from './limits.ts';
import { Sessions } from './session-table.ts';

const nowMs = 1_800_000_000_000;
const answer = new Uint8Array(8);
const batchWrites = 4_096;

function makeSession(name: number, startMs = nowMs): Uint8Array {
  const bytes = new Uint8Array(16);
  const view = new DataView(bytes.buffer);
  view.setBigUint64(0, BigInt(startMs) << 16n);
  view.setUint32(12, name);
  return bytes;
}

function writeBatch(sessions: Sessions, session: Uint8Array, { first = 1, count = 1 } = {}): void {
  for (let number = first; number < first + count; number++) {
    const id = { session, number, answeredBelow: 1 };
    if (sessions.beginRequest(id, nowMs).kind === 'new') sessions.recordAnswer(id, answer);
  }
}

/** The first half of its sessions can't be forgotten yet. */
function makeFullTable(): Sessions {
  const sessions = new Sessions();
  for (let name = 0; name < limits.sessionsMax; name++) {
    const isEarly = name < limits.sessionsMax / 2;
    writeBatch(sessions, makeSession(name, nowMs + (isEarly ? 60_000 : -1)));
  }
  sessions.commitAlone(nowMs);
  return sessions;
}

/** Counts the steps of all iterators of maps. Unlike a time, this doesn't depend on the machine. */
function countSteps(work: () => void): number {
  const prototype: Iterator<unknown> = Object.getPrototypeOf(new Map().keys());
  const { next } = prototype;
  let steps = 0;
  prototype.next = function () {
    steps++;
    return next.call(this);
  };
  try {
    work();
  } finally {
    prototype.next = next;
  }
  return steps;
}

describe('the work of sessions for one entry', () => {
  function expectLinear(sessions: Sessions, write: () => void): void {
    const steps = countSteps(() => {
      write();
      sessions.commitAlone(nowMs);
    });
    expect(steps).to.be.within(1, 5 * batchWrites);
  }

  it('is linear if a session has too many answers', () => {
    const [sessions, session, count] = [new Sessions(), makeSession(1), batchWrites];
    writeBatch(sessions, session, { count });
    sessions.commitAlone(nowMs);
    expectLinear(sessions, () => writeBatch(sessions, session, { first: count + 1, count }));
  });

  for (const [kind, startMs] of Object.entries({ new: nowMs, refused: nowMs + 60_000 })) {
    it(`is linear for the batch of a ${kind} session in a full table`, () => {
      const [sessions, session] = [makeFullTable(), makeSession(10_000, startMs)];
      expectLinear(sessions, () => writeBatch(sessions, session, { count: batchWrites }));
    });
  }

  it('is linear if many sessions end', () => {
    const sessions = makeFullTable();
    expectLinear(sessions, () => {
      for (let name = 0; name < limits.sessionsEndedAtOnce; name++) {
        writeBatch(sessions, makeSession(10_000 + name));
      }
    });
    expect(sessions.size).to.equal(limits.sessionsMax);
  });

  it('stays bounded if a session begins with its highest number', () => {
    const leader = new Sessions({ ...limits, sessionResultsMax: 8 });
    const [follower, session] = [new Sessions(), makeSession(1)];
    writeBatch(leader, session, { first: 1_000_000 });
    for (let first = 1; first < 200; first++) {
      writeBatch(leader, session, { first });
      follower.applyEntry(leader.sealEntry(answer, nowMs));
      leader.commitSealed();
    }
    expect(leader.bytes).to.be.below(1_000);
    expect(follower.encode()).to.deep.equal(leader.encode());
  });
});
