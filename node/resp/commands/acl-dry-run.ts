/** ACL DRYRUN: whether a user may run a command. */
import type { User } from '../../access/user.ts';
import type { CommandRow } from '../../engine/command-table/command-row.ts';
import { commandNumber, commands } from '../../engine/redis-commands.ts';
import { findOtherDatabase } from '../own-database.ts';
import { findSortProblem } from '../script-permission.ts';
import { fits, type Subcommand, shownText, word } from './command.ts';
import { keysOf } from './command-keys.ts';

export const dryRun: Subcommand = {
  name: 'DRYRUN',
  arity: -4,
  usage: '<username> <command> [<arg> ...]',
  help: ['Returns whether the user can execute the given command without executing the command.'],
  run: ({ arguments: given, services, reply }) => {
    const name = shownText(given[2]);
    const user = services.users.users.find((one) => one.name === name);
    if (user === undefined) return reply.error(`ERR User '${name}' not found`);
    const full = given.slice(3);
    const row = commands[commandNumber(word(full[0]))];
    if (row === undefined) return reply.error(`ERR Command '${shownText(full[0])}' not found`);
    if (!fits(row.arity, full.length)) {
      const shown = row.name.toLowerCase();
      return reply.error(`ERR wrong number of arguments for '${shown}' command`);
    }
    const problem = findDenial(user, row, full);
    return problem === undefined ? reply.ok() : reply.bulk(problem);
  },
};

function findDenial(user: User, row: CommandRow, full: readonly Buffer[]): string | undefined {
  if (row.flags.includes('no_auth')) return undefined;
  const subcommand = row.adminSubcommands.length === 0 ? '' : word(full[1]);
  if (!user.mayRun(row, subcommand)) {
    const name = subcommand === '' ? row.name : `${row.name}|${subcommand}`;
    return `This user has no permissions to run the '${name.toLowerCase()}' command`;
  }
  const other = findOtherDatabase(user, { row, words: full, selected: user.database });
  if (other !== undefined || user.hasAllKeys) return other;
  const denied = keysOf(row, full).find(({ key }) => !user.mayAccess(key));
  return denied === undefined
    ? findSortProblem(row, full)
    : `This user has no permissions to access the '${shownText(denied.key)}' key`;
}
