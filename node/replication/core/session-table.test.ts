import { expect } from 'chai';
import * as fc from 'fast-check';
import { describe, it } from 'mocha';
import { limits } from './limits.ts';
import { SessionMemory } from './session-memory.ts';
import { type RequestId, type SessionBounds, Sessions } from './session-table.ts';

const nowMs = 1_800_000_000_000;
const bytesOf = (text: string): Uint8Array => new TextEncoder().encode(text);

/** A session that began `ageMs` before now. */
function session(name: number, ageMs = 1_000): Uint8Array {
  const bytes = new Uint8Array(16);
  new DataView(bytes.buffer).setBigUint64(0, BigInt(nowMs - ageMs) << 16n);
  bytes[15] = name;
  return bytes;
}

const id = (name: number, number: number, answeredBelow = 1, ageMs?: number): RequestId => ({
  session: session(name, ageMs),
  number,
  answeredBelow,
});

function write(sessions: Sessions, request: RequestId, result: string): void {
  expect(sessions.beginRequest(request, nowMs).kind).to.equal('new');
  expect(sessions.recordAnswer(request, bytesOf(result))).to.equal(true);
}

/** Seals and commits the recorded answers. Returns the content of the entry. */
function commit(sessions: Sessions, engine = 'engine'): Uint8Array {
  const content = sessions.sealEntry(bytesOf(engine), nowMs);
  sessions.commitSealed();
  return content;
}

describe('answers of writes that changed nothing', () => {
  const answered = { kind: 'answered', result: bytesOf('none') };

  function defer(sessions: Sessions, request: RequestId): void {
    expect(sessions.beginRequest(request, nowMs).kind).to.equal('new');
    sessions.deferAnswer(request, bytesOf('none'));
  }

  it('are final at once, and reach followers with the next entry that commits', () => {
    const [leader, follower] = [new Sessions(), new Sessions()];
    defer(leader, id(1, 1));
    expect(leader.beginRequest(id(1, 1), nowMs)).to.deep.equal(answered);
    leader.sealEntry(bytesOf('engine'), nowMs);
    leader.rollBackSealed();
    follower.applyEntry(commit(leader));
    expect(follower.beginRequest(id(1, 1), nowMs)).to.deep.equal(answered);
    expect(follower.encode()).to.deep.equal(leader.encode());
    expect(commit(leader)).to.deep.equal(bytesOf('engine'));
  });

  it('keep their session from ending in the entry that stores them', () => {
    const sessions = new Sessions({ ...limits, sessionsMax: 2 });
    for (const name of [1, 2]) write(sessions, id(name, 1), 'one');
    commit(sessions);
    defer(sessions, id(1, 2));
    write(sessions, id(3, 1), 'one');
    commit(sessions);
    const kinds = [1, 2].map((name) => sessions.beginRequest(id(name, 1), nowMs).kind);
    expect(kinds).to.deep.equal(['answered', 'ended']);
  });

  it('end if the client has them, or if their session has too many', () => {
    const [leader, follower] = [new Sessions({ ...limits, sessionResultsMax: 2 }), new Sessions()];
    for (const number of [1, 2, 3]) defer(leader, id(1, number));
    for (const number of [1, 2]) defer(leader, id(2, number, number));
    const findKinds = (sessions: Sessions) =>
      [id(1, 1), id(1, 2), id(2, 1)].map((one) => sessions.beginRequest(one, nowMs).kind);
    expect(findKinds(leader)).to.deep.equal(['ended', 'answered', 'ended']);
    follower.applyEntry(commit(leader));
    expect(findKinds(follower)).to.deep.equal(['ended', 'answered', 'ended']);
  });

  it('are known to a shard that is split off', () => {
    const [parent, child] = [new Sessions(), new Sessions()];
    defer(parent, id(1, 1));
    child.inherit(parent);
    expect(child.beginRequest(id(1, 1), nowMs)).to.deep.equal(answered);
  });

  it('use bounded memory, and free it when the leadership ends', () => {
    const memory = new SessionMemory({ bytesMax: 1_000_000, shards: 1 });
    const sessions = new Sessions({ ...limits, sessionBytesMax: 8_000 }, memory);
    for (let name = 0; name < 200; name++) defer(sessions, id(name, 1));
    expect(memory.bytes).to.be.within(1_000, 2_000);
    sessions.dropGathered();
    expect(memory.bytes).to.equal(0);
  });
});

