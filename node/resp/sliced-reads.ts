import { OneAtATime } from '../runtime/one-at-a-time.ts';

/** Bounds what the reads of a thread collect between their slices. Each kind has its own queue, because a search can take hours. */
export class SlicedReads {
  readonly keyLists = new OneAtATime();
  readonly channelLists = new OneAtATime();
  readonly clientLists = new OneAtATime();
  /** The SCANs that are collecting a page of full length. */
  readonly fullScans = new Set<object>();
}
