import { type CipherGCMTypes, createDecipheriv, createHmac } from 'node:crypto';
import { ensure } from './ensure.ts';

/** The cipher suites of TLS 1.3 that Node.js enables. */
const suites = new Map([
  ['TLS_AES_128_GCM_SHA256', { cipher: 'aes-128-gcm', keyBytes: 16 }],
  ['TLS_AES_256_GCM_SHA384', { cipher: 'aes-256-gcm', keyBytes: 32 }],
  ['TLS_CHACHA20_POLY1305_SHA256', { cipher: 'chacha20-poly1305', keyBytes: 32 }],
]);
const tagBytes = 16;

/** Decrypts the records of one traffic secret of TLS 1.3, in their order (RFC 8446, sections 5.2 and 7.3). */
export class RecordKeys {
  readonly #suite: string;
  readonly #secret: Buffer;
  #sequence = 0;

  constructor(suite: string, secret: Buffer) {
    this.#suite = suite;
    this.#secret = secret;
  }

  /** Returns the content, which ends with its type. Throws if the record is invalid or the suite is unknown. */
  openRecord(record: Buffer): Buffer {
    const suite = suites.get(this.#suite);
    ensure(suite !== undefined && record.length > 5 + tagBytes);
    const key = expandLabel(this.#secret, 'key', suite.keyBytes);
    const nonce = expandLabel(this.#secret, 'iv', 12);
    nonce.writeInt32BE(nonce.readInt32BE(8) ^ this.#sequence++, 8);
    const decipher = createDecipheriv(suite.cipher as CipherGCMTypes, key, nonce);
    decipher.setAAD(record.subarray(0, 5)).setAuthTag(record.subarray(-tagBytes));
    const padded = decipher.update(record.subarray(5, -tagBytes));
    decipher.final();
    return padded.subarray(0, padded.findLastIndex((byte) => byte !== 0) + 1);
  }
}

/** A secret is as long as the hash of its suite. */
export function expandLabel(secret: Buffer, label: string, bytes: number): Buffer {
  const name = Buffer.from(`tls13 ${label}`);
  const info = Buffer.from([0, bytes, name.length, ...name, 0, 1]);
  return createHmac(`sha${8 * secret.length}`, secret)
    .update(info)
    .digest()
    .subarray(0, bytes);
}
