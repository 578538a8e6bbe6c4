/** Runs MULTI, EXEC, DISCARD, WATCH and UNWATCH for one connection to the port `any`, and queues the commands between them. */

import type { CommandRow } from '../../engine/command-table/command-row.ts';
import { messages } from '../../engine/reply-texts.ts';
import type { RunnerOptions } from '../command-runner.ts';
import { fits } from '../commands/command.ts';
import { AnyTransaction } from './any-transaction.ts';
import { nulls } from './blocking-request.ts';
import type { CommandReader } from './command-reader.ts';
import { executeTransaction } from './execute-transaction.ts';
import { forwardingLimits } from './limits.ts';
import { isErrorReply } from './reply-end.ts';
import type { RequestRouter } from './request-router.ts';
import { severalSlots } from './several-slots.ts';
import { WatchedKeys } from './watched-keys.ts';

/** `heldBytes`: what the router counts for the reply until it is sent. */
export type ReplyListener = (reply: Uint8Array, heldBytes: number) => void;

/** Sends the reply of one command. */
export interface Replier {
  replyNow(reply: string): void;
  /** Calls `begin` at once. No other command runs until `onReply` is called. */
  replyLater(begin: (onReply: ReplyListener) => void): void;
}

export class TransactionCommands {
  readonly #options: RunnerOptions;
  readonly #router: RequestRouter;
  readonly #replier: Replier;
  #transaction: AnyTransaction | undefined;
  #watched: WatchedKeys | undefined;
  /** A valid WATCH has failed. The transaction can follow in the same pipeline, and must not run without its check. */
  #isWatchLost = false;
  /** A WATCH had several slots. As in Redis Cluster, a transaction over them must fail, too. */
  #isWatchRefused = false;

  constructor(options: RunnerOptions, router: RequestRouter, replier: Replier) {
    this.#options = options;
    this.#router = router;
    this.#replier = replier;
  }

  /** True between MULTI and the end of its transaction. */
  get isOpen(): boolean {
    return this.#transaction !== undefined;
  }

  /** Returns the row of the command in the reader if it belongs to a transaction. */
  findRow(reader: CommandReader): CommandRow | undefined {
    const row = reader.row();
    if (row === undefined || !fits(row.arity, reader.count)) {
      // The engine replies with the error.
      if (row?.name === 'EXEC') this.end();
      this.#transaction?.abort();
      return undefined;
    }
    if (row.name === 'RESET' || row.name === 'QUIT') this.end();
    return row.group === 'transactions' || this.#transaction !== undefined ? row : undefined;
  }

