import { expect } from 'chai';
import { describe, it } from 'mocha';
import { messages } from '../../../engine/reply-texts.ts';
import { isKnown } from './known-differences.ts';

describe('known differences', () => {
  it('include transactions that a limit has undone', () => {
    const { BIT_OFFSET, OTHER_DATABASE, STRING_TOO_LONG, WRONG_TYPE, EXEC_BECAUSE } = messages;
    const errors = [BIT_OFFSET, OTHER_DATABASE, STRING_TOO_LONG, WRONG_TYPE];
    const found = errors.map((error) => isKnown(EXEC_BECAUSE + error.slice(1, -2), []));
    expect(found).to.deep.equal([true, true, true, false]);
  });
});
