/**
 * One attempt to execute a request (request-executor.ts).
 *
 * A request with writes has an ID, and is executed once, however often it is sent
 * (rule: retry-executed-again). Each engine call is a part of the request, with its own number. The
 * leader records the replies of a part in the same log entry as its writes. The first writing part
 * also contains the replies to the reads before it, so a repeated request reads nothing newer.
 */

import { unreachable } from '@r-db/proto/unreachable.ts';
import { ParkReason, Stop } from '../../engine/types.ts';
import type { Holder, Outcome } from '../../replication/batches.ts';
import type { RequestId } from '../../replication/core/session-table.ts';
import type {
  ForwardedOutcome,
  ForwardedRequest,
} from '../../replication/peers/forwarded-messages.ts';
import { serverLimits } from '../../runtime/limits.ts';
import { costOfCall } from '../call-cost.ts';
import { frameEnd } from '../frame.ts';
import { type Parked, patiencePromises } from '../parking.ts';
import { Reply } from '../resp-reply.ts';
import { scriptPermission } from '../script-permission.ts';
import type { ArrivalWatches } from './arrival-watches.ts';
import type { EngineHandles } from './engine-handles.ts';
import { forwardingLimits } from './limits.ts';
import { repliesLost } from './request-errors.ts';
import type { ExecutorContext, Requester } from './request-executor.ts';
import { RequestReplies } from './request-replies.ts';
import { callOnShard, locateShard } from './request-shard.ts';
import { execBytes, isTransaction } from './request-transaction.ts';
import { repliesTooLong } from './too-long-replies.ts';
import type { UnfinishedReplies } from './unfinished-replies.ts';

const nothing = Buffer.alloc(0);

interface ExecutionOptions {
  readonly context: ExecutorContext;
  readonly handles: EngineHandles;
  readonly unfinished: UnfinishedReplies;
  readonly watches: ArrivalWatches;
  readonly handle: number;
  readonly request: ForwardedRequest;
  readonly requester: Requester;
}

export class RequestExecution implements Parked, Holder {
  parkedUntilMs = 0;
  #parkedSinceMs = 0;
  readonly #options: ExecutionOptions;
  /** Length of the commands that were executed. */
  #at = 0;
  readonly #replies = new RequestReplies();
  /** Number of parts with a record. */
  #recorded = 0;
  /** A script or a transaction has published since the last record. */
  #hasUnrecordedMessages = false;
  /** This attempt has executed a part. */
  #hasExecuted = false;
  /** A part is committed, so a refused batch can't undo the whole request. */
  #hasFinalPart = false;
  /** Batches in flight that the replies depend on. */
  #batches = 0;
  #failure: ForwardedOutcome | undefined;
  #replyBytes = 0;
  /**
   * The answer contains only the first replies, because they are long or slow, memory is scarce, or the shard has split.
   * The client's node requests the others later.
   */
  #isPartial = false;
  /** The engine may not have finished the last command or reply. */
  #isCutOff = false;
  /** All executed writes have their records, and the last reply is complete. */
  #canStop = true;
  /** The shard of the request when its last part began. */
  #shard = 0;
  /** When the request stops waiting for eviction, monotonic milliseconds; 0: it has not waited. */
  #roomUntilMs = 0;
  /** Waits for the shard, or for the next event-loop turn. */
  #waits = false;
  /** It has waited while the shard did not serve, here or at the node of its client. */
  #hasAwaitedLeader: boolean;
  /** The last wait was for memory. */
  #waitsForMemory = false;
  /** The next command waits for a commit, and this attempt has written before it. */
  #waitsBehindOwnWrite = false;
  /** `Engine.arrivals` of the slot when a command found no elements. */
  #seenArrivals: number | undefined;

  constructor(options: ExecutionOptions) {
    this.#options = options;
    this.#hasAwaitedLeader = options.request.hasWaited === true;
  }

  run(): void {
    try {
      this.#runParts();
    } catch (fault) {
      this.#options.unfinished.endPause(this);
      this.#options.requester.onFault?.();
      throw fault;
    }
  }

