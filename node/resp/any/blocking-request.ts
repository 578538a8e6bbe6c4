/**
 * A command that waits for elements, of a client on the port `any`. The leader of its shard executes it like one that
 * doesn't wait. The node of the client repeats it. So no leader removes elements for a client that has gone.
 */

import type { CommandRow } from '../../engine/command-table/command-row.ts';
import { blockMilliseconds, keysBehindStreams } from '../../engine/command-table/stream-keys.ts';
import { messages } from '../../engine/reply-texts.ts';
import { serverLimits } from '../../runtime/limits.ts';
import { findLostRights } from '../command-guard.ts';
import type { RunnerOptions } from '../command-runner.ts';
import type { WaitingClient } from '../waiting-clients.ts';
import type { Attempts, ClientRequest } from './client-request.ts';
import type { CommandReader } from './command-reader.ts';
import type { RequestRouter } from './request-router.ts';
import type { WaitingMemory } from './waiting-memory.ts';

/**
 * Returns how long the command in the reader waits for elements of its keys, in milliseconds; 0: without a limit.
 * Undefined: it doesn't wait. WAIT has no keys.
 */
export function waitingTimeMs(
  { flags, keys, routingKey }: CommandRow,
  reader: CommandReader,
): number | undefined {
  if (routingKey === 0 || !flags.includes('blocking')) return undefined;
  if (routingKey === keysBehindStreams) {
    const block = blockMilliseconds(reader.count, (index) => reader.argument(index));
    return block === undefined ? undefined : Number(block);
  }
  const timeout = reader.argument(keys[0]?.counted === true ? 1 : reader.count - 1);
  const text = Buffer.from(timeout.subarray(0, serverLimits.timeoutBytesMax)).toString('latin1');
  // The engine also rounds up decimals that are too small for a double.
  return Math.ceil(Number(text) * 1000) || (/^0*\.0*[1-9]\d*$/.test(text) ? 1 : 0);
}

/** Names the first key of the command in the reader. Undefined: it reads a stream, whose readers don't take turns. */
export function queueOf(
  row: CommandRow,
  reader: CommandReader,
  database: number,
): string | undefined {
  if (row.routingKey === keysBehindStreams) return undefined;
  const key = reader.argument(reader.keyPosition(row)).subarray(0, serverLimits.queueNameBytesMax);
  return `${database} ${Buffer.from(key).toString('latin1')}`;
}

export interface BlockingOptions {
  readonly runner: RunnerOptions;
  readonly router: RequestRouter;
  /** The whole command. The request frees it. */
  readonly memory: WaitingMemory;
  readonly slot: number;
  readonly queue: string | undefined;
  /** 0: without a limit. */
  readonly timeoutMs: number;
  /** Called once, with replies that the router holds. */
  readonly onReplies: (replies: Uint8Array) => void;
}

/** The null array, by version of the protocol. */
export const nulls: Readonly<Record<2 | 3, Buffer>> = {
  2: Buffer.from('*-1\r\n'),
  3: Buffer.from('_\r\n'),
};

const noReplicas = Buffer.from(messages.NO_REPLICAS);

export class BlockingRequest implements ClientRequest, WaitingClient {
  readonly count = 1;
  readonly writes = true;
  readonly protocol: 2 | 3;
  readonly database: number;
  readonly untilMs: number;
  readonly queue: string | undefined;
  seen = 0;
  readonly #options: BlockingOptions;
  /** The router has the command, and calls `onReplies` later. */
  #isSent = false;
  /** The key of this client in `arrivalListeners` of the router; 0: it has none. */
  #listenedNumber = 0;
  /** The revision of the rights that permit the command. A check costs more than an attempt. */
  #checkedRights: number;
  /** How often the client was notified about cached keys before this command. */
  readonly #notifications: number | undefined;

  constructor(options: BlockingOptions) {
    const { client, context } = options.runner;
    this.#options = options;
    this.protocol = client.protocol;
    this.database = client.database;
    this.queue = options.queue;
    this.#checkedRights = client.user.revision;
    this.#notifications = client.tracking?.notifications;
    // The leader refuses invalid numbers.
    const { timeoutMs } = options;
    this.untilMs =
      timeoutMs > 0 ? context.clock.monotonicMs() + timeoutMs : Number.POSITIVE_INFINITY;
  }

