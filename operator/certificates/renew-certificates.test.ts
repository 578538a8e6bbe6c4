import { X509Certificate } from 'node:crypto';
import { once } from 'node:events';
import type { AddressInfo } from 'node:net';
import { connect, createServer } from 'node:tls';
import { expect } from 'chai';
import { describe, it } from 'mocha';
import { limits } from '../limits.ts';
import {
  type KnownCertificates,
  type ManagedCertificates,
  renewCertificates,
} from './renew-certificates.ts';

const dayMs = 86_400_000;
const startMs = Date.now();
const nothing: KnownCertificates = {
  authority: undefined,
  server: undefined,
  client: undefined,
  trusted: '',
};
const wanted = {
  cluster: 'demo',
  namespace: 'shop',
  hosts: ['demo', '*.demo-nodes.shop.svc', 'localhost', '127.0.0.1', '::1'],
  needsClient: true,
};

describe('managed certificates', () => {
  const renew = (known: KnownCertificates, afterDays = 0, change: Partial<typeof wanted> = {}) =>
    renewCertificates(known, { ...wanted, ...change }, startMs + afterDays * dayMs);

  for (const host of ['*.internal', '*.a-.example', '64:ff9b::192.0.2.1']) {
    it(`are issued only once for ${host}`, async () => {
      const change = { hosts: ['demo', host] };
      const first = await renew(nothing, 0, change);
      expect((await renew(first, 1, change)).server).to.equal(first.server);
    });
  }

  it('are accepted by clients and servers that verify them strictly', async () => {
    const { server, client, trusted } = await renew(nothing);
    const listener = createServer({
      ...{ cert: server.certificate, key: server.key, ca: trusted },
      ...{ requestCert: true, rejectUnauthorized: true },
    });
    listener.listen(0, '127.0.0.1');
    await once(listener, 'listening');
    const { port } = listener.address() as AddressInfo;
    for (const name of ['demo', 'localhost', 'demo-7.demo-nodes.shop.svc']) {
      const accepted = once(listener, 'secureConnection');
      const socket = connect({
        ...{ port, host: '127.0.0.1', servername: name, ca: trusted },
        ...{ cert: client?.certificate, key: client?.key },
      });
      await Promise.all([once(socket, 'secureConnect'), accepted]);
      expect(socket.authorized, name).to.equal(true);
      socket.destroy();
    }
    const stranger = connect({ port, host: '127.0.0.1', servername: 'other', ca: trusted });
    const [error] = (await once(stranger, 'error')) as [NodeJS.ErrnoException];
    expect(error.code).to.equal('ERR_TLS_CERT_ALTNAME_INVALID');
    listener.close();
  });

  it('stay as they are while they are valid', async () => {
    const first = await renew(nothing);
    expect(await renew(first, 59)).to.deep.equal(first);
  });

  it('are renewed a month before their end, by the same authority', async () => {
    const first = await renew(nothing);
    const second = await renew(first, 61);
    expect(second.authority).to.deep.equal(first.authority);
    expect(second.trusted).to.equal(first.trusted);
    expect(second.server.certificate).not.to.equal(first.server.certificate);
    expect(second.client?.certificate).not.to.equal(first.client?.certificate);
    expect(remainingDays(second, 61)).to.equal(90);
  });

  it('are issued again for new hosts, but not for fewer', async () => {
    const first = await renew(nothing);
    const fewer = await renew(first, 0, { hosts: ['demo'] });
    expect(fewer.server).to.deep.equal(first.server);
    const more = await renew(first, 0, { hosts: [...wanted.hosts, '192.0.2.7'] });
    expect(new X509Certificate(more.server.certificate).checkIP('192.0.2.7')).to.equal('192.0.2.7');
    expect(more.client).to.deep.equal(first.client);
  });

  it('replace damaged ones', async () => {
    const first = await renew(nothing);
    const other = await renew(nothing);
    for (const server of [
      { certificate: 'x', key: first.server.key },
      { certificate: first.server.certificate, key: other.server.key },
      { ...first.server, certificate: `${first.server.certificate}-----BEGIN CERTIFICATE-----\nx` },
      other.server,
    ]) {
      const repaired = await renew({ ...first, server });
      expect(repaired.server).not.to.deep.equal(server);
      expect(repaired.authority).to.deep.equal(first.authority);
      expect(isSignedBy(repaired.server.certificate, first.authority.certificate)).to.equal(true);
    }
  });

  it('are replaced if only the private part of their key is damaged', async () => {
    const first = await renew(nothing);
    // In the format PKCS #8, this byte is in the private number.
    const key = flipByte(first.server.key, () => 40);
    expect((await renew({ ...first, server: { ...first.server, key } })).server.key).not.to.equal(
      key,
    );
  });

  it('keep clients connected when the authority approaches its end', async () => {
    const first = await renew(nothing);
    const years = (limits.authorityMs - limits.authorityRenewBeforeMs) / dayMs + 1;
    const second = await renew(first, years);
    expect(second.authority.key).to.equal(first.authority.key);
    expect(second.authority.certificate).not.to.equal(first.authority.certificate);
    // Clients that have only the old file also accept the new certificate of the nodes.
    expect(isSignedBy(second.server.certificate, first.authority.certificate)).to.equal(true);
  });

  it('are issued again if the key in an earlier authority is damaged', async () => {
    const first = await renew(nothing);
    const { publicKey } = new X509Certificate(first.trusted);
    const key = publicKey.export({ type: 'spki', format: 'der' });
    const trusted = flipByte(first.trusted, (der) => der.indexOf(key) + key.length - 1);
    const { server, authority } = await renew({ ...first, authority: undefined, trusted });
    expect(isSignedBy(server.certificate, authority.certificate)).to.equal(true);
  });

  it('change the authority slowly if its key is lost', async () => {
    const first = await renew(nothing);
    const lost = await renew({ ...first, authority: undefined }, 10);
    expect(lost.server).to.deep.equal(first.server);
    expect(lost.trusted).to.include(first.authority.certificate);
    expect(lost.trusted).to.include(lost.authority.certificate);
    // Clients have had time to load the new authority.
    expect((await renew(lost, 82)).server).to.deep.equal(first.server);
    const after = await renew(lost, 84);
    expect(isSignedBy(after.server.certificate, lost.authority.certificate)).to.equal(true);
    expect(after.trusted).to.include(first.authority.certificate);
    // Nobody uses the old one any more.
    expect((await renew(after, 101)).trusted).to.equal(lost.authority.certificate);
  });
});

function isSignedBy(certificate: string, authority: string): boolean {
  return new X509Certificate(certificate).verify(new X509Certificate(authority).publicKey);
}

/** Damages a block in the format PEM. `findByte` gets its content in the format DER. */
function flipByte(text: string, findByte: (der: Buffer) => number): string {
  const [begin, ...lines] = text.trim().split('\n');
  const end = lines.pop();
  const der = Buffer.from(lines.join(''), 'base64');
  const at = findByte(der);
  der.writeUInt8(der.readUInt8(at) ^ 1, at);
  return `${begin}\n${der.toString('base64').replace(/.{1,64}/g, '$&\n')}${end}\n`;
}

function remainingDays({ server }: ManagedCertificates, afterDays: number): number {
  const endMs = new X509Certificate(server.certificate).validToDate.getTime();
  return Math.round((endMs - startMs) / dayMs - afterDays);
}
