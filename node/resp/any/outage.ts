/**
 * Finds the shards that don't answer at the moment, and the commands that would wait for them.
 * This only decides which commands get the reserve of the forwarding room. So a wrong guess costs time, but exceeds no bound.
 */
import type { Engine } from '../../engine/types.ts';
import { nodeOf } from '../../replication/core/identity.ts';
import { isStartupCommand } from './ask-shards.ts';
import type { ClientChunk } from './client-chunk.ts';
import type { CommandReader } from './command-reader.ts';
import { forwardingLimits } from './limits.ts';
import { publishes } from './publish-chunk.ts';
import type { RequestRouter } from './request-router.ts';
import { canSplit } from './split-command.ts';

/** A command waits for one shard, for all connected nodes, or for the whole cluster. `startup`: it waits only briefly. */
export type Obstacle = number | 'nodes' | 'cluster' | 'startup';

/** Commands that have room. */
export interface RoomHolder {
  /** When they got it, in monotonic milliseconds. */
  readonly sinceMs: number;
  /** Undefined: their shards are unknown. */
  readonly chunk: ClientChunk | undefined;
}

export class Outage {
  readonly obstacles = new Set<Obstacle>();
  readonly #engine: Engine;

  constructor(router: RequestRouter, holders: Iterable<RoomHolder>) {
    const { engine, clock, settings } = router.services;
    const { obstacles } = this;
    this.#engine = engine;
    const promiseMs = settings().promiseMilliseconds;
    const lateMs = clock.monotonicMs() - promiseMs * forwardingLimits.stuckCommandPromises;
    const late = [...holders].filter(({ sinceMs }) => sinceMs <= lateMs);
    for (const { chunk } of late) {
      for (const slot of chunk?.awaitedSlots ?? []) obstacles.add(engine.shardOfSlot(slot));
    }
    // A frozen node has further shards, whose commands would fill the reserve.
    const silentMsMax = promiseMs * forwardingLimits.silentNodePromises;
    const silent = router.links.filter(({ silentMs }) => late.length > 0 && silentMs > silentMsMax);
    if (silent.length > 0) obstacles.add('nodes');
    const answering = new Set<string | undefined>(
      router.connected.filter((one) => !silent.some(({ node }) => node === nodeOf(one))),
    );
    for (const shard of engine.shardNumbers()) {
      if (engine.serving(shard).role === 'leader') continue;
      if (!answering.has(router.incarnationOfLeader(shard))) obstacles.add(shard);
    }
    if (obstacles.size > 0) obstacles.add('cluster');
  }

  /** Returns undefined if the outage doesn't concern the command in the reader. */
  findObstacle(reader: CommandReader, database: number): Obstacle | undefined {
    if (publishes(reader)) return this.obstacles.has('nodes') ? 'nodes' : undefined;
    const row = reader.row() ?? reader.manyKeysRow();
    const slot = row && reader.routingSlot(row, database);
    if (row === undefined || slot === undefined) {
      return waitsBriefly(reader) ? 'startup' : 'cluster';
    }
    let shard = this.#engine.shardOfSlot(slot);
    if (row.firstKey > 0 && canSplit(row, reader.count)) {
      // The reader knows only the first of very many keys.
      const count = Math.min(reader.count, reader.bounds.length / 2);
      for (let key = row.firstKey; key < count && !this.obstacles.has(shard); key += row.step) {
        shard = this.#engine.shardOfSlot(reader.slotOf(key, database));
      }
    }
    return this.obstacles.has(shard) ? shard : undefined;
  }
}

function waitsBriefly(reader: CommandReader): boolean {
  const { count } = reader;
  if (count > forwardingLimits.startupArgumentsMax) return false;
  return isStartupCommand(Array.from({ length: count }, (_, index) => reader.argument(index)));
}
