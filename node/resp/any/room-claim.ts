/** The part of the forwarding room that one connection has, or waits for. It can outlive the connection. */
import { serverLimits } from '../../runtime/limits.ts';
import type { CommandRunner, RunnerOptions } from '../command-runner.ts';
import { noRoomForInput } from '../input-allowance.ts';
import type { ForwardingRoom, RoomWaiter } from './forwarding-room.ts';
import { forwardingLimits } from './limits.ts';

const { shortForwardedBytes } = forwardingLimits;

export class RoomClaim implements RoomWaiter {
  readonly #room: ForwardingRoom;
  readonly #runner: CommandRunner;
  readonly #owner: RunnerOptions['owner'];
  #bytes = 0;
  #isClosed = false;
  /** The next command has waited already, so it comes before the other waiters. */
  #hasTurn = false;
  #isOverdue = false;

  constructor(room: ForwardingRoom, runner: CommandRunner, owner: RunnerOptions['owner']) {
    this.#room = room;
    this.#runner = runner;
    this.#owner = owner;
  }

  get hasRoom(): boolean {
    return !this.#room.isFull && (this.#hasTurn || !this.#room.hasWaiters);
  }

  /** Lets the next command wait. Returns false if it can't. `atOnce`: the connection can't store it. */
  awaitRoom(atOnce: boolean): boolean {
    if (atOnce || this.#isOverdue) {
      this.#room.removeWaiter(this);
      return false;
    }
    this.#runner.blocked = 'later';
    this.#room.addWaiter(this);
    return true;
  }

  endWaitForRoom(waitedMs: number): void {
    if (this.#runner.blocked !== 'later') return;
    if (this.#owner.client.hasLeft && waitedMs > serverLimits.abandonedWriteMs) {
      // The client has given up, and its newer writes can have passed these commands.
      this.#owner.fail(noRoomForInput);
      return;
    }
    this.#hasTurn = true;
    this.#isOverdue = this.#room.isFull;
    this.#runner.blocked = undefined;
    this.#owner.advance();
    this.#isOverdue = false;
  }

  /** Counts the commands that have begun, until `releaseRoom`. This replaces an earlier count. */
  takeRoom(bytes: number): void {
    this.releaseRoom();
    this.#hasTurn = false;
    this.#bytes = bytes;
    this.#countClaim(bytes);
  }

  releaseRoom(): void {
    if (this.#bytes > 0) this.#countClaim(-this.#bytes);
    this.#bytes = 0;
  }

  /** From now on, the memory of the connection no longer covers a short command. */
  markClosed(): void {
    this.#room.removeWaiter(this);
    this.#isClosed = true;
    if (this.#bytes <= shortForwardedBytes) this.#room.countAbandoned(this.#bytes);
  }

  #countClaim(bytes: number): void {
    if (this.#bytes > shortForwardedBytes) this.#room.countBytes(bytes);
    else if (this.#isClosed) this.#room.countAbandoned(bytes);
  }
}
