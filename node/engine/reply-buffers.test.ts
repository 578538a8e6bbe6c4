/** The engine has no bounds checks. So a buffer must have room for all that a command writes. */
import { expect } from 'chai';
import { describe, it } from 'mocha';
import { makeHarness, run } from './testing/engine-harness.ts';

/** Returns a function that runs a command in a new engine, and checks the buffer of its reply. */
function startEngine(): (line: string) => string {
  const harness = makeHarness({ shards: 1, reservedBytes: 256 << 20, budgetBytes: 200 << 20 });
  const { engine } = harness;
  const unpin = engine.unpin.bind(engine);
  engine.unpin = (address) => {
    const { used } = engine.memoryStatistics();
    unpin(address);
    expect(used - engine.memoryStatistics().used, 'freed bytes').to.be.at.least(
      engine.result.length,
    );
  };
  return (line) => run(harness, line.split(' '));
}

describe('a list whose length in bytes is an estimate after LTRIM', () => {
  const long = 'v'.repeat(200_000);

  function trimList(longElements: number, range: string): (line: string) => string {
    const ask = startEngine();
    for (let index = 0; index < longElements; index++) ask(`RPUSH l ${long}`);
    ask(`RPUSH l${' abcdefghi'.repeat(8_000)}`);
    expect(ask(`LTRIM l ${range}`)).to.equal('+OK\r\n');
    return ask;
  }

  it('has the same dump as a new list', () => {
    const ask = trimList(10, '0 9');
    for (let index = 0; index < 10; index++) ask(`RPUSH new ${long}`);
    const expected = ask('DUMP new');
    expect(ask('DUMP l') === expected).to.equal(true);
  });

  for (const line of ['DUMP l', 'COPY l {l}copy', 'SORT l ALPHA LIMIT 0 0']) {
    it(`is too long only if its elements are: ${line}`, () => {
      expect(trimList(100, '0 99')(line).slice(0, 100)).to.match(/^-ERR .* at most/);
      expect(trimList(100, '100 -1')(line).slice(0, 100)).to.match(/^[$:*]/);
    });
  }
});

describe('XREADGROUP with a repeated key', () => {
  it('changes nothing if another stream needs more room than was measured', () => {
    const ask = startEngine();
    for (let id = 1; id <= 5; id++) {
      ask(`XADD x ${id}${' a'.repeat(8_000)}`);
      ask(`XADD {x}y ${id} f ${'v'.repeat(900_000)}`);
    }
    for (const key of ['x', '{x}y']) ask(`XGROUP CREATE ${key} g 0`);
    const reply = ask('XREADGROUP GROUP g a STREAMS x x {x}y > > >');
    expect(reply.slice(0, 100)).to.include('name each stream once');
    expect(ask('XPENDING x g')).to.match(/^\*4\r\n:0\r\n/);
  });
});
