/**
 * Values that identify their write. Each begins with its number and repeats it to the end. So a
 * read can check that the value is complete, and find the write that it comes from.
 */

const digits = 9;
const stampBytes = digits + 1;
const damagesShown = 4;
const damageShownBytes = 60;

/** The number and the length of a value, or that there is none. The ledger compares these. */
export type Identity = string;

export const absent: Identity = 'absent';

/** `bytes` is at least 10. */
export function makeValue(number: number, bytes: number): string {
  const stamp = `${String(number).padStart(digits, '0')}.`;
  return stamp.repeat(Math.ceil(bytes / stampBytes)).slice(0, bytes);
}

/** Returns the identity of a value, or `undefined` if it can't come from one of our writes. */
export function identify(value: string | undefined): Identity | undefined {
  if (value === undefined) return absent;
  const number = Number(value.slice(0, digits));
  if (!Number.isInteger(number) || value !== makeValue(number, value.length)) return undefined;
  return identityOf(number, value.length);
}

/**
 * Describes the wrong parts of a damaged value: where they begin, their length, and their first
 * bytes.
 */
export function describeDamage(value: string): string {
  const number = Number(value.slice(0, digits));
  const whole = makeValue(Number.isInteger(number) ? number : 0, value.length);
  const parts: string[] = [];
  for (let at = 0; at < value.length && parts.length < damagesShown;) {
    if (value[at] === whole[at]) {
      at++;
      continue;
    }
    const begin = at;
    let same = 0;
    // A wrong part can contain some correct bytes by chance.
    while (at < value.length && same <= stampBytes) {
      same = value[at] === whole[at] ? same + 1 : 0;
      at++;
    }
    const text = JSON.stringify(value.slice(begin, begin + damageShownBytes));
    parts.push(`${at - same - begin} at ${begin}: ${text}`);
  }
  return `value ${number} of ${value.length} bytes, wrong bytes: ${parts.join('; ')}`;
}

export function identityOf(number: number, bytes: number): Identity {
  return `${number}:${bytes}`;
}
