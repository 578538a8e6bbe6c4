/**
 * Lets the cluster take over from all masters of a source at the same moment. Otherwise, the pause of the
 * first one could end while the import still copies the last one.
 */

import { createDeferred } from '../deferred.ts';
import { type RedisAddress, RedisConnection } from '../redis/redis-connection.ts';
import { pauseMs } from './limits.ts';

export class CutOver {
  readonly #isWanted: Promise<void>;
  readonly #allReady = createDeferred();
  readonly #waitForPermit: () => Promise<void>;
  #permit: Promise<void> | undefined;
  #others: number;
  /** Masters that may accept no writes. */
  readonly #paused = new Set<RedisAddress>();

  /** `isWanted` resolves when the user wants the cluster to take over. Then `waitForPermit` is called once for all masters. */
  constructor(isWanted: Promise<void>, masters: number, waitForPermit = async () => {}) {
    this.#waitForPermit = waitForPermit;
    this.#isWanted = isWanted;
    this.#others = masters;
  }

  /** Called once for each master, when the cluster has nearly all of its data. */
  async ready(): Promise<void> {
    this.countMaster();
    await Promise.all([this.#isWanted, this.#allReady.promise]);
    this.#permit ??= this.#waitForPermit();
    await this.#permit;
  }

  /** Called instead of `ready` for a master that has nothing to wait for. */
  countMaster(): void {
    this.#others--;
    if (this.#others === 0) this.#allReady.resolve();
  }

  get hasPaused(): boolean {
    return this.#paused.size > 0;
  }

  /** Pauses writes at a master. Rejects with ReplyError if it can't do this. */
  async pause(address: RedisAddress, source: RedisConnection): Promise<void> {
    this.#paused.add(address);
    await source.call('CLIENT', 'PAUSE', pauseMs, 'WRITE');
  }

  /**
   * Called when the work for all masters has ended. If the cluster has taken over, their pauses begin
   * again, so that clients have the whole time to change. If not, the pauses end.
   */
  async end(hasTakenOver: boolean, timeoutMs: number): Promise<void> {
    // The user may have interrupted the import, but not this.
    const { signal } = new AbortController();
    const command = hasTakenOver ? ['PAUSE', pauseMs, 'WRITE'] : ['UNPAUSE'];
    await Promise.allSettled(
      [...this.#paused].map(async (address) => {
        await using source = await RedisConnection.open(address, { timeoutMs, signal });
        await source.call('CLIENT', ...command);
      }),
    );
  }
}