  #beginTransaction(): AnyTransaction {
    const { client, context } = this.#options;
    return new AnyTransaction({
      ...{
        allowance: context.allowance,
        scripts: context.scripts.cache,
        database: client.database,
      },
      isPerSlot: context.settings().transactions === 'PerSlot',
    });
  }

  /** Lets the next EXEC fail. */
  abort(): void {
    this.#transaction?.abort();
  }

  /** Frees the queued commands and the watched keys. */
  end(): void {
    this.#transaction?.free();
    this.#transaction = undefined;
    this.#watched?.free();
    this.#watched = undefined;
    this.#isWatchLost = false;
    this.#isWatchRefused = false;
  }

  /** Runs or queues the command in the reader. `row` is the result of `findRow`. */
  run(row: CommandRow, reader: CommandReader, command: Uint8Array): void {
    const transaction = this.#transaction;
    if (transaction === undefined && row.name.startsWith('WATCH')) {
      this.#watch(row, reader);
    } else if (transaction === undefined) {
      this.#replier.replyNow(this.#runOutside(row.name));
    } else if (row.name === 'DISCARD') {
      this.end();
      this.#replier.replyNow('+OK\r\n');
    } else if (row.name === 'EXEC') {
      const refusal = this.#findRefusal(transaction);
      if (refusal !== undefined) this.#replier.replyNow(refusal);
      else this.#execute(transaction);
      this.end();
    } else {
      this.#replier.replyNow(transaction.add(row, reader, command));
    }
  }

  /** Returns the reply to EXEC if the transaction must not run. */
  #findRefusal(transaction: AnyTransaction): string | undefined {
    if (transaction.isAborted) return messages.EXEC_ABORT;
    if (transaction.hasSeveralSlots(this.#watched?.slot)) return severalSlots;
    if (this.#isWatchRefused && transaction.slots.size > 1) return severalSlots;
    return this.#isWatchLost ? nulls[this.#options.client.protocol].toString() : undefined;
  }

  /** Runs a command for transactions while there is none. Returns the reply. */
  #runOutside(name: string): string {
    if (name === 'EXEC') return messages.EXEC_WITHOUT_MULTI;
    if (name === 'DISCARD') return messages.DISCARD_WITHOUT_MULTI;
    if (name === 'UNWATCH') this.end();
    if (name === 'MULTI') this.#transaction = this.#beginTransaction();
    return '+OK\r\n';
  }

  /** WATCH and WATCHVERSION. EXEC takes the keys and their versions to the leader. */
  #watch({ name, firstKey, step }: CommandRow, reader: CommandReader): void {
    const { client, context } = this.#options;
    const keys: Buffer[] = [];
    const versions: string[] = [];
    const slots = new Set(this.#watched === undefined ? [] : [this.#watched.slot]);
    for (let index = firstKey; index < reader.count; index += step) {
      keys.push(Buffer.from(reader.argument(index)));
      slots.add(reader.slotOf(index, client.database));
      if (step === 2) versions.push(Buffer.from(reader.argument(index + 1)).toString('latin1'));
    }
    const [slot = 0] = slots;
    const watched = this.#watched ?? new WatchedKeys(context.allowance, slot);
    if ((reader.count - firstKey) % step !== 0) {
      this.#replier.replyNow(`${messages.WRONG_ARITY}${name.toLowerCase()}${messages.COMMAND_END}`);
    } else if (slots.size > 1) {
      this.#isWatchRefused = true;
      this.#replier.replyNow(severalSlots);
    } else if (!versions.every((version) => /^(0|[1-9]\d{0,15})$/.test(version))) {
      this.#replier.replyNow(messages.NOT_AN_INTEGER);
    } else if (keys.length > forwardingLimits.watchedAtOnceMax || !watched.reserve(keys)) {
      this.#isWatchLost = true;
      this.#replier.replyNow(messages.TOO_MANY_WATCHED);
    } else {
      this.#watched = watched;
      if (step === 1) {
        this.#readVersions(watched, keys);
        return;
      }
      for (const [index, key] of keys.entries()) watched.addVersion(key, versions[index] ?? '0');
      this.#replier.replyNow('+OK\r\n');
    }
  }

  #readVersions(watched: WatchedKeys, keys: readonly Buffer[]): void {
    const { client, owner } = this.#options;
    const { database, protocol } = client;
    // The keys need their memory until the reply, also if the client goes.
    this.#watched = undefined;
    this.#replier.replyLater((onReply) => {
      watched.read(keys, {
        ...{ router: this.#router, protocol, database, isGone: () => owner.isClosed },
        onReply: (replies, heldBytes) => {
          if (owner.isClosed) watched.free();
          else this.#watched = watched;
          this.#isWatchLost ||= isErrorReply(replies);
          onReply(replies, heldBytes);
        },
      });
    });
  }

  #execute(transaction: AnyTransaction): void {
    const { client, context, owner } = this.#options;
    const { protocol, database } = client;
    const watched = this.#watched;
    // Its commands and keys need their memory until the reply, also if the client goes.
    this.#transaction = undefined;
    this.#watched = undefined;
    for (const slot of transaction.slots) client.recordWrite(context.engine.shardOfSlot(slot));
    this.#replier.replyLater((onReply) => {
      executeTransaction({
        ...{ router: this.#router, transaction, watched, protocol, database },
        keys: transaction.hasScript ? client.user.limitedKeys : undefined,
        isGone: () => owner.isClosed,
        hasLeft: () => client.hasLeft,
        onReply: (replies, heldBytes) => {
          transaction.free();
          watched?.free();
          onReply(replies, heldBytes);
        },
      });
    });
  }
}
