/** Builds records of TLS 1.3 that no ordinary client sends (RFC 8446). */
import { createCipheriv } from 'node:crypto';
import { connect, type Socket } from 'node:net';
import { Duplex } from 'node:stream';
import { type ConnectionOptions, connect as connectTls } from 'node:tls';
import { expandLabel } from '@r-db/tls/record-keys.ts';

/** The connection must use this cipher suite. */
export const cipherSuite = 'TLS_AES_128_GCM_SHA256';

/** Encrypts a record for a traffic secret. `content` ends with its type. `sequence` counts the earlier records of this secret. */
export function sealRecord(secret: Buffer, content: string, sequence = 0): Buffer {
  const header = Buffer.from([0x17, 3, 3, 0, 0]);
  header.writeUInt16BE(content.length + 16, 3);
  const nonce = expandLabel(secret, 'iv', 12);
  nonce.writeInt32BE(nonce.readInt32BE(8) ^ sequence, 8);
  const key = expandLabel(secret, 'key', 16);
  const cipher = createCipheriv('aes-128-gcm', key, nonce).setAAD(header);
  return Buffer.concat([
    header,
    cipher.update(content, 'latin1'),
    cipher.final(),
    cipher.getAuthTag(),
  ]);
}

/** Returns `count` records with the message KeyUpdate, and then one with data. */
export function updateKeys(secret: Buffer, count: number, sequence = 0): Buffer {
  if (count === 0) return sealRecord(secret, 'data\x17', sequence);
  const rest = updateKeys(expandLabel(secret, 'traffic upd', 32), count - 1);
  return Buffer.concat([sealRecord(secret, '\x18\0\0\x01\0\x16', sequence), rest]);
}

/** Makes a handshake with a local port. The caller then writes its own records to `plain`, and finally destroys it. */
export function connectForRecords(port: number): { plain: Socket; secret: Promise<Buffer> } {
  const { plain, client } = connectThroughWire(port, { ciphers: cipherSuite });
  const secret = new Promise<Buffer>((resolve) => {
    client.on('keylog', (line) => {
      const [label, , hex = ''] = String(line).trim().split(' ');
      if (label === 'CLIENT_TRAFFIC_SECRET_0') resolve(Buffer.from(hex, 'hex'));
    });
  });
  return { plain, secret };
}

/** Begins a handshake whose bytes pass through JavaScript, so that the caller can also use the TCP socket. */
export function connectThroughWire(port: number, options: ConnectionOptions) {
  const plain = connect(port, '127.0.0.1');
  const { promise: firstWrite, resolve: onWrite } = Promise.withResolvers<Buffer>();
  const wire = new Duplex({
    read() {},
    write(bytes, _, done) {
      onWrite(bytes);
      plain.write(bytes, done);
    },
  });
  const client = connectTls({ socket: wire, rejectUnauthorized: false, ...options });
  plain.on('data', (bytes) => wire.push(bytes)).on('error', () => {});
  plain.on('close', () => client.destroy());
  client.on('error', () => {});
  return { plain, client, firstWrite };
}
