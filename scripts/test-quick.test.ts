import { expect } from 'chai';
import { describe, it } from 'mocha';
import { selectTests } from './test-quick.ts';

describe('the tests of a change', () => {
  const sources = new Map([
    ['proto/slots.ts', ''],
    ['proto/slots.test.ts', `import { slot } from './slots.ts';`],
    ['node/router.ts', `import { slot } from '@r-db/proto/slots.ts';`],
    ['node/router.test.ts', `import { route } from './router.ts';`],
    ['node/thread.ts', `import { route } from './router.ts';`],
    ['node/thread.test.ts', `new Worker(new URL('./thread.ts', import.meta.url));`],
    ['client/mod.ts', ''],
    ['bench/client.test.ts', `import { connect } from '@r-db/client';`],
  ]);

  it('are those that import a changed file or one of its importers', () => {
    expect(selectTests(sources, ['proto/slots.ts'])).to.deep.equal([
      'node/router.test.ts',
      'proto/slots.test.ts',
    ]);
    expect(selectTests(sources, ['node/router.ts'])).to.deep.equal([
      'node/router.test.ts',
      'node/thread.test.ts',
    ]);
    expect(selectTests(sources, ['client/mod.ts'])).to.deep.equal(['bench/client.test.ts']);
  });

  it('include the test beside a changed file', () => {
    expect(selectTests(sources, ['bench/client.ts'])).to.deep.equal(['bench/client.test.ts']);
  });

  it('include changed tests, but not removed ones', () => {
    const changed = ['proto/slots.test.ts', 'proto/removed.test.ts', 'README.md'];
    expect(selectTests(sources, changed)).to.deep.equal(['proto/slots.test.ts']);
  });
});
