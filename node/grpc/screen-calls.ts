/** Protects grpc-js from calls that it can't handle. They need no login, because it fails before the interceptors. */
import type { Http2Server, IncomingHttpHeaders, ServerHttp2Stream } from 'node:http2';
import { callTimeoutSecondsMax, sharedReadRatioMax } from './limits.ts';
import { RefusedCalls } from './refused-calls.ts';

/** grpc-js would make a buffer for each comma in a header that ends with `-bin`, and log each invalid name. */
const usedHeaders = [
  ...[':path', ':authority', 'content-type', 'authorization'],
  ...['grpc-timeout', 'grpc-encoding', 'grpc-accept-encoding'],
];
/** It would log other values, too, even passwords. */
const validValue = /^[ -~]*$/;

/** Call this once, after grpc-js has added its listener. `onFault` gets exceptions, which only end their call. */
export function screenCalls(server: Http2Server, onFault: (fault: unknown) => void): void {
  const listeners = server.listeners('stream');
  const refused = new RefusedCalls();
  server.removeAllListeners('stream');
  server.on('stream', (stream: ServerHttp2Stream, headers, flags) => {
    stream.on('error', ignoreError);
    // The call was cancelled in the packet that began it. An answer would throw.
    if (stream.destroyed || stream.closed) return;
    if (refused.isClosing(stream)) return;
    copyShortFrames(stream);
    const used: IncomingHttpHeaders = {};
    for (const name of usedHeaders) {
      const value = headers[name];
      if (typeof value === 'string' && validValue.test(value)) used[name] = value;
    }
    if (isTooLong(String(used['grpc-timeout']))) delete used['grpc-timeout'];
    try {
      for (const listener of listeners) listener.call(server, stream, used, flags, []);
    } catch (fault) {
      stream.destroy();
      onFault(fault);
    }
    refused.watchStream(stream);
  });
}

/** A time-out has at most eight digits, so it can't be too long with a smaller unit. */
const secondsOfUnit: Readonly<Record<string, number>> = { H: 3600, M: 60, S: 1 };

/** grpc-js keeps only 32 bits of the milliseconds, so it would end such a call too early. */
function isTooLong(timeout: string): boolean {
  const seconds = Number.parseInt(timeout, 10) * (secondsOfUnit[timeout.slice(-1)] ?? 0);
  return seconds > callTimeoutSecondsMax;
}

/** A frame shares the buffer of a whole read, but only its own bytes count as memory of its call. */
function copyShortFrames(stream: ServerHttp2Stream): void {
  const push = stream.push.bind(stream);
  stream.push = (chunk: Buffer | null) => {
    const isShort = chunk !== null && chunk.length * sharedReadRatioMax < chunk.buffer.byteLength;
    // The pool of small buffers would be shared in the same way.
    return push(isShort ? new Uint8Array(chunk) : chunk);
  };
}

/** After an error, `close` follows. */
const ignoreError = (): void => undefined;
