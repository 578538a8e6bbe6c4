/**
 * Bounds the memory of the incomplete and waiting commands of a thread, on the heap and in buffers
 * of the arena. `placeInput` chooses between them. When there is no room, this class disconnects the
 * slowest senders to make room for clients that make progress.
 *
 * An open transaction keeps its memory until more input arrives. So transactions get only a part of
 * the heap, and have their own bound in the arena. Commands that wait for elements on the port `any` share both.
 */
import type { Engine } from '../engine/types.ts';
import { serverLimits } from '../runtime/limits.ts';
import { recordRecentPeak } from '../runtime/recent-peak.ts';
import type { ThreadStatistics } from '../runtime/statistics.ts';
import { inputLimits } from './limits.ts';

/** The last reply of a connection whose input is dropped. */
export const noRoomForInput = 'BUSY too many commands are waiting, try again later';

/** Where the bytes of a waiting command are stored. */
export type Place = 'heap' | 'arena';

/** The input of one connection. */
interface GrowingInput {
  /** Bytes of its buffer in the arena. */
  readonly capacity: number;
}

export interface InputAllowanceOptions {
  readonly engine: Engine;
  readonly statistics: ThreadStatistics;
  /** Heap bytes for this thread. */
  readonly heapBytesMax: number;
  /**
   * Disconnects the client whose incomplete command arrives slowest. Returns false if no client is
   * slow.
   */
  readonly cutOffSlowest: (place: Place) => boolean;
  /** Called after room in the arena was released. */
  readonly onRoom: () => void;
}

export class InputAllowance {
  readonly engine: Engine;
  /** Length of the longest accepted command, in bytes. */
  readonly commandBytesMax: number;
  /** Set while commands have a part of the forwarding room, or wait for one. */
  isForwarding = false;
  readonly #options: InputAllowanceOptions;
  readonly #bytesMax: Readonly<Record<Place, number>>;
  readonly #bytes: Record<Place, number> = { heap: 0, arena: 0 };
  /** The part of `#bytes` that belongs to transactions. */
  readonly #queued: Record<Place, number> = { heap: 0, arena: 0 };
  readonly #queuedArenaBytesMax: number;
  readonly #shortages = new Set<Place>();
  /** The only input whose buffer is outside of the bound. */
  #exempt: GrowingInput | undefined;

