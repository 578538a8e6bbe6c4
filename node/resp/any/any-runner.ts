/**
 * Executes the commands of a connection to the port `any`. Commands with keys run at the leaders of
 * their shards. All others run here, as on the port `direct`.
 *
 * The commands of a chunk run at the same time at all leaders. The next chunk waits until they have
 * their replies. So a client never overtakes itself, also if a command is repeated.
 */

import { errorCodeIndex } from '../../runtime/error-codes.ts';
import { serverLimits } from '../../runtime/limits.ts';
import { CommandRunner, type RunnerOptions } from '../command-runner.ts';
import { fits, word } from '../commands/command.ts';
import { lastCommand } from '../dispatch.ts';
import { frameEnd } from '../frame.ts';
import { noRoomForInput } from '../input-allowance.ts';
import { noRoomForArguments, reserveSearchArguments, watchSearch } from '../long-searches.ts';
import { BlockingRequest, queueOf, waitingTimeMs } from './blocking-request.ts';
import { ClientChunk, type Delivery } from './client-chunk.ts';
import type { ClusterCommand } from './cluster-call.ts';
import { findClusterCommand } from './cluster-commands.ts';
import {
  estimateClusterCommand,
  estimateSearch,
  estimateStep,
  findRoomNeed,
} from './command-memory.ts';
import { type CommandPart, CommandReader } from './command-reader.ts';
import { HeldReply } from './held-reply.ts';
import { readInline } from './inline-command.ts';
import { forwardingLimits } from './limits.ts';
import { runInSteps } from './many-keys.ts';
import { PublishChunk, publishes } from './publish-chunk.ts';
import { readChunk } from './read-chunk.ts';
import type { RequestRouter } from './request-router.ts';
import { RoomClaim } from './room-claim.ts';
import { explainSeveralSlots } from './several-slots.ts';
import { type Replier, type ReplyListener, TransactionCommands } from './transaction-commands.ts';
import { WaitingMemory } from './waiting-memory.ts';

const reader = new CommandReader();
const clientHasLeft =
  '-ERR the client has closed its connection, so the command takes no element\r\n';

export class AnyRunner extends CommandRunner implements Replier {
  readonly #options: RunnerOptions;
  readonly #router: RequestRouter;
  /** Commands whose replies come after the long reply that is being sent. */
  #rest: ClientChunk | undefined;
  readonly #transactions: TransactionCommands;
  readonly #claim: RoomClaim;
  /** The engine has seen the beginning of an incomplete command. */
  #engineHasPart = false;

  constructor(options: RunnerOptions, router: RequestRouter) {
    super(options);
    this.#options = options;
    this.#router = router;
    this.#transactions = new TransactionCommands(options, router, this);
    this.#claim = new RoomClaim(this, options);
  }

