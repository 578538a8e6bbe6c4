/** Pauses and resumes a connection while its incomplete command has no room in memory (`roomless-command.ts`). */
import type { ByteSocket } from '../sockets/byte-socket.ts';
import type { CommandRunner } from './command-runner.ts';
import type { HeldInput } from './held-input.ts';
import type { RespConnection } from './resp-connection.ts';
import type { ConnectionContext } from './resp-context.ts';
import { RoomlessCommand } from './roomless-command.ts';

export interface RoomlessInputOptions {
  readonly context: ConnectionContext;
  readonly owner: RespConnection;
  readonly socket: ByteSocket;
  readonly held: HeldInput;
  readonly runner: CommandRunner;
}

export class RoomlessInput {
  readonly #options: RoomlessInputOptions;
  #command: RoomlessCommand | undefined;

  constructor(options: RoomlessInputOptions) {
    this.#options = options;
  }

  get hasCommand(): boolean {
    return this.#command !== undefined;
  }

  get isSkipping(): boolean {
    return this.#command?.isSkipping === true;
  }

  get waits(): boolean {
    return this.#command?.waits === true;
  }

  /** `bytes` follow the held ones and had no room. Returns false if their command can neither wait nor be skipped. */
  beginCommand(bytes: Uint8Array): boolean {
    const { context, held } = this.#options;
    const nowMs = context.clock.monotonicMs();
    this.#command = RoomlessCommand.begin({ allowance: context.allowance, held, bytes, nowMs });
    if (this.#command === undefined) return false;
    this.#continueCommand(this.#command);
    return true;
  }

  /** Tries to store the command again, or begins to skip it after too long. Returns true if it is stored now. */
  retryCommand(nowMs: number): boolean {
    const command = this.#command;
    if (command === undefined) return false;
    const isStored = command.retry(nowMs, this.#options.runner.needed);
    if (isStored) this.#command = undefined;
    else if (!command.waits) this.#continueCommand(command);
    return isStored;
  }

  /** Returns false if no command is without room. Then the caller must handle the chunk. */
  feedCommand(chunk: Uint8Array): boolean {
    const command = this.#command;
    if (command === undefined) return false;
    const rest = command.receiveBytes(chunk);
    if (rest === undefined) this.#continueCommand(command);
    else this.#refuseCommand(command, rest);
    return true;
  }

  free(): void {
    this.#command?.free();
    this.#command = undefined;
    this.#options.context.roomless.delete(this.#options.owner);
  }

  /** Arranges the next step of the command. Called after each change of its state. */
  #continueCommand(command: RoomlessCommand): void {
    const { context, owner, socket } = this.#options;
    if (command.isSkipping) {
      if (owner.hasInputEnded) owner.finish();
      else socket.resume();
      return;
    }
    socket.pause();
    if (command.waits) context.roomless.add(owner);
    else setImmediate(() => this.#endSkipped(command));
  }

  /** Replies to a skipped command that had already arrived completely: no later bytes would trigger the reply. */
  #endSkipped(command: RoomlessCommand): void {
    if (this.#command !== command || command.behind === undefined) return;
    this.#refuseCommand(command, command.behind);
    this.#options.owner.advance();
  }

  #refuseCommand(command: RoomlessCommand, rest: Uint8Array): void {
    const { owner, runner } = this.#options;
    this.#command = undefined;
    runner.refuseSkipped(command.error);
    if (command.endsConnection) owner.finish();
    else if (rest.length > 0) owner.handleInput(rest);
  }
}
