import { limits } from './limits.ts';

/**
 * Runs short tasks in their order, and lets the event loop serve other connections after each slice. `nowMs`:
 * monotonic milliseconds.
 */
export class PacedTasks {
  readonly #nowMs: () => number;
  readonly #tasks = new Map<object, () => void>();
  #isRunning = false;
  #sliceEndMs = 0;

  constructor(nowMs: () => number = () => performance.now()) {
    this.#nowMs = nowMs;
  }

  /** An owner can have one waiting task. */
  add(task: () => void, owner: object = task): void {
    this.#tasks.set(owner, task);
    if (this.#isRunning) return;
    this.#isRunning = true;
    setImmediate(() => this.#beginSlice());
  }

  dropTask(owner: object): void {
    this.#tasks.delete(owner);
  }

  #beginSlice(): void {
    this.#sliceEndMs = this.#nowMs() + limits.handshakeSliceMs;
    this.#runNext();
  }

  #runNext(): void {
    const [first] = this.#tasks;
    if (first === undefined) {
      this.#isRunning = false;
      return;
    }
    const [owner, task] = first;
    this.#tasks.delete(owner);
    task();
    // Node.js does the work of a handshake in a later tick.
    process.nextTick(() => {
      if (this.#nowMs() < this.#sliceEndMs) this.#runNext();
      else setImmediate(() => this.#beginSlice());
    });
  }
}
