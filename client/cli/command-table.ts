/** All commands of `rdb`, and the help texts. */
import { commonOptions, type Options } from './arguments.ts';
import type { Command } from './cli-command.ts';
import * as cluster from './cluster-commands.ts';
import { exitCodes, exitMeanings } from './exit-codes.ts';
import { importData } from './import-command.ts';
import * as keys from './key-commands.ts';
import { move } from './move-command.ts';
import { status } from './status-command.ts';
import { whatIf } from './what-if-command.ts';

export const commandTable: Readonly<Record<string, Command>> = {
  get: keys.get,
  set: keys.set,
  del: keys.del,
  incr: keys.incr,
  scan: keys.scan,
  import: importData,
  status,
  shards: cluster.shards,
  slots: cluster.slots,
  lead: cluster.lead,
  move,
  'what-if': whatIf,
  backup: {
    usage: 'create|list|restore STORE',
    summary: 'make and restore backups of all data (rdb backup --help lists its options)',
    options: {},
    takes: { min: 0, max: Number.POSITIVE_INFINITY },
    program: '@r-db/backup/main.ts',
  },
  dev: {
    usage: '[--nodes N] [--port PORT]',
    summary: 'start a cluster on this machine, until Ctrl-C (rdb dev --help lists its options)',
    options: {},
    takes: { min: 0, max: Number.POSITIVE_INFINITY },
    program: '@r-db/node/dev/main.ts',
  },
};

/** Options of all commands. A name takes a value in every command or in none. */
export const allOptions: Options = Object.fromEntries(
  [commonOptions, ...Object.values(commandTable).map(({ options }) => options)].flatMap((options) =>
    Object.entries(options),
  ),
);

export function help(program: string): string {
  const commands = Object.entries(commandTable).map(([name, { usage, summary }]) => [
    `${name} ${usage}`.trim(),
    summary,
  ]);
  const codes = Object.entries(exitCodes).map(([name, code]) => [
    String(code),
    exitMeanings[name as keyof typeof exitCodes],
  ]);
  return [
    `Usage: ${program} COMMAND [ARGUMENTS]`,
    `       ${program} --version`,
    '',
    'Commands:',
    ...columns(commands),
    '',
    'Options of all commands, before or after the name of the command:',
    ...optionLines(commonOptions),
    '',
    'Exit codes:',
    ...columns(codes),
    '',
    `"${program} COMMAND --help" lists the options of one command. Write -- before a value that begins with -.`,
  ].join('\n');
}

export function commandHelp(
  program: string,
  name: string,
  { usage, summary, options }: Command,
): string {
  const lines = [
    `Usage: ${program} ${name} ${usage}`.trimEnd(),
    '',
    capitalised(summary),
    '',
    'Options:',
  ];
  return [...lines, ...optionLines({ ...options, ...commonOptions })].join('\n');
}

function optionLines(options: Options): string[] {
  return columns(
    Object.entries(options).map(([name, { value, help: text }]) => [
      value === undefined ? `--${name}` : `--${name} ${value}`,
      text,
    ]),
  );
}

function columns(rows: readonly (readonly string[])[]): string[] {
  const width = Math.max(...rows.map(([first = '']) => first.length));
  return rows.map(([first = '', second = '']) => `  ${first.padEnd(width)}  ${second}`);
}

function capitalised(text: string): string {
  return `${text.charAt(0).toUpperCase()}${text.slice(1)}.`;
}
