import type { Answer } from '../questions.ts';
import type { Services } from '../resp-context.ts';
import { askEveryThread } from './ask-threads.ts';
import { parseClientFilter } from './client-filter.ts';
import { describeConnection } from './client-list.ts';
import { type Call, container, parseInteger, type Subcommand, shownText, word } from './command.ts';
import { clientNameProblem, nameLengthProblem } from './hello.ts';
import { pauseSubcommands } from './pause-subcommands.ts';
import { trackingSubcommands } from './tracking-subcommands.ts';

const id: Subcommand = {
  name: 'ID',
  arity: 2,
  usage: '',
  help: ['Return the ID of the current connection.'],
  run: ({ connection, reply }) => reply.integer(connection.client.id),
};

const info: Subcommand = {
  name: 'INFO',
  arity: 2,
  usage: '',
  help: ['Return information about the current client connection.'],
  run: ({ connection, services, reply }) =>
    reply.verbatim(`${describeConnection(connection, services.clock.monotonicMs())}\n`),
};

const filterHelp = [
  '* ADDR <ip:port>, LADDR <ip:port>, USER <name>, MAXAGE <seconds>',
  '* ID <client-id> [<client-id> ...]',
  '* TYPE (NORMAL|PRIMARY|REPLICA|PUBSUB)',
];

const userCheck =
  ({ users }: Pick<Services, 'users'>) =>
  (wanted: string): boolean =>
    users.users.some(({ name }) => name === wanted);

const list: Subcommand = {
  name: 'LIST',
  arity: -2,
  usage: '[options ...]',
  help: [
    'Return information about client connections. Options:',
    ...filterHelp,
    '* SKIPME (YES|NO): skip the connection that calls (default: no).',
  ],
  run: async ({ arguments: given, connection, services, reply }) => {
    const selected = parseClientFilter(given.slice(2), userCheck(services));
    if ('error' in selected) {
      return reply.error(selected.error);
    }
    const { skipMe = false, ...filter } = selected;
    const notIds = skipMe ? [connection.client.id] : [];
    return services.reads.clientLists.run(
      async () => {
        if (connection.isClosed) return reply.verbatim('');
        const answers = await askEveryThread(
          { services, reply },
          { kind: 'clients', filter: { ...filter, notIds } },
        );
        if (answers !== undefined) reply.verbatim(answers.map(({ lines }) => lines).join(''));
      },
      () => connection.isClosed,
    );
  },
};

const getName: Subcommand = {
  name: 'GETNAME',
  arity: 2,
  usage: '',
  help: ['Return the name of the current connection.'],
  run: ({ connection, reply }) => {
    const { name } = connection.client;
    return name === '' ? reply.null() : reply.bulk(name);
  },
};

const setName: Subcommand = {
  name: 'SETNAME',
  arity: 3,
  usage: '<name>',
  help: ['Assign the name <name> to the current connection.'],
  run: ({ arguments: given, connection, reply }) => {
    const name = (given[2] ?? '').toString('utf8');
    const problem = clientNameProblem(name);
    if (problem !== undefined) {
      return reply.error(problem);
    }
    connection.client.name = name;
    return reply.ok();
  },
};

const setInfo: Subcommand = {
  name: 'SETINFO',
  arity: 4,
  usage: '<option> <value>',
  help: [
    'Set client meta attr. Options are:',
    '* LIB-NAME: the client lib name.',
    '* LIB-VER: the client lib version.',
  ],
  run: ({ arguments: given, connection, reply }) => {
    const option = word(given[2]);
    const value = (given[3] ?? '').toString('utf8');
    if (option !== 'LIB-NAME' && option !== 'LIB-VER') {
      return reply.error(`ERR Unrecognized option '${shownText(given[2])}'`);
    }
    if (!/^[!-~]*$/.test(value)) {
      return reply.error(
        `ERR ${option.toLowerCase()} cannot contain spaces, newlines or special characters.`,
      );
    }
    const problem = nameLengthProblem(value);
    if (problem !== undefined) {
      return reply.error(problem);
    }
    connection.client[option === 'LIB-NAME' ? 'libraryName' : 'libraryVersion'] = value;
    return reply.ok();
  },
};

const kill: Subcommand = {
  name: 'KILL',
  arity: -3,
  usage: '<option> [...]',
  help: [
    'Kill connections. Options are:',
    '* <addr> (<ip:port>): kill the connection from there',
    ...filterHelp,
    '* SKIPME (YES|NO): skip the connection that calls (default: yes).',
  ],
  run: (call) => (call.arguments.length === 3 ? killAddress(call) : killMatching(call)),
};

