/** Users with different rights, and the errors that they get. */
import { UserReader } from '../../access/read-users.ts';
import type { UserTable } from '../../access/user-directory.ts';

export const rights = [
  { name: 'default', access: 'Admin' },
  { name: 'app', access: 'ReadWrite', keys: ['{app}*', 'shared'] },
  { name: 'reader', access: 'ReadOnly' },
  { name: 'writer', access: 'ReadWrite' },
];
export const usersOf = (given: readonly { readonly name: string }[]): UserTable =>
  new UserReader().read(
    { users: JSON.stringify(given), password: undefined, passwordsDirectory: '/x' },
    new Map(given.map(({ name }) => [name, `${name}-secret`])),
  ).table;
export const users = usersOf(rights);

export const noAuth = '-NOAUTH Authentication required.\r\n';
export const noKey =
  '-NOPERM this user has no permissions to access one of the keys used as arguments\r\n';
export const noCommand = (name: string) =>
  `-NOPERM this user has no permissions to run the '${name}' command\r\n`;
