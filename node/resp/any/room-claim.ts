/** The part of the forwarding room that one connection has, or waits for. It can outlive the connection. */
import type { Clock } from '../../runtime/clock.ts';
import { serverLimits } from '../../runtime/limits.ts';
import type { CommandRunner, RunnerOptions } from '../command-runner.ts';
import { noRoomForInput } from '../input-allowance.ts';
import type { ClientChunk } from './client-chunk.ts';
import type { CommandReader } from './command-reader.ts';
import type { ForwardingRoom, RoomWaiter } from './forwarding-room.ts';
import { forwardingLimits } from './limits.ts';
import type { Obstacle, Outage, RoomHolder } from './outage.ts';
import type { RequestRouter } from './request-router.ts';
import type { RoomReserve } from './room-reserve.ts';

const { shortForwardedBytes } = forwardingLimits;

export class RoomClaim implements RoomWaiter, RoomHolder {
  obstacle: Obstacle | undefined;
  sinceMs = 0;
  chunk: ClientChunk | undefined;
  /** Set while the commands use the reserve. */
  outage: Outage | undefined;
  readonly #main: ForwardingRoom;
  readonly #reserve: RoomReserve;
  readonly #clock: Clock;
  readonly #runner: CommandRunner;
  readonly #owner: RunnerOptions['owner'];
  #bytes = 0;
  #isClosed = false;
  /** The next command has waited for this room already, so it comes before the other waiters. */
  #turn: ForwardingRoom | undefined;
  #waitsSinceMs = 0;
  #isOverdue = false;

  constructor(runner: CommandRunner, { context, owner }: RunnerOptions) {
    this.#main = context.forwardingRoom;
    this.#reserve = context.roomReserve;
    this.#clock = context.clock;
    this.#runner = runner;
    this.#owner = owner;
  }

  /** Lets the next commands count in the main room. Returns whether they have room there. */
  chooseMainRoom(): boolean {
    this.outage = undefined;
    return this.#mayEnter(this.#main);
  }

  /** Returns whether the command in the reader can begin in the reserve. If that is full, `awaitRoom` must follow. */
  chooseReserve(reader: CommandReader, router: RequestRouter): boolean {
    const { room } = this.#reserve;
    const outage = this.#reserve.findOutage(router);
    this.obstacle = outage?.findObstacle(reader, this.#owner.client.database);
    if (outage === undefined || !this.#mayUseReserve()) return false;
    if (!this.#mayEnter(room)) {
      room.addWaiter(this);
      return false;
    }
    this.#leaveQueues();
    this.outage = outage;
    return true;
  }

  #mayUseReserve(): boolean {
    if (this.obstacle !== 'startup') return this.obstacle === undefined;
    // Each tick offers the turn in the order of arrival. So clients that repeat INFO can't pass new ones.
    return this.#turn === this.#reserve.room && this.#reserve.admitsStartupCommands;
  }

  #mayEnter(room: ForwardingRoom): boolean {
    return !room.isFull && (this.#turn === room || !room.hasWaiters);
  }

  get #room(): ForwardingRoom {
    return this.outage === undefined ? this.#main : this.#reserve.room;
  }

  /** Lets the next command wait. Returns false if it can't. `atOnce`: the connection can't store it. */
  awaitRoom(atOnce: boolean): boolean {
    if (atOnce || this.#isOverdue) {
      this.#leaveQueues();
      return false;
    }
    this.#runner.blocked = 'later';
    if (!this.#main.isWaiter(this)) this.#waitsSinceMs = this.#clock.monotonicMs();
    this.#main.addWaiter(this);
    return true;
  }

  endWaitForRoom(room: ForwardingRoom): void {
    this.#reserve.room.removeWaiter(this);
    if (this.#runner.blocked !== 'later') return;
    const waitedMs = this.#clock.monotonicMs() - this.#waitsSinceMs;
    if (this.#owner.client.hasLeft && waitedMs > serverLimits.abandonedWriteMs) {
      // The client has given up, and its newer writes can have passed these commands.
      this.#leaveQueues();
      this.#owner.fail(noRoomForInput);
      return;
    }
    this.#turn = room;
    this.#isOverdue = room.isFull;
    this.#runner.blocked = undefined;
    this.#owner.advance();
    this.#isOverdue = false;
    // A command that the reserve has rejected keeps its place in the main queue.
    if (this.#runner.blocked !== 'later') this.#leaveQueues();
  }

  #leaveQueues(): void {
    this.#main.removeWaiter(this);
    this.#reserve.room.removeWaiter(this);
  }

  /** Counts the commands that have begun, until `releaseRoom`. This replaces an earlier count. */
  takeRoom(bytes: number, chunk?: ClientChunk): void {
    this.releaseRoom();
    this.#turn = undefined;
    this.#bytes = bytes;
    this.chunk = chunk;
    this.#countClaim(bytes);
  }

  releaseRoom(): void {
    if (this.#bytes > 0) this.#countClaim(-this.#bytes);
    this.#bytes = 0;
    this.chunk = undefined;
  }

  /** From now on, the memory of the connection no longer covers a short command. */
  markClosed(): void {
    this.#leaveQueues();
    this.#isClosed = true;
    if (this.#bytes <= shortForwardedBytes) this.#countClaim(this.#bytes);
  }

  #countClaim(bytes: number): void {
    if (this.#bytes > shortForwardedBytes) this.#room.countBytes(bytes);
    else if (this.#isClosed) this.#room.countAbandoned(bytes);
    else return;
    if (this.outage !== undefined && this.obstacle === 'startup') {
      this.#reserve.startupBytes += bytes;
    }
    if (bytes > 0) {
      this.sinceMs = this.#clock.monotonicMs();
      this.#reserve.holders.add(this);
    } else this.#reserve.holders.delete(this);
  }
}
