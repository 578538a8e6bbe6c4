import { expect } from 'chai';
import { describe, it } from 'mocha';
import { accepted, makers } from './testing/accepted-commands.ts';
import { frame, makeHarness, run, runBytes } from './testing/engine-harness.ts';

const ofAllTypes = [
  ...['SORT {t}k ALPHA STORE {t}x', 'COPY {t}k {t}x', 'RENAME {t}k {t}x', 'DUMP {t}k'],
  ...['LCS {t}k {t}x', 'MGET {t}k {t}x', 'TOUCH {t}k', 'EXPIRE {t}k 9', 'TYPE {t}k'],
];

describe('the first command of a leadership', () => {
  it('does not depend on the leadership of the last read', () => {
    const harness = makeHarness({ shards: 1 });
    const { engine } = harness;
    const lead = { generation: 1, readUntilMs: Number.POSITIVE_INFINITY, writable: true };
    let epoch = 1;
    const stopAfter = (earlier: readonly string[], line: string) => {
      engine.publish(0, { role: 'elsewhere' });
      engine.publish(0, { role: 'leader', epoch: ++epoch, ...lead });
      for (const one of ['DEL {t}k {t}x {t}y', ...earlier]) run(harness, one.split(' '));
      return runBytes(harness, frame(...line.split(' '))).stop;
    };
    const lines = [...Object.values(accepted).flat(), ...ofAllTypes];
    const dependent = lines.filter((line) =>
      Object.values(makers).some(
        (maker) => stopAfter([maker], line) !== stopAfter([maker, 'GET a'], line),
      ),
    );
    expect(dependent).to.deep.equal([]);
  }).timeout(30_000);
});