  constructor(options: InputAllowanceOptions) {
    const { engine, heapBytesMax } = options;
    this.engine = engine;
    this.#options = options;
    const { budgetBytes, threads, valueBytesMax } = engine.arena.options;
    // Two of the longest commands always fit, however small the budget: a buffer that grows exists
    // twice for a moment.
    this.commandBytesMax = valueBytesMax + serverLimits.commandOverheadBytes;
    const arena = Math.max(
      (budgetBytes * inputLimits.heldArenaShare) / threads,
      (2 * this.commandBytesMax) / (1 - inputLimits.wholeInputShare),
    );
    this.#bytesMax = { heap: heapBytesMax, arena };
    // The longest transaction fits, also if half of each block stays unused.
    this.#queuedArenaBytesMax = Math.max(
      (budgetBytes * inputLimits.queuedArenaShare) / threads,
      2 * this.commandBytesMax,
    );
  }

  get heapBytesMax(): number {
    return this.#bytesMax.heap;
  }

  /** Whether short input should wait in the arena. So many commands can wait for the forwarding room that they would fill the heap. */
  get prefersArena(): boolean {
    return (
      this.isForwarding && this.#bytes.heap > this.#bytesMax.heap * inputLimits.forwardingInputShare
    );
  }

  /** Whether the thread can store input that could also wait in the kernel. */
  get hasSpareRoom(): boolean {
    const { readAheadInputShare, readAheadHeapShare, readAheadBudgetShare } = inputLimits;
    if (this.#bytes.heap > this.#bytesMax.heap * inputLimits.forwardingInputShare) return false;
    if (this.#bytes.arena > this.#bytesMax.arena * readAheadInputShare) return false;
    // Input moves from the arena to the heap if the node fills up.
    if (this.#bytes.arena > this.#bytesMax.heap * readAheadHeapShare) return false;
    const { used, budget } = this.engine.memoryStatistics();
    return used < budget * readAheadBudgetShare;
  }

  /** Whether clients can store long input before their login. */
  get hasRoomForStrangers(): boolean {
    return this.#bytes.heap < this.#bytesMax.heap * inputLimits.strangerInputShare;
  }

  get isHeapFull(): boolean {
    return this.#bytes.heap >= this.#bytesMax.heap;
  }

  /** Counts heap that `ForwardingRoom` bounds. Negative bytes give it back. */
  countForwarded(bytes: number): void {
    this.#count('heap', bytes);
    this.#options.statistics.add('forwardingRoomBytes', bytes);
  }

  /**
   * Returns false if there is no room. Nothing is taken then. `isWhole`: the command is complete and
   * waits for its shard. It can only be refused by closing its connection, so a part of the room is
   * reserved for such commands.
   */
  takeBytes(place: Place, bytes: number, isWhole = false): boolean {
    const share = isWhole ? 1 : 1 - inputLimits.wholeInputShare;
    while (this.#sharedBytes(place) + bytes > this.#bytesMax[place] * share) {
      if (this.#options.cutOffSlowest(place)) continue;
      this.#shortages.add(place);
      return false;
    }
    this.#count(place, bytes);
    return true;
  }

  /**
   * Lets one incomplete command at a time grow without room, until `endExemption`. Otherwise the beginnings of
   * long commands could fill the room, and all would wait for each other. Returns false if another one grows.
   */
  takeExempt(input: GrowingInput, bytes: number): boolean {
    if ((this.#exempt ?? input) !== input || bytes > this.commandBytesMax) return false;
    this.#exempt = input;
    this.#count('arena', bytes);
    return true;
  }

  /**
   * Returns the places where `takeBytes` has found no room since the last call. `bytesMax`: the room that
   * transactions leave there for incomplete commands.
   */
  takeShortages(): { readonly place: Place; readonly bytesMax: number }[] {
    const places = [...this.#shortages];
    this.#shortages.clear();
    const share = 1 - inputLimits.wholeInputShare;
    return places.map((place) => ({
      place,
      bytesMax: this.#bytesMax[place] * share - (place === 'heap' ? this.#queued.heap : 0),
    }));
  }

  endExemption(input: GrowingInput): void {
    if (this.#exempt === input) this.#exempt = undefined;
  }

  /** Frees a buffer of the arena, and gives its room back. */
  freeBuffer({ address, bytes }: { readonly address: number; readonly bytes: number }): void {
    if (bytes >= serverLimits.recentPeakCommandBytes) {
      const usedBytes = this.engine.memoryStatistics().used;
      recordRecentPeak(this.#options.statistics, { usedBytes, nowMs: Date.now() });
    }
    this.engine.freeBuffer(address);
    this.giveBack('arena', bytes);
  }

  giveBack(place: Place, bytes: number): void {
    this.#count(place, -bytes);
    if (place === 'arena') this.#options.onRoom();
  }

  /** Undoes `takeBytes`. It wakes no commands, because one that waits for room would wake itself in each turn. */
  cancelBytes(place: Place, bytes: number): void {
    this.#count(place, -bytes);
  }

  /**
   * Takes room for commands or watched keys of a transaction. `usesReserve`: it can have the heap
   * that is reserved for short transactions. Returns false if there is none.
   */
  takeQueued(place: Place, bytes: number, usesReserve = false): boolean {
    const { queuedHeapShare, queuedLongHeapShare } = inputLimits;
    const total = this.#queued[place] + bytes;
    if (place === 'heap') {
      const share = usesReserve ? queuedHeapShare : queuedLongHeapShare;
      if (total > this.#bytesMax.heap * share || !this.takeBytes(place, bytes)) return false;
    } else if (total > this.#queuedArenaBytesMax) {
      this.#options.statistics.add('overloads', 1);
      return false;
    } else this.#count(place, bytes);
    this.#queued[place] += bytes;
    return true;
  }

  releaseQueued(place: Place, bytes: number): void {
    this.#queued[place] -= bytes;
    this.giveBack(place, bytes);
  }

  /** Returns the bytes that `#bytesMax` bounds. */
  #sharedBytes(place: Place): number {
    if (place === 'heap') return this.#bytes.heap;
    return this.#bytes.arena - this.#queued.arena - (this.#exempt?.capacity ?? 0);
  }

  #count(place: Place, bytes: number): void {
    this.#bytes[place] += bytes;
    const counter = place === 'heap' ? 'heldLocalBytes' : 'heldArenaBytes';
    this.#options.statistics.set(counter, this.#bytes[place]);
  }
}
