/**
 * Executes the commands of one RESP connection. The engine executes nearly all of them, a whole
 * chunk in one call; JavaScript executes the rare ones. The runner knows why the next command can't
 * run yet. The connection decides what happens to the rest of the chunk.
 */

import { unreachable } from '@r-db/proto/unreachable.ts';
import type { CommandRow } from '../engine/command-table/command-row.ts';
import { commandNumber } from '../engine/redis-commands.ts';
import { messages } from '../engine/reply-texts.ts';
import { type ExecuteResult, ParkReason, Stop } from '../engine/types.ts';
import type { Holder } from '../replication/batches.ts';
import { type CommandPart, CommandReader } from './any/command-reader.ts';
import { BlockedCommand } from './blocked-command.ts';
import { costOfCall } from './call-cost.ts';
import type { Client } from './client-state.ts';
import { word } from './commands/command.ts';
import type { ConnectionOutput } from './connection-output.ts';
import type { CalledCommand } from './dispatch.ts';
import { frameEnd, startOfLastFrame } from './frame.ts';
import { watchSearch } from './long-searches.ts';
import { LongValue } from './long-value.ts';
import type { ShownCommands } from './monitor/shown-commands.ts';
import { ParkedCommand, type ParkedOwner } from './parked-command.ts';
import type { RespConnection } from './resp-connection.ts';
import type { ConnectionContext } from './resp-context.ts';
import { Reply } from './resp-reply.ts';
import { rowOfCommand } from './row-of-command.ts';

const reader = new CommandReader();

type Blocked =
  /** The next command waits for its shard. */
  | 'parked'
  /** The connection has ended while a command was parked. */
  | 'cancelled'
  /** A command in JavaScript is not done yet. */
  | 'waiting'
  /** A long value is being sent. */
  | 'sending'
  /** The time for clients in this event-loop turn is used up. */
  | 'later';

/** The part of a connection that its runner uses. */
export interface RunnerOwner extends ParkedOwner, Holder {
  /** False: no command may run now. */
  readonly runs: boolean;
  /** Runs the commands that are held, as far as possible. */
  advance(): void;
  /** Sends the long reply that the output has begun. */
  sendLongValue(): void;
  /** Closes the connection after the last reply. */
  finish(): void;
}

export interface RunnerOptions {
  readonly context: ConnectionContext;
  /** The engine's state of the connection. */
  readonly handle: number;
  readonly client: Client;
  readonly output: ConnectionOutput;
  readonly owner: RunnerOwner & RespConnection;
}

export class CommandRunner {
  blocked: Blocked | undefined;
  /** When the oldest command without a reply arrived, monotonic milliseconds; 0: there is none. */
  arrivedMs = 0;
  /** Number of bytes of the last chunk that were executed. */
  consumed = 0;
  /** Total length of the incomplete command, in bytes; 0: unknown. */
  needed = 0;
  /** How much of the incomplete command the guard has read. Each command that runs or is refused resets this. */
  part: CommandPart | undefined;
  /** The guard sets this when somebody uses MONITOR. */
  shown: ShownCommands | undefined;
  /** The last engine call was a slice of a long command. */
  #isHolding = false;
  /** The commands run now because their turn has come. */
  #hasWaited = false;
  readonly #context: ConnectionContext;
  readonly #handle: number;
  readonly #client: Client;
  readonly #output: ConnectionOutput;
  readonly #owner: RunnerOwner & RespConnection;
  readonly #parked: ParkedCommand;
  readonly #waiting: BlockedCommand;

  constructor({ context, handle, client, output, owner }: RunnerOptions) {
    this.#context = context;
    this.#handle = handle;
    this.#client = client;
    this.#output = output;
    this.#owner = owner;
    this.#parked = new ParkedCommand(context, owner);
    this.#waiting = new BlockedCommand(context, client, owner);
  }

  /** Whether a command can have taken effect, and the runner has not passed on its whole reply. */
  get owesReply(): boolean {
    const { blocked } = this;
    return blocked === 'sending' || (blocked === 'waiting' && !this.isAsleep);
  }

  /** Whether the next command waits for elements or for the end of a pause, and has had no effect. */
  get isAsleep(): boolean {
    return this.#client.isDelayed || this.#context.waiting.isAsleep(this.#client.waiting);
  }

