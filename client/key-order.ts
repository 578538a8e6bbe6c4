import type { Operation } from './client-operations.ts';

/** Ends of the operations on one key so far. These promises never reject. */
interface Ends {
  readonly ofWrites: Promise<unknown> | undefined;
  readonly ofAll: Promise<unknown>;
}

/**
 * Keeps the order of a batch for each key. Messages can overtake each other, and each operation has
 * its own retries. So an operation waits for the earlier ones on its key, unless both only read.
 */
export class KeyOrder {
  readonly #ends = new Map<string, Ends>();

  /** Calls `begin` at once, and returns its result. It must not send the operation before `earlier` resolves. */
  addOperation<Result>(
    { request, reads }: Operation<Result>,
    begin: (earlier: Promise<unknown> | undefined) => Promise<Result>,
  ): Promise<Result> {
    const key = Buffer.from(request.value.key).toString('latin1');
    const before = this.#ends.get(key);
    const result = begin(reads ? before?.ofWrites : before?.ofAll);
    // An operation can fail before the earlier ones have ended.
    const ofAll = Promise.allSettled([before?.ofAll, result]);
    this.#ends.set(key, { ofWrites: reads ? before?.ofWrites : ofAll, ofAll });
    return result;
  }
}
