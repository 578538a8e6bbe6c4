/**
 * Executes the commands of a connection to the port `any`. Commands with keys run at the leaders of
 * their shards. All others run here, as on the port `direct`.
 *
 * The commands of a chunk run at the same time at all leaders. The next chunk waits until they have
 * their replies. So a client never overtakes itself, also if a command is repeated.
 */

import type { CommandRow } from '../../engine/command-table/command-row.ts';
import { messages } from '../../engine/reply-texts.ts';
import { serverLimits } from '../../runtime/limits.ts';
import { copyChunks } from '../../sockets/compact-chunks.ts';
import { CommandRunner, type RunnerOptions } from '../command-runner.ts';
import { fits, word } from '../commands/command.ts';
import { lastCommand } from '../dispatch.ts';
import { frameEnd } from '../frame.ts';
import { watchSearch } from '../long-searches.ts';
import { AnyTransaction } from './any-transaction.ts';
import { BlockingRequest, nulls, queueOf, waitingTimeMs } from './blocking-request.ts';
import { ClientChunk, type Delivery } from './client-chunk.ts';
import type { ClusterCommand } from './cluster-call.ts';
import { findClusterCommand } from './cluster-commands.ts';
import { type CommandPart, CommandReader } from './command-reader.ts';
import { executeTransaction } from './execute-transaction.ts';
import { HeldReply } from './held-reply.ts';
import { readInline } from './inline-command.ts';
import { forwardingLimits } from './limits.ts';
import { runInSteps } from './many-keys.ts';
import { PublishChunk, publishes } from './publish-chunk.ts';
import { readChunk } from './read-chunk.ts';
import { isErrorReply } from './reply-end.ts';
import type { RequestRouter } from './request-router.ts';
import { explainSeveralSlots, severalSlots } from './several-slots.ts';
import { WatchedKeys } from './watched-keys.ts';

const reader = new CommandReader();
const clientHasLeft =
  '-ERR the client has closed its connection, so the command takes no element\r\n';

/** More would use too many numbers of a session. */
const watchedAtOnceMax = 512;

export class AnyRunner extends CommandRunner {
  readonly #options: RunnerOptions;
  readonly #router: RequestRouter;
  /** Commands whose replies come after the long reply that is being sent. */
  #rest: ClientChunk | undefined;
  #transaction: AnyTransaction | undefined;
  #watched: WatchedKeys | undefined;
  /** A valid WATCH has failed. The transaction can follow in the same pipeline, and must not run without its check. */
  #isWatchLost = false;
  /** A WATCH had several slots. As in Redis Cluster, a transaction over them must fail, too. */
  #isWatchRefused = false;
  /** The engine has seen the beginning of an incomplete command. */
  #engineHasPart = false;

  constructor(options: RunnerOptions, router: RequestRouter) {
    super(options);
    this.#options = options;
    this.#router = router;
  }

  override run(
    base: number,
    end: number,
    nowMs: number,
    monotonicMs: number,
    atOnce: boolean,
  ): number {
    const { client, context, owner } = this.#options;
    const { user } = client;
    let at = 0;
    let commands = 0;
    this.needed = 0;
    if (atOnce) this.blocked = undefined;
    while (at < end && owner.runs) {
      const bytes = context.engine.view(base, end);
      let limit = end;
      let part: CommandPart | undefined;
      if (this.#readFrame(bytes, at)) {
        limit = reader.end;
        const ran = this.#runFrame(bytes, at, atOnce);
        if (ran !== undefined) {
          at = ran.end;
          commands += ran.replied;
          continue;
        }
      } else if (reader.needed > 0) {
        part = reader.part;
      } else {
        const length = frameEnd(bytes, at, end);
        const inline = length < 0 ? undefined : readInline(bytes, at, length);
        const ran =
          inline && reader.read(inline, 0, inline.length) && this.#runFrame(inline, 0, true);
        if (length >= 0) limit = length;
        if (ran) {
          at = limit;
          commands += ran.replied;
          continue;
        }
      }
      commands += super.run(base + at, limit - at, nowMs, monotonicMs, atOnce);
      at += this.consumed;
      if (this.consumed === 0) this.part = part;
      // If the time for clients is over, the engine has not run, and still has the part from before.
      this.#engineHasPart ||= this.needed > 0;
      // Another user can have other rights.
      if (this.needed > 0 || client.user !== user) break;
    }
    this.consumed = at;
    return commands;
  }

