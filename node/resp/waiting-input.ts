/**
 * Input in and behind a command that waits can stay for ever. Its client can even have gone, because a paused
 * socket doesn't show that. So this input must not keep all the room that other commands need.
 */

import { serverLimits } from '../runtime/limits.ts';
import { noRoomForInput } from './input-allowance.ts';
import { inputLimits } from './limits.ts';
import type { RespConnection } from './resp-connection.ts';
import type { ConnectionContext } from './resp-context.ts';

/** If room was missing since the last call, disconnects the waiting clients with the most input. Called at every tick. */
export function cutOffWaitingInput(
  { allowance, statistics, waiting }: ConnectionContext,
  connections: ReadonlyMap<number, RespConnection>,
): void {
  for (const { place, bytesMax } of allowance.takeShortages()) {
    const roomOf = (one: RespConnection): number => one.countInputRoom(place);
    const waiters = [...connections.values()]
      .filter((one) => roomOf(one) > serverLimits.waitingShortBytes)
      .filter(
        ({ client }) => waiting.isAsleep(client.waiting) || (client.isDelayed && !client.isPaused),
      );
    let bytes = 0;
    for (const waiter of waiters.sort((a, b) => roomOf(a) - roomOf(b))) {
      bytes += roomOf(waiter);
      if (bytes <= bytesMax * inputLimits.waitingInputShare) continue;
      statistics.add('overloads', 1);
      if (waiter.closingSinceMs === 0) {
        waiter.fail(noRoomForInput);
      }
      waiter.freeInput();
    }
  }
}
