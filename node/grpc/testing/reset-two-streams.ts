/**
 * A program that resets two streams behind a full socket, whose client then disappears.
 * It has its own process, because a thread can't be stopped inside of Node.js's HTTP/2 code.
 */
import { on, once } from 'node:events';
import { constants, createServer, type ServerHttp2Stream } from 'node:http2';
import { type AddressInfo, connect } from 'node:net';
import { setTimeout as pause } from 'node:timers/promises';
import { resetStream } from '../reset-stream.ts';
import { beginCall, encodeHeaders, frame, headersOf } from './http2-frames.ts';

const server = createServer().listen(0, '127.0.0.1');
await once(server, 'listening');
const socket = connect((server.address() as AddressInfo).port, '127.0.0.1');
const secondCall = frame('headers', encodeHeaders(Object.entries(headersOf('/'))), { stream: 3 });
// Both windows of HTTP/2 get 1 GiB.
const settings = frame('settings', Buffer.from('000440000000', 'hex'));
const window = frame('window', Buffer.from('40000000', 'hex'));
socket.write(Buffer.concat([beginCall('/'), settings, window, secondCall]));

const streams: ServerHttp2Stream[] = [];
for await (const [stream] of on(server, 'stream')) {
  if (streams.push(stream) === 2) break;
}
const closed = streams.map((stream) => new Promise((done) => stream.on('close', done)));
for (const stream of streams) {
  // The request has ended.
  stream.on('error', () => undefined).resume();
  stream.push(null);
  stream.respond({}, { waitForTrailers: true });
  stream.write(Buffer.alloc(16 * 2 ** 20));
  await pause(20);
}
for (const stream of streams) resetStream(stream, constants.NGHTTP2_ENHANCE_YOUR_CALM);
socket.resetAndDestroy();
await Promise.all(closed);
await pause(20);
process.exit(0);
