/** Finds the commands of a client that can run at the same time at the leaders of their shards. */
import { type CommandRow, canWrite } from '../../engine/command-table/command-row.ts';
import type { ForwardedScript, ScriptCache } from '../../scripts/script-cache.ts';
import type { RunnerOptions } from '../command-runner.ts';
import { fits } from '../commands/command.ts';
import { waitingTimeMs } from './blocking-request.ts';
import type { ClientChunk } from './client-chunk.ts';
import { estimateSplit } from './command-memory.ts';
import { CommandReader } from './command-reader.ts';
import { takesSteps } from './copy-databases.ts';
import { readSha, rememberScript, withSource } from './forwarded-scripts.ts';
import { forwardingLimits } from './limits.ts';
import type { Outage } from './outage.ts';
import { publishes } from './publish-chunk.ts';
import type { RequestRouter } from './request-router.ts';
import { canSplit, splitCommand } from './split-command.ts';

const reader = new CommandReader();

/**
 * Adds commands to the chunk until one has no key. Returns the position in `bytes` after the last
 * added command. With `outage`, the chunk also ends before a command that would wait for it.
 */
export function readChunk(
  { client, context }: RunnerOptions,
  router: RequestRouter,
  chunk: ClientChunk,
  bytes: Uint8Array,
  start: number,
  outage?: Outage,
): number {
  const { engine, commandBytesMax } = context;
  const { database } = client;
  const countMax = client.replies === 'skip' ? 1 : forwardingLimits.anyChunkCommandsMax;
  let at = start;
  while (at < bytes.length && chunk.count < countMax && reader.read(bytes, at, bytes.length)) {
    const row = reader.row();
    if (row === undefined || !fits(row.arity, reader.count)) break;
    const script = row.group === 'scripting' ? findScript(context.scripts.cache, row) : undefined;
    const slot = reader.routingSlot(row, database);
    if (slot === undefined || waitingTimeMs(row, reader) !== undefined) break;
    if (publishes(reader)) break;
    // WATCH has keys, but concerns the connection.
    if (row.group === 'transactions' || takesSteps(row)) break;
    if (chunk.count > 0 && outage?.findObstacle(reader, database) !== undefined) break;
    const maySplit = database === 0 && canSplit(row, reader.count);
    const length = reader.end - at + (script?.source.length ?? 0);
    const memoryBytes = chunk.memoryBytes + (maySplit ? estimateSplit(reader, length) : length);
    // A longer command runs alone, so it never waits until its client has read other replies.
    if (chunk.count > 0 && memoryBytes > forwardingLimits.anyChunkBytesMax) break;
    const writes = canWrite(row);
    if (row.group === 'scripting') chunk.hasScript = true;
    if (script !== undefined && reader.end - start + script.source.length < commandBytesMax) {
      const shard = engine.shardOfSlot(slot);
      if (beginFirstCall(script, { router, chunk, shard }) && row.name.startsWith('EVALSHA')) {
        const command = withSource(row, reader, script.source);
        chunk.add(command, 0, command.length, slot, writes);
        if (writes) client.recordWrite(shard);
        // The next calls wait, so that they need no source.
        return reader.end;
      }
    }
    const split = maySplit ? splitCommand(row, reader) : undefined;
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

/** Returns the script of the command in the reader, if a client has sent its source to this node. */
function findScript(scripts: ScriptCache, row: CommandRow): ForwardedScript | undefined {
  if (row.name.startsWith('EVALSHA')) return scripts.findForwarded(readSha(reader));
  return rememberScript(scripts, row, reader);
}

interface ScriptCall {
  readonly router: RequestRouter;
  readonly chunk: ClientChunk;
  readonly shard: number;
}

/**
 * Libraries send EVAL once, and expect EVALSHA to work for all keys. So each leader gets the source with its first
 * call. Returns whether this is such a call. The leader counts as a receiver once the chunk has its replies.
 */
function beginFirstCall(
  { receivers }: ForwardedScript,
  { router, chunk, shard }: ScriptCall,
): boolean {
  const node = router.numberOfLeader(shard);
  const leader = router.incarnationOfLeader(shard);
  if (leader === undefined) return true;
  if (receivers.get(node) === leader) return false;
  // This can replace the function for an earlier EVAL, whose source is then only sent once more.
  chunk.onAnswered = () => {
    if (router.incarnationOfLeader(shard) === leader) receivers.set(node, leader);
  };
  return true;
}
