import { serverLimits } from '../../runtime/limits.ts';
import { logIn } from './auth.ts';
import { parseInteger, type ServerCommand, shownText, word } from './command.ts';
import { compatibleVersion } from './info.ts';

const nothing = Buffer.alloc(0);

/**
 * HELLO [protover [AUTH username password] [SETNAME clientname]]. Unlike Redis, it doesn't require a
 * login. Clients of Redis Sentinel begin with it, and most have no password for Sentinel.
 */
export const hello: ServerCommand = {
  name: 'HELLO',
  arity: -1,
  run: (call) => {
    const { arguments: given, connection, reply } = call;
    let protocol = connection.client.protocol;
    let name: string | undefined;
    let login: readonly [name: Buffer, password: Buffer] | undefined;
    if (given.length > 1) {
      const wanted = parseInteger(given[1]);
      if (wanted === undefined) {
        return reply.error('ERR Protocol version is not an integer or out of range');
      }
      if (wanted !== 2 && wanted !== 3) {
        return reply.error('NOPROTO unsupported protocol version');
      }
      protocol = wanted;
    }
    for (let index = 2; index < given.length; index++) {
      const option = word(given[index]);
      const left = given.length - index - 1;
      if (option === 'AUTH' && left >= 2) {
        login = [given[index + 1] ?? nothing, given[index + 2] ?? nothing];
        index += 2;
      } else if (option === 'SETNAME' && left >= 1) {
        name = (given[++index] ?? '').toString('utf8');
        const problem = clientNameProblem(name);
        if (problem !== undefined) {
          return reply.error(problem);
        }
      } else {
        const shown = shownText(given[index]);
        return reply.error(`ERR Syntax error in HELLO option '${shown}'`);
      }
    }
    const problem = login === undefined ? undefined : logIn(call, ...login);
    if (problem !== undefined) return reply.error(problem);
    connection.settings.setProtocol(protocol);
    if (name !== undefined) {
      connection.client.name = name;
    }
    // The reply uses the protocol that this command selects.
    const answer = reply.as(protocol);
    const { isSentinel } = connection.client;
    answer.map(isSentinel ? 6 : 7);
    answer.bulk('server');
    // Some libraries enable features by these two, such as client-side caching of redis-py.
    answer.bulk('redis');
    answer.bulk('version');
    answer.bulk(compatibleVersion);
    answer.bulk('proto');
    answer.integer(protocol);
    answer.bulk('id');
    answer.integer(connection.client.id);
    answer.bulk('mode');
    answer.bulk(isSentinel ? 'sentinel' : 'cluster');
    if (!isSentinel) {
      answer.bulk('role');
      answer.bulk('master');
    }
    answer.bulk('modules');
    answer.array(0);
    return undefined;
  },
};

/**
 * Returns Redis' error for a name that would break the lines of CLIENT LIST. The length is bounded
 * too, because every connection keeps a name.
 */
export function clientNameProblem(name: string): string | undefined {
  return /^[!-~]*$/.test(name)
    ? nameLengthProblem(name)
    : 'ERR Client names cannot contain spaces, newlines or special characters.';
}

export function nameLengthProblem(name: string): string | undefined {
  const max = serverLimits.clientNameBytesMax;
  return name.length > max ? `ERR names have at most ${max} bytes` : undefined;
}
