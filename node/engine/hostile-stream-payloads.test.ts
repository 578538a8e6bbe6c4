/** Deleted entries in a payload of RESTORE need no memory, so that memory does not limit their work. */
import { expect } from 'chai';
import { describe, it } from 'mocha';
import { bytesOf, compressParts, type Part, sealPayload } from './testing/dump-payload.ts';
import { expectNoLeak, frame, makeHarness, runBytes } from './testing/engine-harness.ts';

/** Returns a stream whose listpacks have only deleted entries. The name has at least 16 KiB. */
function makePayload(sizes: { packs: number; entries: number; nameBytes: number }): Buffer {
  const { packs, entries, nameBytes } = sizes;
  // Each integer is followed by its length. The flags mean: deleted, with the same fields.
  const entry = [3, 1, 0, 1, 0, 1, 0, 1, 4, 1];
  const parts: Part[] = [
    [[0, 1, 0, 1, 1, 1, 0xf0, ...bytesOf(nameBytes).reverse()], 1],
    [[97], nameBytes],
    [[0, 0, 0, 0, 1], 1],
    [entry, entries],
    [[255], 1],
  ];
  const length = parts.reduce((sum, [bytes, times]) => sum + bytes.length * times, 6);
  const listpack = compressParts([[[...bytesOf(length).reverse(), 255, 255], 1], ...parts]);
  const pack = Buffer.from([16, ...Buffer.alloc(16), ...listpack]);
  const all = Array.from({ length: packs }, () => pack);
  return sealPayload(Buffer.concat([Buffer.from([15, packs]), ...all, Buffer.alloc(4)]));
}

describe('RESTORE of a stream with deleted entries', () => {
  it('does not copy the name of a field for each of them', () => {
    const harness = makeHarness({ valueBytesMax: 4 << 20 });
    // The copies would have 270 GB.
    const payload = makePayload({ packs: 1, entries: 300_000, nameBytes: 900_000 });
    expect(runBytes(harness, frame('RESTORE', 'a', '0', payload)).text).to.equal('+OK\r\n');
    expectNoLeak(harness);
  });

  it('unpacks at most twice the longest value', () => {
    const harness = makeHarness({ valueBytesMax: 64 << 10 });
    const restore = (packs: number): string => {
      const payload = makePayload({ packs, entries: 3000, nameBytes: 20_000 });
      return runBytes(harness, frame('RESTORE', 'a', '0', payload, 'REPLACE')).text;
    };
    expect(restore(2)).to.equal('+OK\r\n');
    expect(restore(3)).to.match(/^-ERR a stream may have at most/);
    expectNoLeak(harness);
  });

  it('counts the unpacked bytes as work, so that a transaction cannot repeat it for seconds', () => {
    const harness = makeHarness({ valueBytesMax: 4 << 20 });
    const payload = makePayload({ packs: 8, entries: 2, nameBytes: 900_000 });
    const restore = frame('RESTORE', 'a', '0', payload, 'REPLACE');
    const execute = (times: number): string => {
      const queued = Array.from({ length: times }, () => restore);
      runBytes(harness, Buffer.concat([frame('MULTI'), ...queued]));
      return runBytes(harness, frame('EXEC')).text;
    };
    expect(execute(2)).to.equal('*2\r\n+OK\r\n+OK\r\n');
    expect(execute(8)).to.match(/^-ERR a transaction may have at most/);
    expectNoLeak(harness);
  });
});
