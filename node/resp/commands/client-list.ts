/** The lines of CLIENT LIST and CLIENT INFO. */
import type { Caller } from './command.ts';

/**
 * Formats one line as Redis does. Fields without a meaning here have the value of an idle client.
 */
export function describeConnection(connection: Caller, nowMs: number): string {
  const { client } = connection;
  const seconds = (sinceMs: number) => Math.max(0, Math.floor((nowMs - sinceMs) / 1000));
  const { channel, pattern, shard } = client.subscriptions?.names ?? {};
  const listens = client.subscriptions?.isEmpty === false;
  const waits = client.waiting !== undefined || client.endReplicaWait !== undefined;
  const { tracking } = client;
  const tracks =
    tracking === undefined
      ? ''
      : `t${tracking.isRedirectBroken ? 'R' : ''}${tracking.remembersReads ? '' : 'B'}`;
  const flags = `${client.isMonitor ? 'O' : ''}${listens ? 'P' : ''}${waits ? 'b' : ''}${tracks}${client.readOnly ? 'r' : ''}${client.noEvict ? 'e' : ''}${client.noTouch ? 'T' : ''}`;
  const fields: readonly [name: string, value: string | number][] = [
    ['id', client.id],
    ['addr', client.address],
    ['laddr', client.localAddress],
    ['fd', -1],
    ['name', client.name],
    ['age', seconds(client.bornMs)],
    ['idle', seconds(client.activeMs)],
    ['flags', flags === '' ? 'N' : flags],
    ['db', client.database],
    ['sub', channel?.size ?? 0],
    ['psub', pattern?.size ?? 0],
    ['ssub', shard?.size ?? 0],
    ['multi', -1],
    ['qbuf', connection.heldBytes],
    ['qbuf-free', 0],
    ['argv-mem', 0],
    ['multi-mem', 0],
    ['rbs', 0],
    ['rbp', 0],
    ['obl', 0],
    ['oll', connection.unsentBytes > 0 ? 1 : 0],
    ['omem', connection.unsentBytes],
    ['tot-mem', connection.heldBytes + connection.unsentBytes],
    ['events', 'r'],
    ['cmd', client.lastCommand],
    ['user', client.user.name],
    ['redir', tracking?.options.redirect ?? -1],
    ['resp', client.protocol],
    ['lib-name', client.libraryName],
    ['lib-ver', client.libraryVersion],
  ];
  return fields.map(([name, value]) => `${name}=${value}`).join(' ');
}
