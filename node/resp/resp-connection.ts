/**
 * One RESP connection. It reads bytes, passes them to the runner in chunks, stores the input that
 * can't run yet, and closes. While no command may run, it soon stops reading, so its memory is bounded.
 *
 * | part | file |
 * | --- | --- |
 * | executes commands, in the engine and in JavaScript | `command-runner.ts` |
 * | a command that waits for its shard | `parked-command.ts` |
 * | replies, slow readers, writes that wait for their commit | `connection-output.ts` |
 * | bytes of incomplete and waiting commands | `held-input.ts`, `deferred-input.ts`, `roomless-input.ts` |
 * | long pipelines | `read-ahead.ts`, `spooling-socket.ts` |
 * | clients that send a command too slowly | `slow-senders.ts` |
 */

import type { Socket } from 'node:net';
import type { Outcome } from '../replication/batches.ts';
import type { SocketListener } from '../sockets/byte-socket.ts';
import { openSocket } from '../sockets/open-socket.ts';
import { type ProbedHandle, probeForBreak } from '../sockets/private-handle.ts';
import { AnyRunner } from './any/any-runner.ts';
import type { RequestRouter } from './any/request-router.ts';
import type { Client } from './client-state.ts';
import { CommandGuard } from './command-guard.ts';
import { CommandRunner, type RunnerOwner } from './command-runner.ts';
import { ConnectionOutput } from './connection-output.ts';
import { ConnectionSettings } from './connection-settings.ts';
import { DeferredInput } from './deferred-input.ts';
import { HeldInput } from './held-input.ts';
import type { HeldReplies } from './held-replies.ts';
import { noRoomForInput, type Place } from './input-allowance.ts';
import type { ChunkSender } from './intake.ts';
import { inputLimits } from './limits.ts';
import { ReadAhead } from './read-ahead.ts';
import type { ConnectionContext } from './resp-context.ts';
import { RoomlessInput } from './roomless-input.ts';
import type { IncompleteCommand, Sender } from './slow-senders.ts';
import { SpoolingSocket } from './spooling-socket.ts';

/** A new connection. */
export interface Accepted {
  readonly socket: Socket;
  readonly tcp: ProbedHandle;
  /** The engine's state of the connection. */
  readonly handle: number;
  readonly client: Client;
  /** Set for connections to the port `any`. */
  readonly router: RequestRouter | undefined;
}

export class RespConnection implements ChunkSender, SocketListener, RunnerOwner, Sender {
  readonly client: Client;
  readonly settings: ConnectionSettings;
  taken = false;

  readonly #context: ConnectionContext;
  readonly #socket: SpoolingSocket;
  readonly #tcp: ProbedHandle;
  /** The engine's state of this connection. `closed` frees it. */
  readonly #handle: number;
  readonly #held: HeldInput;
  readonly #deferred: DeferredInput;
  readonly #output: ConnectionOutput;
  readonly #runner: CommandRunner;
  readonly #guard: CommandGuard;
  readonly #roomless: RoomlessInput;
  readonly #readAhead: ReadAhead;
  #advancing = false;
  /** When the incomplete command began to arrive, monotonic milliseconds; 0: there is none. */
  #begunMs = 0;
  /** The client has closed its side: no more input arrives. */
  #ended = false;
  /** Input was dropped, so all later input is dropped too. The connection ends with an error. */
  #isOverloaded = false;
  /**
   * When the last reply was written, monotonic milliseconds; 0: not yet. From then on input is
   * discarded until the client closes.
   */
  #closingSinceMs = 0;
  #closed = false;
  /** The rest of a divided chunk, which needs room if the stored bytes wait for their turn. */
  #comingBytes = 0;

