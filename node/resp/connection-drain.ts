/**
 * Closes the RESP connections of a node that shuts down, so that few clients lose a command.
 * The listeners stay open until no connection has arrived for a while, because closing them would reset those in their backlog.
 */
import { serverLimits } from '../runtime/limits.ts';
import type { Listeners } from '../runtime/listeners.ts';
import type { RespConnection } from './resp-connection.ts';
import type { Services } from './resp-context.ts';

export interface DrainOptions extends Pick<Services, 'clock'> {
  /** The server keeps both collections up to date. */
  readonly connections: ReadonlyMap<number, RespConnection>;
  readonly listeners: readonly Listeners[];
  /** Called when no listener and no connection is left. */
  readonly onDrained: () => void;
}

export class ConnectionDrain {
  readonly #options: DrainOptions;
  /** Monotonic milliseconds. */
  readonly #begunMs: number;
  /** When the last connection was accepted. */
  #acceptedMs: number;

  constructor(options: DrainOptions) {
    this.#options = options;
    this.#begunMs = options.clock.monotonicMs();
    this.#acceptedMs = this.#begunMs;
  }

  recordNewcomer(): void {
    this.#acceptedMs = this.#options.clock.monotonicMs();
  }

  /** Called in each tick. The sockets are read first: a timer may be late, and new connections may wait behind it. */
  scheduleClosing(): void {
    setImmediate(() => this.#closeQuiet());
  }

  /** Called when a connection or a listener has closed. */
  checkDrained(): void {
    const { connections, listeners, onDrained } = this.#options;
    if (connections.size === 0 && !listeners.some(({ listening }) => listening)) onDrained();
  }

  /** A connection that was active just now may have a command on its way, which would be lost. */
  #closeQuiet(): void {
    const { clock, connections, listeners } = this.#options;
    const { drainPatienceMs, drainQuietMs, drainRedirectMs } = serverLimits;
    const nowMs = clock.monotonicMs();
    const nobodyComes = nowMs - this.#acceptedMs >= drainQuietMs;
    const isLate = nowMs >= this.#begunMs + drainPatienceMs;
    if (nobodyComes || isLate) for (const one of listeners) void one.close();
    for (const connection of nowMs < this.#begunMs + drainRedirectMs ? [] : connections.values()) {
      // A client that waits for a reply may get a redirect, and may send one more command here.
      const isQuiet = connection.idle && nowMs - connection.client.activeMs >= drainQuietMs;
      if (isQuiet || (isLate && nobodyComes)) connection.closeWhenIdle();
    }
    this.checkDrained();
  }
}
