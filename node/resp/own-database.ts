/** Keeps a user with `database` there. The guard of commands and ACL DRYRUN call this. */
import type { User } from '../access/user.ts';
import type { CommandRow } from '../engine/command-table/command-row.ts';
import { parseInteger, word } from './commands/command.ts';

export interface DatabaseUse {
  readonly row: CommandRow;
  /** The name and the arguments. They are only needed if `namesDatabase`. */
  readonly words: readonly Buffer[];
  /** The database of the connection. It is another one if the rights have changed since the login. */
  readonly selected: number | undefined;
}

export const namesDatabase = ({ name }: CommandRow): boolean =>
  name === 'SELECT' || name === 'COPY';

/** Returns the reason if a command would use a database that the user must not use. */
export function findOtherDatabase(user: User, use: DatabaseUse): string | undefined {
  return databasesOf(use).every((database) => user.mayUseDatabase(database))
    ? undefined
    : `this user may only use database ${user.database}`;
}

function databasesOf({ row, words, selected }: DatabaseUse): (number | undefined)[] {
  // A client must leave its transaction before it can select its new database.
  if (row.name === 'DISCARD') return [];
  if (row.name === 'SELECT') return [parseInteger(words[1])];
  if (row.name !== 'COPY') return [selected];
  const targets = words.filter((_, index) => index > 3 && word(words[index - 1]) === 'DB');
  return [selected, ...targets.map(parseInteger)];
}
