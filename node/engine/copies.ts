/**
 * Copies batches and snapshots between the arena and buffers of JavaScript. They keep the copies of
 * a shard equal. assembly/twin/effects.ts describes their binary form.
 */
import { keptBytesOf, roundKept } from './content.ts';
import { copyShared } from './copy-shared.ts';
import { EngineError } from './engine-error.ts';
import {
  type EngineExports,
  type EngineInstance,
  Exchange,
  exchangeRegisterCount,
  unitBytes,
} from './exports.ts';
import { engineLimits } from './limits.ts';
import type { CutInstalled, Gathered, SealedBatch, SnapshotCut } from './types.ts';

const form = { batch: 1, cut: 2 } as const;
const batchHeaderBytes = 16;
const cutHeaderBytes = 40;
const longEntryBytes = 16;
/** Results of the exported functions. */
const sealed = { busy: -1, nothing: 0 } as const;
const begun = { done: 1, notNow: 0, notACopy: -1 } as const;
const malformed = -1;
const diverged = -3;
/** Length of the shortest effect: a header and an empty key. Used for bounds. */
const effectBytesMin = 10;
/**
 * The most memory that an effect can use in addition to its own length. 24 bytes are for a longer
 * header, and for the cell and the header of a long value. 24 bytes are for its place on both sides
 * of the index, and 8 for rounding. The reserve of the heap covers the log, new slabs and tables
 * that split.
 */
const effectCostBytes = 56;
/** Allocations are rounded up by at most an eighth, and long values to a whole unit. */
const roundingShare = 1 / 8;

