/** Commands with many arguments get a longer list for them from the arena. */
import { expect } from 'chai';
import { describe, it } from 'mocha';
import { contents, frame, makeHarness, run, runBytes } from './testing/engine-harness.ts';

const makeLine = (keys: number): Buffer => Buffer.from(`EXISTS${' a'.repeat(keys)}\r\n`);
const makeFrame = (keys: number): Buffer => frame('EXISTS', ...Array<string>(keys).fill('a'));

describe('the list of arguments', () => {
  for (const first of [makeFrame, makeLine]) {
    for (const second of [makeFrame, makeLine]) {
      it(`grows again within a call: ${first.name}, ${second.name}`, () => {
        const harness = makeHarness({ shards: 1 });
        for (let key = 0; key < 40; key++) run(harness, ['SET', `k${key}`, 'v'.repeat(8_800)]);
        // The first list gets the place of this value, in front of the others.
        run(harness, ['DEL', 'k3']);
        for (const value of 'ab') run(harness, ['SET', 'a', value]);
        const before = contents(harness).join();
        const { text } = runBytes(harness, Buffer.concat([first(1_100), second(8_000)]));
        expect(text).to.equal(':1100\r\n:8000\r\n');
        expect(contents(harness).join() === before, 'the data is unchanged').to.equal(true);
      });
    }
  }

  it('aborts a transaction if there is no memory for it', () => {
    const harness = makeHarness({ budgetBytes: 8 << 20, reservedBytes: 16 << 20 });
    run(harness, ['MULTI']);
    expect(runBytes(harness, makeLine(1_100)).text).to.equal('+QUEUED\r\n');
    const connect = () => ({ ...harness, connection: harness.engine.openConnection() });
    const writer = connect();
    const others = Array.from({ length: 400 }, connect);
    let key = 0;
    for (const bytes of [100_000, 4_000]) {
      while (run(writer, ['SET', `k${key++}`, 'v'.repeat(bytes)]) === '+OK\r\n');
    }
    for (const other of others) {
      run(other, ['MULTI']);
      run(other, ['GET', 'x'.repeat(30_000)]);
    }
    expect(run(harness, ['EXEC'])).to.match(/^-EXECABORT .*OOM[^\n]*\n$/);
    expect(run(harness, ['EXISTS', 'k0'])).to.equal(':1\r\n');
  });
});
