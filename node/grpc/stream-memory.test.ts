import { getEventListeners } from 'node:events';
import { setImmediate as nextTurn } from 'node:timers/promises';
import { expect } from 'chai';
import { describe, it } from 'mocha';
import { collectGarbage } from '../runtime/process-memory.ts';
import { keyValueService } from './key-value-service.ts';

describe('an open stream of batches', () => {
  it('shares one listener for the shutdown with all others', async () => {
    const closing = new AbortController();
    const context = { users: { isRequired: false }, closing: closing.signal };
    let ended = 0;
    const call = {
      emit: (event: string) => event === 'error' && ended++,
      iterator: () => ({ next: () => new Promise(() => {}) }),
    };
    const service = keyValueService(context as never, () => {});
    for (let count = 0; count < 100; count++) service['stream']?.(call as never, () => {});
    expect(getEventListeners(closing.signal, 'abort')).to.have.length(1);
    closing.abort();
    await nextTurn();
    expect(ended).to.equal(100);
  });

  it('keeps no requests that it has answered, and no answers', async () => {
    const kept = Promise.withResolvers<number>();
    const context = {
      users: { isRequired: false },
      closing: new AbortController().signal,
      clock: { monotonicMs: () => 0 },
    };
    const sent: WeakRef<Uint8Array>[] = [];
    const call = {
      write: (answer: Uint8Array, onSent: () => void) => {
        sent.push(new WeakRef(answer));
        onSent();
      },
      once: () => {},
      off: () => {},
      end: () => {},
      iterator: () => ({
        next: async () => {
          if (sent.length < 200) {
            const request = Buffer.alloc(0);
            sent.push(new WeakRef(request));
            return { value: request };
          }
          await nextTurn();
          collectGarbage();
          kept.resolve(sent.filter((request) => request.deref() !== undefined).length);
          return { done: true };
        },
      }),
    };
    keyValueService(context as never, kept.reject)['stream']?.(call as never, () => {});
    expect(await kept.promise).to.equal(0);
  });
});
