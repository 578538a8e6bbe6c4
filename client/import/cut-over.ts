/**
 * Lets the cluster take over from all masters of a source at the same moment. Otherwise, the pause of the
 * first one could end while the import still copies the last one.
 */

import { setTimeout as wait } from 'node:timers/promises';
import { createDeferred } from '../deferred.ts';
import type { Words } from '../redis/command-buffer.ts';
import type { RedisAddress, RedisConnection } from '../redis/redis-connection.ts';
import { ReplyError } from '../redis/reply-parser.ts';
import { connectSource } from './connect-source.ts';
import { endPauseMs, pauseMs, reconnectMs } from './limits.ts';

export class CutOver {
  readonly isWanted: Promise<void>;
  readonly #allReady = createDeferred();
  readonly #waitForPermit: () => Promise<void>;
  #permit: Promise<void> | undefined;
  #others: number;
  /** Masters that may accept no writes. */
  readonly #paused = new Set<RedisAddress>();

  /** `isWanted` resolves when the user wants the cluster to take over. Then `waitForPermit` is called once for all masters. */
  constructor(isWanted: Promise<void>, masters: number, waitForPermit = async () => {}) {
    this.#waitForPermit = waitForPermit;
    this.isWanted = isWanted;
    this.#others = masters;
  }

  /** Called once for each master, when the cluster has nearly all of its data. */
  async ready(): Promise<void> {
    this.countMaster();
    await Promise.all([this.isWanted, this.#allReady.promise]);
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
    await source.call('CLIENT', 'PAUSE', pauseMs, 'WRITE').catch((error: unknown) => {
      // After other errors, the pause can have begun.
      if (error instanceof ReplyError) this.#paused.delete(address);
      throw error;
    });
  }

  /**
   * Called when the work for all masters has ended. If the cluster has taken over, their pauses begin
   * again, so that clients have the whole time to change. If not, the pauses end.
   * Returns the names of the masters that have not confirmed this.
   */
  async end(hasTakenOver: boolean, timeoutMs: number): Promise<string[]> {
    const command = ['CLIENT', ...(hasTakenOver ? ['PAUSE', pauseMs, 'WRITE'] : ['UNPAUSE'])];
    const masters = [...this.#paused];
    const confirmed = await Promise.all(
      masters.map((one) => repeatCommand(one, command, timeoutMs)),
    );
    return masters
      .filter((_, index) => !confirmed[index])
      .map(({ host, port }) => `${host}:${port}`);
  }
}

/** Returns false if the master has not accepted the command in time. */
async function repeatCommand(
  address: RedisAddress,
  command: Words,
  timeoutMs: number,
): Promise<boolean> {
  // The user may have interrupted the import, but not this.
  const signal = AbortSignal.timeout(endPauseMs);
  while (!signal.aborted) {
    try {
      await using source = await connectSource(address, { timeoutMs, signal });
      await source.call(...command);
      return true;
    } catch {
      await wait(reconnectMs);
    }
  }
  return false;
}
