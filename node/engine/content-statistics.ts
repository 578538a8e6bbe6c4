/** Reads how much the engine contains, and how much memory this takes. Bytes are bytes of the arena. */
import type { EngineExports } from './exports.ts';
import type { MemoryKind } from './statistics-functions.ts';
import type { Engine } from './types.ts';

export const readShard = (
  exports: EngineExports,
  shard: number,
): ReturnType<Engine['shardStatistics']> => ({
  keys: exports.keysOf(shard) >>> 0,
  bytes: exports.bytesOf(shard),
  expiring: exports.expiringOf(shard) >>> 0,
  sequence: BigInt.asUintN(64, exports.sequenceOf(shard)),
});

export const readDatabase = (
  exports: EngineExports,
  database: number,
): ReturnType<Engine['databaseStatistics']> => ({
  keys: exports.keysInDatabase(database) >>> 0,
  expiring: exports.expiringInDatabase(database) >>> 0,
});

export const readCompression = (
  exports: EngineExports,
): ReturnType<Engine['compressionStatistics']> => ({
  values: exports.packedValues() >>> 0,
  valueBytes: exports.packedValueBytes(),
  storedBytes: exports.packedStoredBytes(),
});

/** `reserved`: size of the address range. Only the touched part takes memory of the machine. */
export const readMemory = (
  exports: EngineExports,
  reserved: number,
): Readonly<Record<MemoryKind, number>> => ({
  budget: exports.budgetMemory(),
  used: exports.usedMemory(),
  touched: exports.touchedMemory(),
  records: exports.memoryOf(0),
  index: exports.memoryOf(1),
  buffers: exports.memoryOf(2),
  reserved,
});
