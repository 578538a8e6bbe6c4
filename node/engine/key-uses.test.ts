/** Eviction must not take a busy key for an unused one, whatever command uses it. */
import { expect } from 'chai';
import { describe, it } from 'mocha';
import { accepted, makers } from './testing/accepted-commands.ts';
import { makeHarness, run } from './testing/engine-harness.ts';

const unchanging = ['SET {t}k x NX', 'SETNX {t}k x', 'PERSIST {t}k', 'EXPIRE {t}k 9 XX'];
const ofAllTypes = [...unchanging, 'COPY {t}k {t}x'];
const cases = [
  { policy: 'EvictLRU', property: 'IDLETIME', unused: ':10\r\n' },
  { policy: 'EvictLFU', property: 'FREQ', unused: ':5\r\n' },
] as const;

describe('the use of a key', () => {
  for (const { policy, property, unused } of cases) {
    it(`counts for ${policy}, also if a write leaves the key as it was`, () => {
      const harness = makeHarness();
      harness.engine.setEvictionPolicy(policy, 0);
      const readProperty = () => run(harness, ['OBJECT', property, '{t}k'], 11_264);
      const uncounted = Object.entries(makers).flatMap(([type, maker]) =>
        [maker, ...ofAllTypes, ...(accepted[type] ?? [])].filter((command) => {
          for (const line of ['DEL {t}k {t}x {t}y', maker]) run(harness, line.split(' '), 1024);
          expect(readProperty(), maker).to.equal(unused);
          run(harness, command.split(' '), 11_264);
          return readProperty() === unused;
        }),
      );
      expect(uncounted).to.deep.equal([]);
    });
  }
});