describe('sessions', () => {
  it('keep no view of the request that began them', () => {
    const [sessions, expected] = [new Sessions(), new Sessions()];
    const request = Buffer.from(session(1));
    write(sessions, { ...id(1, 1), session: request }, 'one');
    commit(sessions);
    request.fill(7);
    write(expected, id(1, 1), 'one');
    commit(expected);
    expect(sessions.encode()).to.deep.equal(expected.encode());
  });

  it('answer a repeated request with its first answer, once that is committed', () => {
    const sessions = new Sessions();
    write(sessions, id(1, 1), 'one');
    expect(sessions.beginRequest(id(1, 1), nowMs)).to.deep.equal({ kind: 'pending' });
    sessions.sealEntry(bytesOf('engine'), nowMs);
    expect(sessions.beginRequest(id(1, 1), nowMs)).to.deep.equal({ kind: 'pending' });
    sessions.commitSealed();
    expect(sessions.beginRequest(id(1, 1), nowMs)).to.deep.equal({
      kind: 'answered',
      result: bytesOf('one'),
    });
    expect(sessions.beginRequest(id(1, 2), nowMs)).to.deep.equal({ kind: 'new' });
  });

  it('forget requests that were rolled back, abandoned, or dropped with their leadership', () => {
    const sessions = new Sessions();
    write(sessions, id(1, 1), 'one');
    sessions.sealEntry(bytesOf(''), nowMs);
    write(sessions, id(1, 2), 'two');
    expect(sessions.beginRequest(id(1, 3), nowMs).kind).to.equal('new');
    sessions.dropGathered();
    expect(sessions.recordAnswer(id(1, 3), bytesOf('late'))).to.equal(false);
    sessions.rollBackSealed();
    expect(sessions.beginRequest(id(1, 4), nowMs).kind).to.equal('new');
    sessions.abandonRequest(id(1, 4));
    for (const number of [1, 2, 3, 4]) {
      expect(sessions.beginRequest(id(1, number), nowMs).kind, `${number}`).to.equal('new');
    }
    expect(sessions.size).to.equal(0);
  });

  it('are part of log entries, and leave the bytes of the engine unchanged', () => {
    const leader = new Sessions();
    const follower = new Sessions();
    write(leader, id(1, 7), 'seven');
    const content = commit(leader, 'effects');
    expect(new TextDecoder().decode(follower.applyEntry(content))).to.equal('effects');
    expect(follower.beginRequest(id(1, 7), nowMs).kind).to.equal('answered');
    // An entry without sessions is neither extended nor copied.
    const plain = bytesOf('plain');
    expect(leader.sealEntry(plain, nowMs)).to.equal(plain);
  });

  it('forget the answers that the client has received', () => {
    const sessions = new Sessions();
    for (const number of [1, 2, 3]) write(sessions, id(1, number), 'x');
    write(sessions, id(1, 4, 3), 'x');
    commit(sessions);
    expect(sessions.beginRequest(id(1, 2), nowMs).kind).to.equal('ended');
    expect(sessions.beginRequest(id(1, 3), nowMs).kind).to.equal('answered');
    expect(sessions.beginRequest(id(1, 2, 5), nowMs).kind, 'below its own bound').to.equal('ended');
  });

  it('end if there are too many: the one that wrote least recently, and all older unknown ones', () => {
    const bounds: SessionBounds = { ...limits, sessionsMax: 2 };
    const leader = new Sessions(bounds);
    const follower = new Sessions();
    for (const [name, ageMs] of [
      [1, 3_000],
      [2, 2_000],
      [1, 3_000],
      [3, 1_000],
    ] as const) {
      const number = name === 1 ? leader.size + 1 : 1;
      write(leader, id(name, number, 1, ageMs), 'x');
      follower.applyEntry(commit(leader));
    }
    for (const sessions of [leader, follower]) {
      expect(sessions.size).to.equal(2);
      expect(sessions.endedBeforeMs).to.equal(nowMs - 2_000 + 1);
      expect(sessions.beginRequest(id(2, 1, 1, 2_000), nowMs).kind, 'forgotten').to.equal('ended');
      expect(sessions.beginRequest(id(9, 1, 1, 2_500), nowMs).kind, 'older, unknown').to.equal(
        'ended',
      );
      expect(sessions.beginRequest(id(1, 1, 1, 3_000), nowMs).kind, 'older, known').to.equal(
        'answered',
      );
    }
    expect(follower.encode()).to.deep.equal(leader.encode());
  });

  it('never end while they write, or if they began in the future', () => {
    const sessions = new Sessions({ ...limits, sessionsMax: 1 });
    write(sessions, id(1, 1, 1, -5_000), 'x');
    commit(sessions);
    expect(sessions.beginRequest(id(2, 1), nowMs).kind, 'no room').to.equal('ended');
    const later = nowMs + 6_000;
    expect(sessions.beginRequest(id(1, 2, 1, -5_000), later).kind).to.equal('new');
    expect(sessions.beginRequest(id(2, 1), later).kind, 'the other writes').to.equal('ended');
    sessions.abandonRequest(id(1, 2, 1, -5_000));
    expect(sessions.beginRequest(id(2, 1), later).kind).to.equal('new');
    const ahead = -limits.sessionAheadMaxMs - 1;
    expect(sessions.beginRequest(id(3, 1, 1, ahead), nowMs).kind, 'far ahead').to.equal('ended');
  });

  it('that begin in the future leave places for the others, also at the next leader', () => {
    const bounds = { ...limits, sessionsMax: 4 };
    const [leader, follower] = [new Sessions(bounds), new Sessions(bounds)];
    const early = (name: number) => id(name, 1, 1, -60_000 * name);
    write(leader, early(1), 'x');
    write(leader, early(2), 'x');
    expect(leader.beginRequest(early(3), nowMs).kind).to.equal('ended');
    follower.applyEntry(commit(leader));
    expect(follower.beginRequest(early(3), nowMs).kind).to.equal('ended');
    expect(follower.beginRequest(id(9, 1), nowMs).kind).to.equal('new');
    expect(follower.beginRequest(early(3), nowMs + 60_000).kind).to.equal('new');
  });

  it('that begin in the future have a bound for their answers', () => {
    const sessions = new Sessions({ ...limits, sessionBytesMax: 1_000 });
    for (let number = 1; sessions.bytes <= 2_000; number++) {
      write(sessions, id(1, number, 1, -60_000), 'x');
      commit(sessions);
    }
    expect(sessions.beginRequest(id(1, 100, 1, -60_000), nowMs).kind).to.equal('ended');
    expect(sessions.beginRequest(id(1, 1, 1, -60_000), nowMs).kind).to.equal('answered');
    expect(sessions.beginRequest(id(2, 1), nowMs).kind).to.equal('new');
  });

  it('that begin in the future can write again when the large ones can be forgotten', () => {
    const sessions = new Sessions({ ...limits, sessionBytesMax: 1_000 });
    write(sessions, id(1, 1, 1, -60_000), 'x'.repeat(3_000));
    commit(sessions);
    // The clock of the only client is still a minute ahead.
    const [request, laterMs] = [id(2, 1, 1, -120_000), nowMs + 60_000];
    expect(sessions.beginRequest(request, laterMs).kind).to.equal('new');
    sessions.recordAnswer(request, bytesOf('x'));
    sessions.commitAlone(laterMs);
    expect(sessions.bytes).to.be.below(1_000);
  });

  it('keep a limited number of answers, and no large ones', () => {
    const sessions = new Sessions({ ...limits, sessionResultsMax: 8, sessionResultBytesMax: 4 });
    for (let number = 1; number <= 9; number++) {
      write(sessions, id(1, number), 'x');
      commit(sessions);
    }
    expect(sessions.beginRequest(id(1, 2), nowMs).kind).to.equal('ended');
    expect(sessions.beginRequest(id(1, 3), nowMs).kind).to.equal('answered');
    write(sessions, id(1, 10), 'large');
    commit(sessions);
    expect(sessions.beginRequest(id(1, 10), nowMs).kind).to.equal('ended');
  });

  it('end together with their generation', () => {
    const leader = new Sessions();
    leader.beginLeadership({ generation: 2, wallMs: nowMs });
    expect(leader.beginRequest(id(1, 1), nowMs).kind).to.equal('ended');
    expect(leader.beginRequest(id(1, 1, 1, -1), nowMs).kind).to.equal('new');
    const follower = new Sessions();
    follower.applyEntry(commit(leader));
    expect(follower.endedBeforeMs).to.equal(nowMs);
    // One entry contains `endedBefore`. Later entries are short again.
    expect(leader.sealEntry(bytesOf(''), nowMs).length).to.equal(0);
    // The engine's part can begin like a content with sessions. Both are still distinguished.
    leader.commitSealed();
    const odd = Uint8Array.of(0xff, 1);
    expect(follower.applyEntry(leader.sealEntry(odd, nowMs))).to.deep.equal(odd);
    const first = new Sessions();
    first.beginLeadership({ generation: 1, wallMs: nowMs });
    expect(first.beginRequest(id(1, 1), nowMs).kind).to.equal('new');
  });

  it('are committed at once if the engine commits alone', () => {
    const sessions = new Sessions();
    write(sessions, id(1, 1), 'one');
    sessions.commitAlone(nowMs);
    expect(sessions.beginRequest(id(1, 1), nowMs).kind).to.equal('answered');
  });

  it('refuse invalid tables and sections', () => {
    const sessions = new Sessions();
    write(sessions, id(1, 1), 'one');
    const content = commit(sessions);
    const table = sessions.encode();
    expect(() => new Sessions().replaceTable(table.subarray(0, -1))).to.throw(RangeError);
    expect(() => new Sessions().replaceTable(Uint8Array.of(...table, 0))).to.throw(RangeError);
    expect(() => new Sessions().applyEntry(content.subarray(0, -1))).to.throw(RangeError);
  });

  it('are equal at every replica, with or without a snapshot', async () => {
    const step = fc.record({
      name: fc.integer({ min: 0, max: 5 }),
      numbers: fc.array(fc.integer({ min: 1, max: 12 }), { maxLength: 4 }),
      answeredBelow: fc.integer({ min: 1, max: 6 }),
      commits: fc.boolean(),
    });
    const bounds = { ...limits, sessionsMax: 3, sessionResultsMax: 4, sessionBytesMax: 1_500 };
    await fc.assert(
      fc.property(fc.array(step, { maxLength: 40 }), fc.nat(), (steps, seed) => {
        const leader = new Sessions(bounds);
        const follower = new Sessions();
        const late = new Sessions();
        const joinAt = seed % (steps.length + 1);
        const entries: Uint8Array[] = [];
        for (const [at, { name, numbers, answeredBelow, commits }] of steps.entries()) {
          for (const number of numbers) {
            const request = id(name, number, answeredBelow, 1_000 + name);
            if (leader.beginRequest(request, nowMs).kind !== 'new') continue;
            leader.recordAnswer(request, bytesOf(`${name}:${number}`));
          }
          const content = leader.sealEntry(bytesOf(`${at}`), nowMs);
          if (commits) {
            leader.commitSealed();
            entries.push(content);
            follower.applyEntry(content);
          } else leader.rollBackSealed();
          if (at === joinAt) {
            late.replaceTable(leader.encode());
            // The last few entries come again, although the table already includes them.
            for (const entry of entries.slice(-3)) late.applyEntry(entry);
          } else if (at > joinAt && commits) late.applyEntry(content);
          expect(leader.size).to.be.at.most(bounds.sessionsMax);
        }
        expect(follower.encode()).to.deep.equal(leader.encode());
        if (joinAt < steps.length) expect(late.encode()).to.deep.equal(leader.encode());
      }),
    );
  });
});

