/** Checks the keys of the commands that the scripts of a user with limited keys call, as Redis does. */
import { KeyPatterns } from '../access/key-patterns.ts';
import { accessLimits } from '../access/limits.ts';
import type { CommandRow } from '../engine/command-table/command-row.ts';
import { commandNumber, commands } from '../engine/redis-commands.ts';
import { borrowScratch } from '../scripts/lua/scratch-buffer.ts';
import type { ScriptPermission } from '../scripts/script-runner.ts';
import { fits, word } from './commands/command.ts';
import { keysOf } from './commands/command-keys.ts';

const known = new Map<string, ScriptPermission>();

/** `keys`: the patterns of a user. Undefined: it can access all keys. */
export function scriptPermission(
  keys: readonly string[] | undefined,
): ScriptPermission | undefined {
  if (keys === undefined) return undefined;
  const name = JSON.stringify(keys);
  const found = known.get(name);
  if (found !== undefined) return found;
  const patterns = new KeyPatterns(keys);
  const permission: ScriptPermission = (words) => findProblem(patterns, words);
  if (known.size >= accessLimits.scriptPermissionsKept) known.clear();
  known.set(name, permission);
  return permission;
}

/** The result is valid until the next `borrowScratch`. */
function encodeWords(words: readonly string[]): Buffer[] {
  const buffer = borrowScratch(words.reduce((sum, { length }) => sum + length, 0));
  let end = 0;
  return words.map((text) => {
    const start = end;
    end += buffer.write(text, start, 'latin1');
    return buffer.subarray(start, end);
  });
}

function findProblem(patterns: KeyPatterns, words: readonly string[]): string | undefined {
  const full = encodeWords(words);
  const row = commands[commandNumber(word(full[0]))];
  if (row === undefined) return 'ERR Unknown Redis command called from script';
  // The engine reports the error.
  if (!fits(row.arity, full.length)) return undefined;
  const problem = findSortProblem(row, full);
  if (problem !== undefined) return problem;
  return keysOf(row, full).every(({ key }) => patterns.matches(key))
    ? undefined
    : "ERR The user executing the script can't access at least one of the keys mentioned in the command arguments";
}

/** SORT reads the keys that BY and GET form from the elements, so only users of all keys can use them. */
export function findSortProblem(row: CommandRow, full: readonly Buffer[]): string | undefined {
  if (!row.name.startsWith('SORT')) return undefined;
  const option = full
    .slice(2)
    .map(word)
    .find((one) => one === 'BY' || one === 'GET');
  return option === undefined
    ? undefined
    : `ERR ${option} option of SORT denied due to insufficient ACL permissions`;
}
