/**
 * A program whose server closes a TCP socket because of some data. Later records of the same read close the TLS socket.
 * It has its own process, because Node.js can crash at this.
 */
import { once } from 'node:events';
import { type AddressInfo, createServer, type Socket } from 'node:net';
import { makeAuthority } from '../../server/testing/make-certificate.ts';
import { limits } from '../limits.ts';
import { TlsAcceptor } from '../tls-acceptor.ts';
import { connectForRecords, sealRecord, updateKeys } from './tls-records.ts';

const identity = makeAuthority().issue('node');
for (const clients of ['None', 'Optional'] as const) {
  const acceptor = new TlsAcceptor({ ...identity, authorities: undefined, clients });
  const { promise: accepted, resolve, reject } = Promise.withResolvers<Socket>();
  await using server = createServer({ pauseOnConnect: true }, (tcp) => {
    const onAccepted = (secure: Socket) => resolve(secure.on('data', () => tcp.destroy()));
    acceptor.accept(tcp, { onAccepted, onPlain: reject, onFailure: reject });
  });
  await once(server.listen(0, '127.0.0.1'), 'listening');
  const { plain, secret } = connectForRecords((server.address() as AddressInfo).port);
  const secure = await accepted;
  const data = sealRecord(await secret, 'data\x17');
  plain.write(Buffer.concat([data, updateKeys(await secret, limits.tlsSecretsMax + 1, 1)]));
  await once(secure, 'close');
  plain.destroy();
}