describe('the session tables of replicas', () => {
  it('stay equal and run no write twice, with any ages of sessions and changes of the leader', async () => {
    const bounds = { ...limits, sessionsMax: 4, sessionResultsMax: 8, sessionBytesMax: 2_500 };
    const request = fc.tuple(fc.nat(5), fc.integer({ min: 1, max: 20 }), fc.nat(2_000));
    const entry = fc.tuple(fc.array(request, { maxLength: 3 }), fc.boolean());
    const property = fc.property(fc.array(entry, { minLength: 20 }), (entries) => {
      let [leader, follower] = [new Sessions(bounds), new Sessions(bounds)];
      const executed = new Set<string>();
      for (const [requests, changesLeader] of entries) {
        for (const [name, number, bytes] of requests) {
          const one = id(name, number, Math.max(1, number - 10), 1_000 * name);
          if (leader.beginRequest(one, nowMs).kind !== 'new') continue;
          expect(executed).not.to.include(`${name} ${number}`);
          executed.add(`${name} ${number}`);
          leader.recordAnswer(one, new Uint8Array(bytes));
        }
        follower.applyEntry(commit(leader));
        expect(Buffer.compare(follower.encode(), leader.encode())).to.equal(0);
        if (changesLeader) [leader, follower] = [follower, leader];
      }
    });
    await fc.assert(property, { numRuns: 500 });
  });
});
