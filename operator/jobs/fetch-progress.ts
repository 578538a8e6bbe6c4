/** Asks the pod of an import for its progress, which is no secret. */
import { connect } from 'node:net';
import type { Address } from '@r-db/proto/leases.ts';
import { limits } from '../limits.ts';
import { readBounded, sendRequest } from '../pod-request.ts';

/** Returns undefined if the pod does not answer in time, or its answer is an error or too long. */
export async function fetchImportProgress(address: Address): Promise<string | undefined> {
  const signal = AbortSignal.timeout(limits.figuresTimeoutMs);
  // The request reports the error, but can begin to listen too late.
  const socket = connect(address).on('error', () => {});
  try {
    const response = await sendRequest(socket, { path: '/', signal });
    const body = await readBounded(response, limits.importProgressBytesMax);
    return response.statusCode === 200 ? body?.toString('utf8') : undefined;
  } catch {
    return undefined;
  } finally {
    socket.destroy();
  }
}
