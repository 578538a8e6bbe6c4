/** Makes an engine in this process that leads all shards, like a node with one copy. */
import { attachEngine, createArena } from '@r-db/node/engine/engine.ts';
import type { Engine } from '@r-db/node/engine/types.ts';

const shards = 64;
const pageBytes = 64 * 1024;
/** Room for any record with its part of the index, and for tables that have just split. */
const overheadBytesMax = 200;
const fixedBytes = 256 * 2 ** 20;

export interface EngineSize {
  readonly keys: number;
  /** Mean length of a key and its value together. */
  readonly pairBytes: number;
  /** Default: the released build. */
  readonly module?: WebAssembly.Module | undefined;
}

/** Throws EngineError: not built, or no memory for so many keys. */
export function makeBenchEngine({ keys, pairBytes, module }: EngineSize): Engine {
  // The counters of `incr` are stored in addition to the keys.
  const wantedBytes = fixedBytes + keys * 2 * (overheadBytesMax + pairBytes);
  const reservedBytes = Math.min(65_535, Math.ceil(wantedBytes / pageBytes)) * pageBytes;
  const options = {
    reservedBytes,
    budgetBytes: reservedBytes,
    threads: 1,
    shards,
    hashSeed: 0x5eed_5eed_5eed_5eedn,
    keyBytesMax: 65_536,
    valueBytesMax: 16 * 2 ** 20,
  };
  const engine = attachEngine(createArena(options, module), 0);
  for (let shard = 0; shard < shards; shard++) {
    engine.createShard(shard);
    engine.publish(shard, {
      role: 'leader',
      epoch: 1,
      generation: 1,
      readUntilMs: Number.POSITIVE_INFINITY,
      writable: true,
    });
  }
  return engine;
}
