/** Interrupts transfers that a slow store has not finished. */
import { Readable } from 'node:stream';
import { mock } from 'node:test';
import { setImmediate as nextTurn } from 'node:timers/promises';
import { expect } from 'chai';
import { afterEach, describe, it } from 'mocha';
import { s3PartBytes } from './limits.ts';
import { serveStore } from './testing/serve-store.ts';

describe('an interruption', function () {
  this.timeout(20_000);
  afterEach(() => mock.restoreAll());

  /** The store only answers its first `answers` requests. Any other one causes the interruption. */
  async function serveSlowStore(answers = 0) {
    const interrupt = new AbortController();
    const methods: unknown[] = [];
    const served = await serveStore((request, response) => {
      methods.push(request.method);
      if (methods.length > answers) interrupt.abort(new Error('ended'));
      else request.resume().on('end', () => response.end('<UploadId>1</UploadId>'));
    });
    return { ...served, methods, signal: interrupt.signal };
  }

  for (const [kind, bytes, answers, methods] of [
    ['a short upload', 1, 0, ['PUT']],
    ['the start of an upload in parts', s3PartBytes + 1, 0, ['POST']],
    ['an upload in parts, and discards them', s3PartBytes + 1, 1, ['POST', 'PUT', 'DELETE']],
    ['the joining of parts', s3PartBytes + 1, 3, ['POST', 'PUT', 'PUT', 'POST', 'DELETE']],
  ] as const) {
    it(`ends ${kind}`, async () => {
      using slow = await serveSlowStore(answers);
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

  it('ends the delay before another attempt', async () => {
    using served = await serveStore(() => undefined);
    const refused = Promise.withResolvers<void>();
    mock.method(globalThis, 'fetch', async () => {
      refused.resolve();
      return new Response(null, { status: 503 });
    });
    const interrupt = new AbortController();
    const reading = Array.fromAsync(served.store.read('a', interrupt.signal)).catch(String);
    await refused.promise.then(() => nextTurn());
    interrupt.abort(new Error('ended'));
    expect(await Promise.race([reading, nextTurn('still waits')])).to.equal('Error: ended');
  });
});