  #runParts(): void {
    const { context, request, requester, unfinished } = this.#options;
    const { length } = request.commands;
    while (this.#at < length && this.#failure === undefined && !this.#isPartial) {
      const isOutdated = this.#hasAwaitedLeader && this.#canStop && requester.isOutdated;
      if (requester.isGone || isOutdated) this.#failure = 'not-executed';
      else if (this.#mustYield(length - this.#at)) {
        this.#waits = true;
        unfinished.markPaused(this, this.#replyBytes);
        context.time.runLater(this.#resume);
        return;
      } else if (!this.#runPart()) {
        unfinished.endPause(this);
        return;
      }
    }
    unfinished.endPause(this);
    this.#finishIfCommitted();
  }

  #mustYield(restBytes: number): boolean {
    const { context, unfinished } = this.#options;
    if (context.time.isOverAfter(restBytes) || context.pubsub.pausesCommands) return true;
    return unfinished.mustYield(this);
  }

  readonly #resume = (): void => {
    this.#waits = false;
    this.run();
  };

  wake(): void {
    this.#options.context.time.runWoken(this.#parkedSinceMs, this.#resume);
  }

  giveUp(): void {
    this.#waits = false;
    // A slow commit must not hide the replies of the commands in it.
    if (this.#waitsBehindOwnWrite) this.#stopEarly();
    else this.#failure ??= this.#waitsForMemory ? 'no-memory' : 'not-executed';
    this.#finishIfCommitted();
  }

  /** Runs one engine call, or repeats its recorded answer. Returns false if it must wait. */
  #runPart(): boolean {
    const { context, request } = this.#options;
    const { id } = request;
    this.#waitsBehindOwnWrite = false;
    // Reads can be for several shards. The engine redirects those that this node doesn't lead.
    if (id === undefined) return this.#execute(undefined);
    const { shard, isDivided } = locateShard(context.engine, request);
    this.#shard = shard;
    const serving = context.engine.serving(shard);
    if (serving.role === 'elsewhere') {
      this.#failure = 'not-executed';
      return true;
    }
    const part = { ...id, number: id.number + this.#recorded };
    const sessions = context.sessions(shard);
    const found = sessions?.beginRequest(part, context.clock.nowMs()) ?? { kind: 'new' };
    switch (found.kind) {
      case 'new':
        if (!isDivided) return this.#execute(part);
        // Both shards inherited the answers, so nobody has executed these commands.
        this.#abandon(part);
        this.#isPartial = true;
        return true;
      case 'pending':
        return this.#park(shard, ParkReason.Frozen);
      case 'ended':
        this.#failure = 'session-ended';
        return true;
      case 'answered':
        // After a failover, fewer replicas may hold the write than an acknowledged write needs.
        if (serving.role === 'leader' && serving.writable) this.#repeat(found.result);
        else this.#failure = 'unknown';
        return true;
      default:
        return unreachable(found);
    }
  }

  /** Uses the recorded answer of an earlier attempt. */
  #repeat(result: Uint8Array): void {
    if (this.#replies.hasUnrecorded) {
      // Another attempt has overtaken this one, whose connection can be inside of a transaction or a long reply.
      this.#failure = 'unknown';
      return;
    }
    this.#at = this.#replies.addRecord(result);
    this.#hasFinalPart = true;
    this.#markRecorded();
  }

  #execute(id: RequestId | undefined): boolean {
    const { context, handles, handle, request, requester, unfinished } = this.#options;
    if (this.#canStop && (requester.hasBacklog?.() || (id !== undefined && unfinished.isFull))) {
      this.#abandon(id);
      return this.#stopEarly();
    }
    const { engine, batches, clock, scripts } = context;
    const { permission } = scripts;
    scripts.permission = scriptPermission(request.keys);
    context.pubsub.remote.beginCounting();
    const stop = handles.execute(handle, this.#commandsToRun(), this.#at, clock);
    context.pubsub.remote.endCounting();
    scripts.permission = permission;
    if (stop === undefined) {
      this.#abandon(id);
      if (engine.parkForEviction(this.#shard)) return this.#park(this.#shard, ParkReason.Memory);
      this.#failure = 'no-memory';
      return true;
    }
    const { consumed, commands, outputEnd, shard, reason } = engine.result;
    context.time.addWork(costOfCall(stop, engine.result, consumed));
    const start = this.#at;
    const end = start + consumed;
    // The reply of a command in JavaScript comes later, so the record ends before this command.
    this.#at = stop === Stop.Call ? this.#startOfLast(commands) : end;
    if (outputEnd > 0) this.#replies.add(Buffer.from(engine.output.subarray(0, outputEnd)));
    this.#countReplies(outputEnd);
    const continues = engine.isInReply(handle);
    const valueBytes = stop === Stop.LongValue ? engine.result.length : 0;
    const error = this.#checkGrowth(valueBytes, continues);
    if (stop === Stop.LongValue) this.#takeLongValue({ fits: error === undefined });
    if (context.pubsub.publishKept()) this.#hasUnrecordedMessages = true;
    const held = batches.hold(this);
    this.#batches += held;
    if (error !== undefined) {
      if (continues) this.#at = frameEnd(request.commands, end, request.commands.length);
      this.#cutOffReply(error);
      this.#record(id, held > 0);
      return true;
    }
    // The last reply can be the beginning of a long one, which the next engine calls continue.
    const isWhole = consumed > 0 && !continues && !this.#isInTransaction;
    // A transaction that could stop after each call might never finish.
    const isBeforeExec = consumed > 0 && end === request.commands.length - execBytes;
    this.#canStop = isWhole || (!continues && (stop === Stop.Park || isBeforeExec));
    this.#isPartial = isWhole && this.#isAnswerDue;
    if (this.#at > start && isWhole) this.#record(id, held > 0);
    else this.#abandon(id);
    this.#at = end;
    if (this.#isPartial) {
      // The next command must neither wait nor run, because its failure would drop the replies.
      handles.freeCommands();
      return true;
    }
    switch (stop) {
      case Stop.Done:
      case Stop.OutputFull:
      case Stop.LongValue:
        return true;
      case Stop.Park:
        if (reason === ParkReason.Empty) return this.#replyEmpty();
        if (this.#keepsScarceMemory) return this.#stopEarly();
        this.#waitsBehindOwnWrite = reason === ParkReason.Frozen && this.#hasExecuted;
        if (this.#park(shard, reason)) return true;
        if (reason === ParkReason.Memory) context.parking.awaitRoom(this, shard);
        return false;
      case Stop.Call: {
        const isDone = this.#call();
        handles.freeCommands();
        return isDone;
      }
      case Stop.Incomplete:
      case Stop.ProtocolError:
        // A node forwards only whole commands.
        this.#failure = 'not-executed';
        return true;
      default:
        return unreachable(stop);
    }
  }

  /** A request that needs many commits must end before its patience does. Its rest gets new deadlines. */
  get #isAnswerDue(): boolean {
    if (this.#replyBytes >= forwardingLimits.requestReplyBytes) return true;
    const { clock, promiseMs } = this.#options.context;
    return this.parkedUntilMs !== 0 && clock.monotonicMs() - this.#parkedSinceMs >= promiseMs();
  }

  #countReplies(bytes: number): void {
    this.#replyBytes += bytes;
    this.#options.unfinished.bytes += bytes;
  }

  get #keepsScarceMemory(): boolean {
    const isLong = this.#replyBytes > forwardingLimits.shortReplyBytes;
    return isLong && this.#canStop && this.#options.unfinished.isCrowded;
  }

  /** The node of the client sends the remaining commands again. */
  #stopEarly(): true {
    if (this.#at === 0 || this.#isInTransaction) this.#failure = 'not-executed';
    else this.#isPartial = this.#isCutOff = true;
    return true;
  }

  /** If the replies are long already, the engine only finishes the current one. Then they can be sent. */
  #commandsToRun(): Uint8Array {
    const { commands } = this.#options.request;
    if (this.#at > 0 && this.#isInTransaction) {
      // EXEC gets its own call, because the memory for its reply can have become scarce since MULTI.
      return this.#at < commands.length - execBytes ? commands.subarray(0, -execBytes) : commands;
    }
    if (this.#replyBytes < forwardingLimits.requestReplyBytes) return commands;
    return commands.subarray(0, frameEnd(commands, this.#at, commands.length));
  }

  /** The command that ends at `#at` gets an error, and is the last one of this answer. */
  #cutOffReply(error: Buffer): void {
    const { commands, id } = this.#options.request;
    // Reads lose nothing if they run again later.
    if (id === undefined && error === repliesLost) this.#failure = 'no-room';
    else this.#replies.refuseLast(commands, this.#at, error);
    this.#isPartial = true;
    this.#isCutOff = true;
  }

  /**
   * Whether EXEC has not run yet. A transaction has a single number, and nothing is written before EXEC. A record of its
   * first commands would use the number of the next request.
   */
  get #isInTransaction(): boolean {
    const { commands } = this.#options.request;
    return this.#at < commands.length && isTransaction(commands);
  }

  /**
   * The command would wait for elements. The node of the client repeats it (blocking-request.ts), or the command that follows
   * the null.
   */
  #replyEmpty(): true {
    const { context, request } = this.#options;
    const { engine } = context;
    const { outputEnd, needed, offset } = engine.result;
    const { commands, protocol } = request;
    this.#seenArrivals = offset;
    this.#at = frameEnd(commands, this.#at, commands.length);
    const reply = new Reply(protocol);
    reply.nullArray();
    this.#replies.add(reply.bytes());
    if (needed > 0) this.#replies.add(engine.output.slice(outputEnd, outputEnd + needed));
    return true;
  }

  /** Returns the start of the last of some commands that the engine has consumed. */
  #startOfLast(count: number): number {
    const { commands } = this.#options.request;
    let at = this.#at;
    for (let left = count - 1; left > 0; left--) at = frameEnd(commands, at, commands.length);
    return at;
  }

  /** Runs a command in JavaScript. Returns false if it must wait. */
  #call(): boolean {
    const { context, request } = this.#options;
    const { shard, isDivided } = locateShard(context.engine, request);
    this.#shard = shard;
    if (isDivided) {
      this.#isPartial = true;
      return true;
    }
    this.#waits = !callOnShard(this.#options, shard, (reply) => {
      if (reply === undefined) this.#failure = 'not-executed';
      else this.#replies.add(reply);
      if (this.#waits) this.#resume();
    });
    return !this.#waits;
  }

  /** Returns an error if the last reply can't get its long value, or can't continue. */
  #checkGrowth(valueBytes: number, continues: boolean): Buffer | undefined {
    if (valueBytes === 0 && !continues) return undefined;
    const { context, request, requester } = this.#options;
    const bytesMax = forwardingLimits.collectedReplyBytesMax;
    const bytes = this.#replyBytes + valueBytes;
    // A long value can be a whole reply, such as that of HMGET.
    const valueBytesMax = Math.max(bytesMax, context.engine.arena.options.valueBytesMax);
    const isRead = request.id === undefined;
    if (valueBytes > valueBytesMax || (continues && bytes > bytesMax)) {
      return isRead ? repliesTooLong.read : repliesTooLong.write;
    }
    if (valueBytes > 0 && requester.refusesReplies?.(bytes)) return repliesLost;
    const growth = { bytes, missingBytes: valueBytes, isRead };
    return context.spare.canGrow(growth) ? undefined : repliesLost;
  }

  #takeLongValue({ fits }: { readonly fits: boolean }): void {
    const { engine } = this.#options.context;
    const { address, offset, length } = engine.result;
    if (fits) this.#replies.addLongValue(engine.view(address + offset, length));
    engine.unpin(address);
    this.#countReplies(length);
  }

  /** Records the replies since the last record, if the engine call has written. */
  #record(id: RequestId | undefined, isUncommitted: boolean): void {
    if (id === undefined) return;
    const { context } = this.#options;
    const shard = this.#shard;
    const isAlone = !context.isReplicated(shard);
    if (!isUncommitted && !isAlone) {
      if (this.#hasUnrecordedMessages) this.#endAfterMessages(id);
      else this.#abandon(id);
      return;
    }
    const result = this.#replies.encodeRecord(this.#at);
    const sessions = context.sessions(shard);
    if (sessions?.recordAnswer(id, result) === false) this.#failure = 'unknown';
    // If a later part failed, for example in a hand-over, no leader could repeat these replies.
    if (sessions?.keepsAnswer(result) === false) this.#isPartial = true;
    if (isAlone) sessions?.commitAlone(context.clock.nowMs());
    this.#hasExecuted = true;
    this.#hasFinalPart ||= isAlone;
    this.#markRecorded();
  }

  /**
   * Keeps a repetition from publishing again. The leader can forget a record without writes, which would shift
   * the numbers of later parts. So no attempt continues behind it.
   */
  #endAfterMessages(id: RequestId): void {
    const { context, request } = this.#options;
    this.#isPartial ||= this.#at < request.commands.length;
    const result = this.#isPartial ? undefined : this.#replies.encodeRecord(this.#at);
    context.sessions(this.#shard)?.deferAnswer(id, result);
    this.#markRecorded();
  }

  #markRecorded(): void {
    this.#hasUnrecordedMessages = false;
    this.#recorded++;
    this.#replies.markRecorded(this.#at);
  }

  #abandon(id: RequestId | undefined): void {
    const { context } = this.#options;
    if (id !== undefined) context.sessions(this.#shard)?.abandonRequest(id);
  }

  #park(shard: number, reason: ParkReason): boolean {
    const { engine, clock, parking, promiseMs } = this.#options.context;
    if (this.parkedUntilMs === 0) {
      const promises = patiencePromises(engine.serving(shard));
      this.#parkedSinceMs = clock.monotonicMs();
      this.parkedUntilMs = this.#parkedSinceMs + promiseMs() * promises;
    }
    this.#hasAwaitedLeader ||= reason === ParkReason.NotServing;
    this.#waitsForMemory = reason === ParkReason.Memory;
    if (this.#waitsForMemory) {
      this.#roomUntilMs ||= clock.monotonicMs() + serverLimits.roomPatienceMs;
      this.parkedUntilMs = this.#roomUntilMs;
    }
    if (parking.park(this, shard, reason === ParkReason.Frozen)) {
      this.#waits = true;
      return false;
    }
    this.#failure = 'not-executed';
    return true;
  }

  resolved(outcome: Outcome): void {
    this.#batches--;
    this.#hasFinalPart ||= outcome === 'committed';
    if (outcome !== 'committed') {
      const isRefused = outcome === 'no-memory' && this.#recorded === 1 && !this.#hasFinalPart;
      if (isRefused) this.#recorded = 0;
      this.#failure ??= isRefused ? 'no-memory' : 'unknown';
    }
    if (!this.#waits) this.#finishIfCommitted();
  }

  #finishIfCommitted(): void {
    if (this.#batches > 0) return;
    const { context, handles, handle, requester, request, watches } = this.#options;
    if (this.#failure === undefined) context.spare.prepareCopy(this.#replyBytes);
    this.#countReplies(-this.#replyBytes);
    if (this.#failure !== undefined) {
      handles.drop(handle);
      // The first commands may be executed, though the last ones are not.
      const isPartlyExecuted =
        this.#failure === 'session-ended' ? this.#hasExecuted : this.#recorded > 0;
      requester.onAnswer(isPartlyExecuted ? 'unknown' : this.#failure, nothing);
    } else {
      if (this.#isCutOff) handles.drop(handle);
      else handles.release(handle, request.protocol);
      requester.onAnswer('executed', this.#replies.joinReplies());
      if (this.#seenArrivals === undefined || requester.onArrival === undefined) return;
      watches.watchKeys(request, this.#seenArrivals, requester.onArrival);
    }
  }
}
