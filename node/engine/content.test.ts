import { randomRuns } from '@r-db/proto/testing/random-runs.ts';
import { expect } from 'chai';
import * as fc from 'fast-check';
import { describe, it } from 'mocha';
import { problemOfContent } from './content.ts';
import { EngineError } from './engine-error.ts';
import { makeHarness, run } from './testing/engine-harness.ts';

/**
 * Makes a batch and a cut of a snapshot that contain every kind of effect. `before`: the batch before them, to
 * which a patch refers.
 */
function contents(): Record<'before' | 'batch' | 'cut', Buffer> {
  const one = makeHarness({ shards: 1 });
  one.engine.setReplicated(0, true);
  run(one, ['SET', 'old', 'x'.repeat(300)]);
  run(one, ['SET', 'gone', '1']);
  run(one, ['SET', 'patched', 'z'.repeat(500)]);
  run(one, ['SET', 'edited', 'z'.repeat(5000)]);
  const before = one.engine.seal(0);
  if (before === undefined || before === 'busy') throw new Error('nothing was sealed');
  one.engine.commit(0);
  run(one, ['SETRANGE', 'patched', '250', 'new']);
  run(one, ['BITFIELD', 'edited', 'SET', 'u8', '#10', '1', 'SET', 'u8', '#4990', '1']);
  run(one, ['MSET', 'a', '1', 'b', '-70000', 'c', 'text', 'k'.repeat(300), 'y'.repeat(70_000)]);
  run(one, ['SET', 'expires', 'soon', 'EX', '100']);
  run(one, ['EXPIRE', 'old', '100']);
  run(one, ['DEL', 'gone']);
  const sealed = one.engine.seal(0);
  if (sealed === undefined || sealed === 'busy') throw new Error('nothing was sealed');
  one.engine.commit(0);
  return {
    before: before.content,
    batch: sealed.content,
    cut: Buffer.from(one.engine.takeCut(0, 0n, 200_000).cut),
  };
}

describe('the check of contents', () => {
  const whole = contents();
  const two = makeHarness({ shards: 1 });
  two.engine.publish(0, { role: 'elsewhere' });
  two.engine.apply(0, [whole.before]);

  /**
   * Whether an engine refuses the content. Undefined if the copy is newer, because the engine
   * doesn't check the content then. Also undefined if a patch belongs to another value.
   */
  function isRefused(bytes: Uint8Array, form: 'batch' | 'cut'): boolean | undefined {
    try {
      if (form === 'batch') two.engine.apply(0, [bytes]);
      else if (two.engine.installCut(0, bytes) === 'old') return undefined;
      return false;
    } catch (error) {
      if (!(error instanceof EngineError)) throw error;
      // The header can demand more memory than there is.
      if (error.code === 'MALFORMED' || error.code === 'OUT_OF_MEMORY') return true;
      if (error.code === 'DIVERGED') return undefined;
      throw error;
    }
  }

  for (const form of ['batch', 'cut'] as const) {
    it(`accepts what an engine writes: ${form}`, () => {
      expect(problemOfContent(whole[form], form)).to.equal(undefined);
    });

    it(`rejects the other form: ${form}`, () => {
      const other = form === 'cut' ? 'batch' : 'cut';
      expect(problemOfContent(whole[form], other)).to.match(/form/);
      expect(isRefused(whole[form], other)).to.equal(true);
      // Changing only the header isn't enough either.
      const changed = Buffer.from(whole[other]);
      changed[0] = whole[form][0] ?? 0;
      expect(isRefused(changed, other)).to.equal(true);
    });

    it(`rejects exactly what an engine rejects: ${form}`, async () => {
      const bytes = whole[form];
      // Most of the content is one long value. Only changes in headers can make it invalid.
      const places = fc.oneof(
        fc.integer({ min: 0, max: 310 }),
        fc.integer({ min: 0, max: bytes.length - 1 }),
      );
      await fc.assert(
        fc.property(
          fc.array(fc.tuple(places, fc.integer({ min: 0, max: 255 })), { maxLength: 3 }),
          fc.option(places, { nil: bytes.length }),
          (changes, length) => {
            const changed = Buffer.from(bytes);
            for (const [at, value] of changes) changed[at] = value;
            const cut = changed.subarray(0, length);
            const problem = problemOfContent(cut, form);
            expect(isRefused(cut, form), problem).to.be.oneOf([problem !== undefined, undefined]);
          },
        ),
        { numRuns: randomRuns(3_000) },
      );
    });
  }
});