  override get waitsForRoom(): boolean {
    return this.#options.context.forwardingRoom.isWaiter(this.#claim);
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
          if (ran.isRefused) this.hideCommand(base + at);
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
          inline && reader.read(inline, 0, inline.length) && this.#runFrame(inline, 0, atOnce);
        if (length >= 0) limit = length;
        if (ran) {
          if (ran.isRefused) this.hideCommand(base + at);
          if (ran.end > 0) at = limit;
          commands += ran.replied;
          continue;
        }
      }
      // Scripts without keys run here, and can publish.
      context.pubsub.remote.beginCounting();
      commands += super.run(base + at, limit - at, nowMs, monotonicMs, atOnce);
      context.pubsub.remote.endCounting();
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
    const row = this.#transactions.findRow(reader);
    if (row !== undefined) {
      this.#forgetPart();
      this.#transactions.run(row, reader, bytes.subarray(start, end));
      return { end, replied: this.blocked === undefined ? 1 : 0 };
    }
    if (this.#claim.chooseMainRoom()) return this.#beginCommands(bytes, start, atOnce);
    const { client, context } = this.#options;
    const need = findRoomNeed(reader, {
      database: client.database,
      inputBytes: bytes.length - start,
    });
    if (need === 'none' || (need === 'short' && context.forwardingRoom.admitsShortCommands)) {
      return this.#beginCommands(bytes.subarray(0, end), start, atOnce);
    }
    if (this.#claim.chooseReserve(reader, this.#router)) {
      return this.#beginCommands(bytes, start, atOnce);
    }
    if (this.#claim.awaitRoom(atOnce)) return { end: start, replied: 0 };
    context.statistics.add('overloads', 1);
    this.replyNow(`-${noRoomForInput}\r\n`);
    return { end, replied: 1, isRefused: true };
  }

  /** As `#runFrame`, for a command outside of a transaction that doesn't have to wait for room. */
  #beginCommands(bytes: Uint8Array, start: number, atOnce: boolean): Ran | undefined {
    const { end } = reader;
    if (reader.hasTooManyArguments) {
      return this.#beginSteps(bytes.subarray(start, end)) ? { end, replied: 0 } : undefined;
    }
    const chunk = ClientChunk.take();
    const chunkEnd = readChunk(
      this.#options,
      this.#router,
      chunk,
      bytes,
      start,
      this.#claim.outage,
    );
    if (chunk.count > 0) return { end: chunkEnd, replied: this.#runChunk(chunk) };
    chunk.release();
    if (publishes(reader)) return this.#publish(bytes, start, atOnce);
    const replied = this.#runBlocking(bytes.subarray(start, end));
    if (replied !== undefined) return { end, replied };
    const command = this.#clusterCommand();
    if (command === undefined) return undefined;
    const { allowance, engine } = this.#options.context;
    const searchBytes = estimateSearch(reader, end - start);
    const release = reserveSearchArguments(allowance, reader.row()?.name ?? '', searchBytes);
    if (release === undefined) {
      this.replyNow(`-${noRoomForArguments}\r\n`);
      return { end, replied: 1 };
    }
    this.#claim.takeRoom(estimateClusterCommand(reader, engine, end - start));
    this.#runClusterCommand(command, release);
    return { end, replied: 0 };
  }

  override failTransaction(): void {
    this.#transactions.abort();
    super.failTransaction();
  }

  override endTransaction(): void {
    this.#transactions.end();
    super.endTransaction();
  }

  replyNow(reply: string): void {
    const { client, context, output } = this.#options;
    const { silent } = this.#beginWaiting(1);
    this.blocked = undefined;
    client.awaitsReplies = false;
    if (reply.startsWith('-')) context.statistics.countError(errorCodeIndex(reply.slice(1)));
    if (!silent) output.emit(Buffer.from(reply), reply.length);
  }

  replyLater(begin: (onReply: ReplyListener) => void): void {
    const running = this.#beginWaiting(1);
    begin((replies, heldBytes) => {
      this.#deliver({ replies, length: replies.length, heldBytes, rest: undefined }, running);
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
      this.replyNow(clientHasLeft);
      return 1;
    }
    client.lastCommand = row.name.toLowerCase();
    const slot = reader.routingSlot(row, client.database) ?? 0;
    const queue = queueOf(row, reader, client.database);
    const memory = new WaitingMemory(context.allowance);
    const refusal = memory.storeCommand(command);
    if (refusal !== undefined) {
      this.replyNow(refusal);
      return 1;
    }
    client.recordWrite(context.engine.shardOfSlot(slot));
    const running = this.#beginWaiting(1);
    const request = new BlockingRequest({
      ...{ runner: this.#options, router: this.#router, slot, memory, queue, timeoutMs },
      onReplies: (all) => {
        const replies = explainSeveralSlots(all, 0) ?? all;
        const { length } = replies;
        this.#deliver({ replies, length, heldBytes: all.length, rest: undefined }, running);
      },
    });
    request.begin();
    // Messages must not wait for it. The request repeats those about its own keys.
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
    this.#claim.takeRoom(chunk.memoryBytes);
    chunk.countReceivers(this.#router, (replies) => this.#deliverOwn(replies, running));
    running.isHere = false;
    return { end, replied: this.blocked === undefined ? count : 0 };
  }

  #runClusterCommand(command: ClusterCommand, releaseArguments: () => void): void {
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
    void done.then((replies) => {
      releaseArguments();
      this.#deliverOwn(replies, running);
    });
  }

  /** For a command in the reader with more keys than the engine accepts. Returns false unless it can run in steps. */
  #beginSteps(command: Uint8Array): boolean {
    const row = reader.manyKeysRow();
    if (this.#transactions.isOpen || row === undefined) return false;
    const running = this.#beginWaiting(1);
    running.isHere = false;
    const stepBytes = estimateStep(reader, command.length);
    void runInSteps({ runner: this.#options, router: this.#router, row }, command).then((reply) =>
      this.#deliverOwn(reply, running),
    );
    this.#claim.takeRoom(stepBytes);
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
      keys: client.user.limitedKeys,
      onReplies: (delivery) => this.#deliver(delivery, running),
    });
    running.isHere = false;
    if (!running.isDone) this.#claim.takeRoom(chunk.memoryBytes, chunk);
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
    return { count, silent, isHere: true, isDone: false };
  }

  #deliver({ replies, length, heldBytes, rest }: Delivery, running: Running): void {
    const { output, owner } = this.#options;
    const { silent, isHere, count } = running;
    const router = this.#router;
    running.isDone = rest === undefined || owner.isClosed;
    if (running.isDone) this.#claim.releaseRoom();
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
      const onSent = router.beginSending({ bytes: heldBytes, restBytes: rest?.heldBytes ?? 0 });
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
    const { waiting } = this.#options.client;
    if (waiting instanceof BlockingRequest) waiting.free();
    this.#transactions.end();
    if (this.#rest !== undefined) this.#claim.releaseRoom();
    this.#claim.markClosed();
    this.#rest?.abandon();
    this.#rest = undefined;
  }

  /** A client that doesn't read decides how long its commands wait. So they must not keep the room of others. */
  override countRest(isChoked: boolean): void {
    if (this.#rest === undefined) return;
    const { memoryBytes } = this.#rest;
    if (isChoked) {
      this.#claim.releaseRoom();
      this.#options.output.countStalledCommands(memoryBytes);
    } else this.#claim.takeRoom(memoryBytes);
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
    this.#claim.takeRoom(rest.memoryBytes, rest);
    rest.continue();
  }
}

/** Commands that have begun to run. */
interface Ran {
  /** Offset behind the last one. */
  readonly end: number;
  /** How many have their replies already. */
  readonly replied: number;
  /** The only command has found no room, and has not run. */
  readonly isRefused?: boolean;
}

/** Commands that wait for their replies. */
interface Running {
  readonly count: number;
  /** The client has turned replies off. */
  readonly silent: boolean;
  /** `run` is on the stack, and continues by itself. */
  isHere: boolean;
  /** No more replies follow. */
  isDone: boolean;
}