/** The report of a thread's calls. The fields are views of the arena. */
export class Report implements Gathered {
  readonly #exports: EngineExports;
  readonly #thread: number;
  readonly #max: number;
  readonly shards: Uint32Array;
  readonly batches: Uint32Array;
  constructor({ exports, memory, thread }: EngineInstance) {
    this.#exports = exports;
    this.#thread = thread;
    this.#max = exports.gatheredMax();
    const at = exports.gatheredAddress(thread);
    this.shards = new Uint32Array(memory.buffer, at, this.#max);
    this.batches = new Uint32Array(memory.buffer, at + this.#max * 4, this.#max);
  }
  get count(): number {
    return this.#exports.gatheredCount(this.#thread);
  }
  get hasFinalWrites(): boolean {
    return this.#exports.hasFinalWrites(this.#thread) !== 0;
  }
  /** Whether the next call into WebAssembly can report all batches that it touches. */
  get hasRoom(): boolean {
    return this.count <= this.#max / 2;
  }
}

/** A long batch whose content is not complete yet. */
interface UnfinishedSeal {
  readonly batch: SealedBatch;
  /** Length of the content so far, and the next entry of the log. */
  readonly at: number;
  readonly next: number;
}

export class Copies {
  readonly gathered: Report;
  readonly #unfinished = new Map<number, UnfinishedSeal>();
  readonly #exports: EngineExports;
  readonly #thread: number;
  readonly #bytes: Uint8Array;
  readonly #data: DataView;
  readonly #window: number;
  readonly #registers: Uint32Array;

  constructor(instance: EngineInstance) {
    const { exports, memory, thread } = instance;
    this.#exports = exports;
    this.#thread = thread;
    this.#bytes = new Uint8Array(memory.buffer);
    this.#data = new DataView(memory.buffer);
    this.#window = exports.exchangeAddress(thread);
    this.#registers = new Uint32Array(
      memory.buffer,
      exports.exchangeRegisters(thread),
      exchangeRegisterCount,
    );
    this.gathered = new Report(instance);
  }

  seal(shard: number): SealedBatch | 'busy' | undefined {
    const exports = this.#exports;
    if (this.#unfinished.size > 0) {
      const unfinished = this.#unfinished.get(shard);
      this.#unfinished.delete(shard);
      if (unfinished !== undefined) {
        const { batch, at, next } = unfinished;
        const goesOn = exports.resumeSeal(this.#thread, shard, batch.batch, next) !== 0;
        if (goesOn) return this.#encode(shard, batch, this.#takeWindow(batch.content, at), next);
      }
    }
    const result = exports.seal(this.#thread, shard);
    if (result === sealed.busy) return 'busy';
    if (result === sealed.nothing) return undefined;
    const registers = this.#registers;
    const content = Buffer.allocUnsafe(registers[Exchange.bytes] ?? 0);
    const high = registers[Exchange.waitingHigh] ?? 0;
    const low = BigInt(registers[Exchange.waitingLow] ?? 0);
    const batch = {
      batch: registers[Exchange.batch] ?? 0,
      content,
      writers: high === 0 ? low : (BigInt(high) << 32n) | low,
      commands: registers[Exchange.commands] ?? 0,
    };
    // Before the first effects of a long batch, this call has already marked thousands of entries.
    const isLong = (registers[Exchange.entries] ?? 0) > engineLimits.sealedEntriesMax;
    const first = isLong ? -engineLimits.sealedEntriesMax : 0;
    return this.#encode(shard, batch, this.#takeWindow(content, 0), first);
  }

  /**
   * Completes the content of a batch, of which `start` bytes exist. If it has many more entries than `first`, the next call
   * of `seal` continues.
   */
  #encode(shard: number, batch: SealedBatch, start: number, first: number): SealedBatch | 'busy' {
    const registers = this.#registers;
    const { content } = batch;
    let at = start;
    for (;;) {
      const next = registers[Exchange.next] ?? 0;
      if (next >= (registers[Exchange.entries] ?? 0)) break;
      if (next >= first + engineLimits.sealedEntriesMax) {
        this.#unfinished.set(shard, { batch, at, next });
        return 'busy';
      }
      this.#exports.encode(this.#thread, shard);
      at = this.#takeWindow(content, at);
    }
    if (at !== content.length) {
      throw new Error(`engine: a batch of ${content.length} bytes was encoded as ${at} bytes`);
    }
    return batch;
  }

  /** The batch of the shard is being rolled back. */
  forgetSeal(shard: number): void {
    this.#unfinished.delete(shard);
  }

  /**
   * Copies the window to position `at` of a buffer, and inserts the long values. Returns the end.
   */
  #takeWindow(to: Uint8Array, at: number): number {
    const end = this.#window + (this.#registers[Exchange.end] ?? 0);
    const long = this.#registers[Exchange.long] ?? 0;
    let from = this.#window;
    let next = at;
    if (long === 0 && end - from <= engineLimits.loopCopyBytesMax) {
      const bytes = this.#bytes;
      while (from < end) to[next++] = bytes[from++] as number;
      return next;
    }
    for (let index = 1; index <= long; index++) {
      const { offset, address, length } = this.#longAt(index);
      copyShared(this.#bytes, { to, at: next, from, end: this.#window + offset });
      next += this.#window + offset - from;
      from = this.#window + offset;
      copyShared(this.#bytes, { to, at: next, from: address, end: address + length });
      next += length;
    }
    copyShared(this.#bytes, { to, at: next, from, end });
    return next + end - from;
  }

  /** Returns an entry of the list of long values. The first one has the index 1. */
  #longAt(index: number): { offset: number; address: number; length: number } {
    const at = this.#window + engineLimits.exchangeWindowBytes - index * longEntryBytes;
    return {
      offset: this.#data.getUint32(at, true),
      length: this.#data.getUint32(at + 4, true),
      address: Number(this.#data.getBigUint64(at + 8, true)),
    };
  }

  apply(shard: number, contents: readonly Uint8Array[], isPartial: boolean): boolean {
    const [only] = contents;
    if (contents.length === 1 && only !== undefined && this.#fits(only)) {
      return this.#applyWhole(shard, only, isPartial);
    }
    return this.#applyAll(shard, contents, isPartial);
  }

  #fits({ length }: Uint8Array): boolean {
    return length >= batchHeaderBytes && length <= engineLimits.exchangeWindowBytes;
  }

  /** Applies a log entry that fits into the window. This is the most frequent case. */
  #applyWhole(shard: number, content: Uint8Array, isPartial: boolean): boolean {
    this.#expectSpace(shard, costOfBatch(content));
    this.#bytes.set(content, this.#window);
    const { length } = content;
    const result = this.#exports.applyContent(this.#thread, shard, length, isPartial ? 1 : 0);
    // `applyAll` finds the same error again, and throws it with a description.
    if (result < 0) return this.#applyAll(shard, [content], isPartial);
    return result === begun.done;
  }

  #applyAll(shard: number, contents: readonly Uint8Array[], isPartial: boolean): boolean {
    const headers = contents.map(batchHeader);
    this.#expectSpace(
      shard,
      contents.reduce((sum, content) => sum + costOfBatch(content), 0),
    );
    if (!this.#begin(shard, isPartial)) return false;
    try {
      let sequence = 0n;
      for (const [index, content] of contents.entries()) {
        const { effects, version } = headers[index] ?? batchHeader(content);
        if (!this.#applyEffects(shard, content, batchHeaderBytes, effects, true)) {
          throw spaceError(shard, content.length);
        }
        if (version > sequence) sequence = version;
      }
      this.#exports.applyEnd(this.#thread, shard, sequence);
    } catch (error) {
      this.#exports.applyGiveUp(this.#thread, shard);
      throw error;
    }
    return true;
  }

  /**
   * Copies can exceed the budget, but not the address space. Some of that is reserved for work that
   * must not fail.
   */
  #expectSpace(shard: number, bytes: number): void {
    if (this.#exports.hasSpaceFor(bytes) === 0) throw spaceError(shard, bytes);
  }

  costOf(content: Uint8Array): number {
    if (content[0] !== form.cut) return costOfBatch(content);
    return costOfEffects(content, effectsIn(content, cutHeaderBytes, form.cut));
  }

  takeCut(shard: number, cursor: bigint, bytesMax: number): SnapshotCut {
    const exports = this.#exports;
    const most = Math.min(bytesMax, engineLimits.exchangeWindowBytes);
    if (exports.cut(this.#thread, shard, BigInt.asIntN(64, cursor), most) === 0) {
      throw new EngineError(
        'INVALID_STATE',
        `this node has no copy of shard ${shard}, so it can't make a snapshot`,
      );
    }
    let bytes = this.#registers[Exchange.end] ?? 0;
    const long = this.#registers[Exchange.long] ?? 0;
    for (let index = 1; index <= long; index++) bytes += this.#longAt(index).length;
    const cut = Buffer.allocUnsafeSlow(bytes);
    this.#takeWindow(cut, 0);
    for (let index = 1; index <= long; index++) {
      exports.unpin(this.#thread, this.#longAt(index).address);
    }
    return { cut, cursor: BigInt.asUintN(64, exports.cutCursor(this.#thread)) };
  }

  installCut(shard: number, cut: Uint8Array, mayPassBudget = false): CutInstalled {
    const { effects, sequence, first, last, removal } = cutHeader(cut);
    if (mayPassBudget && this.#exports.hasSpaceFor(cut.length * 2) === 0) return 'out-of-memory';
    if (!this.#begin(shard)) return 'busy';
    try {
      // The shard is locked, so the sequence can't change any more.
      if (sequence < BigInt.asUintN(64, this.#exports.sequenceOf(shard))) {
        this.#exports.applyGiveUp(this.#thread, shard);
        return 'old';
      }
      if (!this.#applyEffects(shard, cut, cutHeaderBytes, effects, mayPassBudget)) {
        this.#exports.applyGiveUp(this.#thread, shard);
        return 'out-of-memory';
      }
    } catch (error) {
      this.#exports.applyGiveUp(this.#thread, shard);
      throw error;
    }
    this.#exports.removals(shard, first, last, removal);
    this.#exports.applyEnd(this.#thread, shard, sequence);
    return 'installed';
  }

  #begin(shard: number, isPartial = false): boolean {
    const result = this.#exports.applyBegin(this.#thread, shard, isPartial ? 1 : 0);
    if (result === begun.notACopy) {
      throw new EngineError(
        'INVALID_STATE',
        `shard ${shard} can't apply entries: this node leads it, has no copy, or has an unresolved batch`,
      );
    }
    return result !== begun.notNow;
  }

  /**
   * Applies the effects of a content from `start` on. Returns false if there is no memory. Throws
   * an error if the content is invalid.
   */
  #applyEffects(
    shard: number,
    content: Uint8Array,
    start: number,
    effects: number,
    must: boolean,
  ): boolean {
    const exports = this.#exports;
    const before = exports.effectsOf(this.#thread) >>> 0;
    const keptBefore = exports.keptBytes(this.#thread) >>> 0;
    for (let at = start; at < content.length;) {
      const end = Math.min(content.length, at + engineLimits.exchangeWindowBytes);
      this.#bytes.set(content.subarray(at, end), this.#window);
      const behind = content.length - end;
      const taken = exports.apply(this.#thread, shard, end - at, behind, must ? 1 : 0);
      if (taken < 0) {
        if (taken === malformed) throw malformedError(`its effects are damaged from byte ${at} on`);
        if (taken === diverged) throw divergedError(shard);
        return false;
      }
      at += taken;
      const rest = exports.fillBytes(this.#thread) >>> 0;
      const fill = exports.fillAddress(this.#thread);
      // Copy the rest of a long value directly to its place. If `fill` is 0, the value isn't
      // needed.
      if (fill !== 0) this.#bytes.set(content.subarray(at, at + rest), fill);
      at += rest;
      if (taken === 0) throw malformedError(`the effect at byte ${at} has no end`);
    }
    const applied = ((exports.effectsOf(this.#thread) >>> 0) - before) >>> 0;
    if (applied !== effects) {
      throw malformedError(`${applied} effects, but its header names ${effects}`);
    }
    const kept = ((exports.keptBytes(this.#thread) >>> 0) - keptBefore) >>> 0;
    if (roundKept(kept) !== keptBytesOf(content)) {
      throw malformedError(`its patches keep ${kept} bytes, but its header names others`);
    }
    return true;
  }
}

function spaceError(shard: number, bytes: number): EngineError {
  return new EngineError(
    'OUT_OF_MEMORY',
    `the address space has no room for ${bytes} more bytes of shard ${shard}`,
  );
}

function divergedError(shard: number): EngineError {
  return new EngineError(
    'DIVERGED',
    `the copy of shard ${shard} differs from that of its leader: a patch belongs to another value`,
  );
}

function malformedError(what: string): EngineError {
  return new EngineError('MALFORMED', `invalid content of a shard: ${what}`);
}

/** Throws EngineError MALFORMED if the content isn't a batch. */
const costOfBatch = (content: Uint8Array): number =>
  costOfEffects(content, effectsIn(content, batchHeaderBytes, form.batch));

/** The most memory of the arena that a content with this number of effects can use. */
function costOfEffects(content: Uint8Array, effects: number): number {
  const bytes = content.length + keptBytesOf(content);
  const rounding = Math.min(bytes * roundingShare, effects * unitBytes);
  return Math.ceil(bytes + rounding) + effects * effectCostBytes;
}

/** Returns the number of effects in a content's header. Throws if the number is impossible. */
function effectsIn(bytes: Uint8Array, headerBytes: number, wanted: number): number {
  if (bytes.length < headerBytes) throw malformedError(`${bytes.length} bytes are too few`);
  // Only a batch has bytes that its patches keep. In a cut, three zero bytes follow the form.
  const found = wanted === form.batch ? bytes[0] : wordAt(bytes, 0);
  if (found !== wanted) throw malformedError(`its form is ${found}, not ${wanted}`);
  const effects = wordAt(bytes, 4);
  if (effects * effectBytesMin > bytes.length - headerBytes) {
    throw malformedError(`${effects} effects can't fit into ${bytes.length} bytes`);
  }
  return effects;
}

function wordAt(bytes: Uint8Array, at: number): number {
  const high = ((bytes[at + 3] ?? 0) << 8) | (bytes[at + 2] ?? 0);
  return ((high << 16) | ((bytes[at + 1] ?? 0) << 8) | (bytes[at] ?? 0)) >>> 0;
}

function viewOf(bytes: Uint8Array): DataView {
  return new DataView(bytes.buffer, bytes.byteOffset, bytes.length);
}

function batchHeader(content: Uint8Array): { effects: number; version: bigint } {
  const effects = effectsIn(content, batchHeaderBytes, form.batch);
  return { effects, version: viewOf(content).getBigUint64(8, true) };
}

function cutHeader(cut: Uint8Array): {
  effects: number;
  sequence: bigint;
  first: bigint;
  last: bigint;
  removal: bigint;
} {
  const effects = effectsIn(cut, cutHeaderBytes, form.cut);
  const view = viewOf(cut);
  return {
    effects,
    sequence: view.getBigUint64(8, true),
    first: view.getBigUint64(16, true),
    last: view.getBigUint64(24, true),
    removal: view.getBigUint64(32, true),
  };
}
