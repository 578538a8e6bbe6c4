import { expect } from 'chai';
import { describe, it } from 'mocha';
import { parseUsers, userLimits } from './users.ts';

const parse = (given: unknown) => parseUsers(JSON.stringify(given));

describe('RDB_USERS', () => {
  it('is a list of users, with all keys by default', () => {
    expect(parseUsers('')).to.deep.equal([]);
    expect(
      parse([
        { name: 'app', access: 'ReadWrite', keys: ['app:*', 'x'] },
        { name: 'Ops_1', access: 'Admin' },
      ]),
    ).to.deep.equal([
      { name: 'app', access: 'ReadWrite', keys: ['app:*', 'x'] },
      { name: 'Ops_1', access: 'Admin', keys: ['*'] },
    ]);
  });

  it('can contain the database that a login selects', () => {
    const user = { name: 'app', access: 'ReadWrite', keys: ['*'] };
    expect(parse([{ ...user, database: 15 }])).to.deep.equal([{ ...user, database: 15 }]);
    for (const database of [-1, 16, 1.5, '1', null]) {
      expect(parse([{ ...user, database }])).to.equal('database of user app: 0 to 15');
    }
  });

  it('refuses unknown fields, because a misspelled one would limit nothing', () => {
    for (const field of ['key', 'db', 'Keys']) {
      expect(parse([{ name: 'app', access: 'ReadOnly', [field]: 1 }])).to.equal(
        `fields of user app: name, access, keys, database, not "${field}"`,
      );
    }
  });

  it('names the user and the field that is wrong', () => {
    const user = { name: 'app', access: 'ReadOnly' };
    expect(parseUsers('{')).to.match(/^JSON such as \[/);
    expect(parse({})).to.match(/^a list/);
    expect(parse([{ ...user, name: '../x' }])).to.match(/^names of users/);
    expect(parse([{ ...user, access: 'Root' }])).to.equal(
      'access of user app: ReadOnly, ReadWrite, Admin',
    );
    expect(parse([user, user])).to.equal('user app only once');
    expect(parse(Array(userLimits.usersMax + 1).fill(user))).to.equal('at most 64 users');
    for (const keys of ['*', ['a b'], ['a*b*'], [''], [1], Array(17).fill('a')]) {
      expect(parse([{ ...user, keys }]), JSON.stringify(keys)).to.match(/^keys of user app/);
    }
  });
});
