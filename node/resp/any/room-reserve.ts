/**
 * Commands for an unavailable shard can fill the forwarding room for seconds. During such an outage, commands for the
 * other shards can use a second, smaller room. They wait for both, and begin in the first one that is free.
 */
import { ForwardingRoom, type ForwardingRoomOptions } from './forwarding-room.ts';
import { forwardingLimits } from './limits.ts';
import { Outage, type RoomHolder } from './outage.ts';
import type { RequestRouter } from './request-router.ts';

export class RoomReserve {
  readonly room: ForwardingRoom;
  /** The holders of both rooms. */
  readonly holders = new Set<RoomHolder>();
  /** The part of the reserve that INFO and SCRIPT LOAD have, while they wait briefly for unavailable shards. */
  startupBytes = 0;
  /** It is valid until the next tick. */
  #outage: Outage | undefined;

  constructor(options: ForwardingRoomOptions) {
    this.room = new ForwardingRoom({ ...options, isReserve: true });
  }

  get admitsStartupCommands(): boolean {
    return this.startupBytes < this.room.bytesMax * forwardingLimits.startupReserveShare;
  }

  /** Returns undefined if all shards answer. The reserve then stays free for the next outage. */
  findOutage(router: RequestRouter): Outage | undefined {
    this.#outage ??= new Outage(router, this.holders);
    return this.#outage.obstacles.size > 0 ? this.#outage : undefined;
  }

  /** Each tick calls this, because an outage can begin or change while commands wait for the main room. */
  reviewWaiters(main: ForwardingRoom, router: RequestRouter): void {
    this.#outage = undefined;
    const outage = main.hasWaiters ? this.findOutage(router) : undefined;
    if (outage === undefined) return;
    for (const waiter of main.waiters) {
      const { obstacle } = waiter;
      if (obstacle === undefined || !outage.obstacles.has(obstacle)) this.room.addWaiter(waiter);
    }
  }
}
