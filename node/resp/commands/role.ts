import type { ServerCommand } from './command.ts';
import { replicationOffset } from './info-statistics.ts';
import { listMasterNames } from './sentinel.ts';

/**
 * ROLE. Clients of Sentinel use it to check that they have reached a master. Every node is one, because followers aren't
 * shown to clients. Without a login, a node is only a Sentinel, and redis-rs checks that, too.
 */
export const role: ServerCommand = {
  name: 'ROLE',
  arity: 1,
  run: ({ connection, services, reply }) => {
    if (!connection.client.user.isLoggedIn) {
      const names = listMasterNames(services.identity.cluster);
      reply.array(2);
      reply.bulk('sentinel');
      reply.array(names.length);
      for (const name of names) reply.bulk(name);
      return;
    }
    reply.array(3);
    reply.bulk('master');
    reply.integer(replicationOffset(services));
    reply.array(0);
  },
};
