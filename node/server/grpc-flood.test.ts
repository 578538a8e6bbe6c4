/** Only a real process shows the memory that no bound counts: copies of answers, and empty pages of the heap. */
import { once } from 'node:events';
import { readFileSync } from 'node:fs';
import { connect } from 'node:http2';
import { connect as connectTcp } from 'node:net';
import { GetRequest } from '@r-db/proto/generated/rdb/v1/key_value.ts';
import { expect } from 'chai';
import { describe, it } from 'mocha';
import { beginCall, beginConnection, frame, headersOf } from '../grpc/testing/http2-frames.ts';
import { ChildNode, TestCluster } from './testing/child-node.ts';
import { RawClient } from './testing/raw-client.ts';

const mebibyte = 2 ** 20;

/** Resolves when the node has handled all streams. Then their connections are closed. */
async function floodWithStreams(port: number): Promise<void> {
  const headers = beginCall('/rdb.v1.KeyValue/Stream').subarray(beginConnection().length);
  const calls = Array.from({ length: 100 }, (_, index) => {
    const call = Buffer.from(headers);
    call.writeUInt32BE(2 * index + 1, 5);
    return call;
  });
  const ping = Buffer.from('the last');
  const flood = Buffer.concat([beginConnection(), ...calls, frame('ping', ping)]);
  const sockets = Array.from({ length: 150 }, () => connectTcp(port, '127.0.0.1'));
  const handled = sockets.map((socket) => {
    const { promise, resolve } = Promise.withResolvers<unknown>();
    let received = '';
    socket.on('data', (chunk) => {
      received += chunk;
      if (received.includes(`${ping}`)) resolve(undefined);
    });
    socket.on('error', resolve).on('close', resolve).write(flood);
    return promise;
  });
  await Promise.all(handled);
  for (const socket of sockets) socket.destroy();
}

/** Returns how many answers the node began to send. */
async function leaveAnswersUnread(port: number, key: string): Promise<number> {
  const session = connect(`http://127.0.0.1:${port}`, { settings: { initialWindowSize: 0 } });
  using _closed = { [Symbol.dispose]: () => session.destroy() };
  await once(session, 'remoteSettings');
  const get = GetRequest.encode(GetRequest.fromPartial({ key: Buffer.from(key) })).finish();
  let begun = 0;
  for (let count = 0; count < 12; count++) {
    const call = session.request(headersOf('/rdb.v1.KeyValue/Get'));
    call.on('response', (headers) => {
      if (headers['grpc-status'] === undefined) begun++;
    });
    call.end(Buffer.from([0, 0, 0, 0, get.length, ...get]));
    await new Promise((done) => call.on('response', done).on('error', done).on('close', done));
  }
  return begun;
}

describe('a full node with a limit of 512 MiB', () => {
  it('keeps a margin during a flood of gRPC streams and unread long values', async function () {
    if (process.platform !== 'linux') this.skip();
    await using cluster = await TestCluster.start();
    const environment = await cluster.environment();
    await using node = new ChildNode({
      ...environment,
      RDB_MEMORY_LIMIT: '512Mi',
      // V8 chooses about this size in such a container.
      NODE_OPTIONS: '--max-old-space-size=256',
    });
    await node.waitForOutput('"msg":"listening"');
    await node.waitForLeadership(cluster.shards);
    await using client = await RawClient.connect(node.respPort);
    await client.expect(['SET', 'long', 'v'.repeat(15 * mebibyte)], '+OK\r\n');
    for (let key = 0, line = '+OK'; line === '+OK'; key++) {
      client.command('SET', `key${key}`, 'x'.repeat(500_000));
      line = await client.line();
    }
    const port = Number(environment['RDB_GRPC_PORT']);
    await floodWithStreams(port);
    const begun = await leaveAnswersUnread(port, 'long');
    const status = readFileSync(`/proc/${node.child.pid}/status`, 'utf8');
    expect(Number(/VmHWM:\s+(\d+)/.exec(status)?.[1]) / 1024).to.be.within(300, 470);
    expect(begun).to.be.above(0);
  }).timeout(180_000);
});
