/** Builds records of TLS 1.3 that no ordinary client sends (RFC 8446). */
import { createCipheriv } from 'node:crypto';
import { expandLabel } from '@r-db/tls/record-keys.ts';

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
