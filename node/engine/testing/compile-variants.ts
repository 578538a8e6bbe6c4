/**
 * The first file of `npm run test:unit`. Otherwise each process of mocha starts the compiler, often for the same variant, and
 * within the time of an unrelated test.
 */
import { describe, it } from 'mocha';
import * as variants from './variants.ts';

describe('the variants of the engine', function () {
  this.timeout(180_000);

  for (const compile of Object.values(variants)) {
    it(`include ${compile.name}`, () => compile(false));
  }

  // `npm run test:wide` uses only these.
  for (const compile of [variants.narrowModule, variants.poisonModule]) {
    it(`include ${compile.name} with 64-bit addresses`, () => compile(true));
  }
});
