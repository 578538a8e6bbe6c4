import { container, type Subcommand } from './command.ts';
import { runsInEngine } from './engine-subcommand.ts';

const subcommand = (name: string, help: readonly string[]): Subcommand => ({
  name,
  arity: 3,
  usage: '<key>',
  help,
  run: runsInEngine,
});

export const object = container('OBJECT', [
  subcommand('ENCODING', ['Return how Redis would store the value: int, embstr or raw.']),
  subcommand('FREQ', ['Refused: access frequencies are not tracked.']),
  subcommand('IDLETIME', ['Return the seconds since the last access to the key, in steps of 8.']),
  subcommand('VERSION', ['Return the version of the key, which rises with each change.']),
  subcommand('WATCHED', ['Return the number that WATCH remembers, also for an absent key.']),
  subcommand('REFCOUNT', ['Return 1, because values are not shared.']),
]);
