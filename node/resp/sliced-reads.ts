import type { ClientTime } from '../runtime/client-time.ts';
import { OneAtATime } from '../runtime/one-at-a-time.ts';

/** Bounds what the reads of a thread collect between their slices. Each kind has its own queue, because a search can take hours. */
export class SlicedReads {
  readonly keyLists: OneAtATime;
  readonly channelLists: OneAtATime;
  readonly clientLists: OneAtATime;
  /** Further SCANs whose patterns need several turns for long keys. */
  readonly slowScans: OneAtATime;
  /** The SCANs that are collecting a page of full length. */
  readonly fullScans = new Set<object>();

  constructor(time: ClientTime) {
    this.keyLists = new OneAtATime(time);
    this.channelLists = new OneAtATime(time);
    this.clientLists = new OneAtATime(time);
    this.slowScans = new OneAtATime(time);
  }

  /** Called at every tick. Reads of closed connections can fill the forwarding room, and then no new read arrives to end them. */
  endAbandoned(): void {
    const queues = [this.keyLists, this.channelLists, this.clientLists, this.slowScans];
    for (const queue of queues) queue.endAbandoned();
  }
}
