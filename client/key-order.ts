import type { Operation } from './client-operations.ts';
import { isOutcomeUnknown, RdbError } from './rdb-error.ts';

/** Resolves when earlier operations have ended: with an error if later ones must not be sent. It never rejects. */
export type EarlierOperations = Promise<RdbError | undefined>;

interface Ends {
  readonly ofWrites: EarlierOperations | undefined;
  readonly ofAll: EarlierOperations;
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
    begin: (earlier: EarlierOperations | undefined) => Promise<Result>,
  ): Promise<Result> {
    const key = Buffer.from(request.value.key).toString('latin1');
    const before = this.#ends.get(key);
    const result = begin(reads ? before?.ofWrites : before?.ofAll);
    // An operation can fail before the earlier ones have ended.
    const own = result.then(() => undefined, errorOfLaterOperations);
    const ofAll = Promise.all([before?.ofAll, own]).then(([first, last]) => first ?? last);
    this.#ends.set(key, { ofWrites: reads ? before?.ofWrites : ofAll, ofAll });
    return result;
  }
}

/** Later operations must not overtake one that can still take effect, or that the caller will repeat. */
function errorOfLaterOperations(cause: unknown): RdbError | undefined {
  if (!(cause instanceof RdbError)) return undefined;
  if (!cause.retryable && !isOutcomeUnknown(cause)) return undefined;
  const message = `not sent, because an earlier operation on this key failed: ${cause.message}`;
  return new RdbError('UNAVAILABLE', message, { cause });
}
