/**
 * Digests of passwords. The key is random and never leaves the process, so nobody can guess a password
 * from a digest alone. docs/adr/0015 explains why there is no slow hash.
 */
import { createHmac, type KeyObject, timingSafeEqual } from 'node:crypto';

/** Each gRPC call needs a digest. It takes 6 µs with a KeyObject, and 38 µs with the bytes of the key. */
export function digestPassword(key: KeyObject | Uint8Array, password: Uint8Array): Buffer {
  return createHmac('sha256', key).update(password).digest();
}

/** Takes the same time for each digest, whether it is equal or not. */
export function includesDigest(digests: readonly Uint8Array[], digest: Uint8Array): boolean {
  let isIncluded = false;
  for (const one of digests) {
    if (timingSafeEqual(one, digest)) isIncluded = true;
  }
  return isIncluded;
}
