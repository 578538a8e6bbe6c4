/** Builds records of TLS 1.3 that no ordinary client sends (RFC 8446). */
import { createCipheriv, createHmac } from 'node:crypto';

/** The connection must use this cipher suite. */
export const cipherSuite = 'TLS_AES_128_GCM_SHA256';

/** Encrypts the first record for a traffic secret. `content` ends with its type. */
export function sealFirstRecord(secret: Buffer, content: string): Buffer {
  const header = Buffer.from([0x17, 3, 3, 0, content.length + 16]);
  const key = expandLabel(secret, 'key', 16);
  const cipher = createCipheriv('aes-128-gcm', key, expandLabel(secret, 'iv', 12)).setAAD(header);
  return Buffer.concat([
    header,
    cipher.update(content, 'latin1'),
    cipher.final(),
    cipher.getAuthTag(),
  ]);
}

export function expandLabel(secret: Buffer, label: string, bytes: number): Buffer {
  const name = Buffer.from(`tls13 ${label}`);
  const info = Buffer.from([0, bytes, name.length, ...name, 0, 1]);
  return createHmac('sha256', secret).update(info).digest().subarray(0, bytes);
}
