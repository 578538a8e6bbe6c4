/**
 * The users of a cluster, as the operator passes them to the nodes (`RDB_USERS`). It contains no
 * passwords.
 */

import { databases } from './limits.ts';

export const accessLevels = ['ReadOnly', 'ReadWrite', 'Admin'] as const;
export type AccessLevel = (typeof accessLevels)[number];

export interface UserRights {
  readonly name: string;
  readonly access: AccessLevel;
  /** Patterns of the keys that the user can access. `*` is every key. */
  readonly keys: readonly string[];
  /** The only database of the user. A login selects it. */
  readonly database?: number;
}

/** The user of clients that send a password without a name. */
export const defaultUser = 'default';

export const userLimits = {
  /** Each user has a password file, and each login compares the passwords of one user. */
  usersMax: 64,
  /** Every key of a command is compared with every pattern. */
  patternsMax: 16,
  patternBytesMax: 256,
  /** Length of a password. Longer: each attempt costs more time. */
  passwordBytesMax: 512,
  /** Valid passwords of a user at the same time: the new one, the old one, and a spare one. */
  passwordsMax: 3,
} as const;

/** A name is also the name of a file, and a word in `ACL LIST`. */
export const userNamePattern = /^[A-Za-z0-9_][A-Za-z0-9_.-]{0,62}$/;

/**
 * A visible text without spaces. It has at most one star, because the time of a match with several
 * grows with the length of the key.
 */
export const keyPatternPattern = /^[!-)+-~]*\*?[!-)+-~]*$/;

/**
 * Parses `RDB_USERS`, a list of users in JSON. Returns a text about the first problem, in the form
 * "expected …".
 */
export function parseUsers(text: string): readonly UserRights[] | string {
  const example = '[{"name":"app","access":"ReadWrite","keys":["app:*"]}]';
  let given: unknown;
  try {
    given = JSON.parse(text === '' ? '[]' : text);
  } catch {
    return `JSON such as ${example}`;
  }
  if (!Array.isArray(given)) return `a list such as ${example}`;
  if (given.length > userLimits.usersMax) return `at most ${userLimits.usersMax} users`;
  const users: UserRights[] = [];
  for (const one of given as readonly unknown[]) {
    const user = parseUser(one);
    if (typeof user === 'string') return user;
    if (users.some(({ name }) => name === user.name)) return `user ${user.name} only once`;
    users.push(user);
  }
  return users;
}

function parseUser(given: unknown): UserRights | string {
  const user = (given ?? {}) as Readonly<Record<string, unknown>>;
  const { name, access, keys = ['*'], database, ...others } = user;
  if (typeof name !== 'string' || !userNamePattern.test(name)) {
    return 'names of users with 1 to 63 letters, digits, "_", "." and "-"';
  }
  const [unknown] = Object.keys(others);
  if (unknown !== undefined) {
    return `fields of user ${name}: name, access, keys, database, not ${JSON.stringify(unknown)}`;
  }
  const level = accessLevels.find((one) => one === access);
  if (level === undefined) return `access of user ${name}: ${accessLevels.join(', ')}`;
  if (!Array.isArray(keys) || keys.length > userLimits.patternsMax || !keys.every(isKeyPattern)) {
    return `keys of user ${name}: up to ${userLimits.patternsMax} patterns of ASCII characters, without spaces and with at most one *`;
  }
  if (database === undefined) return { name, access: level, keys };
  return isDatabase(database)
    ? { name, access: level, keys, database }
    : `database of user ${name}: 0 to ${databases - 1}`;
}

function isDatabase(given: unknown): given is number {
  return Number.isInteger(given) && (given as number) >= 0 && (given as number) < databases;
}

function isKeyPattern(pattern: unknown): pattern is string {
  return (
    typeof pattern === 'string' &&
    pattern.length > 0 &&
    pattern.length <= userLimits.patternBytesMax &&
    keyPatternPattern.test(pattern)
  );
}
