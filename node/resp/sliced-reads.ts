import type { ClientTime } from '../runtime/client-time.ts';
import { OneAtATime } from '../runtime/one-at-a-time.ts';

/** Bounds what the reads of a thread collect between their slices. Each kind has its own queue, because a search can take hours. */
export class SlicedReads {
  readonly keyLists: OneAtATime;
  readonly channelLists: OneAtATime;
  readonly clientLists: OneAtATime;
  /** The SCANs that are collecting a page of full length. */
  readonly fullScans = new Set<object>();

  constructor(time: ClientTime) {
    this.keyLists = new OneAtATime(time);
    this.channelLists = new OneAtATime(time);
    this.clientLists = new OneAtATime(time);
  }

  /** Called at every tick. Reads of closed connections can fill the forwarding room, and then no new read arrives to end them. */
  endAbandoned(): void {
    for (const queue of [this.keyLists, this.channelLists, this.clientLists]) queue.endAbandoned();
  }
}
