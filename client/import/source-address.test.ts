import { expect } from 'chai';
import { describe, it } from 'mocha';
import { isSourceAddress, parseSourceAddress } from './source-address.ts';

describe('the address of a source', () => {
  it('has a port, a user and a password, if the URL names them', () => {
    const plain = { login: undefined, tls: undefined };
    expect(parseSourceAddress('redis://shop')).to.deep.equal({
      host: 'shop',
      port: 6379,
      ...plain,
    });
    expect(parseSourceAddress('valkey://[::1]:7001/')).to.deep.equal({
      host: '::1',
      port: 7001,
      ...plain,
    });
    expect(parseSourceAddress('redis://:p%40ss@shop')?.login).to.deep.equal({
      user: 'default',
      password: 'p@ss',
    });
    expect(parseSourceAddress('redis://ada:secret@shop')?.login?.user).to.equal('ada');
  });

  it('uses TLS with rediss and valkeys', () => {
    expect(parseSourceAddress('rediss://shop')?.tls).to.deep.equal({});
    expect(parseSourceAddress('valkeys://shop', { ca: 'issuer' })?.tls).to.deep.equal({
      ca: 'issuer',
    });
  });

  it('is undefined if a part of the password would become the host, which errors show', () => {
    for (const login of [':p@ss/w', ':p@ss#w', ':p@ss?w', 'ada:123/w']) {
      expect(parseSourceAddress(`redis://${login}@shop`), login).to.equal(undefined);
    }
  });

  it('is no name of a file if a slash is missing, because errors show such names', () => {
    for (const text of ['redis:/:secret@shop', 'rediss::secret@shop']) {
      expect(isSourceAddress(text), text).to.equal(true);
      expect(parseSourceAddress(text), text).to.equal(undefined);
    }
  });

  it('is undefined for other texts', () => {
    for (const text of ['shop:6379', 'http://shop', 'redis://', 'redis://a:%zz@shop', 'dump.rdb']) {
      expect(parseSourceAddress(text), text).to.equal(undefined);
    }
  });
});
