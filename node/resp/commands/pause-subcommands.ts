/** CLIENT PAUSE and CLIENT UNPAUSE, for the clients of one node on both ports. */
import { askEveryThread } from './ask-threads.ts';
import { parseInteger, type Subcommand, word } from './command.ts';

const pause: Subcommand = {
  name: 'PAUSE',
  arity: -3,
  usage: '<timeout> [WRITE|ALL]',
  help: ['Suspend all, or just write, clients for <timeout> milliseconds.'],
  run: async ({ arguments: given, reply, services }) => {
    const mode = given.length === 3 ? 'ALL' : word(given[3]);
    if (given.length > 4 || (mode !== 'ALL' && mode !== 'WRITE')) {
      return reply.error('ERR CLIENT PAUSE mode must be WRITE or ALL');
    }
    const durationMs = parseInteger(given[2]);
    if (durationMs === undefined) {
      return reply.error('ERR timeout is not an integer or out of range');
    }
    if (durationMs < 0) return reply.error('ERR timeout is negative');
    const question = { kind: 'pause', filter: {}, durationMs, isForAll: mode === 'ALL' } as const;
    if (await askEveryThread({ services, reply }, question)) reply.ok();
  },
};

const unpause: Subcommand = {
  name: 'UNPAUSE',
  arity: 2,
  usage: '',
  help: ['Stop the current client pause, resuming traffic.'],
  run: async ({ reply, services }) => {
    if (await askEveryThread({ services, reply }, { kind: 'unpause' })) reply.ok();
  },
};

export const pauseSubcommands: readonly Subcommand[] = [pause, unpause];
