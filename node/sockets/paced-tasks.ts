import { limits } from './limits.ts';

/** One connection. */
export interface Sender {
  readonly address: string;
}

/**
 * Runs short tasks, and lets the event loop serve other connections after each slice. Addresses take turns, and the
 * tasks of one address run in their order. `nowMs`: monotonic milliseconds.
 */
export class PacedTasks {
  readonly #nowMs: () => number;
  /** The first address has the next turn. No queue is empty. */
  readonly #queues = new Map<string, Map<Sender, () => void>>();
  #isRunning = false;
  #hasAccepted = false;
  #sliceStartMs = 0;

  constructor(nowMs: () => number = () => performance.now()) {
    this.#nowMs = nowMs;
  }

  /** A sender can have one waiting task. */
  add(task: () => void, sender: Sender): void {
    const queue = this.#queues.get(sender.address) ?? new Map();
    this.#queues.set(sender.address, queue.set(sender, task));
    if (this.#isRunning) return;
    this.#isRunning = true;
    this.#scheduleSlice(0);
  }

  dropTask(sender: Sender): void {
    const queue = this.#queues.get(sender.address);
    queue?.delete(sender);
    if (queue?.size === 0) this.#queues.delete(sender.address);
  }

  /**
   * Called for each new connection. Node.js accepts only one at a port in each turn of the event loop. With a slice
   * in each turn, a probe would wait in the kernel for the handshakes of all earlier connections.
   */
  yieldToAccepts(): void {
    this.#hasAccepted = true;
  }

  /** The slice begins after a turn without a new connection, or at `latestMs`. */
  #scheduleSlice(latestMs: number): void {
    this.#hasAccepted = false;
    setImmediate(() => {
      this.#sliceStartMs = this.#nowMs();
      if (this.#hasAccepted && this.#sliceStartMs < latestMs) this.#scheduleSlice(latestMs);
      else this.#runNext();
    });
  }

  #runNext(): void {
    const [queue] = this.#queues.values();
    const [first] = queue ?? [];
    if (queue === undefined || first === undefined) {
      this.#isRunning = false;
      return;
    }
    const [sender, task] = first;
    queue.delete(sender);
    this.#queues.delete(sender.address);
    if (queue.size > 0) this.#queues.set(sender.address, queue);
    task();
    // Node.js does the work of a handshake in a later tick.
    process.nextTick(() => {
      const nowMs = this.#nowMs();
      const usedMs = nowMs - this.#sliceStartMs;
      if (usedMs < limits.handshakeSliceMs) this.#runNext();
      else this.#scheduleSlice(nowMs + usedMs * limits.acceptTimeFactor);
    });
  }
}

/** The handshakes of all ports of this thread, because they share its event loop. */
export const handshakeTasks = new PacedTasks();
