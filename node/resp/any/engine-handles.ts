/**
 * Connections of the engine, which requests use one after the other. While a request runs, its
 * connection sees its own uncommitted writes.
 */
import { type Engine, Stop } from '../../engine/types.ts';
import type { Clock } from '../../runtime/clock.ts';

/** Requests up to this length use a buffer that exists already. */
const sharedBytes = 64 * 1024;

export class EngineHandles {
  readonly #engine: Engine;
  readonly #free: Record<2 | 3, number[]> = { 2: [], 3: [] };
  /** Arena address; 0: there was no memory for it. */
  readonly #buffer: number;
  readonly #view: Uint8Array;
  /** Arena address of the last long request; 0: it is freed. */
  #longBuffer = 0;

  constructor(engine: Engine) {
    this.#engine = engine;
    this.#buffer = engine.allocateBuffer(sharedBytes);
    this.#view = engine.view(this.#buffer, this.#buffer === 0 ? 0 : sharedBytes);
  }

  /** Returns 0 if there is no memory. */
  takeHandle(protocol: 2 | 3, database: number): number {
    const handle = this.#free[protocol].pop() ?? this.#openHandle(protocol);
    if (handle !== 0) this.#engine.setDatabase(handle, database);
    return handle;
  }

  #openHandle(protocol: 2 | 3): number {
    const handle = this.#engine.openConnection();
    if (handle === 0) return 0;
    this.#engine.allowSlices(handle);
    if (protocol === 3) this.#engine.setProtocol(handle, 3);
    return handle;
  }

  /** All batches that the request depended on are resolved. */
  release(handle: number, protocol: 2 | 3): void {
    this.#engine.settleConnection(handle);
    this.#free[protocol].push(handle);
  }

  /** The request has ended early. A part of a reply can be left in the connection. */
  drop(handle: number): void {
    this.#engine.closeConnection(handle);
  }

  /**
   * Runs the commands from `at` on. The details are in `result` of the engine. Undefined: there is
   * no memory for the commands. After `Stop.Call`, read the arguments, and then call `freeCommands`.
   */
  execute(handle: number, commands: Uint8Array, at: number, clock: Clock): Stop | undefined {
    this.freeCommands();
    const engine = this.#engine;
    const length = commands.length - at;
    const isShort = length <= this.#view.length;
    const base = isShort ? this.#buffer : engine.allocateBuffer(length);
    if (base === 0) return undefined;
    const view = isShort ? this.#view : engine.view(base, length);
    view.set(at === 0 ? commands : commands.subarray(at));
    const stop = engine.execute(handle, base, 0, length, 0, clock.nowMs(), clock.monotonicMs());
    if (!isShort) this.#longBuffer = base;
    if (stop !== Stop.Call) this.freeCommands();
    return stop;
  }

  /** Frees the copy of the last commands. Other threads can use its memory at once. */
  freeCommands(): void {
    if (this.#longBuffer !== 0) this.#engine.freeBuffer(this.#longBuffer);
    this.#longBuffer = 0;
  }
}
