/** The memory that all shards of a node share, in the arena and outside of it. */

import { LogMemory } from './core/log-memory.ts';
import { SessionMemory } from './core/session-memory.ts';
import { CutPace } from './cut-pace.ts';
import { FollowerMemory } from './follower-memory.ts';
import { limits } from './limits.ts';
import { MemoryReserve } from './memory-reserve.ts';
import type { ShardHostOptions } from './shard-host-options.ts';

export class SharedBudgets {
  readonly reserve: MemoryReserve;
  readonly pace: CutPace;
  readonly logMemory: LogMemory;
  readonly sessionMemory: SessionMemory;
  readonly followerMemory = new FollowerMemory();
  /** The shards divide these bytes of the logs equally. Busy shards share the rest. */
  readonly #guaranteedLogBytes: number;

  constructor({ engine, scheduler, shards, memoryBounds, takeBusyShare }: ShardHostOptions) {
    const { cutBytes, logBytes, sessionBytes } = memoryBounds;
    this.reserve = new MemoryReserve(engine);
    this.pace = new CutPace({
      scheduler,
      bytesMax: cutBytes,
      takeBusyShare: takeBusyShare ?? (() => 1),
    });
    this.#guaranteedLogBytes = logBytes * limits.logGuaranteedShare;
    this.logMemory = new LogMemory({
      bytesMax: logBytes - this.#guaranteedLogBytes,
      shardBytes: this.#guaranteedLogBytes / shards,
    });
    this.sessionMemory = new SessionMemory({ bytesMax: sessionBytes, shards });
  }

  /** Call this when a split adds a shard. */
  divideAmong(shards: number): void {
    this.sessionMemory.shards = shards;
    this.logMemory.shardBytes = this.#guaranteedLogBytes / shards;
  }
}
