/**
 * A small arena with one engine, for tests and benchmarks. It leads all shards, and commands are
 * text.
 */
import { expect } from 'chai';
import { attachEngine, createArena } from '../engine.ts';
import type { WasmEngine } from '../instance.ts';
import { loadEngineModule } from '../load.ts';
import { type Arena, type ArenaOptions, type SealedBatch, Stop } from '../types.ts';
import { placeHeap, testsWide } from './wide.ts';

export const defaultOptions: ArenaOptions = {
  reservedBytes: 64 << 20,
  budgetBytes: 48 << 20,
  threads: 1,
  shards: 4,
  hashSeed: 0x1234_5678_9abc_def0n,
  keyBytesMax: 65_536,
  valueBytesMax: 16 << 20,
};

export function leadAll(engine: WasmEngine): void {
  for (let shard = 0; shard < engine.arena.options.shards; shard++) {
    engine.createShard(shard);
    lead(engine, shard);
  }
}

export function lead(engine: WasmEngine, shard: number, epoch = 1): void {
  engine.publish(shard, {
    role: 'leader',
    epoch,
    generation: 1,
    readUntilMs: Number.POSITIVE_INFINITY,
    writable: true,
  });
}

/** Seals the batch of a shard. A long one needs several calls. */
export function sealWhole(engine: WasmEngine, shard: number): SealedBatch {
  for (;;) {
    const batch = engine.seal(shard);
    if (batch === undefined) throw new Error(`shard ${shard} has no writes`);
    if (batch !== 'busy') return batch;
  }
}

let released: WebAssembly.Module | undefined;

/** Returns the released module. It is compiled once for all tests of the process. */
export function releasedModule(): WebAssembly.Module {
  released ??= loadEngineModule(testsWide);
  return released;
}

export interface Harness {
  readonly arena: Arena;
  readonly engine: WasmEngine;
  readonly connection: number;
}

export function makeHarness(
  options: Partial<ArenaOptions> = {},
  module: WebAssembly.Module = releasedModule(),
): Harness {
  const arena = createArena(placeHeap({ ...defaultOptions, ...options }), module);
  const engine = attachEngine(arena, 0);
  leadAll(engine);
  const connection = engine.openConnection();
  engine.allowSlices(connection);
  return { arena, engine, connection };
}

/** Makes the RESP frame of a command. Strings are encoded as latin1. */
export function frame(...words: readonly (string | Uint8Array)[]): Buffer {
  const parts: Uint8Array[] = [];
  // A buffer for each short word would take longer than the engine needs for the command.
  let text = `*${words.length}\r\n`;
  for (const word of words) {
    text += `$${word.length}\r\n`;
    if (typeof word === 'string') text += `${word}\r\n`;
    else {
      parts.push(Buffer.from(text, 'latin1'), word);
      text = '\r\n';
    }
  }
  const last = Buffer.from(text, 'latin1');
  return parts.length === 0 ? last : Buffer.concat([...parts, last]);
}

/** Decodes bytes as latin1 without copying them first. */
function textOf({ buffer, byteOffset, length }: Uint8Array): string {
  return Buffer.from(buffer, byteOffset, length).toString('latin1');
}

export interface Answer {
  readonly stop: Stop;
  /** Replies as latin1 text, including long values. */
  readonly text: string;
  /** Number of input bytes that were consumed. */
  readonly consumed: number;
}

/**
 * Runs all commands. Continues after full windows, inserts long values, and replaces commands for
 * JavaScript by `<CALL name>`.
 */
export function runBytes(
  { engine, connection }: Harness,
  bytes: Uint8Array,
  nowMs = 1_000_000,
  monotonicMs = 1,
): Answer {
  const long = bytes.length > engine.input.length;
  const base = long ? engine.allocateBuffer(bytes.length) : engine.input.byteOffset;
  if (base === 0) return { stop: Stop.Done, text: '<NO BUFFER>', consumed: 0 };
  engine.view(base, bytes.length).set(bytes);
  let text = '';
  let start = 0;
  let stop: Stop;
  for (;;) {
    stop = engine.execute(connection, base, start, bytes.length, 0, nowMs, monotonicMs);
    text += textOf(engine.output.subarray(0, engine.result.outputEnd));
    start = engine.result.consumed;
    if (stop === Stop.LongValue) {
      const { address, offset, length } = engine.result;
      text += `${textOf(engine.view(address + offset, length))}\r\n`;
      engine.unpin(address);
    } else if (stop === Stop.Call) {
      const name = engine.result.arguments[0] ?? new Uint8Array(0);
      text += `<CALL ${Buffer.from(name.slice()).toString('latin1')}>`;
    } else if (stop !== Stop.OutputFull) break;
  }
  if (long) engine.freeBuffer(base);
  return { stop, text, consumed: start };
}

/** Runs one command and returns its reply. */
export function run(harness: Harness, words: readonly string[], nowMs = 1_000_000): string {
  return runBytes(harness, frame(...words), nowMs).text;
}

/** Scans all shards, and returns their data as text. */
export function contents({ engine }: Harness, nowMs = 1_000_000): string[] {
  const records: string[] = [];
  for (const shard of engine.shardNumbers()) {
    let cursor = 0n;
    do {
      const options = { keysMax: 100, bytesMax: 100_000, withValues: true };
      const result = engine.scan(shard, cursor, options, nowMs, 1);
      for (const { key, value, version, expireAtMs } of result.entries) {
        const words = [
          Buffer.from(key).toString('latin1'),
          Buffer.from(value ?? []).toString('latin1'),
        ];
        records.push(`${words.join('=')} ${version} ${expireAtMs}`);
      }
      cursor = result.cursor;
    } while (cursor !== 0n);
  }
  return records.sort();
}

/** Sweeps until no garbage is left. One slice can end before it finds any. */
export function sweepAll({ engine }: Harness, nowMs: number): void {
  for (let idle = 0; idle < 20; idle++) {
    if (engine.sweep(engine.shardNumbers(), 3, nowMs) > 0) idle = 0;
  }
}

/** Runs compaction until it has nothing more to do. */
export function compactWhole({ engine }: Pick<Harness, 'engine'>): void {
  for (let slices = 0; engine.compact(); slices++) expect(slices).to.be.lessThan(100_000);
}

/** Compresses all values. Does nothing if compression is disabled. */
export function compressWhole({ engine }: Pick<Harness, 'engine'>): void {
  for (let slices = 0; engine.compress(); slices++) expect(slices).to.be.lessThan(1_000_000);
}

/** Drops all shards. Afterwards no memory may be allocated. */
export function expectNoLeak(harness: Harness): void {
  const { engine } = harness;
  for (const shard of engine.shardNumbers()) {
    engine.publish(shard, { role: 'elsewhere' });
    for (let turn = 0; turn < 1000 && !engine.dropShard(shard, 100); turn++);
  }
  engine.closeConnection(harness.connection);
  engine.setCompression(false);
  // The first slice frees the memory for learning, the second one notes the readers of each dictionary.
  for (let slice = 0; slice < 8; slice++) engine.compress();
  engine.flush();
  const { records, index, buffers, used } = engine.memoryStatistics();
  expect({ records, index, buffers, used }).to.deep.equal({
    records: 0,
    index: 0,
    buffers: 0,
    used: 0,
  });
}
