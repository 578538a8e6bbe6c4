/**
 * The functions that the WebAssembly module exports (assembly/engine-module.ts). Numbers of 32 bits are returned as
 * signed numbers. Convert them with `>>> 0`, except addresses, which can be above 4 GiB.
 */
export interface EngineExports {
  setUp(
    reservedBytes: number,
    heapStart: number,
    budgetBytes: number,
    threads: number,
    shards: number,
    keyBytesMax: number,
    valueBytesMax: number,
    seed: bigint,
  ): number;
  defineCommand(command: number, low: bigint, high: bigint, arity: number, here: number): void;
  markReady(): void;
  isReady(): number;
  arrivalsOf(slot: number): number;
  findArrivalCounter(thread: number, bytes: number, database: number): number;
  readArrivalCounter(counter: number): number;
  fixedBytes(reservedBytes: number, threads: number): number;
  inputAddress(thread: number): number;
  outputAddress(thread: number): number;
  registersAddress(thread: number): number;
  argumentCount(thread: number): number;
  addressOfArgument(thread: number, index: number): number;
  lengthOfArgument(thread: number, index: number): number;
  valueAddress(thread: number): number;
  addressOf(reference: number): number;
  openConnection(thread: number): number;
  closeConnection(thread: number, connection: number): void;
  allowSlices(connection: number): void;
  undoSlices(thread: number, connection: number): void;
  setProtocol(connection: number, version: number): void;
  execute(
    thread: number,
    connection: number,
    start: number,
    end: number,
    outputStart: number,
    nowMs: number,
    monotonicMs: number,
  ): number;
  setReadOnly(connection: number, readOnly: number): void;
  setDatabase(connection: number, database: number): void;
  settleConnection(connection: number, kept: number): void;
  refuseCommand(thread: number, connection: number, command: number): void;
  forgetIncomplete(connection: number): void;
  hasPieces(connection: number): number;
  loadAhead(thread: number, base: number, starts: number, chunks: number): void;
  batch(thread: number, start: number, end: number, nowMs: number, monotonicMs: number): number;
  decodeBatch(
    thread: number,
    from: number,
    end: number,
    nowMs: number,
    monotonicMs: number,
  ): number;
  runDecoded(thread: number, start: number, end: number, index: number): number;
  beginReport(thread: number): void;
  readOwnWrites(thread: number): void;
  scan(
    thread: number,
    shard: number,
    cursor: bigint,
    keysMax: number,
    bytesMax: number,
    withValues: number,
    database: number,
    nowMs: number,
    monotonicMs: number,
  ): number;
  clearShard(
    thread: number,
    shard: number,
    cursor: bigint,
    database: number,
    nowMs: number,
    monotonicMs: number,
  ): number;
  scanCursor(thread: number): bigint;
  allocateBuffer(thread: number, bytes: number): number;
  freeBuffer(thread: number, address: number): void;
  unpin(thread: number, address: number): void;
  createShard(thread: number, shard: number): number;
  dropShard(thread: number, shard: number, recordsMax: number): number;
  splitShard(thread: number, shard: number, newShard: number, firstCell: number): number;
  shardNumberOfSlot(slot: number): number;
  firstCellOfShard(shard: number): number;
  endCellOfShard(shard: number): number;
  publish(
    shard: number,
    role: number,
    epoch: number,
    generation: number,
    readUntilMs: number,
    writable: number,
    refuses: number,
    replicaReadable: number,
  ): void;
  shardAddress(shard: number): number;
  listen(shard: number): number;
  isQuiet(shard: number): number;
  beginRedirect(shard: number): number;
  endRedirect(shard: number, length: number): void;
  gatheredCount(thread: number): number;
  hasFinalWrites(thread: number): number;
  gatheredAddress(thread: number): number;
  gatheredMax(): number;
  setReplicated(thread: number, shard: number, replicated: number): number;
  seal(thread: number, shard: number): number;
  commit(thread: number, shard: number): number;
  rollback(thread: number, shard: number): number;
  batchOf(shard: number): number;
  exchangeAddress(thread: number): number;
  exchangeRegisters(thread: number): number;
  encode(thread: number, shard: number): void;
  resumeSeal(thread: number, shard: number, batch: number, next: number): number;
  applyContent(thread: number, shard: number, length: number, isPartial: number): number;
  hasSpaceFor(bytes: number): number;
  applyBegin(thread: number, shard: number, isPartial: number): number;
  apply(thread: number, shard: number, length: number, behind: number, must: number): number;
  fillAddress(thread: number): number;
  fillBytes(thread: number): number;
  effectsOf(thread: number): number;
  keptBytes(thread: number): number;
  limitContentFormat(format: number): void;
  usedContentFormat(): number;
  removals(shard: number, first: bigint, last: bigint, sequence: bigint): void;
  applyEnd(thread: number, shard: number, sequence: bigint): void;
  applyGiveUp(thread: number, shard: number): void;
  cut(thread: number, shard: number, cursor: bigint, bytesMax: number): number;
  cutCursor(thread: number): bigint;
  sweepRing(thread: number, recordsMax: number, nowMs: number): number;
  sweep(thread: number, shard: number, recordsMax: number, nowMs: number): number;
  compactSlice(thread: number): number;
  canContinueWalk(shard: number): number;
  continueWalks(thread: number, shard: number): number;
  isSweepDue(shard: number): number;
  isCompressionWalking(): number;
  setCompression(enabled: number): void;
  setEventMode(mode: number): void;
  awaitsCompression(keptBytes: number, stepShare: number): number;
  compressSlice(thread: number): number;
  packedValues(): number;
  packedValueBytes(): number;
  packedStoredBytes(): number;
  setEvictionPolicy(policy: number, spareBytes: number): void;
  setFollowerMissing(shard: number, bytes: number): void;
  setEarlyEviction(rangeBytes: number): void;
  bytesToEvict(): number;
  evict(thread: number, bytes: number, random: bigint, nowMs: number, monotonicMs: number): number;
  evictedKeys(): number;
  evictsKeys(): number;
  awaitsEviction(): number;
  parkedUnits(thread: number): number;
  unitsForRetry(undoneUnits: number): number;
  freeUnits(): number;
  requestRoomForUndone(units: number): void;
  reusableBytes(): number;
  settleShard(thread: number, shard: number): void;
  keysOf(shard: number): number;
  bytesOf(shard: number): number;
  sequenceOf(shard: number): bigint;
  expiringOf(shard: number): number;
  keysInDatabase(database: number): number;
  expiringInDatabase(database: number): number;
  /** The database of the current command. */
  currentDatabase(thread: number): number;
  budgetMemory(): number;
  usedMemory(): number;
  touchedMemory(): number;
  memoryOf(kind: number): number;
  operationsOf(shard: number): number;
  callsOf(command: number): number;
  errorsOf(command: number): number;
  expiredKeys(): number;
  expiredFields(): number;
  flush(thread: number): void;
  slotOfArguments(thread: number, first: number, count: number): number;
  beginScript(thread: number, slot: number, writes: number): number;
  undoScript(thread: number): void;
  endScript(thread: number, work: number): number;
  reserveArguments(thread: number, count: number): number;
  putArgument(thread: number, index: number, from: number, length: number): void;
  callFromScript(thread: number, count: number): number;
  scriptIsQueued(thread: number): number;
  scriptReply(thread: number): number;
  scriptReplyRoom(thread: number): number;
  scriptSlot(thread: number): number;
  setScriptProtocol(thread: number, version: number): void;
  openReplyBuffer(thread: number, bytes: number): number;
  closeReplyBuffer(thread: number): void;
  makeLongReply(thread: number, bytes: number): number;
}

