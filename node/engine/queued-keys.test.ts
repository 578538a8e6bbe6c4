/** Commands in a transaction whose keys are behind a number or an option. */
import { expect } from 'chai';
import { describe, it } from 'mocha';
import { commands } from './redis-commands.ts';
import { makeHarness, run } from './testing/engine-harness.ts';

/** `a` and `b` are keys. */
const examples = [
  'BLMPOP 0 2 a b LEFT',
  'BZMPOP 0 2 a b MIN',
  'EVAL return 2 a b',
  'EVAL_RO return 2 a b',
  'EVALSHA 00 2 a b',
  'EVALSHA_RO 00 2 a b',
  'GEORADIUS a 1 1 1 km STORE b',
  'GEORADIUSBYMEMBER a m 1 km STOREDIST b',
  'LMPOP 2 a b LEFT',
  'MSETEX 2 a 1 b 2 EX 9',
  'SINTERCARD 2 a b LIMIT 1',
  'SORT a ALPHA STORE b',
  'XREAD STREAMS a b 0 0',
  'XREADGROUP GROUP g c STREAMS a b > >',
  'ZDIFF 2 a b',
  'ZDIFFSTORE a 1 b',
  'ZINTER 2 a b',
  'ZINTERCARD 2 a b',
  'ZINTERSTORE a 2 a b',
  'ZMPOP 2 a b MIN',
  'ZUNION 2 a b WITHSCORES',
  'ZUNIONSTORE a 1 b WEIGHTS 2',
];

/** Returns the reply to the command after MULTI. */
function queueCommand(line: string, database = 0): string {
  const harness = makeHarness();
  harness.engine.setDatabase(harness.connection, database);
  run(harness, ['MULTI']);
  const reply = run(harness, line.split(' '));
  if (reply.startsWith('-')) expect(run(harness, ['EXEC'])).to.match(/^-EXECABORT /);
  return reply;
}

describe('a command with movable keys', () => {
  it('has an example here', () => {
    const movable = commands.filter(({ keys }) =>
      keys.some(({ counted, keyword }) => counted || keyword !== undefined),
    );
    const names = examples.map((line) => line.split(' ')[0]);
    expect(names).to.have.members(movable.map(({ name }) => name));
  });

  for (const line of examples) {
    it(`aborts its transaction only if they are in several slots: ${line}`, () => {
      expect(queueCommand(line)).to.match(/^-CROSSSLOT /);
      expect(queueCommand(line.replace(/ [ab]\b/g, '$&{t}'))).to.equal('+QUEUED\r\n');
      expect(queueCommand(line, 1)).to.equal('+QUEUED\r\n');
    });
  }

  it('joins the queue with a wrong number of keys, whose error EXEC reports', () => {
    for (const count of ['0', '-1', 'x', '3', '9223372036854775807']) {
      expect(queueCommand(`ZUNIONSTORE a ${count} b c`), count).to.equal('+QUEUED\r\n');
    }
  });
});
