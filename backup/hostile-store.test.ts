/** A store can answer anything, and others can write into its bucket. By default, the pod of a Job has no memory limit. */
import type { RequestListener } from 'node:http';
import { pipeline, Readable } from 'node:stream';
import { gzipSync } from 'node:zlib';
import { expect } from 'chai';
import { describe, it } from 'mocha';
import { manifestBytesMax, s3ListBytesMax, s3ListObjectsMax, s3PartBytes } from './limits.ts';
import { readManifest } from './manifest.ts';
import { serveStore } from './testing/serve-store.ts';

const listOf = (content: string): string => `<ListBucketResult>${content}</ListBucketResult>`;
const blanks = (bytes: number): Buffer => Buffer.alloc(bytes, ' ');

describe('a hostile store', function () {
  this.timeout(60_000);

  const longAnswers: Record<string, RequestListener> = {
    plain: (_, response) => pipeline(Array(3).fill(blanks(s3PartBytes)), response, () => {}),
    compressed: (_, response) =>
      response.setHeader('content-encoding', 'gzip').end(gzipSync(blanks(s3PartBytes + 1))),
    error: (_, response) => response.writeHead(403).end(blanks(s3PartBytes + 1)),
  };
  for (const [kind, onRequest] of Object.entries(longAnswers)) {
    it(`can't send an answer that is longer than a part: ${kind}`, async () => {
      using fake = await serveStore(onRequest);
      const failure = await Array.fromAsync(fake.store.read('one')).then(() => 'read', String);
      expect(failure).to.contain('sends more than 16 MiB in one answer');
    });
  }

  const longLists = {
    objects: { page: '<Key>of/demo/a</Key>'.repeat(s3ListObjectsMax / 10), pages: 12 },
    bytes: { page: ' '.repeat(s3ListBytesMax / 32), pages: 34 },
  };
  for (const [unit, { page, pages }] of Object.entries(longLists)) {
    it(`can't send a list with any number of ${unit}`, async () => {
      let sent = 0;
      using fake = await serveStore((_, response) => {
        const next = ++sent < pages ? `<NextContinuationToken>${sent}</NextContinuationToken>` : '';
        response.end(listOf(page + next));
      });
      const failure = await fake.store.list().then(() => 'listed', String);
      expect(failure).to.contain('has too many objects');
    });
  }

  it("can't send a manifest of any length", async () => {
    let requests = 0;
    using fake = await serveStore((_, response) => {
      requests++;
      const range = `bytes 0-${manifestBytesMax}/${5 * s3PartBytes}`;
      response.writeHead(206, { 'content-range': range }).end(blanks(manifestBytesMax + 1));
    });
    const failure = await readManifest(fake.store, { backup: 'one', key: undefined }).catch(String);
    expect(failure).to.contain('its manifest is damaged');
    expect(requests).to.equal(1);
  });

  it("can't list a name that leads out of the folder, because --keep would delete that object", async () => {
    const keys = [
      'of/demo/a/../../other/x',
      'of/demo/./x',
      'of/demo/a/..',
      'else/x',
      'of/demo/a/..x',
    ];
    const list = listOf(keys.map((key) => `<Key>${key}</Key>`).join(''));
    using fake = await serveStore((_, response) => response.end(list));
    expect(await fake.store.list()).to.deep.equal(['a/..x']);
  });

  it("can't write control characters or a long text to the terminal", async () => {
    const error = `<Code>No\x1b[2J</Code><Message>one\ntwo${'.'.repeat(100_000)}</Message>`;
    using fake = await serveStore((_, response) => response.writeHead(403).end(error));
    const failure = await fake.store.list().catch(String);
    expect(failure).to.contain('No [2J one two').and.to.have.length.below(1_000);
  });

  for (const status of [301, 302, 303, 307, 308]) {
    it(`can't send a request to another server with the status ${status}`, async () => {
      let requests = 0;
      using other = await serveStore((_, response) => {
        requests++;
        response.end(listOf(''));
      });
      const headers = { location: `${other.endpoint}/else?signature=secret` };
      using fake = await serveStore((_, response) => response.writeHead(status, headers).end());
      const writing = () => fake.store.write('one', Readable.from([blanks(1)]));
      for (const send of [writing, () => fake.store.list()]) {
        const failure = await send().then(() => 'sent', String);
        expect(failure).to.contain(`redirects the request to ${other.endpoint}/else: `);
      }
      expect(requests).to.equal(0);
    });
  }

  it('has its own text reported if its redirect has no location, as with AWS in another region', async () => {
    const error = '<Code>PermanentRedirect</Code><Message>Use the specified endpoint.</Message>';
    using fake = await serveStore((_, response) => response.writeHead(301).end(error));
    expect(await fake.store.list().catch(String)).to.contain('PermanentRedirect Use the specified');
  });
});
