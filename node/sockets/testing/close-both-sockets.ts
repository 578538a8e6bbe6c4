/**
 * A program whose server closes a TCP socket because of some data. Later records of the same read close the TLS socket.
 * It has its own process, because Node.js can crash at this.
 * The argument names these records. The program prints the data and the first error of each TLS socket as JSON.
 */
import { once } from 'node:events';
import { type AddressInfo, createServer, type Socket } from 'node:net';
import { makeAuthority } from '../../server/testing/make-certificate.ts';
import { limits } from '../limits.ts';
import { TlsAcceptor } from '../tls-acceptor.ts';
import { connectForRecords, sealRecord, updateKeys } from './tls-records.ts';
import { connectWithTls12 } from './tls12-records.ts';

/** Makes a handshake, and returns the records to send afterwards. */
type Attack = (port: number) => Promise<{ plain: Socket; records: Buffer[] }>;

const attacks: Readonly<Record<string, Attack>> = {
  KeyUpdate: async (port) => {
    const { plain, secret } = connectForRecords(port);
    const updates = updateKeys(await secret, limits.tlsSecretsMax + 1, 1);
    return { plain, records: [sealRecord(await secret, 'data\x17'), updates] };
  },
  HelloRequest: (port) => beginSecondHandshake(port, () => Buffer.alloc(4)),
  ClientHello: (port) => beginSecondHandshake(port, (hello) => hello),
};

async function beginSecondHandshake(port: number, makeMessage: (hello: Buffer) => Buffer) {
  const { plain, hello, sealNext } = await connectWithTls12(port);
  const data = sealNext('data', Buffer.from('data'));
  return { plain, records: [data, sealNext('handshake', makeMessage(hello))] };
}

const attack = attacks[process.argv[2] ?? ''];
if (attack === undefined) throw new Error(`the argument must be one of ${Object.keys(attacks)}`);

const identity = makeAuthority().issue('node');
const events = { None: [] as string[], Optional: [] as string[] };
for (const clients of ['None', 'Optional'] as const) {
  const acceptor = new TlsAcceptor({ ...identity, authorities: undefined, clients });
  const { promise: accepted, resolve, reject } = Promise.withResolvers<Socket>();
  await using server = createServer({ pauseOnConnect: true }, (tcp) => {
    const onAccepted = (secure: Socket) => resolve(secure.on('data', () => tcp.destroy()));
    acceptor.accept(tcp, { onAccepted, onPlain: reject, onFailure: reject });
  });
  await once(server.listen(0, '127.0.0.1'), 'listening');
  const { plain, records } = await attack((server.address() as AddressInfo).port);
  const secure = await accepted;
  secure.on('data', (bytes) => events[clients].push(String(bytes)));
  secure.once('error', ({ code = '' }: NodeJS.ErrnoException) => events[clients].push(code));
  plain.write(Buffer.concat(records));
  await new Promise((closed) => secure.once('close', closed));
  plain.destroy();
}
process.stdout.write(JSON.stringify(events));
