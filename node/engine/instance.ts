/**
 * The engine of one thread: implements `Engine` (types.ts) with the exported functions of the
 * WebAssembly module.
 */

import { type EvictionPolicy, evictionPolicies } from '@r-db/proto/eviction-policies.ts';
import { ArenaShards } from './arena-shards.ts';
import { countCalls, countErrors, countReads } from './command-statistics.ts';
import { readCompression, readDatabase, readMemory, readShard } from './content-statistics.ts';
import { Copies } from './copies.ts';
import { EncodedBatches, type EncodedRun } from './encoded-batches.ts';
import { EngineError } from './engine-error.ts';
import { type EventMode, eventModes } from './event-codes.ts';
import type { AwaitedRoom } from './eviction-functions.ts';
import { type EngineExports, instantiate } from './exports.ts';
import { KeptEvents } from './kept-events.ts';
import { KeptMessages } from './kept-messages.ts';
import { engineLimits } from './limits.ts';
import { operationStatuses } from './operation-codes.ts';
import { OperationRunner } from './operation-runner.ts';
import { Result } from './result.ts';
import { ScriptCalls, type ScriptHost } from './script-calls.ts';
import { publishRedirect, publishServing, readServing } from './serving.ts';
import type { CellRange, Serving } from './shard-functions.ts';
import { type ScanOptions, type ScanResult, ShardScanner } from './shard-scanner.ts';
import { ShardWaits } from './shard-waits.ts';
import type { MemoryKind } from './statistics-functions.ts';
import type { Operation, OperationOptions, OperationResult } from './typed-operations.ts';
import {
  type Arena,
  type CutInstalled,
  type Engine,
  type Gathered,
  ParkReason,
  type SealedBatch,
  type SnapshotCut,
  Stop,
} from './types.ts';
import { WaitingWork } from './waiting-work.ts';

export class WasmEngine implements Engine {
  readonly arena: Arena;
  readonly input: Uint8Array;
  readonly output: Uint8Array;
  readonly result: Result;
  readonly #thread: number;
  readonly #exports: EngineExports;
  readonly #bytes: Uint8Array;
  readonly #data: DataView;
  readonly #shards: ArenaShards;
  readonly #waits: ShardWaits;
  readonly #copies: Copies;
  readonly #operations: OperationRunner;
  readonly #encoded: EncodedBatches;
  readonly #scanner: ShardScanner;
  readonly scriptCalls: ScriptCalls;
  readonly keptMessages: KeptMessages;
  readonly keptEvents: KeptEvents;
  readonly waitingWork: WaitingWork;
  scriptHost: ScriptHost | undefined;
  readMonotonicMs = (): number => 0;
  #spareBytes = 0;

