/**
 * Reads the users and their passwords. Keeps the last valid passwords of a user whose file is missing
 * or invalid, so a deleted Secret doesn't stop the clients of a running node.
 */
import { randomBytes } from 'node:crypto';
import { parsePasswords } from '@r-db/proto/passwords.ts';
import { defaultUser, parseUsers, type UserRights } from '@r-db/proto/users.ts';
import type { Settings } from '../config/schema.ts';
import { digestPassword } from './passwords.ts';
import type { KnownUser, UserTable } from './user-directory.ts';

/** The settings that define who can log in. */
export type AccessSettings = Pick<Settings, 'users' | 'password' | 'passwordsDirectory'>;

export interface ReadUsers {
  readonly table: UserTable;
  /** One sentence for each user whose password can't be used since now, for the log. */
  readonly problems: readonly string[];
}

export class UserReader {
  readonly #key = randomBytes(32);
  #digests: ReadonlyMap<string, readonly Uint8Array[]> = new Map();
  #problems: readonly string[] = [];

  /** `files`: the content of the password directory, by the name of the user. */
  read(settings: AccessSettings, files: ReadonlyMap<string, string>): ReadUsers {
    const { password, passwordsDirectory } = settings;
    const problems: string[] = [];
    const isRequired = password !== undefined || passwordsDirectory !== undefined;
    const users = rightsIn(settings).map((rights): KnownUser => {
      if (!isRequired) return { ...rights, digests: [] };
      const isGiven = rights.name === defaultUser && password !== undefined;
      const text = isGiven ? password : files.get(rights.name);
      const passwords = text === undefined ? 'is missing' : parsePasswords(text);
      if (typeof passwords !== 'string') {
        const digests = passwords.map((one) => digestPassword(this.#key, Buffer.from(one)));
        return { ...rights, digests };
      }
      const digests = this.#digests.get(rights.name) ?? [];
      const result = digests.length > 0 ? 'its last password stays valid' : 'it can not log in';
      problems.push(`the password of user ${rights.name} ${passwords}: ${result}`);
      return { ...rights, digests };
    });
    this.#digests = new Map(users.map(({ name, digests }) => [name, digests]));
    const known = this.#problems;
    this.#problems = problems;
    return {
      table: { isRequired, key: this.#key, users },
      problems: problems.filter((problem) => !known.includes(problem)),
    };
  }
}

function rightsIn({ users, password }: AccessSettings): readonly UserRights[] {
  const parsed = parseUsers(users);
  // The setting was checked when it was read.
  if (typeof parsed === 'string') throw new Error(`RDB_USERS: expected ${parsed}`);
  if (password === undefined || parsed.some(({ name }) => name === defaultUser)) return parsed;
  return [{ name: defaultUser, access: 'Admin', keys: ['*'] }, ...parsed];
}
