/** Keys and values in the API of the client. */
import { isUint8Array } from 'node:util/types';
import { RdbError } from './rdb-error.ts';

/** Bytes of a key or value. A string is encoded as UTF-8. */
export type Bytes = string | Uint8Array;

const encoder = new TextEncoder();
const decoder = new TextDecoder('utf-8', { ignoreBOM: true });

/** The value of a key, with its version and expiry. */
export class Value {
  readonly bytes: Uint8Array;
  /**
   * Changes with each write of the key. It is opaque: use it for `ifVersion`, or compare it for
   * equality.
   */
  readonly version: string;
  /** When the key expires, in milliseconds since the Unix epoch; undefined if it never expires. */
  readonly expireAtMs: number | undefined;

  constructor(bytes: Uint8Array, version: string, expireAtMs: number | undefined) {
    this.bytes = bytes;
    this.version = version;
    this.expireAtMs = expireAtMs;
  }

  /** The bytes decoded as UTF-8. Invalid bytes become U+FFFD. */
  get text(): string {
    return decoder.decode(this.bytes);
  }

  toString(): string {
    return this.text;
  }
}

export function toBytes(bytes: Bytes): Uint8Array {
  if (typeof bytes === 'string') return encoder.encode(bytes);
  if (isUint8Array(bytes)) return bytes;
  throw wrongType('a key, value or pattern must be a string or a Uint8Array', bytes);
}

/** The error for callers in JavaScript, whose types nobody has checked. It omits the value, which can be a secret. */
export function wrongType(rule: string, given: unknown): RdbError {
  const type = Object.prototype.toString.call(given).slice('[object '.length, -1);
  return new RdbError('INVALID', `${rule}, and has the type ${type}`);
}

export function versionToText(version: Uint8Array): string {
  return Buffer.from(version.buffer, version.byteOffset, version.byteLength).toString('base64url');
}

export function versionToBytes(version: string): Uint8Array {
  if (typeof version !== 'string') throw wrongType('a version must be a string', version);
  return Buffer.from(version, 'base64url');
}

/**
 * Bytes of a decoded message share its buffer. This copies a small part, because it would keep the
 * whole message in memory.
 */
export function copyIfSmall(bytes: Uint8Array): Uint8Array {
  return bytes.length * 2 < bytes.buffer.byteLength ? Uint8Array.from(bytes) : bytes;
}
