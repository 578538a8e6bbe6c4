/** Interrupts transfers that a slow store has not finished. */
import { Readable } from 'node:stream';
import { expect } from 'chai';
import { describe, it } from 'mocha';
import { s3PartBytes } from './limits.ts';
import { serveStore } from './testing/serve-store.ts';

describe('an interruption', function () {
  this.timeout(20_000);

  /** The store only answers the start of an upload. Any other request causes the interruption. */
  async function serveSlowStore() {
    const interrupt = new AbortController();
    const methods: unknown[] = [];
    const served = await serveStore((request, response) => {
      methods.push(request.method);
      if (request.method === 'POST') response.end('<UploadId>1</UploadId>');
      else interrupt.abort(new Error('ended'));
    });
    return { ...served, methods, signal: interrupt.signal };
  }

  for (const [kind, bytes, methods] of [
    ['a short upload', 1, ['PUT']],
    ['an upload in parts, and discards them', s3PartBytes + 1, ['POST', 'PUT', 'DELETE']],
  ] as const) {
    it(`ends ${kind}`, async () => {
      using slow = await serveSlowStore();
      const writing = slow.store.write('a', Readable.from([Buffer.alloc(bytes)]), slow.signal);
      expect(await writing.catch(String)).to.equal('Error: ended');
      expect(slow.methods).to.deep.equal(methods);
    });
  }

  it('ends a download', async () => {
    using slow = await serveSlowStore();
    const reading = Array.fromAsync(slow.store.read('a', slow.signal));
    expect(await reading.catch(String)).to.equal('Error: ended');
  });
});
