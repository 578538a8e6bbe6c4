/**
 * A shard from a backup in an engine of its own. The keys are read from there with Redis commands, so
 * the cluster that gets them can have other shards, another hash seed and another version.
 */
import { attachEngine, createArena } from '@r-db/node/engine/engine.ts';
import { engineLimits } from '@r-db/node/engine/limits.ts';
import type { ScanResult } from '@r-db/node/engine/shard-scanner.ts';
import { type Engine, Stop } from '@r-db/node/engine/types.ts';
import type { ShardFormat } from '@r-db/proto/generated/rdb/v1/backup.ts';
import { BackupError } from './errors.ts';
import { dropRecords, engineBytesMax, scanBytes, scanKeys } from './limits.ts';
import type { Frame } from './shard-file.ts';

export type LoadedKey = ScanResult['entries'][number];

export class LoadedShard {
  #engine: Engine | undefined;
  #connection = 0;
  #timeMs = 0;

  /**
   * The time of all reads, in milliseconds since the Unix epoch. It stops at `load`, so that nothing
   * expires between two reads of one key. The cluster gets the expiry times and applies them.
   */
  get timeMs(): number {
    return this.#timeMs;
  }

  /**
   * Loads all frames of a shard, in place of the previous one. All shards of a backup have the same
   * format. Throws BackupError if the frames are damaged, or if memory is missing.
   */
  async load(frames: AsyncIterable<Frame>): Promise<void> {
    let engine: Engine | undefined;
    for await (const frame of frames) {
      if (frame.kind === 'format') engine = this.#empty(frame.format);
      else if (engine === undefined) throw new BackupError('its first frame is missing');
      else if (frame.kind === 'entry') engine.apply(shard, [frame.content], true);
      else if (engine.installCut(shard, frame.content, true) !== 'installed') {
        throw new BackupError('there is not enough memory for it');
      }
    }
    if (engine === undefined) throw new BackupError('it is empty');
    this.#timeMs = Date.now();
    engine.publish(shard, {
      ...{ role: 'leader', epoch: 1, generation: 1, writable: false },
      readUntilMs: Number.POSITIVE_INFINITY,
    });
  }

  /** Returns the engine without data. */
  #empty(format: ShardFormat): Engine {
    if (this.#engine === undefined) {
      this.#engine = openEngine(format);
      this.#connection = this.#engine.openConnection();
    } else {
      this.#engine.publish(shard, { role: 'elsewhere' });
      while (!this.#engine.dropShard(shard, dropRecords));
    }
    this.#engine.createShard(shard);
    return this.#engine;
  }

  get #loaded(): Engine {
    if (this.#engine === undefined) throw new Error('no shard is loaded');
    return this.#engine;
  }

  /** The databases that have keys. */
  get databases(): readonly number[] {
    const engine = this.#loaded;
    const others = Array.from({ length: engineLimits.databases - 1 }, (_, index) => index + 1);
    const used = others.filter((database) => engine.databaseStatistics(database).keys > 0);
    return [0, ...used];
  }

  /** Yields all keys of a database that had not expired at `timeMs`. Strings have their value. */
  *keys(database: number): Generator<LoadedKey> {
    const engine = this.#loaded;
    engine.setDatabase(this.#connection, database);
    const options = { keysMax: scanKeys, bytesMax: scanBytes, withValues: true, database };
    let cursor = 0n;
    do {
      const result = engine.scan(shard, cursor, options, this.#timeMs, 0);
      if (result.status !== 'ok') throw new Error(`the keys can't be read: ${result.status}`);
      yield* result.entries;
      cursor = result.cursor;
    } while (cursor !== 0n);
  }

  /** Runs a command in the database of `keys`, and returns its reply in the Redis protocol. */
  run(command: Buffer): Buffer {
    const engine = this.#loaded;
    // Fields of a hash and names of consumers can be longer than the input window.
    const isLong = command.length > engine.input.length;
    const base = isLong ? engine.allocateBuffer(command.length) : engine.input.byteOffset;
    if (base === 0) throw new BackupError('there is not enough memory to read a shard');
    try {
      engine.view(base, command.length).set(command);
      return this.#execute({ base, bytes: command.length });
    } finally {
      if (isLong) engine.freeBuffer(base);
    }
  }

  #execute({ base, bytes }: { readonly base: number; readonly bytes: number }): Buffer {
    const engine = this.#loaded;
    const replies: Buffer[] = [];
    for (let start = 0; ; start = engine.result.consumed) {
      const stop = engine.execute(
        ...([this.#connection, base, start, bytes, 0, this.#timeMs, 0] as const),
      );
      replies.push(Buffer.from(engine.output.slice(0, engine.result.outputEnd)));
      if (stop === Stop.LongValue) {
        const { address, offset, length } = engine.result;
        replies.push(Buffer.from(engine.view(address + offset, length).slice()), lineEnd);
        engine.unpin(address);
      } else if (stop === Stop.Done) return Buffer.concat(replies);
      else if (stop !== Stop.OutputFull) throw new Error(`the engine stopped with ${stop}`);
    }
  }
}

/** The only shard of the engine. It has all slots. */
const shard = 0;
const lineEnd = Buffer.from('\r\n');

function openEngine({ hashSeed, contentFormat }: ShardFormat): Engine {
  if (contentFormat > engineLimits.contentFormat) {
    throw new BackupError('a newer version of r_db has made it: use that version to restore it');
  }
  const arena = createArena({
    ...{ reservedBytes: engineBytesMax, budgetBytes: engineBytesMax, threads: 1, shards: 1 },
    ...{ hashSeed, keyBytesMax: 65_536, valueBytesMax: 67_108_864 },
  });
  return attachEngine(arena, 0);
}
