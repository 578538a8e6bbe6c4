/** The next command of a connection while it waits for elements, on the port `direct`. */
import type { ExecuteResult } from '../engine/types.ts';
import { serverLimits } from '../runtime/limits.ts';
import type { Client } from './client-state.ts';
import type { ParkedOwner } from './parked-command.ts';
import type { ConnectionContext } from './resp-context.ts';
import type { WaitingClient } from './waiting-clients.ts';

const outOfMemory = "OOM command not allowed when used memory > 'maxmemory'.";

export class BlockedCommand implements WaitingClient {
  slot = 0;
  seen = 0;
  untilMs = 0;
  readonly #context: ConnectionContext;
  readonly #client: Client;
  readonly #owner: ParkedOwner;
  /** The command that runs from the next attempt on. Undefined: the same one. */
  #replacement: Uint8Array | undefined;
  /** How often the client was notified about cached keys before the last attempt. */
  #notifications: number | undefined;
  /** When this node was last known to lead the shard, monotonic milliseconds. */
  #promisedMs = 0;

  constructor(context: ConnectionContext, client: Client, owner: ParkedOwner) {
    this.#context = context;
    this.#client = client;
    this.#owner = owner;
  }

  get command(): Uint8Array {
    return this.#owner.parkedCommand;
  }

  get database(): number {
    return this.#client.database;
  }

  /** An attempt also copies the input behind the command. */
  get commandBytes(): number {
    return this.#owner.heldBytes;
  }

  /** The engine has found no elements, and describes in its result what the command waits for. */
  wait({ address, length, offset, outputEnd, needed }: ExecuteResult): void {
    const { clock, engine, waiting } = this.#context;
    const end = outputEnd + needed;
    this.#replacement = needed > 0 ? engine.output.slice(outputEnd, end) : undefined;
    // No bound counts this copy, so it must not stay. But the connection has not stored the command yet.
    if (needed > 0) queueMicrotask(() => this.#storeReplacement());
    if (this.#client.waiting !== this) {
      this.untilMs = length === 0 ? Number.POSITIVE_INFINITY : clock.monotonicMs() + length;
    }
    this.#promisedMs = clock.monotonicMs();
    this.#client.waiting = this;
    this.#notifications = this.#client.tracking?.notifications;
    this.slot = address;
    this.seen = offset;
    waiting.wait(this);
  }

  /** The command was executed or refused. */
  reset(): void {
    if (this.#client.waiting !== this) return;
    this.#replacement = undefined;
    this.#client.waiting = undefined;
    this.#context.waiting.remove(this);
  }

  retry(): void {
    if (!this.#storeReplacement()) return;
    if (this.#skipsAttempt()) this.#context.waiting.wait(this);
    else this.#owner.retryParked();
  }

  /** An attempt fails while the leader refuses writes, and some consumers stop for good at their first error. */
  #skipsAttempt(): boolean {
    const { clock, engine, settings } = this.#context;
    const serving = engine.serving(engine.shardOfSlot(this.slot));
    if (serving.role !== 'leader' || engine.arrivals(this.slot) !== this.seen) return false;
    const nowMs = clock.monotonicMs();
    if (nowMs < serving.readUntilMs) {
      this.#promisedMs = nowMs;
      return !serving.writable;
    }
    // Another node can have taken over, and only an error lets the client look for it.
    const patienceMs = settings().promiseMilliseconds * serverLimits.elementPatiencePromises;
    return nowMs - this.#promisedMs < patienceMs;
  }

  /** Returns false if it had no room, and the command was refused. */
  #storeReplacement(): boolean {
    const replacement = this.#replacement;
    this.#replacement = undefined;
    if (replacement === undefined || this.#owner.replaceParked(replacement)) return true;
    this.#owner.refuseParked(outOfMemory);
    return false;
  }

  end(error?: string): void {
    // Only another attempt would track the keys again.
    if (this.#client.tracking?.remembersReads === true) {
      this.#context.tracking.repeatMessages(this.#client, this.command, this.#notifications);
    }
    this.#owner.refuseParked(error);
  }
}
