import { expect } from 'chai';
import { describe, it } from 'mocha';
import { type AccessSettings, UserReader } from './read-users.ts';
import { UserDirectory } from './user-directory.ts';

const users = JSON.stringify([{ name: 'app', access: 'ReadWrite', keys: ['app:*'] }]);
const settings: AccessSettings = { users, password: undefined, passwordsDirectory: '/x' };
const files = (password: string) => new Map([['app', password]]);

function logsIn(directory: UserDirectory, name: string, password: string): boolean {
  const login = { name, password: Buffer.from(password), address: '10.0.0.1', nowMs: 0 };
  return typeof directory.logIn(login) === 'object';
}

describe('users of a node', () => {
  it('keep their last valid password if the file is missing or invalid', () => {
    const reader = new UserReader();
    const directory = new UserDirectory(reader.read(settings, files('one')).table);
    expect(logsIn(directory, 'app', 'one')).to.equal(true);
    for (const [given, problem] of [
      [new Map(), 'is missing'],
      [files(''), 'is empty'],
      [files('x'.repeat(513)), 'has more than 512 bytes'],
      [files('a\nb\nc\nd'), 'has more than 3 lines'],
      [files(Buffer.from([0xff, 0xfe, 0x80]).toString()), 'is no text in UTF-8'],
    ] as const) {
      const { table, problems } = reader.read(settings, given);
      expect(problems).to.deep.equal([
        `the password of user app ${problem}: its last password stays valid`,
      ]);
      expect(reader.read(settings, given).problems, 'logged once').to.deep.equal([]);
      directory.update(table);
      expect(logsIn(directory, 'app', 'one')).to.equal(true);
    }
  });

  it('have no blank password', () => {
    const { table } = new UserReader().read(settings, files('old\r\n \r\n\t\nnew'));
    const directory = new UserDirectory(table);
    const accepted = ['old', ' ', '\t', 'new'].filter((one) => logsIn(directory, 'app', one));
    expect(accepted).to.deep.equal(['old', 'new']);
  });

  it('can have an old and a new password at the same time', () => {
    const reader = new UserReader();
    const directory = new UserDirectory(reader.read(settings, files('new\nold\n')).table);
    expect(
      ['new', 'old', 'new\nold', ''].map((one) => logsIn(directory, 'app', one)),
    ).to.deep.equal([true, true, false, false]);
    directory.update(reader.read(settings, files('new')).table);
    expect(logsIn(directory, 'app', 'old')).to.equal(false);
  });

  it('can not log in without a password', () => {
    const { table, problems } = new UserReader().read(settings, new Map());
    expect(problems).to.deep.equal(['the password of user app is missing: it can not log in']);
    const directory = new UserDirectory(table);
    expect(logsIn(directory, 'app', '')).to.equal(false);
    expect(directory.isEnabled('app')).to.equal(false);
  });

  it('keep the rights that are listed for the user with the password of the settings', () => {
    const rights = { name: 'default', access: 'ReadOnly', keys: ['app:*'] };
    const given = { ...settings, users: JSON.stringify([rights]), password: 'p' };
    const { table } = new UserReader().read(given, new Map());
    expect(table.users).to.have.length(1);
    expect(table.users[0]).to.deep.include(rights);
    expect(logsIn(new UserDirectory(table), 'default', 'p')).to.equal(true);
  });

  it('are required if there is a password directory, even without users', () => {
    const reader = new UserReader();
    const open = { users: '', password: undefined, passwordsDirectory: undefined };
    expect(reader.read({ ...open, passwordsDirectory: '/x' }, new Map()).table.isRequired).to.equal(
      true,
    );
    expect(reader.read({ ...open, password: 'p' }, new Map()).table.isRequired).to.equal(true);
    expect(reader.read(open, new Map()).table.isRequired).to.equal(false);
    expect(reader.read({ ...open, users }, new Map()).table.isRequired).to.equal(false);
  });

  it('log in with any password where none is required, so that clients can begin to send it', () => {
    const open = { users, password: undefined, passwordsDirectory: undefined };
    const directory = new UserDirectory(new UserReader().read(open, new Map()).table);
    const names = ['app', 'default', 'other'];
    expect(names.map((name) => logsIn(directory, name, 'x'))).to.deep.equal([true, true, false]);
    expect(directory.guest.isUnlimited).to.equal(true);
  });

  it('limits wrong passwords for each address and user', () => {
    const directory = new UserDirectory(new UserReader().read(settings, files('right')).table);
    const logIn = (password: string, address: string, nowMs: number) => {
      const result = directory.logIn({
        ...{ name: 'app', address, nowMs },
        password: Buffer.from(password),
      });
      return typeof result === 'string' ? result : 'in';
    };
    const results = Array.from({ length: 21 }, (_, index) => logIn(`wrong ${index}`, 'a', 0));
    expect(results.slice(0, 20)).to.deep.equal(Array(20).fill('wrong'));
    expect(results[20]).to.equal('too-many');
    expect(logIn('right', 'a', 500)).to.equal('too-many');
    expect(logIn('right', 'b', 500)).to.equal('in');
    expect(logIn('right', 'a', 1001)).to.equal('in');
  });

  for (const [ofRedis, ofGrpc] of [
    ['10.0.0.1', '::ffff:10.0.0.1'],
    ['[fd00::1]', 'fd00::1'],
  ] as const) {
    it(`counts the wrong passwords from ${ofRedis} and ${ofGrpc} together`, () => {
      const directory = new UserDirectory(new UserReader().read(settings, files('right')).table);
      const guess = (count: number, address: string) =>
        directory.logIn({ name: 'app', password: Buffer.from(`${count}`), address, nowMs: 0 });
      for (let count = 0; count < 20; count++) guess(count, ofRedis);
      expect(guess(20, ofGrpc)).to.equal('too-many');
    });
  }

  it('limits wrong passwords also if the client tries thousands of other names', () => {
    const directory = new UserDirectory(new UserReader().read(settings, files('right')).table);
    let count = 0;
    const guess = (name: string) =>
      directory.logIn({ name, password: Buffer.from(`${count++}`), address: 'a', nowMs: 0 });
    const guesses = Array.from({ length: 21 }, () => guess('app'));
    expect(guesses[20]).to.equal('too-many');
    for (let index = 0; index < 5000; index++) guess(`other ${index}`);
    expect(guess('app')).to.equal('too-many');
  });
});

describe('clients behind one address', () => {
  /** Returns whether the right password works after these wrong ones. */
  function canLogInAfter(wrong: (index: number) => string, right: string): boolean {
    const directory = new UserDirectory(new UserReader().read(settings, files(right)).table);
    const logIn = (password: string) =>
      directory.logIn({ name: 'app', password: Buffer.from(password), address: 'a', nowMs: 0 });
    for (let index = 0; index < 100; index++) expect(logIn(wrong(index))).to.be.a('string');
    return typeof logIn(right) !== 'string';
  }

  it('can log in while others repeat old passwords', () => {
    expect(canLogInAfter((index) => `old ${index % 3}`, 'right')).to.equal(true);
  });

  it('can log in while somebody guesses, if their password is as long as a generated one', () => {
    const guess = (index: number) => `${index}`.padEnd(32, 'x');
    expect(canLogInAfter(guess, 'p'.repeat(32))).to.equal(true);
    expect(canLogInAfter(guess, 'p'.repeat(31))).to.equal(false);
  });
});
