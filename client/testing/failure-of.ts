import { RdbError } from '../rdb-error.ts';

/** Returns the `RdbError` of a call. Throws if the call succeeds, or fails with another error. */
export async function failureOf(promise: Promise<unknown>): Promise<RdbError> {
  try {
    await promise;
  } catch (error) {
    if (error instanceof RdbError) return error;
    throw error;
  }
  throw new Error('the call did not fail');
}
