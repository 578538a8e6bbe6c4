/** The format of a password file. Nodes read the file, and the operator reports its problems. */

import { userLimits } from './users.ts';

/**
 * Each line that is not blank is a password. `text` is the file, decoded as UTF-8.
 * If the file is not valid, returns the problem instead, as the predicate of a sentence about the password.
 */
export function parsePasswords(text: string): readonly string[] | string {
  const { passwordsMax, passwordBytesMax } = userLimits;
  const lines = text.trim().split(/\r?\n/);
  const passwords = lines.filter((line) => line.trim() !== '');
  if (passwords.length === 0) return 'is empty';
  // Decoding replaces all invalid bytes by this one character, so such a password would be easier to guess.
  if (text.includes('\uFFFD')) return 'is no text in UTF-8';
  if (passwords.length > passwordsMax) return `has more than ${passwordsMax} lines`;
  const isLong = passwords.some((one) => new TextEncoder().encode(one).length > passwordBytesMax);
  return isLong ? `has more than ${passwordBytesMax} bytes` : passwords;
}
