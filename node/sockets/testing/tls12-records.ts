/** Builds records of TLS 1.2 that no ordinary client sends (RFC 5246 and RFC 5288). */
import { createCipheriv, createHmac } from 'node:crypto';
import { once } from 'node:events';
import type { Socket } from 'node:net';
import { connectThroughWire } from './tls-records.ts';

export interface Tls12Client {
  /** The caller writes its own records to this socket, and finally destroys it. */
  readonly plain: Socket;
  /** The message ClientHello of the finished handshake. */
  readonly hello: Buffer;
  /** Encrypts the next record. */
  sealNext(type: keyof typeof recordTypes, content: Buffer): Buffer;
}

const recordTypes = { handshake: 0x16, data: 0x17 } as const;
const headerBytes = 5;
/** In both hellos, the random bytes follow the type, the length and the version. */
const randomOf = (hello: Buffer): Buffer => hello.subarray(6, 38);

/** Makes a handshake with a local port, whose certificate must have an elliptic key. */
export async function connectWithTls12(port: number): Promise<Tls12Client> {
  const options = { maxVersion: 'TLSv1.2', ciphers: 'ECDHE-ECDSA-AES128-GCM-SHA256' } as const;
  const { plain, client, firstWrite } = connectThroughWire(port, options);
  const [[answer], [line]] = await Promise.all([
    once(plain, 'data'),
    once(client, 'keylog'),
    once(client, 'secureConnect'),
  ]);
  const hello = (await firstWrite).subarray(headerBytes);
  const [, , secret = ''] = String(line).trim().split(' ');
  const randoms = Buffer.concat([randomOf(answer.subarray(headerBytes)), randomOf(hello)]);
  const keys = deriveClientKeys({ secret: Buffer.from(secret, 'hex'), randoms });
  // The message Finished was the first encrypted record.
  let sequence = 1n;
  const sealNext: Tls12Client['sealNext'] = (type, content) => {
    const count = Buffer.alloc(8);
    count.writeBigUInt64BE(sequence++);
    const makeHeader = (bytes: number) => Buffer.of(recordTypes[type], 3, 3, bytes >> 8, bytes);
    const cipher = createCipheriv('aes-128-gcm', keys.key, Buffer.concat([keys.salt, count]));
    cipher.setAAD(Buffer.concat([count, makeHeader(content.length)]));
    const body = Buffer.concat([
      count,
      cipher.update(content),
      cipher.final(),
      cipher.getAuthTag(),
    ]);
    return Buffer.concat([makeHeader(body.length), body]);
  };
  return { plain, hello, sealNext };
}

/** The block of keys has two keys of 16 bytes, and then two salts of 4 bytes. Those of the client come first. */
function deriveClientKeys({ secret, randoms }: Readonly<Record<'secret' | 'randoms', Buffer>>) {
  const sign = (...parts: Buffer[]) =>
    createHmac('sha256', secret).update(Buffer.concat(parts)).digest();
  const seed = Buffer.concat([Buffer.from('key expansion'), randoms]);
  const block = Buffer.concat([sign(sign(seed), seed), sign(sign(sign(seed)), seed)]);
  return { key: block.subarray(0, 16), salt: block.subarray(32, 36) };
}