  /** Whether the next command waits for the forwarding room. That can take so long that its client gives up. */
  get waitsForRoom(): boolean {
    return false;
  }

  /** Whether too many messages wait for delivery, and the commands of this client can add more. */
  get #mustWaitForMessages(): boolean {
    const { notifications, pubsub } = this.#context;
    if (this.#client.publishes && pubsub.isFull) return true;
    return pubsub.pausesCommands || (notifications.isOn && pubsub.hasFullQueues);
  }

  /**
   * Executes the commands in bytes [0, end) at arena address `base`. Stops when all are done, when
   * one must wait, or when the time for clients is used up. Returns the number of executed
   * commands. `consumed` and `needed` describe the rest. `atOnce` ignores the time limit.
   */
  run(base: number, end: number, nowMs: number, monotonicMs: number, atOnce: boolean): number {
    const { batches, engine, pubsub, time } = this.#context;
    const client = this.#client;
    this.part = undefined;
    if (atOnce) {
      this.blocked = undefined;
    } else if (this.mustWaitForTurn()) {
      this.waitForTurn();
      this.consumed = 0;
      this.needed = 0;
      return 0;
    }
    const { result } = engine;
    const output = this.#output;
    const owner = this.#owner;
    let at = 0;
    let commands = 0;
    let stop: Stop;
    do {
      const silent = client.replies !== 'on';
      const skipping = client.replies === 'skip';
      const changes = client.replyChanges;
      const limit = skipping ? this.#oneCommand(base, at, end) : end;
      stop = engine.execute(this.#handle, base, at, limit, 0, nowMs, monotonicMs);
      const { outputEnd } = result;
      let { consumed, commands: executed } = result;
      if (stop === Stop.Call && engine.gathered.count > 0) {
        // A command in JavaScript sees only committed writes, and no rollback undoes it. So it waits for the commit.
        consumed = startOfLastFrame(engine.view(base, consumed), at);
        executed--;
        stop = Stop.OutputFull;
      }
      const advanced = consumed !== at;
      const isSlice = stop === Stop.OutputFull && !advanced && outputEnd === 0;
      if (this.#isHolding && !isSlice) engine.undoSlices(this.#handle);
      this.#isHolding = isSlice;
      const bytes = costOfCall(stop, result, consumed - at);
      at = consumed;
      commands += executed;
      if (advanced) {
        this.#parked.reset();
        this.#waiting.reset();
      }
      // As in Redis, a client that publishes to itself gets the message before the reply.
      if (result.publications > 0) pubsub.publishKept(client);
      if (engine.gathered.count > 0) {
        const held = batches.hold(owner);
        client.recordWrites(engine.gathered);
        output.holdReplies(held, this.arrivedMs);
      }
      if (outputEnd > 0 && !silent) {
        output.emit(engine.output, outputEnd);
      }
      output.uncommitted?.endCall(silent ? 0 : executed, engine.gathered);
      // The head of the value is already in the output, so no message must follow it.
      if (stop === Stop.LongValue) this.#beginLongValue(silent);
      if (stop === Stop.OutputFull || stop === Stop.LongValue || output.isInReply) {
        output.endPart(engine.isInReply(this.#handle));
      }
      const goesOn = stop === Stop.Done || this.#continue(stop, silent);
      if (stop === Stop.Park && client.waiting !== undefined) {
        this.#nameWaitingCommand(base, at, end);
      }
      if (skipping && advanced && client.replyChanges === changes) {
        client.replies = 'on';
      }
      const isOver = time.isOverAfter(bytes) || this.#mustWaitForMessages;
      if (!goesOn) {
        break;
      }
      if (isOver && at < end && owner.runs && !atOnce) {
        this.waitForTurn();
      }
    } while (at < end && owner.runs);
    this.#endHold();
    this.consumed = at;
    // Always more than the bytes at hand. Otherwise the same bytes would be tried again forever.
    this.needed = stop === Stop.Incomplete ? Math.max(result.needed, end - at + 1) : 0;
    // A command that still runs in JavaScript is counted when it is done.
    return this.blocked === 'waiting' ? commands - 1 : commands;
  }

  /** Whether the time for clients is used up, or too many messages or replies are on their way. */
  mustWaitForTurn(): boolean {
    if (this.#context.time.isOverAfter(0) || this.#mustWaitForMessages) return true;
    if (this.#isHolding || !this.#output.isCrowded(this.#hasWaited)) return false;
    // Under steady writes, the shard is only free at a commit. A later turn finds the next batch in flight.
    return !this.#parked.isOverdueForBatch;
  }

  /**
   * Continues in a later event-loop turn. The connection keeps the rest of the chunk until then.
   */
  waitForTurn(): void {
    this.blocked = 'later';
    this.#context.time.runLater(this.#goOn);
  }

  readonly #goOn = (): void => {
    if (this.blocked === 'later') {
      this.blocked = undefined;
      this.#hasWaited = true;
      this.#owner.advance();
      this.#hasWaited = false;
      this.#endHold();
    }
  };

  /**
   * Between two slices of a long command, the connection holds the shard, so it must continue in the next turn. If it can't,
   * for example because its client reads no replies, the command begins again later.
   */
  #endHold(): void {
    if (!this.#isHolding || this.blocked === 'later') return;
    this.#isHolding = false;
    this.#context.engine.undoSlices(this.#handle);
  }

  /** For CLIENT LIST. The engine doesn't record the names of commands, because that would slow down each of them. */
  #nameWaitingCommand(base: number, at: number, end: number): void {
    const row = reader.read(this.#context.engine.view(base, end), at, end)
      ? reader.row()
      : undefined;
    if (row !== undefined) this.#client.lastCommand = row.name.toLowerCase();
  }

  #oneCommand(base: number, at: number, end: number): number {
    const length = frameEnd(this.#context.engine.view(base + at, end - at), 0, end - at);
    return length < 0 ? end : at + length;
  }

  /** Handles the reason why the engine stopped. Returns false if the next command can't run now. */
  #continue(stop: Stop, silent: boolean): boolean {
    const { engine, statistics } = this.#context;
    const { result } = engine;
    switch (stop) {
      case Stop.OutputFull:
        return true;
      case Stop.Call:
        return this.#call(result, silent);
      case Stop.Park:
        this.blocked = 'parked';
        this.#park(result);
        return false;
      case Stop.LongValue:
        return false;
      case Stop.ProtocolError:
        statistics.add('protocolErrors', 1);
        this.#owner.finish();
        return false;
      case Stop.Done:
      case Stop.Incomplete:
        return this.#checkLength(result.needed);
      default:
        return unreachable(stop);
    }
  }

  #beginLongValue(silent: boolean): void {
    const { engine } = this.#context;
    const { address, offset, length } = engine.result;
    this.blocked = 'sending';
    this.#output.beginLongValue(new LongValue({ engine, address, offset, length, silent }));
  }

  #park(result: ExecuteResult): void {
    const { reason, shard } = result;
    if (reason === ParkReason.Empty) {
      this.#parked.reset();
      this.#waiting.wait(result);
    } else {
      this.#parked.park(shard, reason);
    }
  }

  #checkLength(needed: number): false {
    const bytesMax = this.#context.commandBytesMax;
    if (needed > bytesMax) {
      this.#context.statistics.add('protocolErrors', 1);
      this.#owner.fail(`ERR Protocol error: a command may have at most ${bytesMax} bytes`);
    }
    return false;
  }

  /** Runs a command in JavaScript. Returns false if it is not done yet. */
  #call(called: CalledCommand, silent: boolean): boolean {
    const { user, isListening } = this.#client;
    const reply = new Reply(this.#client.protocol);
    const name = word(called.arguments[0]);
    const done = this.#context.dispatch(this.#owner, called, reply);
    if (done === undefined) {
      this.#answer(reply, silent);
      // Another user can have other rights, so the connection checks the next command again.
      return this.#client.user === user && this.#client.isListening === isListening;
    }
    this.blocked = 'waiting';
    watchSearch(this.#owner, name, done);
    void done.then(() => {
      this.blocked = undefined;
      if (!this.#owner.isClosed) {
        this.observe(this.arrivedMs, 1);
        this.#answer(reply, silent);
        this.#owner.advance();
      }
    });
    return false;
  }

  /** Sends the reply of a command. `silent`: replies were off when the command began. */
  #answer(reply: Reply, silent: boolean): void {
    const client = this.#client;
    this.#context.statistics.countError(reply.errorCode);
    const bytes = reply.bytes();
    // CLIENT REPLY ON and RESET get a reply although replies were off before them.
    if (client.replies === 'on' && (!silent || client.turnsRepliesOn) && bytes.length > 0) {
      this.#output.emit(bytes, bytes.length);
    }
    client.turnsRepliesOn = false;
    if (client.quits) {
      this.#owner.finish();
    }
  }

  /** The commands of the last engine call get errors, because their writes were rolled back. */
  abandonLastCall(): void {
    this.failTransaction();
    if (this.blocked !== 'sending') return;
    this.#output.dropLongValue();
    this.blocked = undefined;
  }

  /** Counts the commands that have begun behind the long reply. Only the port `any` has them. */
  countRest(_isChoked: boolean): void {}

  /** The client has taken the long reply. */
  finishSending(): void {
    this.blocked = undefined;
  }

  /**
   * Replies to the next command with an error, or with the null of a time-out, and does not run it. The
   * caller drops its bytes.
   */
  refuse(error: string | undefined): void {
    this.#parked.reset();
    this.#waiting.reset();
    this.blocked = undefined;
    this.needed = 0;
    this.part = undefined;
    this.#client.isNextShown = false;
    this.observe(this.arrivedMs, 1);
    this.replyWith((reply) => (error === undefined ? reply.nullArray() : reply.error(error)));
  }

  /**
   * Replies to a command that the client may not run. A transaction that contains it fails. As in Redis, EXEC still
   * ends its transaction. The caller counts the command.
   */
  deny(error: string, row: CommandRow | undefined): void {
    const isExec = row?.name === 'EXEC';
    this.#client.tracking?.skipCommand(row);
    if (isExec) this.endTransaction();
    else this.failTransaction();
    this.replyWith((reply) => reply.error(isExec ? messages.EXEC_BECAUSE.slice(1) + error : error));
  }

  /** Hides the refused command at this address of the arena from MONITOR. */
  hideCommand(address: number): void {
    if (this.#client.isMonitored) this.shown?.hide(address);
  }

  /** Replies to a command that was skipped while it arrived. A transaction that contains it fails. */
  refuseSkipped(error: string): void {
    this.#client.tracking?.skipCommand();
    this.failTransaction();
    this.refuse(error);
  }

  /**
   * Called for a parked command that will never run. Its transaction must not run without it. If it is EXEC, the
   * transaction ends, because the client can send all commands again.
   */
  abandonCommand(command: Uint8Array): void {
    const row = rowOfCommand(command);
    this.#context.engine.refuseCommand(this.#handle, commandNumber(row?.name ?? ''));
    this.#client.tracking?.skipCommand(row);
  }

  /** Called for each command that is refused before it runs. */
  failTransaction(): void {
    this.#context.engine.refuseCommand(this.#handle);
  }

  /** Drops the queued commands and the watched keys. */
  endTransaction(): void {
    this.#context.engine.refuseCommand(this.#handle, commandNumber('EXEC'));
  }

  /** Replies to a command that the runner doesn't get. The caller counts the command. */
  replyWith(write: (reply: Reply) => void): void {
    const client = this.#client;
    const reply = new Reply(client.protocol);
    write(reply);
    this.#answer(reply, client.replies !== 'on');
    if (client.replies === 'skip') {
      client.replies = 'on';
    }
  }

  /**
   * Records the duration of `commands` commands that arrived at `arrivedMs` and now have their
   * replies.
   */
  observe(arrivedMs: number, commands: number): void {
    const { clock, statistics } = this.#context;
    if (commands > 0) {
      const nowMs = clock.monotonicMs();
      // The replies are later than the commands, so they are the last activity.
      this.#client.activeMs = nowMs;
      // `arrivedMs` is 0 if the arrival is no longer known, as for the rest of a divided chunk.
      statistics.observeCommands(arrivedMs === 0 ? 0 : (nowMs - arrivedMs) / 1000, commands);
    }
  }

  /** The connection ends, and perhaps has not stored its parked command. So nothing must repeat or refuse that command. */
  cancelParked(): void {
    if (this.blocked !== 'parked') return;
    this.blocked = 'cancelled';
    this.#context.parking.remove(this.#parked);
    this.#waiting.reset();
  }

  /** Stops waiting. Called once, when the connection is closed. */
  free(): void {
    // The engine undoes the slices when it closes the connection. Its handle isn't valid after that.
    this.#isHolding = false;
    this.cancelParked();
    const { waiting } = this.#client;
    if (waiting !== undefined) this.#context.waiting.remove(waiting);
  }
}
