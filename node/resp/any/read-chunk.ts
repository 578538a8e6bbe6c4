/** Finds the commands of a client that can run at the same time at the leaders of their shards. */
import { canWrite } from '../../engine/command-table/command-row.ts';
import type { RunnerOptions } from '../command-runner.ts';
import { fits } from '../commands/command.ts';
import { waitingTimeMs } from './blocking-request.ts';
import type { ClientChunk } from './client-chunk.ts';
import { CommandReader } from './command-reader.ts';
import { takesSteps } from './copy-databases.ts';
import { rememberScript } from './forwarded-scripts.ts';
import { forwardingLimits } from './limits.ts';
import { publishes } from './publish-chunk.ts';
import { splitCommand } from './split-command.ts';

const reader = new CommandReader();

/**
 * Adds commands to the chunk until one has no key. Returns the position in `bytes` after the last
 * added command.
 */
export function readChunk(
  { client, context }: RunnerOptions,
  chunk: ClientChunk,
  bytes: Uint8Array,
  start: number,
): number {
  const { engine } = context;
  const { database } = client;
  const countMax = client.replies === 'skip' ? 1 : forwardingLimits.anyChunkCommandsMax;
  let at = start;
  while (at < bytes.length && chunk.count < countMax && reader.read(bytes, at, bytes.length)) {
    const row = reader.row();
    if (row === undefined || !fits(row.arity, reader.count)) break;
    const slot = reader.routingSlot(row, database);
    if (slot === undefined || waitingTimeMs(row, reader) !== undefined) break;
    if (publishes(reader)) break;
    // WATCH has keys, but concerns the connection.
    if (row.group === 'transactions' || takesSteps(row)) break;
    const writes = canWrite(row);
    if (row.group === 'scripting') {
      chunk.hasScript = true;
      rememberScript(context.scripts.cache, row, reader);
    }
    const split = database === 0 ? splitCommand(row, reader) : undefined;
    if (split !== undefined) {
      chunk.addSplit(split, writes);
      for (const part of writes ? split.parts : []) {
        client.recordWrite(engine.shardOfSlot(part.slot));
      }
    } else {
      chunk.add(bytes, at, reader.end, slot, writes);
      if (writes) client.recordWrite(engine.shardOfSlot(slot));
    }
    at = reader.end;
  }
  return at;
}
