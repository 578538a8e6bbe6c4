/**
 * Rejects options that don't exist. Callers in JavaScript have no compiler, and often use the names of
 * Redis clients. If `{ NX: true }` had no effect, the write would replace a value.
 */
import { wrongType } from './client-values.ts';
import { timeoutMsMax } from './limits.ts';
import { RdbError } from './rdb-error.ts';

const call = ['timeoutMs', 'signal'];
const expiry = ['expireAfterMs', 'expireAtMs'];

const optionNames = {
  connect: ['addresses', 'user', 'password', 'tls', 'connectTimeoutMs', ...call],
  tls: ['ca', 'certificate', 'key', 'alternativeName'],
  call,
  read: ['consistency', ...call],
  set: [...expiry, 'keepExpiry', 'condition', 'ifVersion', ...call],
  delete: ['ifVersion', ...call],
  touch: [...expiry, 'removeExpiry', ...call],
  scan: ['match', 'withValues', 'pageSize', 'after', ...call],
};

/** Throws RdbError INVALID, with the names of the options that exist. */
export function checkOptions(kind: keyof typeof optionNames, options: object): void {
  if (typeof options !== 'object' || options === null) {
    throw wrongType('options must be an object', options);
  }
  const names = optionNames[kind];
  for (const name in options) {
    if (names.includes(name)) continue;
    throw new RdbError('INVALID', `there is no option ${name}; use ${names.join(', ')}`);
  }
}

/** Returns the time. Throws RdbError INVALID if no timer supports it. */
export function checkTimeout(ms: number): number {
  if (typeof ms !== 'number') throw wrongType('a timeout must be a number', ms);
  if (ms >= 1 && ms <= timeoutMsMax) return ms;
  throw new RdbError(
    'INVALID',
    `a timeout must be 1 to ${timeoutMsMax} milliseconds, and is ${ms}`,
  );
}
