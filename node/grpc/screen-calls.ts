/** Protects grpc-js from calls that it can't handle. They need no login, because it fails before the interceptors. */
import type { Http2Server, IncomingHttpHeaders } from 'node:http2';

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
  server.removeAllListeners('stream');
  server.on('stream', (stream, headers) => {
    stream.on('error', ignoreError);
    // The call was cancelled in the packet that began it. An answer would throw.
    if (stream.destroyed || stream.closed) return;
    const used: IncomingHttpHeaders = {};
    for (const name of usedHeaders) {
      const value = headers[name];
      if (typeof value === 'string' && validValue.test(value)) used[name] = value;
    }
    try {
      for (const listener of listeners) listener.call(server, stream, used);
    } catch (fault) {
      stream.destroy();
      onFault(fault);
    }
  });
}

/** After an error, `close` follows. */
const ignoreError = (): void => undefined;
