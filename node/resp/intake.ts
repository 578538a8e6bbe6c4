/**
 * Collects the short chunks of one event-loop turn and runs them together. Without pipelining, some
 * 30 sockets have one command each when the thread reads them. The intake places the chunks one
 * after the other and loads the memory that all of them need into the CPU caches
 * (`Engine.loadAhead`). Then it runs each chunk and sends the replies. Longer chunks run at once,
 * because the engine can load ahead within them.
 */
import type { Engine } from '../engine/types.ts';
import type { Clock } from '../runtime/clock.ts';
import type { ThreadStatistics } from '../runtime/statistics.ts';
import { Turn } from '../runtime/turn.ts';
import { inputLimits } from './limits.ts';
import type { Outbox } from './outbox.ts';

/** The part of a connection that the intake uses. */
export interface ChunkSender {
  /** Set by the intake while a chunk of this connection waits in it. */
  taken: boolean;
  /**
   * Runs the `length` bytes at arena address `base`. Returns how many commands have their replies.
   */
  runTaken(base: number, length: number, nowMs: number, monotonicMs: number): number;
}

export interface IntakeContext {
  readonly engine: Engine;
  readonly clock: Clock;
  readonly outbox: Outbox;
  readonly statistics: ThreadStatistics;
  readonly turn?: Turn;
}

const { intakeBytes, intakeChunkBytesMax, intakeChunksMax } = inputLimits;

export class Intake {
  readonly #context: IntakeContext;
  readonly #address: number;
  readonly #bytes: Uint8Array;
  /** Arena addresses: the start of each chunk, then the end of the last one. */
  readonly #starts: Uint32Array;
  readonly #startsAddress: number;
  readonly #senders: (ChunkSender | undefined)[] = [];
  #count = 0;
  #end = 0;
  #arrivedMs = 0;
  #scheduled = false;
  readonly #requestRun: () => void;

  constructor(context: IntakeContext) {
    const { engine, turn = new Turn() } = context;
    this.#context = context;
    this.#requestRun = turn.on('run', () => {
      this.#scheduled = false;
      this.runChunks();
    });
    const bytes = intakeBytes + 4 * (intakeChunksMax + 1);
    const address = engine.allocateBuffer(bytes);
    this.#address = address;
    this.#startsAddress = address + intakeBytes;
    // If there is no memory for the intake, every chunk runs at once.
    this.#bytes = engine.view(address, address === 0 ? 0 : intakeBytes);
    const words = address === 0 ? 0 : intakeChunksMax + 1;
    this.#starts = new Uint32Array(this.#bytes.buffer, this.#startsAddress, words);
  }

  /** When the first chunk of this turn arrived, monotonic milliseconds. */
  get arrivedMs(): number {
    return this.#arrivedMs;
  }

  /**
   * Copies a chunk and keeps it until the end of the turn. Returns false if the caller must run the
   * chunk now.
   */
  takeChunk(from: ChunkSender, chunk: Uint8Array): boolean {
    const { length } = chunk;
    if (length > intakeChunkBytesMax || this.#bytes.length === 0) {
      return false;
    }
    if (this.#end + length > intakeBytes || this.#count === intakeChunksMax) {
      this.runChunks();
    }
    const count = this.#count;
    if (count === 0) {
      this.#arrivedMs = this.#context.clock.monotonicMs();
    }
    const bytes = this.#bytes;
    const end = this.#end;
    // For so few bytes a loop is faster than a call of `set`.
    for (let index = 0; index < length; index++) {
      bytes[end + index] = chunk[index] ?? 0;
    }
    this.#senders[count] = from;
    this.#starts[count] = end;
    this.#count = count + 1;
    this.#end = end + length;
    from.taken = true;
    if (!this.#scheduled) {
      this.#scheduled = true;
      this.#requestRun();
    }
    return true;
  }

  /** Runs the collected chunks and writes their replies. */
  runChunks(): void {
    const count = this.#count;
    if (count === 0) {
      return;
    }
    const { engine, clock, outbox, statistics } = this.#context;
    const starts = this.#starts;
    starts[count] = this.#end;
    if (count > 1) {
      engine.loadAhead(this.#address, this.#startsAddress, count);
    }
    // One time for all chunks: all have arrived by now, so their commands may take effect at this
    // moment.
    const nowMs = clock.nowMs();
    const monotonicMs = clock.monotonicMs();
    outbox.holdFlush();
    const senders = this.#senders;
    let commands = 0;
    for (let index = 0; index < count; index++) {
      const sender = senders[index];
      const start = starts[index] ?? 0;
      const length = (starts[index + 1] ?? 0) - start;
      senders[index] = undefined;
      if (sender !== undefined) {
        sender.taken = false;
        commands += sender.runTaken(this.#address + start, length, nowMs, monotonicMs);
      }
    }
    this.#count = 0;
    this.#end = 0;
    outbox.releaseFlush();
    if (commands > 0) {
      statistics.observeCommands((clock.monotonicMs() - this.#arrivedMs) / 1000, commands);
    }
  }
}
