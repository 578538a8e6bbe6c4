import { expect } from 'chai';
import { describe, it } from 'mocha';
import { createTemporaryKey } from './temporary-keys.ts';
import { User } from './user.ts';

function mayAccess(pattern: string, key: Buffer): boolean {
  const user = new User('app');
  user.setRights({ access: 'ReadWrite', keys: [pattern] });
  return user.mayAccess(key);
}

describe('the temporary key of a copy', () => {
  it('is only open to users with all keys', () => {
    const key = createTemporaryKey().fill('g', 1, 6);
    for (const pattern of ['{*', '{g*', '*[0-9a-f]', '?*', key.toString()]) {
      expect(mayAccess(pattern, key), pattern).to.equal(false);
    }
    expect(mayAccess('*', key)).to.equal(true);
  });

  it('leaves other keys with a hash tag to their users', () => {
    for (const key of ['{users}', '{users}r_db', '{users}:r_db-copy:1']) {
      expect(mayAccess('{*', Buffer.from(key)), key).to.equal(true);
    }
  });
});
