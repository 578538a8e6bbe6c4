/**
 * The true time of a simulation, with its events in order. Events of the same time run in the order
 * in which they were added.
 */

interface Event {
  readonly atMs: number;
  readonly order: number;
  run: () => void;
}

const nothing = (): void => {};
/** Length of the longest chain of promises, from an answer of the store to the core. */
const promiseSteps = 12;

export class VirtualClock {
  readonly #heap: Event[] = [];
  #order = 0;
  #nowMs = 0;
  #reactionSteps = 0;

  get nowMs(): number {
    return this.#nowMs;
  }

  /** Returns a function that cancels the event. */
  after(delayMs: number, run: () => void): () => void {
    return this.at(this.#nowMs + delayMs, run);
  }

  at(atMs: number, run: () => void): () => void {
    const event = { atMs: atMs > this.#nowMs ? atMs : this.#nowMs, order: this.#order++, run };
    this.#push(event);
    return () => {
      event.run = nothing;
    };
  }

  /**
   * Call this in an event that resolves promises. Their reactions then run before the next event.
   */
  runReactions(): void {
    this.#reactionSteps = promiseSteps;
  }

  /** Runs all events up to this time. */
  async runUntil(untilMs: number): Promise<void> {
    for (
      let next = this.#heap[0];
      next !== undefined && next.atMs <= untilMs;
      next = this.#heap[0]
    ) {
      this.#pop();
      this.#nowMs = Math.max(this.#nowMs, next.atMs);
      next.run();
      for (; this.#reactionSteps > 0; this.#reactionSteps--) await undefined;
    }
    this.#nowMs = Math.max(this.#nowMs, untilMs);
  }

  /** Lets time pass in which no event runs. The events of that time are late. */
  skipTime(forMs: number): void {
    this.#nowMs += forMs;
  }

  #push(event: Event): void {
    const heap = this.#heap;
    let at = heap.length;
    heap.push(event);
    while (at > 0) {
      const parent = (at - 1) >> 1;
      const above = heap[parent] as Event;
      if (!isBefore(event, above)) break;
      heap[at] = above;
      at = parent;
    }
    heap[at] = event;
  }

  #pop(): void {
    const heap = this.#heap;
    const last = heap.pop() as Event;
    if (heap.length === 0) return;
    let at = 0;
    for (;;) {
      let child = 2 * at + 1;
      if (child >= heap.length) break;
      if (child + 1 < heap.length && isBefore(heap[child + 1] as Event, heap[child] as Event)) {
        child++;
      }
      const below = heap[child] as Event;
      if (!isBefore(below, last)) break;
      heap[at] = below;
      at = child;
    }
    heap[at] = last;
  }
}

const isBefore = (a: Event, b: Event): boolean =>
  a.atMs < b.atMs || (a.atMs === b.atMs && a.order < b.order);
