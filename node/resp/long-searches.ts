/**
 * A search with an expensive pattern can take hours, so it must end with its client. But a client that has gone looks
 * like one that has only closed its side and still reads. So short searches always get their reply.
 */
import { serverLimits } from '../runtime/limits.ts';
import type { InputAllowance } from './input-allowance.ts';
import { reportLimits } from './pubsub/limits.ts';
import type { RespConnection } from './resp-connection.ts';

const searches: ReadonlySet<string> = new Set(['KEYS', 'SCAN', 'PUBSUB', 'CONFIG']);

export const noRoomForArguments =
  'BUSY the memory for commands that wait is full: try again later, or send shorter arguments';

/** CLIENT LIST can wait behind thousands of others. `name`: upper case. */
export const canWaitForHours = (name: string): boolean => searches.has(name) || name === 'CLIENT';

const releaseNothing = (): void => {};

/**
 * Takes heap for a command that can keep its arguments for hours.
 * Returns the function to call when the command ends, or undefined if there is no room. `name`: upper case.
 */
export function reserveSearchArguments(
  allowance: InputAllowance,
  name: string,
  bytes: number,
): (() => void) | undefined {
  const isLong = bytes > serverLimits.waitingShortBytes;
  if (!isLong || !canWaitForHours(name)) return releaseNothing;
  const heldBytes = bytes + estimateCompiledPattern(name, bytes);
  if (!allowance.takeQueued('heap', heldBytes, true)) return undefined;
  return () => allowance.releaseQueued('heap', heldBytes);
}

/** Each SCAN keeps its compiled pattern. KEYS and PUBSUB compile theirs one after the other. */
function estimateCompiledPattern(name: string, argumentBytes: number): number {
  if (name !== 'SCAN') return 0;
  const characters = Math.min(argumentBytes, serverLimits.patternBytesMax);
  return characters * reportLimits.patternBytesOfCharacter;
}

/** Treats a long search like a command that waits, whose connection can close at once. `name`: upper case. */
export function watchSearch(owner: RespConnection, name: string, done: Promise<unknown>): void {
  // CLUSTER searches the keys of a slot, but keeps no long arguments.
  if (!searches.has(name) && name !== 'CLUSTER') return;
  const timer = setTimeout(() => {
    owner.client.isDelayed = true;
    if (!owner.isClosed) owner.advance();
  }, serverLimits.abandonedSearchMs).unref();
  void done.then(() => {
    clearTimeout(timer);
    owner.client.isDelayed = false;
  });
}