  constructor(context: ConnectionContext, { socket, tcp, handle, client, router }: Accepted) {
    this.#tcp = tcp;
    this.#context = context;
    this.#handle = handle;
    this.client = client;
    const isWhole = () => !this.runs && !this.#roomless.hasCommand;
    this.#held = new HeldInput(context.allowance, isWhole, () => !client.user.isLoggedIn);
    this.#deferred = new DeferredInput(context.allowance);
    this.#socket = new SpoolingSocket(this, (listener) =>
      openSocket(socket, listener, context.sockets, context.received.buffer),
    );
    const output = new ConnectionOutput(context, this.#socket, { client, isDirect: !router });
    this.#output = output;
    const runner = { context, handle, client, output, owner: this };
    this.#runner = router === undefined ? new CommandRunner(runner) : new AnyRunner(runner, router);
    this.settings = new ConnectionSettings(runner);
    this.#guard = new CommandGuard(runner, this.#runner);
    this.#readAhead = new ReadAhead(runner, this.#runner);
    const parts = { socket: this.#socket, held: this.#held, runner: this.#runner };
    this.#roomless = new RoomlessInput({ context, owner: this, ...parts });
  }

  /** Bytes of incomplete and waiting commands. */
  get heldBytes(): number {
    return this.#held.length + this.#deferred.length;
  }

  /** Returns the bytes that the buffers of these commands take in a place. */
  countInputRoom(place: Place): number {
    const deferredBytes = place === 'heap' ? this.#deferred.length : 0;
    return deferredBytes + (this.#held.place === place ? this.#held.roomBytes : 0);
  }

  /** Frees these commands. The connection must be closing. */
  freeInput(): void {
    this.#held.free();
    this.#deferred.removeBytes();
  }

  get unsentBytes(): number {
    return this.#socket.unsentBytes;
  }

  get closingSinceMs(): number {
    return this.#closingSinceMs;
  }

  get isClosed(): boolean {
    return this.#closed;
  }

  /** Whether no more input will be handled. */
  get hasInputEnded(): boolean {
    return this.#ended && this.#deferred.length === 0;
  }

  get idle(): boolean {
    return this.runs && !this.taken && this.#output.isEmpty;
  }

  /** False: no command may run now. */
  get runs(): boolean {
    const waits = this.#runner.blocked !== undefined || this.#output.isBlocked;
    const isOpen = this.#closingSinceMs === 0 && !this.#closed && !this.#socket.destroyed;
    return !waits && isOpen && !this.#roomless.hasCommand;
  }

  // Input.

  received(chunk: Uint8Array): void {
    const { clock, intake, statistics } = this.#context;
    if (this.#closingSinceMs !== 0 && !this.client.user.isLoggedIn) {
      // Each read of a stream leaves garbage. The stranger can still get its replies until the time for closing ends.
      if (this.#socket.isStream) this.#socket.pause();
    }
    if (this.#closingSinceMs !== 0 || this.#isOverloaded) return;
    statistics.addInputBytes(chunk.length);
    if (this.taken) intake.runChunks();
    if (this.heldBytes === 0 && this.runs && intake.takeChunk(this, chunk)) return;
    this.#recordArrival(clock.monotonicMs());
    this.handleInput(chunk);
  }

  /**
   * Runs the chunk that the intake collected from this connection. Called by the intake at the end
   * of the turn.
   */
  runTaken(base: number, length: number, nowMs: number, monotonicMs: number): number {
    const { engine, intake } = this.#context;
    if (this.#closed || this.#closingSinceMs !== 0) return 0;
    this.#recordArrival(intake.arrivedMs);
    if (!this.runs) {
      // The replies to earlier commands have filled the kernel's send buffer since then.
      this.handleInput(engine.view(base, length));
      return 0;
    }
    const commands = this.#run(base, length, false, nowMs, monotonicMs);
    if (this.#held.length !== 0) this.advance();
    return commands;
  }

  #recordArrival(monotonicMs: number): void {
    this.client.activeMs = monotonicMs;
    if (this.#runner.arrivedMs === 0) this.#runner.arrivedMs = monotonicMs;
  }

  /** `cuts`: how often the chunk was divided. `needed` is only a minimum, so this could happen for each byte. */
  handleInput(chunk: Uint8Array, cuts = 0): void {
    if (this.#isOverloaded || this.#closingSinceMs !== 0 || this.#closed) return;
    const { engine, received } = this.#context;
    const held = this.#held;
    const total = held.length + chunk.length;
    if (this.#roomless.feedCommand(chunk)) return;
    if (!this.runs || this.#deferred.length > 0) {
      this.#holdBehind(chunk);
    } else if (total < this.#runner.needed || total > engine.input.length) {
      const missing = cuts < inputLimits.chunkCutsMax ? this.#runner.needed - held.length : 0;
      // A long command reserves room for itself only. The bytes after it wait until it has run.
      if (missing > 0 && missing < chunk.length && held.reserve(missing, this.#runner.needed)) {
        this.#hold(chunk.subarray(0, missing));
        this.#comingBytes = chunk.length - missing;
        this.advance();
        this.#comingBytes = 0;
        this.handleInput(chunk.subarray(missing), cuts + 1);
      } else if (this.#hold(chunk)) {
        this.advance();
      }
    } else {
      this.#runNow(received.join(held, chunk), total, false);
      if (this.#held.length !== 0) this.advance();
    }
  }

  /** Runs as many of the stored commands as possible. */
  advance(): void {
    if (this.#advancing) return;
    this.#advancing = true;
    const { engine } = this.#context;
    const held = this.#held;
    while (this.runs && held.length > 0 && held.length >= this.#runner.needed) {
      if (held.length <= engine.input.length) {
        const end = held.moveTo(engine.input);
        this.#runNow(engine.input.byteOffset, end, false);
      } else {
        this.#runNow(held.address, held.length, true);
      }
    }
    this.#advancing = false;
    if (this.#deferred.length > 0 && (this.runs || this.#roomless.hasCommand)) {
      this.handleInput(this.#deferred.removeBytes());
    }
    const { runs, client } = this;
    const { isPaused } = this.#socket;
    if (runs) {
      this.#runner.arrivedMs = 0;
      // The stored bytes begin a command that follows others, or the client could not send its rest until now.
      if (held.length > 0 && (isPaused || this.#begunMs === 0)) {
        this.#begunMs = this.#context.clock.monotonicMs();
      }
    } else if (!this.#runner.isAsleep) return;
    // A command that waits must notice the end of its client. Otherwise it takes an element for nobody, or waits for ever.
    if (this.#ended && (!runs || this.#comingBytes === 0)) this.finish();
    else if (isPaused && (runs || client.readsWhileWaiting(this.heldBytes))) this.#socket.resume();
  }

  /** Runs a chunk directly, without the intake. */
  #runNow(base: number, end: number, fromHeld: boolean): void {
    const { clock } = this.#context;
    const { arrivedMs } = this.#runner;
    const commands = this.#run(base, end, fromHeld, clock.nowMs(), clock.monotonicMs());
    this.#runner.observe(arrivedMs, commands);
  }

  /**
   * Runs the commands in bytes [0, end) at `base` and stores the rest. Returns how many have their
   * replies.
   */
  #run(base: number, end: number, fromHeld: boolean, nowMs: number, monotonicMs: number): number {
    const runner = this.#runner;
    let commands = this.#guard.run(base, end, nowMs, monotonicMs, false);
    if (runner.consumed > 0) this.#begunMs = 0;
    let at = runner.consumed;
    const moreBytes = (fromHeld ? 0 : end - at) + this.#comingBytes;
    const lacksRoom = runner.blocked === 'later' && at < end && !this.#held.reserve(moreBytes);
    if (lacksRoom && !this.#context.unsent.isFlooded) {
      // There is no memory to store the rest, so run it now and accept a longer turn.
      commands += this.#guard.run(base + at, end - at, nowMs, monotonicMs, true);
      at += runner.consumed;
    }
    this.#readAhead.recordRun(at, end, this.#advancing);
    // The next connection overwrites the input window, so the rest must be stored.
    if (this.#closingSinceMs !== 0) this.freeInput();
    else if (fromHeld) this.#held.drop(at);
    else if (at < end) this.#hold(this.#context.engine.view(base + at, end - at));
    if (runner.blocked === 'later' && !runner.waitsForRoom && this.#closingSinceMs === 0) {
      // There may be no room for more input, and stored commands can no longer be refused.
      this.#socket.pause();
    }
    if (this.runs) runner.arrivedMs = 0;
    const { uncommitted } = this.#output;
    if (uncommitted !== undefined) {
      uncommitted.commands += commands;
      return 0;
    }
    if (runner.blocked === 'sending') this.sendLongValue();
    return commands;
  }

  /** Stores input that arrives while no command can run. */
  #holdBehind(chunk: Uint8Array): void {
    const bytes = this.heldBytes + chunk.length;
    const fits =
      this.#deferred.length === 0 && this.#held.reserve(chunk.length, this.#runner.needed);
    const readsAhead = fits && this.#readAhead.reserveRead(this.#held, chunk.length);
    if (!readsAhead && !this.client.readsWhileWaiting(bytes)) this.#socket.pause();
    const isStuckStranger = this.#output.isBlocked && !this.client.user.isLoggedIn;
    if (fits) {
      this.#hold(chunk);
    } else if (isStuckStranger || !this.#deferred.appendChunk(chunk)) {
      this.#context.statistics.add('overloads', 1);
      this.#dropInput();
    }
  }

  /** Stores input. Returns false if there is no room. */
  #hold(bytes: Uint8Array): boolean {
    const { clock, statistics } = this.#context;
    const held = this.#held;
    if (held.length === 0 && bytes[0] === 0x16 && bytes[1] === 3) {
      // A TLS greeting has no line end, so both sides would wait forever.
      this.fail('ERR this port has no TLS: connect without it');
      return false;
    }
    if (held.append(bytes, this.#runner.needed)) {
      if (this.#begunMs === 0) this.#begunMs = clock.monotonicMs();
      return true;
    }
    statistics.add('overloads', 1);
    // A complete command can't be skipped while an earlier one waits, because the earlier one must
    // get its reply first.
    if (!this.runs || !this.#roomless.beginCommand(bytes)) this.#dropInput();
    return false;
  }

  #dropInput(): void {
    this.#isOverloaded = true;
    this.#ended = true;
    if (!this.#runner.owesReply) this.finish();
  }

  /**
   * Tries to store the roomless command again, or gives up after too long. Returns false if it
   * still waits, or if the input after it does.
   */
  retryRoomless(nowMs: number): boolean {
    if (this.#roomless.retryCommand(nowMs)) {
      this.#begunMs = nowMs;
      this.advance();
    }
    return !this.#roomless.waits;
  }

  /** The command that the client is sending; undefined if there is none. */
  get incomplete(): IncompleteCommand | undefined {
    const { length: bytes, address } = this.#held;
    if (bytes === 0 || !this.runs) return undefined;
    // A client whose command waited for room could not send in the meantime.
    const lastBytesMs = Math.max(this.#begunMs, this.client.activeMs);
    return { bytes, place: address === 0 ? 'heap' : 'arena', begunMs: this.#begunMs, lastBytesMs };
  }

  /** Sends an error, closes the connection and frees the incomplete command at once. */
  cutOffSender(): void {
    this.#context.statistics.add('slowSenders', 1);
    this.fail('ERR the rest of the command did not come in time');
    this.freeInput();
  }

  get subscriber(): ConnectionOutput {
    return this.#output;
  }

  retryParked(): void {
    this.#runner.blocked = undefined;
    this.advance();
  }

  get parkedCommand(): Uint8Array {
    const isParked = !this.#closed && this.#runner.blocked === 'parked';
    return isParked ? this.#held.firstCommand : new Uint8Array(0);
  }

  replaceParked(command: Uint8Array): boolean {
    return this.#held.replaceCommand(command);
  }

  /** Replies to the parked command with an error and skips it. */
  refuseParked(error: string | undefined): void {
    if (this.#closed || this.#runner.blocked !== 'parked') return;
    this.#runner.abandonCommand(this.#held.firstCommand);
    this.#held.dropCommand();
    this.#runner.refuse(error);
    this.advance();
  }

  resolved(outcome: Outcome): void {
    const replies = this.#output.resolveBatch(outcome);
    if (replies !== undefined && !this.#closed) this.#sendCommitted(replies);
  }

  #sendCommitted(held: HeldReplies): void {
    const { commands, arrivedMs, lost, refused, last } = held;
    this.#context.engine.settleConnection(this.#handle, !lost && !refused);
    if (lost || refused) this.#runner.abandonLastCall();
    if (lost) {
      this.fail('UNKNOWN the shard lost its leader: whether the last writes are kept is not known');
      return;
    }
    this.#output.emitHeld(held);
    this.#runner.observe(arrivedMs, commands);
    if (last) {
      this.finish();
    } else if (this.#runner.blocked === 'sending') {
      this.sendLongValue();
    } else {
      this.advance();
    }
  }

  sent(): void {
    if (this.#closed) return;
    this.#output.onSent();
    if (this.#runner.blocked === 'sending') this.sendLongValue();
    else this.advance();
  }

  /** Continues a long reply. Called when the runner has begun one, and when the client reads. */
  sendLongValue(): void {
    if (this.#closed || this.#runner.blocked !== 'sending') return;
    // The beginning of the reply still waits for its commit.
    if (this.#output.uncommitted !== undefined) return;
    if (this.#output.sendLongValue()) {
      this.#runner.finishSending();
      this.advance();
      return;
    }
    const isChoked = this.#output.chokedSinceMs !== 0;
    this.#runner.countRest(isChoked);
    if (!isChoked) this.#context.time.sendLater(() => this.sendLongValue());
  }

  // Closing.

  ended(): void {
    this.#ended = true;
    this.client.hasLeft = true;
    if (this.taken) this.#context.intake.runChunks();
    // No more bytes arrive of a command that is being skipped.
    const { isWaiting } = this.client;
    if (this.runs || isWaiting || this.#roomless.isSkipping) this.finish();
  }

  /** Sends an error and closes the connection, because the rest of the input can't be parsed. */
  fail(error: string): void {
    this.#isOverloaded = false;
    this.#output.emitError(error);
    this.finish();
  }

  /** Closes the connection after all replies are written. */
  finish(): void {
    if (this.#closingSinceMs !== 0 || this.#closed) return;
    this.#runner.cancelParked();
    const { uncommitted } = this.#output;
    if (uncommitted !== undefined) {
      uncommitted.last = true;
      return;
    }
    // The client takes the error for the reply to its next command, and for a promise that it has not run.
    if (this.#isOverloaded && !this.#runner.owesReply && !this.#output.isInReply) {
      this.#output.emitError(noRoomForInput);
    }
    this.#closingSinceMs = this.#context.clock.monotonicMs();
    this.#context.closing.add(this);
    this.#output.endOutput();
    // Unread input would make the kernel send a reset, and the client would lose the reply.
    this.#socket.resume();
  }

  /** Closes the connection as soon as it has no command in progress. Called during shutdown. */
  closeWhenIdle(): void {
    if (this.taken) this.#context.intake.runChunks();
    if (this.runs || this.#runner.isAsleep) this.finish();
    else this.#ended = true;
  }

  /** Closes the connection if it waits without reading, and its client has gone. */
  closeIfBroken(): void {
    if (this.client.isWaiting && this.#socket.isPaused && probeForBreak(this.#tcp)) this.destroy();
  }

  destroy(): void {
    this.#socket.destroy();
  }

  closed(): void {
    this.#closed = true;
    this.client.close();
    this.#runner.free();
    this.#output.free();
    this.#roomless.free();
    this.freeInput();
    this.#context.engine.closeConnection(this.#handle);
    this.#context.onClosed(this);
  }
}