  get slot(): number {
    return this.#options.slot;
  }

  get firstSlot(): number {
    return this.slot;
  }

  get lastSlot(): number {
    return this.slot;
  }

  get commands(): Uint8Array {
    return this.#options.memory.command;
  }

  get command(): Uint8Array {
    return this.commands;
  }

  get commandBytes(): number {
    return this.commands.length;
  }

  get isGone(): boolean {
    const { owner } = this.#options.runner;
    return owner.isClosed || owner.closingSinceMs !== 0;
  }

  get hasLeft(): boolean {
    return this.#options.runner.client.hasLeft;
  }

  /**
   * Makes the first attempt. This node learns of new elements later than the client that adds them. So the client
   * that has waited longest asks first. Otherwise one that returns a token would take it again for ever.
   */
  begin(): void {
    const { waiting } = this.#options.runner.context;
    const oldest = this.queue === undefined ? undefined : waiting.findOldest(this.queue);
    if (oldest === undefined) {
      this.#send();
      return;
    }
    // Not in this call, because the other client can continue with its next commands.
    setImmediate(() => {
      waiting.retry(oldest);
      this.#send();
    });
  }

  #send(): void {
    const { router, runner } = this.#options;
    // Elements that arrive from now on cause another attempt.
    this.seen = runner.context.engine.arrivals(this.slot);
    this.#isSent = true;
    this.#listenForArrival(0);
    router.send(this);
  }

  /** Repeats the command when the leader reports an arrival for the attempt with this number. 0 stops listening. */
  #listenForArrival(number: number): void {
    const { router, runner } = this.#options;
    router.arrivalListeners.delete(this.#listenedNumber);
    this.#listenedNumber = number;
    if (number === 0) return;
    router.arrivalListeners.set(number, () => runner.context.waiting.retryAfterOldest(this));
  }

  onReplies(replies: Uint8Array, attempts?: Attempts): void {
    const { memory, router, runner } = this.#options;
    this.#isSent = false;
    const nothing = nulls[this.protocol];
    const isEmpty = replies.length === 0 || nothing.equals(replies.subarray(0, nothing.length));
    // As in Redis, only a new command gets this error. Some consumers stop for good at their first one.
    const staysWaiting = runner.client.waiting === this && noReplicas.equals(replies);
    if (!isEmpty && !staysWaiting) {
      this.#finish(replies);
      return;
    }
    router.release(replies.length);
    if (this.isGone) {
      memory.free();
      return;
    }
    // The leader can replace the command, because `$` in XREAD would have another meaning later.
    const replacement = replies.subarray(isEmpty ? nothing.length : replies.length);
    const refusal = replacement.length > 0 ? memory.storeCommand(replacement) : undefined;
    if (refusal !== undefined) {
      this.#finishWithOwn(Buffer.from(refusal));
      return;
    }
    runner.client.waiting = this;
    runner.context.waiting.wait(this);
    this.#listenForArrival(attempts?.forwardedNumber ?? 0);
    // During the attempt, the client can have left, or the connection can have stopped to read.
    runner.owner.advance();
  }

  retry(): void {
    if (this.isGone) return;
    const { client } = this.#options.runner;
    const { revision } = client.user;
    const error =
      revision === this.#checkedRights ? undefined : findLostRights(client, this.commands);
    this.#checkedRights = revision;
    if (error === undefined) this.#send();
    else this.end(error);
  }

  end(error?: string): void {
    this.#finishWithOwn(error === undefined ? nulls[this.protocol] : Buffer.from(`-${error}\r\n`));
  }

  /** Called when the connection is closed. An attempt needs the command until it ends. */
  free(): void {
    this.#listenForArrival(0);
    if (!this.#isSent) this.#options.memory.free();
  }

  /** For a reply that the router doesn't count yet. */
  #finishWithOwn(reply: Uint8Array): void {
    this.#options.router.hold(reply.length);
    this.#finish(reply);
  }

  #finish(replies: Uint8Array): void {
    const { memory, runner, onReplies } = this.#options;
    runner.context.tracking.repeatMessages(runner.client, this.command, this.#notifications);
    memory.free();
    runner.client.waiting = undefined;
    runner.context.waiting.remove(this);
    this.#listenForArrival(0);
    onReplies(replies);
  }
}
