import { expect } from 'chai';
import { describe, it } from 'mocha';
import { bytesOf, compressParts, sealPayload } from './testing/dump-payload.ts';
import { expectNoLeak, frame, makeHarness, runBytes } from './testing/engine-harness.ts';

const members = Array.from({ length: 30_000 }, (_, index) => [0xc2, ...bytesOf(index)]);
const payloads = {
  'a compressed string': [0, ...compressParts([[[97], 4_000_000]])],
  'a list with a compressed element': [1, 1, ...compressParts([[[97], 1_000_000]])],
  'a set': [2, 0x80, ...bytesOf(members.length), ...members.flat()],
};

describe('RESTORE while the memory fills', () => {
  for (const [name, bytes] of Object.entries(payloads)) {
    it(`never takes ${name} for damaged`, () => {
      const harness = makeHarness({ budgetBytes: 24 << 20, valueBytesMax: 4 << 20 });
      const run = (...words: (string | Buffer)[]) =>
        runBytes(harness, frame(...words))
          .text.slice(0, 4)
          .trim();
      const payload = sealPayload(Buffer.from(bytes));
      const replies = new Set<string>();
      for (let key = 0; run('SET', `${key}`, 'x'.repeat(200_000)) === '+OK'; key++) {
        replies.add(run('RESTORE', 'a', '0', payload));
        run('DEL', 'a');
      }
      expect([...replies]).to.deep.equal(['+OK', '-OOM']);
      run('DEL', '0');
      expect(run('RESTORE', 'a', '0', sealPayload(Buffer.from([0, 9])))).to.equal('-ERR');
      expectNoLeak(harness);
    });
  }
});
