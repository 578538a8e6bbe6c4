/**
 * The commands of the port `sentinel`. It needs no password, like most installations of Redis Sentinel.
 * So it has no command that reaches data, messages or other connections, even after AUTH.
 */
import { accessLimits } from '../../access/limits.ts';
import { User } from '../../access/user.ts';
import { auth } from './auth.ts';
import { client } from './client.ts';
import { container, type ServerCommand, type Subcommand, word } from './command.ts';
import { hello } from './hello.ts';
import { compatibleVersion } from './info.ts';
import { role } from './role.ts';
import { listMasterNames, sentinel, serviceAddress } from './sentinel.ts';
import { quit, reset } from './session.ts';
import { subscribeCommands } from './subscribe.ts';

/** The user of all connections to this port. It never has rights, so the bounds for strangers apply. */
export const sentinelUser = new User('default');

const ownConnection = ['ID', 'GETNAME', 'SETNAME', 'SETINFO', 'CAPA'];

/** rueidis turns tracking on for all its connections. */
const tracking: Subcommand = {
  name: 'TRACKING',
  arity: -3,
  usage: '(ON|OFF) [<option> ...]',
  help: ['Has no effect, because this port has no keys.'],
  run: ({ reply }) => reply.ok(),
};

const info: ServerCommand = {
  name: 'INFO',
  arity: -1,
  run: ({ arguments: given, services: { identity, settings }, reply }) => {
    const { host, port } = serviceAddress(identity, settings());
    const masters = listMasterNames(identity.cluster).map(
      (name, index) =>
        `master${index}:name=${name},status=ok,address=${host}:${port},slaves=1,sentinels=1`,
    );
    const sections = {
      Server: [`redis_version:${compatibleVersion}`, 'redis_mode:sentinel'],
      Sentinel: [`sentinel_masters:${masters.length}`, 'sentinel_tilt:0', ...masters],
    };
    const wanted = given.length === 1 ? ['DEFAULT'] : given.slice(1).map(word);
    const wantsAll = wanted.some((name) => ['ALL', 'DEFAULT', 'EVERYTHING'].includes(name));
    const texts = Object.entries(sections)
      .filter(([name]) => wantsAll || wanted.includes(name.toUpperCase()))
      .map(([name, lines]) => `# ${name}\r\n${lines.join('\r\n')}\r\n`);
    reply.verbatim(texts.join('\r\n'));
  },
};

export const sentinelPortCommands: ReadonlyMap<string, ServerCommand> = new Map(
  [
    ...[auth, hello, info, quit, reset, role, sentinel],
    ...subscribeCommands.filter(({ name }) => /^P?(UN)?SUBSCRIBE$/.test(name)),
    container('CLIENT', [
      ...client.subcommands.filter(({ name }) => ownConnection.includes(name)),
      tracking,
    ]),
  ].map((command) => [command.name, command]),
);

/** Returns the error if this port refuses a known command. `count` includes the name. */
export function findSentinelPortProblem(name: string, count: number): string | undefined {
  // The engine executes PING.
  if (name !== 'PING' && !sentinelPortCommands.has(name)) {
    return `ERR unknown command '${name}' at the port of Sentinel: connect to the address of the master`;
  }
  const max = accessLimits.sentinelSubscriptionsMax;
  return count - 1 > max ? `ERR a command for Sentinel may have ${max} arguments` : undefined;
}
