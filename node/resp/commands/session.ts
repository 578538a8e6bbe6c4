/** Short commands that concern the connection as a whole. */
import { parseInteger, type ServerCommand } from './command.ts';
import { findDatabaseProblem } from './other-databases.ts';

export const reset: ServerCommand = {
  name: 'RESET',
  arity: 1,
  run: ({ connection, services, reply }) => {
    const { client, subscriber } = connection;
    const finish = (): void => {
      client.reset();
      if (!client.isSentinel) client.user = services.users.guest;
      connection.settings.setReadOnly(false);
      connection.settings.setDatabase(0);
      connection.settings.setProtocol(2);
      reply.simple('RESET');
    };
    if (subscriber !== undefined) services.tracking.stop(subscriber);
    if (subscriber === undefined || client.subscriptions === undefined) return finish();
    return services.pubsub.removeClient(subscriber).then(() => {
      client.updateGuard();
      finish();
    });
  },
};

export const quit: ServerCommand = {
  name: 'QUIT',
  arity: -1,
  run: ({ connection, reply }) => {
    connection.client.quits = true;
    reply.ok();
  },
};

/** SELECT chooses one of the databases, which docs/redis.md describes. */
export const select: ServerCommand = {
  name: 'SELECT',
  arity: 2,
  run: ({ arguments: given, connection, reply }) => {
    const database = parseInteger(given[1]);
    const problem = findDatabaseProblem(database);
    if (problem !== undefined) return reply.error(problem);
    connection.settings.setDatabase(Number(database));
    reply.ok();
  },
};

export const readOnly: ServerCommand = {
  name: 'READONLY',
  arity: 1,
  run: ({ connection, services, reply }) => {
    connection.settings.setReadOnly(true);
    services.tracking.followCopies(connection.client);
    reply.ok();
  },
};

export const readWrite: ServerCommand = {
  name: 'READWRITE',
  arity: 1,
  run: ({ connection, reply }) => {
    connection.settings.setReadOnly(false);
    reply.ok();
  },
};

/**
 * ASKING has no effect. A shard moves as a whole, by a hand-over, so no slot is ever divided
 * between two nodes.
 */
export const asking: ServerCommand = {
  name: 'ASKING',
  arity: 1,
  run: ({ reply }) => reply.ok(),
};

export const time: ServerCommand = {
  name: 'TIME',
  arity: 1,
  run: ({ services, reply }) => {
    const now = services.nowMicroseconds();
    reply.bulks([String(Math.floor(now / 1e6)), String(now % 1e6)]);
  },
};
