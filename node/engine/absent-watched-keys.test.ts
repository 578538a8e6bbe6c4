import { expect } from 'chai';
import { describe, it } from 'mocha';
import { type Harness, lead, makeHarness, run, sealWhole } from './testing/engine-harness.ts';

const executed = '*0\r\n';
const failed = '*-1\r\n';

function inDatabase(database: number): Harness {
  const harness = makeHarness({ shards: 1 });
  harness.engine.setDatabase(harness.connection, database);
  return harness;
}

/** Returns the last reply. */
function send(harness: Harness, lines: string): string {
  return (
    lines
      .split(', ')
      .map((line) => run(harness, line.split(' ')))
      .at(-1) ?? ''
  );
}

/** Watches `absent` at one leader, which commits the batches. Then another copy leads, and gets EXEC. */
function executeAtNextLeader(batches: readonly string[], by: 'log' | 'snapshot'): string {
  const [first, next] = [inDatabase(1), inDatabase(1)];
  first.engine.setReplicated(0, true);
  next.engine.publish(0, { role: 'elsewhere' });
  const version = send(first, 'OBJECT WATCHED absent').slice(1, -2);
  for (const lines of batches) {
    send(first, lines);
    const { content } = sealWhole(first.engine, 0);
    expect(first.engine.commit(0)).to.equal(true);
    if (by === 'log') next.engine.apply(0, [content]);
  }
  if (by === 'snapshot') {
    let from = 0n;
    do {
      const { cut, cursor } = first.engine.takeCut(0, from, 65_536);
      expect(next.engine.installCut(0, cut)).to.equal('installed');
      from = cursor;
    } while (from !== 0n);
  }
  lead(next.engine, 0, 2);
  return send(next, `WATCHVERSION absent ${version}, MULTI, EXEC`);
}

describe('WATCH of an absent key in a numbered database', () => {
  for (const database of [1, 15]) {
    it(`notices only the removals of this key in database ${database}`, () => {
      const harness = inDatabase(database);
      for (const change of ['SET K 1, DEL K', 'RPUSH K 1, LPOP K', 'SET K 1, RENAME K new']) {
        const executeAfter = (key: string) =>
          send(harness, `WATCH absent, ${change.replaceAll('K', key)}, MULTI, EXEC`);
        expect(executeAfter('other'), change).to.equal(executed);
        expect(executeAfter('absent'), change).to.equal(failed);
      }
    });
  }

  it('notices them at the next leader', () => {
    expect(executeAtNextLeader(['SET other 1', 'DEL other'], 'log')).to.equal(executed);
    for (const by of ['log', 'snapshot'] as const) {
      expect(executeAtNextLeader(['SET other 1'], by), by).to.equal(executed);
      expect(executeAtNextLeader(['SET absent 1', 'DEL absent'], by), by).to.equal(failed);
      expect(executeAtNextLeader(['SET absent 1, DEL absent'], by), by).to.equal(failed);
    }
  });
});
