import { expect } from 'chai';
import { describe, it } from 'mocha';
import { chooseAccess, formatAuthorization, parseTarget } from './login.ts';
import { connect } from './mod.ts';

describe('addresses with a password', () => {
  it('are URLs, or only host and port', () => {
    const address = { host: 'a', port: 1 };
    expect(parseTarget('a:1')).to.deep.equal({ address, usesTls: false, login: undefined });
    expect(parseTarget('rdb://a:1')).to.deep.equal({ address, usesTls: false, login: undefined });
    expect(parseTarget('rdb://app:p%40s:s@a:1/')).to.deep.equal({
      address,
      usesTls: false,
      login: { user: 'app', password: 'p@s:s' },
    });
    expect(parseTarget('rdbs://:secret@[::1]')).to.deep.equal({
      address: { host: '::1', port: 7379 },
      usesTls: true,
      login: { user: 'default', password: 'secret' },
    });
    for (const wrong of ['redis://a:1', 'rdb://u:%x@a', 'rdb://', 'u:p@a:1']) {
      expect(parseTarget(wrong), wrong).to.equal(undefined);
    }
  });

  it('can have only the user, if an option has the password', () => {
    const targets = [parseTarget('rdb://app@a:1') ?? expect.fail()];
    const { login } = chooseAccess(targets, { password: 'secret' });
    expect(login).to.deep.equal({ user: 'app', password: 'secret' });
    expect(chooseAccess(targets, {}).login).to.equal(undefined);
  });

  it('never appear in an error', async () => {
    for (const text of ['app:secret@a:1', 'rdb://app:secret,more@a:1', 'redis://:secret@a']) {
      const failure = await connect({ addresses: text.split(',') }).catch(String);
      expect(failure).to.contain('is not an address').and.not.contain('secret');
    }
  });

  it('are sent as HTTP sends them', () => {
    expect(formatAuthorization({ user: 'Aladdin', password: 'open sesame' })).to.equal(
      'Basic QWxhZGRpbjpvcGVuIHNlc2FtZQ==',
    );
  });
});
