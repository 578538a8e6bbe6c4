/** A restore writes long collections with XADD, HSET and the like. So no command may store what these refuse. */
import { expect } from 'chai';
import { afterEach, beforeEach, describe, it } from 'mocha';
import { engineLimits } from './limits.ts';
import {
  encodeString,
  type PackedEntry,
  sealPayload,
  streamPayload,
} from './testing/dump-payload.ts';
import {
  expectNoLeak,
  frame,
  type Harness,
  makeHarness,
  run,
  runBytes,
} from './testing/engine-harness.ts';

/** A long text needs five more bytes for its length. */
const textOf = (itemBytes: number): string => 'x'.repeat(itemBytes - 5);
const { collectionBytesMax } = engineLimits;

describe('the limits of elements', function () {
  this.timeout(60_000);
  let harness: Harness;
  beforeEach(() => {
    harness = makeHarness({ reservedBytes: 256 << 20, budgetBytes: 200 << 20 });
  });
  afterEach(() => expectNoLeak(harness));

  const accepts = (...words: string[]): boolean => !run(harness, words).startsWith('-ERR');
  const restore = (payload: Buffer): string =>
    runBytes(harness, frame('RESTORE', 'copy', '0', payload, 'REPLACE')).text;

  for (const [what, entryOf] of Object.entries<(excess: number) => PackedEntry>({
    fields: (excess) => [1, ...new Array<string>(2 * (4_095 + excess)).fill('f')],
    bytes: (excess) => [1, textOf(512_000), textOf(512_000 + excess)],
    ID: (excess) => [1 - excess, 'f', 'v'],
  })) {
    it(`are the same in XADD and RESTORE for the ${what} of an entry`, () => {
      for (const excess of [1, 0]) {
        const entry = entryOf(excess);
        expect(restore(streamPayload([entry]))).to.match(excess === 0 ? /^\+OK/ : /^-ERR/);
        expect(accepts('XADD', 'k', ...entry.map(String))).to.equal(excess === 0);
      }
    });
  }

  it('apply to the number of entries in RESTORE', () => {
    const length = engineLimits.streamSegmentsMax * engineLimits.streamSegmentEntriesMax + 1;
    const entries = Array.from({ length }, (_, at): PackedEntry => [at + 1, 0, 0]);
    expect(restore(streamPayload(entries))).to.match(/^-ERR a stream may have at most/);
  });

  it('do not depend on the rest of a stream', () => {
    const long = textOf(1_000_000);
    expect(accepts('XADD', 'k', '*', 'f', long)).to.equal(true);
    expect(accepts('XGROUP', 'CREATE', 'k', long, '0')).to.equal(true);
    expect(accepts('XREADGROUP', 'GROUP', long, 'c', 'STREAMS', 'k', '>')).to.equal(true);
    expect(accepts('XADD', 'k', '*', 'f', long)).to.equal(true);
    expect(accepts('XGROUP', 'CREATECONSUMER', 'k', long, long)).to.equal(false);
  });

  for (const [command, type] of Object.entries({ RPUSH: 1, SADD: 2, HSET: 4, ZADD: 5 })) {
    it(`are the same in ${command} and RESTORE`, () => {
      for (const excess of [1, 0]) {
        const bytes = collectionBytesMax + excess;
        const texts = (command === 'HSET' ? [500_000, bytes - 500_000] : [bytes]).map(textOf);
        const scores = command === 'ZADD' ? ['0'] : [];
        expect(accepts(command, 'k', ...scores, ...texts)).to.equal(excess === 0);
        const value = [...texts.map(encodeString), Buffer.alloc(8 * scores.length)];
        const payload = sealPayload(Buffer.concat([Buffer.from([type, 1]), ...value]));
        expect(restore(payload)).to.match(excess === 0 ? /^\+OK/ : /^-ERR an element/);
      }
    });
  }

  it('include the name of a field whose value changes, but not its expiry', () => {
    const field = textOf(collectionBytesMax - 2);
    expect(accepts('HSET', 'k', field, '1')).to.equal(true);
    expect(accepts('HINCRBY', 'k', field, '1000000')).to.equal(false);
    expect(accepts('HEXPIRE', 'k', '100', 'FIELDS', '1', field)).to.equal(true);
    expect(accepts('HSET', 'k', field, 'ab')).to.equal(false);
    const dump = run(harness, ['DUMP', 'k']);
    expect(accepts('RESTORE', 'copy', '0', dump.slice(dump.indexOf('\n') + 1, -2))).to.equal(true);
  });

  it('apply to the values that SORT stores', () => {
    run(harness, ['RPUSH', '{k}list', '1']);
    for (const excess of [1, 0]) {
      run(harness, ['SET', '{k}1', textOf(collectionBytesMax + excess)]);
      expect(accepts('SORT', '{k}list', 'GET', '{k}*', 'STORE', '{k}')).to.equal(excess === 0);
    }
  });
});