  constructor(arena: Arena, thread: number) {
    this.arena = arena;
    this.#thread = thread;
    const { memory } = arena;
    const exports = instantiate(arena.module, memory, {
      runScript: (_thread, command, protocol) => {
        if (this.scriptHost === undefined) return this.#refuseScript();
        return this.scriptHost.runScript(command, protocol === 3 ? 3 : 2);
      },
      readMonotonicMs: () => this.readMonotonicMs(),
      readCpuMicroseconds: () => this.scriptHost?.readCpuMicroseconds() ?? 0,
      keepMessage: (_thread, index, isSharded) =>
        this.keptMessages.keepMessage(index, isSharded !== 0),
      keepEvent: (event, key, length) => this.keptEvents.keepEvent(event, key, length),
    });
    this.#exports = exports;
    if (exports.isReady() === 0) {
      throw new EngineError(
        'INVALID_STATE',
        'the arena is not ready: call attachEngine after createArena has returned',
      );
    }
    this.#bytes = new Uint8Array(memory.buffer);
    this.#data = new DataView(memory.buffer);
    this.input = new Uint8Array(
      memory.buffer,
      exports.inputAddress(thread),
      engineLimits.inputWindowBytes,
    );
    this.output = new Uint8Array(
      memory.buffer,
      exports.outputAddress(thread),
      engineLimits.outputWindowBytes,
    );
    this.result = new Result(exports, memory, thread);
    const instance = { exports, memory, thread };
    this.scriptCalls = new ScriptCalls(exports, memory, thread);
    this.keptMessages = new KeptMessages(exports, memory, thread);
    this.waitingWork = new WaitingWork(exports, thread);
    this.keptEvents = new KeptEvents(memory);
    this.#shards = new ArenaShards(instance);
    this.#waits = new ShardWaits(exports, memory);
    this.#copies = new Copies(instance);
    this.#scanner = new ShardScanner(instance, this.result);
    this.#operations = new OperationRunner(instance, {
      limits: arena.options,
      result: this.result,
      waits: this.#waits,
      gathered: this.#copies.gathered,
    });
    this.#encoded = new EncodedBatches(instance, {
      result: this.result,
      gathered: this.#copies.gathered,
    });
  }

  #refuseScript(): number {
    const error = '-ERR this engine runs no scripts\r\n';
    this.scriptCalls.writeText(error, this.scriptCalls.replyAddress);
    return error.length;
  }

  openConnection(): number {
    return this.#exports.openConnection(this.#thread);
  }

  closeConnection(connection: number): void {
    this.#exports.closeConnection(this.#thread, connection);
  }

  allowSlices(connection: number): void {
    this.#exports.allowSlices(connection);
  }

  undoSlices(connection: number): void {
    this.#exports.undoSlices(this.#thread, connection);
  }

  setProtocol(connection: number, version: 2 | 3): void {
    this.#exports.setProtocol(connection, version);
  }

  setReadOnly(connection: number, readOnly: boolean): void {
    this.#exports.setReadOnly(connection, readOnly ? 1 : 0);
  }

  setDatabase(connection: number, database: number): void {
    this.#exports.setDatabase(connection, database);
  }

  settleConnection(connection: number, kept = true): void {
    this.#exports.settleConnection(connection, kept ? 1 : 0);
  }

  refuseCommand(connection: number, command = -1): void {
    this.#exports.refuseCommand(this.#thread, connection, command);
  }

  forgetIncomplete(connection: number): void {
    this.#exports.forgetIncomplete(connection);
  }

  isInReply(connection: number): boolean {
    return this.#exports.hasPieces(connection) !== 0;
  }

  execute(
    connection: number,
    base: number,
    start: number,
    end: number,
    outputStart: number,
    nowMs: number,
    monotonicMs: number,
  ): Stop {
    this.result.start = start;
    const stop = this.#exports.execute(
      this.#thread,
      connection,
      base + start,
      base + end,
      outputStart,
      nowMs,
      monotonicMs,
    ) as Stop;
    if (stop === Stop.Park && this.result.reason !== ParkReason.Empty) {
      const { shard, seen, draining } = this.result;
      this.#waits.park(shard, { seen, draining });
    }
    return stop;
  }

  loadAhead(base: number, starts: number, chunks: number): void {
    this.#exports.loadAhead(this.#thread, base, starts, chunks);
  }

  allocateBuffer(bytes: number): number {
    return this.#exports.allocateBuffer(this.#thread, bytes);
  }

  freeBuffer(address: number): void {
    this.#exports.freeBuffer(this.#thread, address);
  }

  view(address: number, length: number): Uint8Array {
    return new Uint8Array(this.arena.memory.buffer, address, length);
  }

  unpin(address: number): void {
    this.#exports.unpin(this.#thread, address);
  }

  batch(
    operations: readonly Operation[],
    nowMs: number,
    monotonicMs: number,
    options?: OperationOptions,
  ): OperationResult[] {
    return this.#operations.run(operations, nowMs, monotonicMs, options);
  }

  encodedBatch(
    request: Uint8Array,
    nowMs: number,
    monotonicMs: number,
    valueBytesMax: number,
  ): EncodedRun | undefined {
    return this.#encoded.run(request, nowMs, monotonicMs, valueBytesMax);
  }

  scan(
    shard: number,
    cursor: bigint,
    options: ScanOptions,
    nowMs: number,
    monotonicMs: number,
  ): ScanResult {
    return this.#scanner.scan(shard, cursor, options, nowMs, monotonicMs);
  }

  get gathered(): Gathered {
    return this.#copies.gathered;
  }

  createShard(shard: number): void {
    this.#shards.createShard(shard);
  }

  dropShard(shard: number, recordsMax: number): boolean {
    return this.#shards.dropShard(shard, recordsMax);
  }

  splitShard(shard: number, newShard: number, firstCell: number): boolean {
    return this.#shards.splitShard(shard, newShard, firstCell);
  }

  cellsOf(shard: number): CellRange {
    return this.#shards.cellsOf(shard);
  }

  publish(shard: number, serving: Serving): void {
    publishServing(this.#exports, shard, serving);
  }

  serving(shard: number): Serving {
    return readServing(this.#data, this.#exports.shardAddress(shard));
  }

  shardOfSlot(slot: number): number {
    return this.#exports.shardNumberOfSlot(slot);
  }

  arrivals(slot: number): number {
    return this.#exports.arrivalsOf(slot) >>> 0;
  }

  findArrivalCounter(key: Uint8Array, database: number): number {
    this.input.set(key);
    return this.#exports.findArrivalCounter(this.#thread, key.length, database);
  }

  readArrivalCounter(counter: number): number {
    return this.#exports.readArrivalCounter(counter) >>> 0;
  }

  shardNumbers(): readonly number[] {
    return this.#shards.shardNumbers();
  }

  setRedirect(shard: number, address: string | undefined): void {
    publishRedirect({ exports: this.#exports, bytes: this.#bytes }, shard, address);
  }

  waitForShard(shard: number, timeoutMs: number): Promise<void> {
    return this.#waits.wait(shard, timeoutMs);
  }

  clearShard(
    shard: number,
    cursor: bigint,
    database: number | undefined,
    nowMs: number,
    monotonicMs: number,
  ): ReturnType<Engine['clearShard']> {
    this.#exports.beginReport(this.#thread);
    const status = this.#exports.clearShard(
      this.#thread,
      shard,
      cursor,
      database ?? engineLimits.databases,
      nowMs,
      monotonicMs,
    );
    const word = operationStatuses[status] ?? 'park';
    return {
      status: word,
      cursor: word === 'ok' ? this.#exports.scanCursor(this.#thread) : cursor,
    };
  }

  sweep(shards: readonly number[], recordsMax: number, nowMs: number): number {
    this.#exports.beginReport(this.#thread);
    let removed = this.#exports.sweepRing(this.#thread, recordsMax, nowMs);
    for (const shard of shards) {
      this.#exports.settleShard(this.#thread, shard);
      if (removed >= recordsMax || !this.#copies.gathered.hasRoom) continue;
      removed += this.#exports.sweep(this.#thread, shard, recordsMax - removed, nowMs);
    }
    return removed;
  }

  compact(): boolean {
    return this.#exports.compactSlice(this.#thread) !== 0;
  }

  setEventMode(mode: EventMode): void {
    this.#exports.setEventMode(eventModes[mode]);
  }

  setCompression(enabled: boolean): void {
    this.#exports.setCompression(enabled ? 1 : 0);
  }

  compress(): boolean {
    return this.#exports.compressSlice(this.#thread) !== 0;
  }

  awaitsCompression({ keptBytes, stepShare }: Parameters<Engine['awaitsCompression']>[0]): boolean {
    return this.#exports.awaitsCompression(keptBytes, stepShare) !== 0;
  }

  compressionStatistics(): ReturnType<Engine['compressionStatistics']> {
    return readCompression(this.#exports);
  }

  setEvictionPolicy(policy: EvictionPolicy, spareBytes: number): void {
    this.#exports.setEvictionPolicy(evictionPolicies.indexOf(policy), spareBytes);
    this.#spareBytes = policy === 'Refuse' ? 0 : spareBytes;
  }

  spareBytes(): number {
    return this.#spareBytes;
  }

  setEarlyEviction(rangeBytes: number): void {
    this.#exports.setEarlyEviction(rangeBytes);
  }

  setFollowerMissing(shard: number, bytes: number): void {
    this.#exports.setFollowerMissing(shard, bytes);
  }

  bytesToEvict(): number {
    return this.#exports.bytesToEvict();
  }

  evict(bytes: number, random: bigint, nowMs: number, monotonicMs: number): number {
    this.#exports.beginReport(this.#thread);
    return this.#exports.evict(this.#thread, bytes, random, nowMs, monotonicMs);
  }

  reusableBytes(): number {
    return this.#exports.reusableBytes();
  }

  parkForEviction(shard: number): boolean {
    return this.#waits.parkForEviction(shard);
  }

  awaitedRoom(shard: number): AwaitedRoom {
    return this.#waits.awaitedRoom({ shard, units: this.#exports.parkedUnits(this.#thread) });
  }

  evictsKeys(): boolean {
    return this.#exports.evictsKeys() !== 0;
  }

  evictedKeys(): number {
    return this.#exports.evictedKeys();
  }

  isQuiet(shard: number): boolean {
    return this.#exports.isQuiet(shard) !== 0;
  }

  setReplicated(shard: number, replicated: boolean): boolean {
    return this.#exports.setReplicated(this.#thread, shard, replicated ? 1 : 0) !== 0;
  }

  seal(shard: number): SealedBatch | 'busy' | undefined {
    return this.#copies.seal(shard);
  }

  batchNumber(shard: number): number {
    return this.#exports.batchOf(shard) >>> 0;
  }

  commit(shard: number): boolean {
    return this.#exports.commit(this.#thread, shard) !== 0;
  }

  rollback(shard: number): boolean {
    this.#copies.forgetSeal(shard);
    return this.#exports.rollback(this.#thread, shard) !== 0;
  }

  apply(shard: number, contents: readonly Uint8Array[], isPartial = false): boolean {
    return this.#copies.apply(shard, contents, isPartial);
  }

  costOf(content: Uint8Array): number {
    return this.#copies.costOf(content);
  }

  takeCut(shard: number, cursor: bigint, bytesMax: number): SnapshotCut {
    return this.#copies.takeCut(shard, cursor, bytesMax);
  }

  installCut(shard: number, cut: Uint8Array, mayPassBudget?: boolean): CutInstalled {
    return this.#copies.installCut(shard, cut, mayPassBudget);
  }

  limitContentFormat(format: number): void {
    this.#exports.limitContentFormat(Math.min(format, engineLimits.contentFormat));
  }

  usedContentFormat(): number {
    return this.#exports.usedContentFormat();
  }

  shardStatistics(shard: number): ReturnType<Engine['shardStatistics']> {
    return readShard(this.#exports, shard);
  }

  databaseStatistics(database: number): ReturnType<Engine['databaseStatistics']> {
    return readDatabase(this.#exports, database);
  }

  operationsOf(shard: number): number {
    return this.#exports.operationsOf(shard) >>> 0;
  }

  memoryStatistics(): Readonly<Record<MemoryKind, number>> {
    return readMemory(this.#exports, this.arena.memory.buffer.byteLength);
  }

  commandStatistics(): readonly { readonly calls: number; readonly errors: number }[] {
    return countCalls(this.#exports);
  }

  readStatistics(): ReturnType<Engine['readStatistics']> {
    return countReads(this.#exports);
  }

  errorStatistics(): ReadonlyMap<string, number> {
    return countErrors(this.#exports);
  }

  expiredKeys(): number {
    return this.#exports.expiredKeys();
  }

  expiredFields(): number {
    return this.#exports.expiredFields();
  }

  /**
   * Returns this thread's spare objects to the arena. Called before the thread ends, and for exact
   * statistics.
   */
  flush(): void {
    this.scriptCalls.flush();
    this.#exports.flush(this.#thread);
  }
}