  /** Reads the next command into the reader. A long one arrives in many chunks, and each part is read only once. */
  #readFrame(bytes: Uint8Array, start: number): boolean {
    const { part } = this;
    this.part = undefined;
    if (part !== undefined && !reader.readRest(bytes, start, part)) return false;
    return reader.read(bytes, start, bytes.length);
  }

  /**
   * Runs the command in the reader if it has keys, belongs to a transaction or covers the cluster. The next ones can run
   * with it. Undefined: the command runs on this node.
   */
  #runFrame(bytes: Uint8Array, start: number, atOnce: boolean): Ran | undefined {
    // A command can let other clients continue, which use the same reader.
    const { end } = reader;
    const row = this.#transactionRow();
    if (row !== undefined) {
      return { end, replied: this.#runTransactional(row, bytes.subarray(start, end)) };
    }
    if (reader.hasTooManyArguments) {
      return this.#beginSteps(bytes.subarray(start, end)) ? { end, replied: 0 } : undefined;
    }
    const chunk = ClientChunk.take();
    const chunkEnd = readChunk(this.#options, this.#router, chunk, bytes, start);
    if (chunk.count > 0) return { end: chunkEnd, replied: this.#runChunk(chunk) };
    chunk.release();
    if (publishes(reader)) return this.#publish(bytes, start, atOnce);
    const replied = this.#runBlocking(bytes.subarray(start, end));
    if (replied !== undefined) return { end, replied };
    const command = this.#clusterCommand();
    if (command === undefined) return undefined;
    this.#runClusterCommand(command);
    return { end, replied: 0 };
  }

  /** Returns the row of the command in the reader if it belongs to a transaction. */
  #transactionRow(): CommandRow | undefined {
    const row = reader.row();
    if (row === undefined || !fits(row.arity, reader.count)) {
      // The engine replies with the error.
      if (row?.name === 'EXEC') this.#endTransaction();
      this.#transaction?.abort();
      return undefined;
    }
    if (row.name === 'RESET' || row.name === 'QUIT') this.#endTransaction();
    return row.group === 'transactions' || this.#transaction !== undefined ? row : undefined;
  }

  override failTransaction(): void {
    this.#transaction?.abort();
    super.failTransaction();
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

  #endTransaction(): void {
    this.#transaction?.free();
    this.#transaction = undefined;
    this.#watched?.free();
    this.#watched = undefined;
    this.#isWatchLost = false;
    this.#isWatchRefused = false;
  }

  /** Returns the number of commands that have their replies already. */
  #runTransactional(row: CommandRow, command: Uint8Array): number {
    this.#forgetPart();
    const transaction = this.#transaction;
    if (transaction === undefined && row.name.startsWith('WATCH')) {
      this.#watch(row);
    } else if (transaction === undefined) {
      this.#replyNow(this.#runOutside(row.name));
    } else if (row.name === 'DISCARD') {
      this.#endTransaction();
      this.#replyNow('+OK\r\n');
    } else if (row.name === 'EXEC') {
      if (transaction.isAborted) this.#replyNow(messages.EXEC_ABORT);
      else if (transaction.hasSeveralSlots(this.#watched?.slot)) this.#replyNow(severalSlots);
      else if (this.#isWatchRefused && transaction.slots.size > 1) this.#replyNow(severalSlots);
      else if (this.#isWatchLost) this.#replyNow(nulls[this.#options.client.protocol].toString());
      else this.#execute(transaction);
      this.#endTransaction();
    } else {
      this.#replyNow(transaction.add(row, reader, command));
    }
    return this.blocked === undefined ? 1 : 0;
  }

  /** Runs a command for transactions while there is none. Returns the reply. */
  #runOutside(name: string): string {
    if (name === 'EXEC') return messages.EXEC_WITHOUT_MULTI;
    if (name === 'DISCARD') return messages.DISCARD_WITHOUT_MULTI;
    if (name === 'UNWATCH') this.#endTransaction();
    if (name === 'MULTI') this.#transaction = this.#beginTransaction();
    return '+OK\r\n';
  }

  /** WATCH and WATCHVERSION. EXEC takes the keys and their versions to the leader. */
  #watch({ name, firstKey, step }: CommandRow): void {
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
      this.#replyNow(`${messages.WRONG_ARITY}${name.toLowerCase()}${messages.COMMAND_END}`);
    } else if (slots.size > 1) {
      this.#isWatchRefused = true;
      this.#replyNow(severalSlots);
    } else if (!versions.every((version) => /^(0|[1-9]\d{0,15})$/.test(version))) {
      this.#replyNow(messages.NOT_AN_INTEGER);
    } else if (keys.length > watchedAtOnceMax || !watched.reserve(keys)) {
      this.#isWatchLost = true;
      this.#replyNow(messages.TOO_MANY_WATCHED);
    } else {
      this.#watched = watched;
      if (step === 1) {
        this.#readVersions(watched, keys);
        return;
      }
      for (const [index, key] of keys.entries()) watched.addVersion(key, versions[index] ?? '0');
      this.#replyNow('+OK\r\n');
    }
  }

  #readVersions(watched: WatchedKeys, keys: readonly Buffer[]): void {
    const { client, owner } = this.#options;
    const { database, protocol } = client;
    const running = this.#beginWaiting(1);
    watched.read(keys, {
      ...{ router: this.#router, protocol, database, isGone: () => owner.isClosed },
      onReply: (replies, heldBytes) => {
        this.#isWatchLost ||= isErrorReply(replies);
        this.#deliver({ replies, length: replies.length, heldBytes, rest: undefined }, running);
      },
    });
    running.isHere = false;
  }

  #replyNow(reply: string): void {
    const { silent } = this.#beginWaiting(1);
    this.blocked = undefined;
    this.#options.client.awaitsReplies = false;
    if (!silent) this.#options.output.emit(Buffer.from(reply), reply.length);
  }

  #execute(transaction: AnyTransaction): void {
    const { client, context, owner } = this.#options;
    const { protocol, database } = client;
    const watched = this.#watched;
    // Its commands need their memory until the reply, also if the client goes.
    this.#transaction = undefined;
    for (const slot of transaction.slots) client.recordWrite(context.engine.shardOfSlot(slot));
    const running = this.#beginWaiting(1);
    executeTransaction({
      ...{ router: this.#router, transaction, watched, protocol, database },
      keys: transaction.hasScript ? client.user.limitedKeys : undefined,
      isGone: () => owner.isClosed,
      hasLeft: () => client.hasLeft,
      onReply: (replies, heldBytes) => {
        transaction.free();
        this.#deliver({ replies, length: replies.length, heldBytes, rest: undefined }, running);
      },
    });
    running.isHere = false;
  }

  /** Returns the command in the reader if it covers the whole cluster. */
  #clusterCommand(): ClusterCommand | undefined {
    const row = reader.row();
    if (row === undefined || !fits(row.arity, reader.count)) return undefined;
    const subcommand = reader.count > 1 ? reader.argument(1) : undefined;
    return findClusterCommand(row.name, subcommand);
  }

  /** Runs the command in the reader if it waits for elements. Returns the number of commands that have their replies already. */
  #runBlocking(command: Uint8Array): number | undefined {
    const { client, context } = this.#options;
    const row = reader.row();
    if (row === undefined || !fits(row.arity, reader.count)) return undefined;
    const timeoutMs = waitingTimeMs(row, reader);
    if (timeoutMs === undefined) return undefined;
    // It has waited behind another command, and would take an element for nobody.
    const ageMs = context.clock.monotonicMs() - this.arrivedMs;
    if (client.hasLeft && this.arrivedMs > 0 && ageMs > serverLimits.abandonedWriteMs) {
      this.#replyNow(clientHasLeft);
      return 1;
    }
    client.lastCommand = row.name.toLowerCase();
    const slot = reader.routingSlot(row, client.database) ?? 0;
    client.recordWrite(context.engine.shardOfSlot(slot));
    const running = this.#beginWaiting(1);
    const request = new BlockingRequest({
      ...{ runner: this.#options, router: this.#router, slot },
      command: copyChunks([command]),
      queue: queueOf(row, reader, client.database),
      timeoutMs,
      onReplies: (all) => {
        const replies = explainSeveralSlots(all, 0) ?? all;
        const { length } = replies;
        this.#deliver({ replies, length, heldBytes: all.length, rest: undefined }, running);
      },
    });
    request.begin();
    // It reads nothing that a client can cache, and messages must not wait for it.
    client.awaitsReplies = false;
    running.isHere = false;
    return this.blocked === 'waiting' ? 0 : 1;
  }

  /** Runs the command in the reader, and the next ones that publish messages, too. */
  #publish(bytes: Uint8Array, start: number, atOnce: boolean): Ran {
    const { client, context } = this.#options;
    if (!atOnce && this.mustWaitForTurn()) {
      this.waitForTurn();
      return { end: start, replied: 0 };
    }
    client.publishes = true;
    const chunk = new PublishChunk(start);
    const countMax = client.replies === 'skip' ? 1 : forwardingLimits.anyChunkCommandsMax;
    chunk.publish(context, reader, { bytes, countMax });
    const { count, end } = chunk;
    const running = this.#beginWaiting(count);
    chunk.countReceivers(this.#router, (replies) => this.#deliverOwn(replies, running));
    running.isHere = false;
    return { end, replied: this.blocked === undefined ? count : 0 };
  }

  #runClusterCommand(command: ClusterCommand): void {
    const { client, owner } = this.#options;
    const words = Array.from({ length: reader.count }, (_, index) =>
      Buffer.from(reader.argument(index)),
    );
    const running = this.#beginWaiting(1);
    running.isHere = false;
    const router = this.#router;
    const { protocol, database } = client;
    const { services } = router;
    const call = {
      ...{ words, clientId: client.id, protocol, database, router, services },
      isGone: () => owner.isClosed,
      hasLeft: () => client.hasLeft,
    };
    client.lastCommand = lastCommand(words);
    const done = command(call);
    watchSearch(owner, word(words[0]), done);
    void done.then((replies) => this.#deliverOwn(replies, running));
  }

  /** For a command in the reader with more keys than the engine accepts. Returns false unless it can run in steps. */
  #beginSteps(command: Uint8Array): boolean {
    const row = reader.manyKeysRow();
    if (this.#transaction !== undefined || row === undefined) return false;
    const running = this.#beginWaiting(1);
    running.isHere = false;
    void runInSteps({ runner: this.#options, router: this.#router, row }, command).then((reply) =>
      this.#deliverOwn(reply, running),
    );
    return true;
  }

  /** Delivers replies that the router doesn't count yet. */
  #deliverOwn(replies: Uint8Array, running: Running): void {
    const { length } = replies;
    this.#router.hold(length);
    this.#deliver({ replies, length, heldBytes: length, rest: undefined }, running);
  }

  /** Returns the number of commands that have their replies already. */
  #runChunk(chunk: ClientChunk): number {
    const { client, owner } = this.#options;
    const running = this.#beginWaiting(chunk.count);
    chunk.run({
      ...{ router: this.#router, protocol: client.protocol, database: client.database, owner },
      isRedirected: client.isRedirected,
      keys: client.user.limitedKeys,
      onReplies: (delivery) => this.#deliver(delivery, running),
    });
    running.isHere = false;
    return this.blocked === 'waiting' ? 0 : running.count;
  }

  /** Called for a command that the engine won't finish. Otherwise it would read the next one as the rest of it. */
  #forgetPart(): void {
    const { context, handle } = this.#options;
    if (this.#engineHasPart) context.engine.forgetIncomplete(handle);
    this.#engineHasPart = false;
  }

  /** No other command runs until these have their replies. */
  #beginWaiting(count: number): Running {
    const { client } = this.#options;
    this.#forgetPart();
    const silent = client.replies !== 'on';
    if (client.replies === 'skip') client.replies = 'on';
    this.blocked = 'waiting';
    client.awaitsReplies = true;
    return { count, silent, isHere: true };
  }

  #deliver({ replies, length, heldBytes, rest }: Delivery, running: Running): void {
    const { output, owner } = this.#options;
    const { silent, isHere, count } = running;
    const router = this.#router;
    if (owner.isClosed) {
      router.release(heldBytes);
      rest?.abandon();
      return;
    }
    this.#rest = rest;
    if (!isHere && rest === undefined) this.observe(this.arrivedMs, count);
    if (length > forwardingLimits.anyRepliesBytes || (length > 0 && rest !== undefined)) {
      const isOwn = length > forwardingLimits.anyRepliesBytes;
      const held = isOwn ? replies : Buffer.from(replies.subarray(0, length));
      this.blocked = 'sending';
      const onSent = (): void => router.release(heldBytes);
      output.beginLongValue(new HeldReply(held, { silent, onSent }));
      if (!isHere) owner.sendLongValue();
      return;
    }
    if (!silent && length > 0) output.emit(replies, length);
    router.release(heldBytes);
    this.finishSending();
    if (!isHere) owner.advance();
  }

  override free(): void {
    super.free();
    this.#endTransaction();
    this.#rest?.abandon();
    this.#rest = undefined;
  }

  /** Continues with the commands that have no replies yet, now that the client has read the others. */
  override finishSending(): void {
    const rest = this.#rest;
    this.#rest = undefined;
    super.finishSending();
    if (rest === undefined) {
      this.#options.client.awaitsReplies = false;
      this.#options.output.endReplies();
      return;
    }
    this.blocked = 'waiting';
    rest.continue();
  }
}

/** Commands that have begun to run. */
interface Ran {
  /** Offset behind the last one. */
  readonly end: number;
  /** How many have their replies already. */
  readonly replied: number;
}

/** Commands that wait for their replies. */
interface Running {
  readonly count: number;
  /** The client has turned replies off. */
  readonly silent: boolean;
  /** `run` is on the stack, and continues by itself. */
  isHere: boolean;
}