/** The functions that the WebAssembly module calls. */
export interface EngineImports {
  /**
   * Runs the script of the current command (script-calls.ts). Must not throw. Returns the length of the reply, or
   * a `ScriptResult`.
   */
  runScript(thread: number, command: number, protocol: number): number;
  /** `Engine.readMonotonicMs`. Must not throw. */
  readMonotonicMs(): number;
  /** The clock of the `ScriptHost`. Must not throw. */
  readCpuMicroseconds(): number;
  /** Keeps the message of the current command (kept-messages.ts). Must not throw. */
  keepMessage(thread: number, index: number, isSharded: number): number;
  /** Keeps the event of a change that is visible now (kept-events.ts). Must not throw. */
  keepEvent(event: number, key: number, length: number): void;
}

/** The WebAssembly instance of one thread. */
export interface EngineInstance {
  readonly exports: EngineExports;
  readonly memory: WebAssembly.Memory;
  readonly thread: number;
}

/** The unit of the allocator: `UNIT_BYTES` in assembly/arena-layout.ts. */
export const unitBytes = 4096;

/** Registers of a thread (u32), in the order of `Thread` in assembly/thread-state.ts. */
export const Register = {
  work: 0,
  consumed: 1,
  outputEnd: 2,
  needed: 3,
  command: 4,
  shard: 5,
  reason: 6,
  length: 7,
  seen: 8,
  draining: 9,
  commands: 10,
  offset: 11,
  publications: 12,
} as const;
export const registerCount = Object.keys(Register).length;

/** Registers of an exchange (u32), in the order of `Thread` from `exchangeEnd` on. */
export const Exchange = {
  end: 0,
  long: 1,
  next: 2,
  entries: 3,
  bytes: 4,
  batch: 5,
  commands: 6,
  waitingLow: 7,
  waitingHigh: 8,
} as const;
export const exchangeRegisterCount = Object.keys(Exchange).length;

const runNothing = (): never => {
  throw new Error('this instance of the engine runs no commands');
};
const noImports: EngineImports = {
  runScript: runNothing,
  readMonotonicMs: runNothing,
  readCpuMicroseconds: runNothing,
  keepMessage: runNothing,
  keepEvent: runNothing,
};

/** Makes an instance over the memory of an arena. Every thread can do this at any time. */
export function instantiate(
  module: WebAssembly.Module,
  memory: WebAssembly.Memory,
  imports: EngineImports = noImports,
): EngineExports {
  const abort = (): never => {
    throw new Error('the engine aborted');
  };
  const env = { memory, abort, ...imports };
  const instance = new WebAssembly.Instance(module, { env });
  return instance.exports as unknown as EngineExports;
}
