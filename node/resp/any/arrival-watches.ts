/**
 * Lets a leader notify other nodes of elements that their clients wait for. A follower sees these elements
 * only with the next commit index, and a node without a copy never sees them.
 *
 * A notification is only a hint. Without it, the client's node repeats the command after `elementRetryMs`.
 */
import { ArrivalWake } from '../../engine/arrival-wake.ts';
import type { ForwardedRequest } from '../../replication/peers/forwarded-messages.ts';
import { serverLimits } from '../../runtime/limits.ts';
import { AwaitedKeys } from '../awaited-keys.ts';
import { forwardingLimits } from './limits.ts';
import type { ExecutorContext } from './request-executor.ts';

interface Watch {
  readonly keys: AwaitedKeys;
  readonly untilMs: number;
  readonly onArrival: () => void;
}

type WatchContext = Pick<ExecutorContext, 'engine' | 'clock'>;

export class ArrivalWatches {
  readonly #context: WatchContext;
  /** Oldest first. */
  readonly #watches = new Set<Watch>();
  readonly #wake: ArrivalWake;
  #timer: NodeJS.Timeout | undefined;

  constructor(context: WatchContext) {
    this.#context = context;
    this.#wake = new ArrivalWake(context.engine.arena, () => this.#notifyWatches());
  }

  /**
   * Calls `onArrival` at most once, when elements may have arrived for the only command of a request.
   * `seen` is `Engine.arrivals` of its slot when it found none. Overwrites the input window of the engine.
   */
  watchKeys(request: ForwardedRequest, seen: number, onArrival: () => void): void {
    const { engine, clock } = this.#context;
    const { commands: command, database, firstSlot } = request;
    // Long commands take turns at their node, so they must not run again at each arrival.
    if (command.length > serverLimits.waitingShortBytes) return;
    if (this.#watches.size >= forwardingLimits.arrivalWatchesMax) return;
    // The engine only signals arrivals while a thread listens, so this comes before reading the counters.
    this.#wake.listen();
    const keys = new AwaitedKeys(engine, { command, database });
    if (engine.arrivals(firstSlot) !== seen) {
      onArrival();
      return;
    }
    const untilMs = clock.monotonicMs() + serverLimits.elementRetryMs;
    this.#watches.add({ keys, untilMs, onArrival });
    this.#timer ??= setInterval(() => this.#expireWatches(), forwardingLimits.arrivalExpiryMs);
    this.#timer.unref();
  }

  #notifyWatches(): void {
    if (this.#watches.size > 0) this.#wake.listen();
    for (const watch of this.#watches) {
      if (!watch.keys.mayHaveElements) continue;
      this.#watches.delete(watch);
      watch.onArrival();
    }
  }

  #expireWatches(): void {
    const nowMs = this.#context.clock.monotonicMs();
    for (const watch of this.#watches) {
      if (watch.untilMs > nowMs) return;
      this.#watches.delete(watch);
    }
    clearInterval(this.#timer);
    this.#timer = undefined;
  }
}
