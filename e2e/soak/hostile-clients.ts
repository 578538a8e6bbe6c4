/**
 * Hostile or badly written clients. Each kind takes as many connections, as much memory and as
 * much processor time as it can get. The nodes may reject them and close their connections, but
 * other clients must not notice them.
 */
import { connect as connectHttp2 } from 'node:http2';
import { connect, type Socket } from 'node:net';
import { setTimeout as sleep } from 'node:timers/promises';
import type { NodePorts } from '@r-db/node/dev/cluster-ports.ts';
import { localhost } from '@r-db/node/dev/cluster-ports.ts';
import { GetRequest } from '@r-db/proto/generated/rdb/v1/key_value.ts';
import { sendRandomPipelines } from './erratic-clients.ts';
import { soakLimits } from './limits.ts';

const { hostileConnections, hostileMs } = soakLimits;
const mebibyte = 1024 * 1024;

type Attack = (ports: NodePorts, random: () => number) => Promise<void>;

/** All attacks by name, so that a report can name them. */
export const attacks: Readonly<Record<string, Attack>> = {
  'commands that never end': ({ resp }) =>
    holdConnections(
      resp,
      Buffer.concat([encodeHeader('SET', 'a'), Buffer.from('$1048576\r\n'), makeFiller(100_000)]),
    ),
  'replies that are never read': ({ resp }) =>
    holdConnections(
      resp,
      Buffer.concat(Array<Buffer>(100).fill(encodeCommand('ECHO', 'x'.repeat(100_000)))),
    ),
  'questions to Sentinel whose replies are never read': ({ sentinel }) =>
    holdConnections(sentinel, 'HELLO 3\r\nPSUBSCRIBE *\r\nSENTINEL MASTERS\r\n'.repeat(1_000)),
  'a name of 15 MiB': ({ resp }) =>
    holdConnections(resp, encodeCommand('HELLO', '2', 'SETNAME', 'n'.repeat(15 * mebibyte)), 4),
  'random pipelines that end abruptly': sendRandomPipelines,
  'idle connections': ({ resp }) => holdConnections(resp, Buffer.alloc(0), 500),
  'patterns that are hard to match': ({ resp }) =>
    holdConnections(
      resp,
      Buffer.concat([
        encodeCommand('CONFIG', 'GET', `${'*?'.repeat(12)}!`),
        encodeCommand('SCAN', '0', 'MATCH', `nosuch${'*?'.repeat(2_000)}!`, 'COUNT', '10000'),
        encodeCommand('COMMAND', 'LIST', 'FILTERBY', 'PATTERN', `${'*?'.repeat(12)}!`),
      ]),
      10,
    ),
  'incomplete requests at the metrics port': ({ metrics }) =>
    holdConnections(metrics, 'GET /metrics HTTP/1.1\r\nA'),
  'noise at the peer port': ({ peer }) => holdConnections(peer, makeFiller(mebibyte)),
  'noise at the gRPC port': ({ grpc }) => holdConnections(grpc, makeFiller(mebibyte)),
  'web pages that post commands': ({ resp }) =>
    holdConnections(resp, 'POST / HTTP/1.1\r\nHost: a\r\n\r\nSET hacked 1\r\nQUIT\r\n'),
  'gRPC answers that are never read': requestWithoutReading,
  'short commands that never end': ({ resp }) =>
    holdConnections(
      resp,
      Buffer.concat([encodeHeader('SET', 'a'), Buffer.from('$16000\r\n'), makeFiller(15_000)]),
      1_000,
    ),
  'idle gRPC connections': ({ grpc }) =>
    holdConnections(
      grpc,
      Buffer.from('PRI * HTTP/2.0\r\n\r\nSM\r\n\r\n\0\0\0\x04\0\0\0\0\0', 'latin1'),
      1_000,
    ),
  'gRPC requests that never end': (ports) => {
    const begun = Buffer.alloc(2 * mebibyte);
    begun.writeUInt32BE(16 * mebibyte, 1);
    return callWithoutReading(ports, { method: 'Set', sent: begun, ends: false });
  },
  'gRPC calls with long headers': (ports) =>
    callWithoutReading(ports, {
      method: 'Get',
      sent: Buffer.alloc(0),
      ends: false,
      headers: Object.fromEntries(
        Array.from({ length: 12 }, (_, index) => [`x-long-${index}`, 'h'.repeat(1_000)]),
      ),
      count: 4_000,
    }),
};

/**
 * Opens connections and sends the same bytes on each. Reads nothing, and closes them after a
 * while.
 */
async function holdConnections(
  port: number,
  sent: Buffer | string,
  count: number = hostileConnections,
): Promise<void> {
  const sockets = Array.from({ length: count }, (): Socket => {
    const socket = connect({ port, host: localhost });
    // The node may reject the connection.
    socket.on('error', () => {});
    socket.pause();
    if (sent.length > 0) socket.write(sent);
    return socket;
  });
  await sleep(hostileMs);
  for (const socket of sockets) socket.destroy();
}

/** Asks for a long value again and again, and never opens the window for the answers. */
async function requestWithoutReading({ resp, grpc }: NodePorts): Promise<void> {
  const socket = connect({ port: resp, host: localhost });
  socket.on('error', () => {});
  // If another node leads the shard, there is no long value here. The next attack may find one.
  socket.write(encodeCommand('SET', 'hostile', 'h'.repeat(8 * mebibyte)));
  socket.resume();
  const message = GetRequest.encode(GetRequest.fromPartial({ key: Buffer.from('hostile') }));
  const content = message.finish();
  const frame = Buffer.alloc(5 + content.length);
  frame.writeUInt32BE(content.length, 1);
  frame.set(content, 5);
  await callWithoutReading({ grpc }, { method: 'Get', sent: frame, ends: true });
  socket.end(encodeCommand('DEL', 'hostile'));
}

interface Calls {
  readonly method: string;
  readonly sent: Buffer;
  /** Whether the request is complete. */
  readonly ends: boolean;
  readonly headers?: Readonly<Record<string, string>>;
  readonly count?: number;
}

/** Sends calls on a few connections and never reads the answers. */
async function callWithoutReading(
  { grpc }: Pick<NodePorts, 'grpc'>,
  { method, sent, ends, headers = {}, count = hostileConnections }: Calls,
): Promise<void> {
  const sessions = Array.from({ length: 10 }, () => connectHttp2(`http://${localhost}:${grpc}`));
  for (const session of sessions) {
    session.on('error', () => {});
    for (let index = 0; index < count / sessions.length; index++) {
      const request = session.request({
        ':method': 'POST',
        ':path': `/rdb.v1.KeyValue/${method}`,
        'content-type': 'application/grpc',
        te: 'trailers',
        ...headers,
      });
      request.on('error', () => {});
      request.pause();
      if (ends) request.end(sent);
      else request.write(sent);
    }
  }
  await sleep(hostileMs);
  for (const session of sessions) session.destroy();
}

function makeFiller(bytes: number): Buffer {
  return Buffer.alloc(bytes, 'noise\xff\0');
}

function encodeHeader(...words: readonly string[]): Buffer {
  const parts = words.map((word) => `$${word.length}\r\n${word}\r\n`);
  return Buffer.from(`*${words.length + 1}\r\n${parts.join('')}`);
}

function encodeCommand(...words: readonly string[]): Buffer {
  const parts = words.map((word) => `$${word.length}\r\n${word}\r\n`);
  return Buffer.from(`*${words.length}\r\n${parts.join('')}`);
}