async function killAddress({ arguments: given, connection, services, reply }: Call): Promise<void> {
  const address = (given[2] ?? '').toString('latin1');
  if (address === connection.client.address) {
    connection.client.quits = true;
    return reply.ok();
  }
  const killed = await askEveryThread({ services, reply }, { kind: 'kill', filter: { address } });
  if (killed === undefined) return;
  return idsOf(killed).length > 0 ? reply.ok() : reply.error('ERR No such client');
}

async function killMatching({
  arguments: given,
  connection,
  services,
  reply,
}: Call): Promise<void> {
  const selected = parseClientFilter(given.slice(2), userCheck(services));
  if ('error' in selected) {
    return reply.error(selected.error);
  }
  const { skipMe = true, ...filter } = selected;
  // This connection must still get its reply, so the query skips it. If it matches too, it closes
  // after the reply.
  const own = connection.client.id;
  const others = { ...filter, notIds: [own] };
  const killed = await askEveryThread({ services, reply }, { kind: 'kill', filter: others });
  if (killed === undefined) return;
  let self = 0;
  if (!skipMe) {
    const mine = await services.ask({ kind: 'clients', filter });
    self = idsOf(mine).includes(own) ? 1 : 0;
    connection.client.quits = self === 1;
  }
  return reply.integer(idsOf(killed).length + self);
}

const replyMode: Subcommand = {
  name: 'REPLY',
  arity: 3,
  usage: '(ON|OFF|SKIP)',
  help: ['Control the replies sent to the current connection.'],
  run: ({ arguments: given, connection, reply }) => {
    const mode = word(given[2]);
    if (mode !== 'ON' && mode !== 'OFF' && mode !== 'SKIP') {
      return reply.error('ERR syntax error');
    }
    connection.client.setReplies(mode === 'ON' ? 'on' : mode === 'OFF' ? 'off' : 'skip');
    return reply.ok();
  },
};

const noEvict = onOff('NO-EVICT', 'Protect current client connection from eviction.', 'noEvict');
const noTouch = onOff(
  'NO-TOUCH',
  'Has no effect: commands of this connection still count as use of keys.',
  'noTouch',
);

function onOff(name: string, help: string, field: 'noEvict' | 'noTouch'): Subcommand {
  return {
    name,
    arity: 3,
    usage: '(ON|OFF)',
    help: [help],
    run: ({ arguments: given, connection, reply }) => {
      const mode = word(given[2]);
      if (mode !== 'ON' && mode !== 'OFF') {
        return reply.error('ERR syntax error');
      }
      connection.client[field] = mode === 'ON';
      return reply.ok();
    },
  };
}

/**
 * Valkey ignores unknown capabilities. Its only one, `redirect`, concerns replicas outside of a
 * cluster, and r_db has none.
 */
const capabilities: Subcommand = {
  name: 'CAPA',
  arity: -3,
  usage: '<capability> [<capability> ...]',
  help: ['Announce capabilities of the client. They have no effect in r_db.'],
  run: ({ reply }) => reply.ok(),
};

const unblock: Subcommand = {
  name: 'UNBLOCK',
  arity: -3,
  usage: '<clientid> [TIMEOUT|ERROR]',
  help: ['Unblock the specified blocked client.'],
  run: async ({ arguments: given, services, reply }) => {
    const reason = word(given[3]);
    if (given.length > 4 || (given.length === 4 && reason !== 'TIMEOUT' && reason !== 'ERROR')) {
      return reply.error('ERR CLIENT UNBLOCK reason should be TIMEOUT or ERROR');
    }
    const wanted = parseInteger(given[2]);
    if (wanted === undefined) {
      return reply.error('ERR value is not an integer or out of range');
    }
    const error = reason === 'ERROR' ? 'UNBLOCKED client unblocked via CLIENT UNBLOCK' : undefined;
    const ended = await askEveryThread(
      { services, reply },
      { kind: 'unblock', filter: { ids: [wanted] }, error },
    );
    if (ended === undefined) return;
    return reply.integer(idsOf(ended).length);
  },
};

function idsOf(answers: readonly Answer[]): readonly number[] {
  return answers.flatMap(({ ids }) => ids);
}

export const client = container('CLIENT', [
  id,
  info,
  list,
  getName,
  setName,
  setInfo,
  capabilities,
  kill,
  replyMode,
  noEvict,
  noTouch,
  ...trackingSubcommands,
  ...pauseSubcommands,
  unblock,
]);
