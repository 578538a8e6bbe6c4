/** Tests the object store against a server with the API of S3. */
import { once } from 'node:events';
import { mkdtempSync, rmSync } from 'node:fs';
import { createServer, type IncomingMessage } from 'node:http';
import { createSecureServer } from 'node:http2';
import { createRequire } from 'node:module';
import type { AddressInfo, Socket } from 'node:net';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { mock } from 'node:test';
import {
  createServer as createTlsServer,
  getCACertificates,
  setDefaultCACertificates,
} from 'node:tls';
import { makeAuthority } from '@r-db/node/server/testing/make-certificate.ts';
import { expect } from 'chai';
import { after, before, describe, it } from 'mocha';
import { readArguments } from './backup-options.ts';
import { MissingObjectError } from './backup-store.ts';
import { s3PartBytes } from './limits.ts';
import { S3Store } from './s3-store.ts';
import { serveStore } from './testing/serve-store.ts';

/** The part of the test server that is used here. It has no types. */
interface TestServer {
  run(): Promise<{ readonly port: number }>;
  close(): Promise<void>;
}
const makeServer = createRequire(import.meta.url)('@20minutes/s3rver') as new (
  options: object,
) => TestServer;
type Answer = readonly [status: number, text: string, headers?: Record<string, string>];
/** The only login of the server. */
const login = { accessKeyId: 'S3RVER', secretAccessKey: 'S3RVER' };

