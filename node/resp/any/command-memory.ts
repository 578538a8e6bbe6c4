/** Estimates the heap that the command in a reader keeps until its reply. Chunks have their own estimates. */
import type { Engine } from '../../engine/types.ts';
import { serverLimits } from '../../runtime/limits.ts';
import { fits } from '../commands/command.ts';
import { canWaitForHours } from '../long-searches.ts';
import { waitingTimeMs } from './blocking-request.ts';
import { findClusterCommand } from './cluster-commands.ts';
import type { CommandReader } from './command-reader.ts';
import { takesSteps } from './copy-databases.ts';
import { forwardingLimits } from './limits.ts';
import { publishes } from './publish-chunk.ts';
import { canSplit } from './split-command.ts';

const { partObjectBytes, questionObjectBytes, splitObjectBytes, splitPlaceBytes, stepKeys } =
  forwardingLimits;

/**
 * Returns how much of the forwarding room the command needs. `inputBytes` includes the commands behind it, because
 * a long pipeline would be slow if each command ran alone.
 */
export function findRoomNeed(
  reader: CommandReader,
  { database, inputBytes }: { readonly database: number; readonly inputBytes: number },
): 'none' | 'short' | 'long' {
  const row = reader.row();
  if (row === undefined) return reader.manyKeysRow() === undefined ? 'none' : 'long';
  if (!fits(row.arity, reader.count) || waitingTimeMs(row, reader) !== undefined) return 'none';
  if (findClusterCommand(row.name, reader.count > 1 ? reader.argument(1) : undefined)) {
    return canWaitForHours(row.name) ? 'short' : 'long';
  }
  const { waitingShortBytes } = serverLimits;
  // The name of a channel has several copies.
  if (publishes(reader)) return 4 * inputBytes > waitingShortBytes ? 'long' : 'short';
  if (reader.routingSlot(row, database) === undefined) return 'none';
  // EVALSHA can get the source of its script.
  const canGrow = row.group === 'scripting' || (database === 0 && canSplit(row, reader.count));
  return canGrow || inputBytes > waitingShortBytes ? 'long' : 'short';
}

/** For a command of `length` bytes that covers the cluster. Its questions contain another copy. */
export function estimateClusterCommand(
  reader: CommandReader,
  engine: Engine,
  length: number,
): number {
  const row = reader.row();
  // Searches would keep the room for too long. They count as in `estimateSearch`.
  if (row === undefined || canWaitForHours(row.name)) return forwardingLimits.shortForwardedBytes;
  const questions = takesSteps(row) ? 1 : engine.shardNumbers().length;
  return 2 * length + reader.count * partObjectBytes + questions * questionObjectBytes;
}

/** For a command of `length` bytes before it is split. Each argument can become a part. */
export function estimateSplit({ count }: CommandReader, length: number): number {
  return 2 * length + count * (partObjectBytes + splitObjectBytes + splitPlaceBytes);
}

/** For the arguments of a search of `length` bytes. */
export function estimateSearch({ count }: CommandReader, length: number): number {
  return length + Math.max(0, count - forwardingLimits.uncountedArguments) * partObjectBytes;
}

/** For one step of a command of `length` bytes with very many keys. The step, its parts and their requests have copies. */
export function estimateStep({ count }: CommandReader, length: number): number {
  return stepKeys * (partObjectBytes + splitObjectBytes + 3 * Math.ceil(length / count));
}
