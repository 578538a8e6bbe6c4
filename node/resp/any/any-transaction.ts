/**
 * A transaction of one client on the port `any`. The commands wait here until EXEC. Then they go to the leader of
 * their keys in one request, which executes them in one step. With `transactions: PerSlot`, the keys can be in several
 * slots, and each slot gets a transaction of its own.
 */
import type { CommandRow } from '../../engine/command-table/command-row.ts';
import { slotInDatabase } from '../../engine/database-functions.ts';
import { engineLimits } from '../../engine/limits.ts';
import { messages } from '../../engine/reply-texts.ts';
import type { ScriptCache } from '../../scripts/script-cache.ts';
import { parseInteger } from '../commands/command.ts';
import { keysOf } from '../commands/command-keys.ts';
import type { InputAllowance } from '../input-allowance.ts';
import type { CommandReader } from './command-reader.ts';
import { readSha, rememberScript, withSource } from './forwarded-scripts.ts';
import { severalSlots } from './several-slots.ts';
import { type SlotPart, type SplitCommand, splitCommand } from './split-command.ts';
import { TransactionMemory } from './transaction-memory.ts';

/** A pattern with a complete `{tag}` before its special characters, or without any (transactions/list-keys.ts). */
const patternOfOneSlot = /^(?:[^*?[\\{]*\{[^*?[\\}]+\}|[^*?[\\]*$)/;

const nothing = new Uint8Array(0);

export interface QueuedCommand {
  /** Empty if it is split. */
  readonly command: Uint8Array;
  /** Undefined: it has no keys, or is split. */
  readonly slot: number | undefined;
  /** Undefined: all its keys are in one slot. */
  readonly split: SplitCommand | undefined;
}

export interface TransactionOptions {
  readonly allowance: InputAllowance;
  readonly scripts: ScriptCache;
  readonly database: number;
  /** Commands for several slots are permitted (`transactions: PerSlot`). */
  readonly isPerSlot: boolean;
}

export class AnyTransaction {
  readonly queued: QueuedCommand[] = [];
  hasScript = false;
  /** The slots of all keys. */
  readonly slots = new Set<number>();
  readonly #options: TransactionOptions;
  /** Slot and SHA-1 of each script whose source is in the queue. */
  readonly #sources = new Set<string>();
  readonly #memory: TransactionMemory;
  #isAborted = false;
  #arguments = 0;
  #bytes = 0;

  constructor(options: TransactionOptions) {
    this.#options = options;
    this.#memory = new TransactionMemory(options.allowance);
  }

  get isAborted(): boolean {
    return this.#isAborted;
  }

  /** Called if a command was refused. EXEC fails then, so the commands need no memory any more. */
  abort(): void {
    this.#isAborted = true;
    this.free();
  }

  /** Whether EXEC fails because of the slots. WATCH protects only the transaction of its own slot. */
  hasSeveralSlots(watchedSlot: number | undefined): boolean {
    const { size } = this.slots;
    if (watchedSlot === undefined) return size > 1 && !this.#options.isPerSlot;
    return size > 1 || (size === 1 && !this.slots.has(watchedSlot));
  }

  /** Adds the command that the reader has read. Returns the reply. */
  add(row: CommandRow, reader: CommandReader, given: Uint8Array): string {
    // As in Redis, EXEC can still succeed after these errors.
    if (row.name === 'MULTI') return messages.NESTED_MULTI;
    if (row.name.startsWith('WATCH')) return messages.WATCH_IN_TRANSACTION;
    const { database, isPerSlot } = this.#options;
    const command = (row.group === 'scripting' && this.#addSource(row, reader)) || given;
    const split = isPerSlot && database === 0 ? splitCommand(row, reader) : undefined;
    const problem =
      this.#findProblem(row, reader, split !== undefined) ?? this.#findExcess(reader, command);
    if (problem !== undefined) {
      this.abort();
      return problem;
    }
    if (this.#isAborted) return messages.QUEUED;
    // From database 1 on, each of these commands belongs to the slot of the database.
    const routingSlot = /^(KEYS|SCAN|DBSIZE|SPUBLISH)$/.test(row.name)
      ? reader.slotOf(1, database)
      : reader.routingSlot(row, database);
    const slot = split === undefined ? routingSlot : undefined;
    if (slot !== undefined) this.slots.add(slot);
    for (const part of split?.parts ?? []) this.slots.add(part.slot);
    this.#arguments += reader.count;
    this.#bytes += command.length;
    if (row.group === 'scripting') this.hasScript = true;
    const error = split === undefined ? this.#queueWhole(command, slot) : this.#queueParts(split);
    if (error !== undefined) this.abort();
    return error ?? messages.QUEUED;
  }

  /** Returns the error if there is no memory. */
  #queueWhole(given: Uint8Array, slot: number | undefined): string | undefined {
    const command = this.#memory.storeCommand(given);
    if (typeof command === 'string') return command;
    this.queued.push({ command, slot, split: undefined });
    return undefined;
  }

  /** Returns the error if there is no memory. */
  #queueParts(split: SplitCommand): string | undefined {
    const parts: SlotPart[] = [];
    for (const part of split.parts) {
      const command = this.#memory.storeCommand(part.command);
      if (typeof command === 'string') return command;
      parts.push({ ...part, command });
    }
    this.queued.push({ command: nothing, slot: undefined, split: { ...split, parts } });
    return undefined;
  }

  /**
   * A client can't repeat a part of a transaction after NOSCRIPT. So the first EVALSHA of a script becomes EVAL, if this
   * node knows the source. Undefined: the command stays as it is.
   */
  #addSource(row: CommandRow, reader: CommandReader): Uint8Array | undefined {
    const { scripts, database } = this.#options;
    rememberScript(scripts, row, reader);
    if (this.#isAborted || !row.name.startsWith('EVALSHA')) return undefined;
    const sha = readSha(reader);
    const name = `${reader.routingSlot(row, database)} ${sha}`;
    const source = this.#sources.has(name) ? undefined : scripts.findForwarded(sha)?.source;
    if (source === undefined) return undefined;
    this.#sources.add(name);
    return withSource(row, reader, source);
  }

  /** Returns the error if the transaction would be too long with this command. */
  #findExcess({ count }: CommandReader, { length }: Uint8Array): string | undefined {
    const { commandBytesMax } = this.#options.allowance;
    if (this.#bytes + length > commandBytesMax) {
      return `-ERR a transaction may have at most ${commandBytesMax} bytes of commands: send several, or a pipeline without MULTI\r\n`;
    }
    const hasTooMany = this.#arguments + count > engineLimits.transactionArgumentsMax;
    return hasTooMany ? messages.LONG_TRANSACTION : undefined;
  }

  /** Returns the error of a command that can't be in this transaction. */
  #findProblem(row: CommandRow, reader: CommandReader, isSplit: boolean): string | undefined {
    const { database: current } = this.#options;
    if (row.name === 'SELECT') {
      const database = parseInteger(Buffer.from(reader.argument(1)));
      return database === current ? undefined : messages.SELECT_IN_TRANSACTION;
    }
    if (row.name === 'KEYS') {
      const pattern = Buffer.from(reader.argument(1)).toString('latin1');
      const hasOneSlot = current !== 0 || patternOfOneSlot.test(pattern);
      return hasOneSlot ? undefined : messages.KEYS_IN_TRANSACTION;
    }
    if (row.name === 'TIME') return undefined;
    if ((row.name === 'SCAN' || row.name === 'DBSIZE') && current !== 0) return undefined;
    const hasKey = (row.group === 'stream' || row.name === 'OBJECT') && reader.count > 2;
    const runsInEngine = row.runs === 'engine' || hasKey;
    if (!runsInEngine) return messages.NOT_IN_TRANSACTIONS;
    return current === 0 && !isSplit && hasKeysInSeveralSlots(row, reader)
      ? severalSlots
      : undefined;
  }

  /** Releases the memory of the commands. */
  free(): void {
    this.#memory.free();
    this.queued.length = 0;
    this.#sources.clear();
    this.#bytes = 0;
  }
}

function hasKeysInSeveralSlots(row: CommandRow, reader: CommandReader): boolean {
  const [spec, ...others] = row.keys;
  if (spec === undefined || (others.length === 0 && spec.first === spec.last && !spec.counted)) {
    return false;
  }
  const words = Array.from({ length: reader.count }, (_, index) =>
    Buffer.from(reader.argument(index)),
  );
  return new Set(keysOf(row, words).map(({ key }) => slotInDatabase(key, 0))).size > 1;
}
