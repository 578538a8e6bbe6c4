import { setImmediate as nextTurn } from 'node:timers/promises';
import { setFlagsFromString } from 'node:v8';
import { runInNewContext } from 'node:vm';
import { expect } from 'chai';
import { describe, it } from 'mocha';
import { keyValueService } from './key-value-service.ts';

function collectGarbage(): void {
  setFlagsFromString('--expose-gc');
  runInNewContext('gc()');
}

describe('an open stream of batches', () => {
  it('keeps no requests that it has answered', async () => {
    const kept = Promise.withResolvers<number>();
    const context = {
      users: { isRequired: false },
      closing: new AbortController().signal,
      clock: { monotonicMs: () => 0 },
    };
    const call = {
      write: () => true,
      end: () => {},
      async *[Symbol.asyncIterator]() {
        const sent: WeakRef<Uint8Array>[] = [];
        while (sent.length < 100) {
          const request = Buffer.alloc(0);
          sent.push(new WeakRef(request));
          yield request;
        }
        await nextTurn();
        collectGarbage();
        kept.resolve(sent.filter((request) => request.deref() !== undefined).length);
      },
    };
    keyValueService(context as never, kept.reject)['stream']?.(call as never, () => {});
    // The variables of the loops can still refer to the last ones.
    expect(await kept.promise).to.be.below(10);
  });
});
