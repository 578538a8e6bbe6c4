import { once } from 'node:events';
import { createServer, type RequestListener } from 'node:http';
import type { AddressInfo } from 'node:net';
import { S3Store } from '../s3-store.ts';

/** Starts a server that answers as the test wants, and returns a store for its folder `of/demo`. */
export async function serveStore(onRequest: RequestListener) {
  const server = createServer(onRequest).listen(0, '127.0.0.1');
  await once(server, 'listening');
  const { port } = server.address() as AddressInfo;
  const endpoint = `http://127.0.0.1:${port}`;
  const store = new S3Store({
    ...{ bucket: 'backups', prefix: 'of/demo', endpoint },
    ...{ region: 'us-east-1', accessKeyId: 'id', secretAccessKey: 'key' },
  });
  return { store, endpoint, [Symbol.dispose]: () => server.close().closeAllConnections() };
}
