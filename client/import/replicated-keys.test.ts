import { expect } from 'chai';
import { describe, it } from 'mocha';
import { RdbError } from '../rdb-error.ts';
import { DatabaseMap } from './database-map.ts';
import { planExecution } from './replicated-keys.ts';

function plan(command: string) {
  const words = command.split(' ').map((word) => Buffer.from(word));
  return planExecution(words, 1, new DatabaseMap(1));
}

describe('a database in a command of the source', () => {
  it("can't be one below the offset", () => {
    expect(plan('SELECT 2')).to.deep.equal({ kind: 'select', database: 3 });
    for (const start of ['SELECT', 'MOVE a', 'COPY a b DB']) {
      for (const number of ['-1', 'x', '0.5', '']) {
        expect(() => plan(`${start} ${number}`)).to.throw(RdbError, 'database');
      }
    }
  });
});
