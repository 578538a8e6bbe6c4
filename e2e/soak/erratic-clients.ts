/**
 * Clients that send random pipelines, and often leave without their replies. The commands change the state of a
 * connection, so the nodes must clean up after each possible state. They write only keys of their own.
 */
import { connect } from 'node:net';
import { setTimeout as sleep } from 'node:timers/promises';
import { localhost, type NodePorts } from '@r-db/node/dev/cluster-ports.ts';
import { chooseOne } from './choose-one.ts';
import { soakLimits } from './limits.ts';

/** Each `@` becomes one of the keys. */
const commands = [
  ...['MULTI', 'MULTI', 'EXEC', 'EXEC', 'EXEC', 'DISCARD', 'WATCH @', 'UNWATCH'],
  ...['RESET', 'HELLO 2', 'HELLO 3', 'SELECT 0', 'SELECT 1', 'READONLY', 'PING', 'WAIT 3 5'],
  ...['GET @', 'MGET @ @', 'MSET @ 1 @ 2', 'DEL @ @', 'COPY @ @ REPLACE', 'MOVE @ 1', 'RPUSH @ 1'],
  ...['BLPOP @ 0.01', 'BLMOVE @ @ LEFT LEFT 0.01', 'XREAD BLOCK 5 STREAMS @ $'],
  ...['SUBSCRIBE @', 'PSUBSCRIBE *', 'SSUBSCRIBE @', 'UNSUBSCRIBE', 'PUNSUBSCRIBE'],
  ...['PUBLISH @ 1', 'SPUBLISH @ 1', 'PUBSUB NUMSUB @', 'SCAN 0', 'DBSIZE', 'RANDOMKEY'],
  ...['CLIENT REPLY SKIP', 'CLIENT REPLY OFF', 'CLIENT REPLY ON', 'CLIENT CACHING YES'],
  ...['ON', 'ON OPTIN', 'ON BCAST', 'OFF'].map((mode) => `CLIENT TRACKING ${mode}`),
  `EVAL "return redis.call('GETDEL', KEYS[1])" 1 @`,
];
const keys = ['erratic:{a}1', 'erratic:{a}2', 'erratic:{b}'];

export async function sendRandomPipelines(ports: NodePorts, random: () => number): Promise<void> {
  const { hostileMs, erraticCommandsMax, erraticStayMs } = soakLimits;
  const nextLine = (): string =>
    `${chooseOne(commands, random).replaceAll('@', () => chooseOne(keys, random))}\r\n`;
  for (const endMs = performance.now() + hostileMs; performance.now() < endMs;) {
    const socket = connect({ port: chooseOne([ports.any, ports.resp], random), host: localhost });
    // The node may be the target of a fault.
    socket.on('error', () => {});
    socket.resume();
    const length = Math.ceil(random() * erraticCommandsMax);
    socket.write(Array.from({ length }, nextLine).join(''));
    await sleep(random() * erraticStayMs);
    if (random() < 0.5) socket.destroy();
    else socket.resetAndDestroy();
  }
}