describe('the S3 store', function () {
  this.timeout(120_000);
  let folder = '';
  let server: TestServer;
  let options: ConstructorParameters<typeof S3Store>[0];

  before(async () => {
    folder = mkdtempSync(join(tmpdir(), 'rdb-s3-'));
    const configureBuckets = [{ name: 'backups', configs: [] }];
    const address = { address: '127.0.0.1', port: 0, silent: true };
    server = new makeServer({ ...address, directory: folder, configureBuckets });
    const { port } = await server.run();
    const endpoint = `http://127.0.0.1:${port}`;
    options = { ...login, bucket: 'backups', prefix: 'of/demo', region: 'us-east-1', endpoint };
  });

  after(async () => {
    await server.close();
    rmSync(folder, { recursive: true, force: true });
  });

  it('accepts variables that end with a line break', async () => {
    const given = await readArguments(['list', 's3://backups/empty'], {
      AWS_ACCESS_KEY_ID: `${login.accessKeyId}\n`,
      AWS_SECRET_ACCESS_KEY: `${login.secretAccessKey}\r\n`,
      AWS_REGION: `${options.region}\n`,
      AWS_ENDPOINT_URL: `${options.endpoint}\n`,
    });
    expect(await given?.store.list()).to.deep.equal([]);
  });

  it('refuses a login in the endpoint, without quoting it', async () => {
    const error = await readArguments(['list', 's3://backups/empty'], {
      AWS_ACCESS_KEY_ID: login.accessKeyId,
      AWS_SECRET_ACCESS_KEY: login.secretAccessKey,
      AWS_ENDPOINT_URL: 'http://user:hidden@127.0.0.1',
    }).catch(String);
    expect(error).to.contain('must not contain a login').and.not.contain('hidden');
  });

  it('refuses the folders . and .., in which no list would find a backup', async () => {
    const environment = { AWS_ACCESS_KEY_ID: 'id', AWS_SECRET_ACCESS_KEY: 'key' };
    const open = (folder: string) => readArguments(['list', `s3://backups/${folder}`], environment);
    for (const folder of ['.', './demo', '../other', 'of/../demo', 'demo/./']) {
      expect(await open(folder).catch(String), folder).to.contain('without . and ..');
    }
    expect((await open('.of/demo..'))?.store.name).to.equal('s3://backups/.of/demo..');
  });

  for (const name of ['AWS_ACCESS_KEY_ID', 'AWS_SESSION_TOKEN']) {
    it(`refuses a line break inside ${name}, without quoting it`, async () => {
      const error = await readArguments(['list', 's3://backups/empty'], {
        AWS_ACCESS_KEY_ID: login.accessKeyId,
        AWS_SECRET_ACCESS_KEY: login.secretAccessKey,
        [name]: 'first\nhidden',
      }).catch(String);
      expect(error).to.contain(`${name} must be one line`).and.not.contain('hidden');
    });
  }

  async function* chunks(bytes: number): AsyncGenerator<Uint8Array> {
    for (let at = 0; at < bytes; at += 1_000_000) {
      yield Buffer.alloc(Math.min(1_000_000, bytes - at), at / 1_000_000);
    }
  }
  const readAll = async (content: AsyncIterable<Uint8Array>): Promise<Buffer> =>
    Buffer.concat(await Array.fromAsync(content));

  it('stores short and long objects, lists them, and deletes them', async () => {
    const store = new S3Store(options);
    const long = s3PartBytes * 2 + 5;
    await store.write('one/short one', chunks(10));
    await store.write('one/long', chunks(long));
    expect(await store.list()).to.deep.equal(['one/long', 'one/short one']);
    expect(await readAll(store.read('one/short one'))).to.deep.equal(Buffer.alloc(10));
    const read = await readAll(store.read('one/long'));
    expect(read.equals(await readAll(chunks(long)))).to.equal(true);
    await store.remove('one/long');
    expect(await store.list()).to.deep.equal(['one/short one']);
    const missing = await readAll(store.read('one/long')).catch((error: unknown) => error);
    expect(missing).to.be.instanceOf(MissingObjectError);
  });

  it('repeats a part whose transfer breaks', async () => {
    let requests = 0;
    const broken = createServer((_, response) => {
      requests++;
      response.writeHead(206, { 'content-length': 10, 'content-range': 'bytes 0-9/10' });
      if (requests > 1) response.end('0123456789');
      else response.write('01234', () => response.destroy());
    }).listen(0, '127.0.0.1');
    await once(broken, 'listening');
    const { port } = broken.address() as AddressInfo;
    const store = new S3Store({ ...options, endpoint: `http://127.0.0.1:${port}` });
    expect(String(await readAll(store.read('one')))).to.equal('0123456789');
    broken.close();
    broken.closeAllConnections();
  });

  /** Starts a server whose status and text for each request come from `answerTo`. */
  const startStore = (answerTo: (request: IncomingMessage) => Answer) =>
    serveStore((request, response) => {
      const [status, text, headers] = answerTo(request);
      request.resume().on('end', () => response.writeHead(status, headers).end(text));
    });
  const errorOf = (code: string): string => `<Error><Code>${code}</Code></Error>`;

  it('accepts that an object to delete is missing, but not its bucket', async () => {
    const codes = ['NoSuchKey', 'NoSuchBucket'];
    using fake = await startStore(() => [404, errorOf(codes.shift() ?? '')]);
    await fake.store.remove('one');
    expect(await fake.store.remove('one').catch(String)).to.contain('NoSuchBucket');
  });

  it('repeats the end of an upload until the store confirms it', async () => {
    const answers = [
      '<InitiateMultipartUploadResult><UploadId>1</UploadId></InitiateMultipartUploadResult>',
      '<?xml version="1.0"?>  ',
      errorOf('InternalError'),
      '<CompleteMultipartUploadResult></CompleteMultipartUploadResult>',
    ];
    using fake = await startStore(({ method }) => [
      200,
      (method === 'POST' && answers.shift()) || '',
    ]);
    await fake.store.write('long', chunks(s3PartBytes + 1));
    expect(answers).to.deep.equal([]);
  });

  for (const [bytes, result] of [
    [s3PartBytes + 1, 'undefined'],
    [5, 'NoSuchUpload'],
  ] as const) {
    it(`checks an object of ${bytes} bytes if the answer to the end of its upload was lost`, async () => {
      const answers: Answer[] = [
        [200, '<UploadId>1</UploadId>'],
        [504, ''],
        [404, errorOf('NoSuchUpload')],
      ];
      using fake = await startStore(({ method }) => {
        if (method === 'GET') return [206, '0', { 'content-range': `bytes 0-0/${bytes}` }];
        return (method === 'POST' && answers.shift()) || [200, ''];
      });
      const ended = await fake.store.write('long', chunks(s3PartBytes + 1)).catch(String);
      expect(String(ended)).to.contain(result);
    });
  }

  it('ends a list at an empty token, and refuses a token that repeats', async () => {
    let token = '';
    let requests = 0;
    using fake = await startStore(() => [
      ++requests < 10 ? 200 : 403,
      `<NextContinuationToken>${token}</NextContinuationToken></ListBucketResult>`,
    ]);
    expect(await fake.store.list()).to.deep.equal([]);
    token = 'same';
    expect(await fake.store.list().catch(String)).to.contain('repeats a page');
  });

  it('repeats an object after a time-out, or after an error with the status 200', async () => {
    const answers: [number, string][] = [
      [400, errorOf('RequestTimeout')],
      [200, errorOf('InternalError')],
      [200, ''],
    ];
    using fake = await startStore(() => answers.shift() ?? [500, '']);
    await fake.store.write('short', chunks(10));
    expect(answers).to.deep.equal([]);
  });

  it('names the settings for a private authority at once', async () => {
    const { certificate: cert, key } = makeAuthority().issue('store');
    await using secure = createTlsServer({ cert, key }).listen(0, '127.0.0.1');
    await once(secure, 'listening');
    const { port } = secure.address() as AddressInfo;
    const store = new S3Store({ ...options, endpoint: `https://127.0.0.1:${port}` });
    expect(await store.list().catch(String)).to.match(/NODE_EXTRA_CA_CERTS.*spec.jobs.ca/);
  });

  it('repeats a request on a new connection if its own is silent, also if the store offers HTTP/2', async () => {
    await using stack = new AsyncDisposableStack();
    const { certificate: ca, issue } = makeAuthority();
    const { certificate: cert, key } = issue('store');
    stack.adopt(getCACertificates(), setDefaultCACertificates);
    setDefaultCACertificates([ca]);
    let attempt = new AbortController();
    const timeout = mock.method(AbortSignal, 'timeout', () => {
      attempt = new AbortController();
      return attempt.signal;
    });
    stack.defer(() => timeout.mock.restore());
    let silentPort: number | undefined;
    const secure = createSecureServer({ cert, key, allowHTTP1: true }, ({ socket }, response) => {
      silentPort ??= socket.remotePort;
      if (socket.remotePort === silentPort) attempt.abort();
      else response.end('</ListBucketResult>');
    });
    stack
      .use(secure)
      .on('connection', (socket: Socket) => stack.defer(() => void socket.destroy()));
    await once(secure.listen(0, '127.0.0.1'), 'listening');
    const { port } = secure.address() as AddressInfo;
    const store = new S3Store({ ...options, endpoint: `https://127.0.0.1:${port}` });
    expect(await store.list()).to.deep.equal([]);
  });

  it('lists names with numbers for characters, as stores in Go write them', async () => {
    const keys = ['bob&#39;s', '&#x22;a&#34;', '&amp;#39;', '&#9999999;'];
    const list = keys.map((key) => `<Key>of/demo/${key}</Key>`).join('');
    using fake = await startStore(() => [200, `${list}</ListBucketResult>`]);
    expect(await fake.store.list()).to.deep.equal(['"a"', '&#39;', '&#9999999;', "bob's"]);
  });

  it('repeats a list that ends early', async () => {
    const first = '<ListBucketResult><Key>of/demo/a</Key>';
    const answers = [first, `${first}<Key>of/demo/b</Key></ListBucketResult>`];
    using fake = await startStore(() => [200, answers.shift() ?? '']);
    expect(await fake.store.list()).to.deep.equal(['a', 'b']);
  });

  it('keeps no part of an object whose source fails', async () => {
    const store = new S3Store(options);
    async function* broken() {
      yield* chunks(s3PartBytes + 5);
      throw new Error('the source broke');
    }
    const failure = await store.write('two/broken', broken()).catch((error: Error) => error);
    expect(failure).to.have.property('message', 'the source broke');
    expect(await store.list()).to.not.include('two/broken');
  });

  it('names the reason why the store refuses a request', async () => {
    const store = new S3Store({ ...options, secretAccessKey: 'wrong' });
    const failure = await store.list().catch((error: Error) => error);
    expect(failure)
      .to.have.property('message')
      .that.matches(/^s3:\/\/backups\/of\/demo refuses the request: SignatureDoesNotMatch /);
  });
});
