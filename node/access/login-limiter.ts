/**
 * Limits how often clients can try wrong passwords. Failures are counted for each address and user. So
 * a client with a wrong password rarely stops other users behind the same address.
 *
 * The users of an address share a limited number of counters. Otherwise a client could try thousands of names, until
 * its failures for one user are forgotten.
 */
import { crc32 } from 'node:zlib';
import { accessLimits } from './limits.ts';

interface Failures {
  count: number;
  /** When `count` was last updated, monotonic milliseconds. */
  atMs: number;
  /** The first 48 bits of the digests of the last wrong passwords. */
  guesses: readonly number[];
}

export class LoginLimiter {
  /** In the order of the last failure, the oldest first. */
  readonly #failures = new Map<string, Failures>();

  /** Whether another password may be checked. */
  mayTry(address: string, user: string, nowMs: number): boolean {
    const failures = this.#failures.get(keyOf(address, user));
    return failures === undefined || countNow(failures, nowMs) <= accessLimits.failuresMax - 1;
  }

  /** A repeated password reveals nothing new, so it doesn't count. */
  addFailure(address: string, user: string, digest: Buffer, nowMs: number): void {
    const key = keyOf(address, user);
    const known = this.#failures.get(key);
    const guess = digest.readUIntBE(0, 6);
    if (known?.guesses.includes(guess)) return;
    const guesses = [...(known?.guesses ?? []), guess].slice(-accessLimits.wrongPasswordsKept);
    this.#failures.delete(key);
    const count = known === undefined ? 1 : countNow(known, nowMs) + 1;
    this.#failures.set(key, { count, atMs: nowMs, guesses });
    if (this.#failures.size <= accessLimits.countersMax) return;
    const [oldest] = this.#failures.keys();
    if (oldest !== undefined) this.#failures.delete(oldest);
  }
}

function keyOf(address: string, user: string): string {
  // The ports for Redis and gRPC write the same address in different ways.
  const host = address.replace(/^::ffff:|[[\]]/g, '');
  return `${host} ${crc32(user) % accessLimits.countersPerAddress}`;
}

function countNow({ count, atMs }: Failures, nowMs: number): number {
  return Math.max(0, count - ((nowMs - atMs) / 1000) * accessLimits.failuresPerSecond);
}
