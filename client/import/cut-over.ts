/**
 * Lets the cluster take over from all masters of a source at the same moment. Otherwise, the pause of the
 * first one could end while the import still copies the last one.
 */

import { setTimeout as wait } from 'node:timers/promises';
import { RdbError } from '../rdb-error.ts';
import type { Words } from '../redis/command-buffer.ts';
import type { RedisAddress, RedisConnection } from '../redis/redis-connection.ts';
import { type Reply, ReplyError } from '../redis/reply-parser.ts';
import { connectSource } from './connect-source.ts';
import { endPauseMs, pauseMs, reconnectMs } from './limits.ts';
import { retryWhileBusy } from './source-keys.ts';

/** A failed import could not end its pause. The user must see this, also after an interrupt. */
export class PausedSourceError extends RdbError {}

export class CutOver {
  readonly isWanted: Promise<void>;
  readonly #allReady = Promise.withResolvers<void>();
  readonly #waitForPermit: () => Promise<void>;
  #permit: Promise<void> | undefined;
  #others: number;
  /** Masters whose lag would make the pause long. */
  readonly #lagging = new Set<RedisAddress>();
  #onAllClose: (() => void) | undefined;
  /** Masters that may accept no writes. Undefined: the pause is not confirmed. */
  readonly #paused = new Map<RedisAddress, Pause | undefined>();
  /** Connections whose CLIENT PAUSE got no reply. The kernel or a proxy can still deliver that command. */
  readonly #unanswered = new Set<PauseSender>();

  /** `isWanted` resolves when the user wants the cluster to take over. Then `waitForPermit` is called for all masters together, and again after a long lag. */
  constructor(isWanted: Promise<void>, masters: number, waitForPermit = async () => {}) {
    this.#waitForPermit = waitForPermit;
    this.isWanted = isWanted;
    this.#others = masters;
  }

  /** Called once for each master, when the cluster has nearly all of its data. */
  async ready(): Promise<void> {
    this.countMaster();
    await Promise.all([this.isWanted, this.#allReady.promise]);
    this.#permit ??= this.#awaitPermit();
    await this.#permit;
  }

  /** Called after each measurement. The pause only begins while the cluster is close to all masters. */
  reportLag(master: RedisAddress, { isClose }: { readonly isClose: boolean }): void {
    if (isClose) this.#lagging.delete(master);
    else this.#lagging.add(master);
    if (this.#lagging.size === 0) this.#onAllClose?.();
  }

  async #awaitPermit(): Promise<void> {
    // Both can take long. Meanwhile, a lag can grow, or the cluster can refuse further keys.
    do {
      await this.#awaitShortLags();
      await this.#waitForPermit();
    } while (this.#lagging.size > 0);
  }

  async #awaitShortLags(): Promise<void> {
    if (this.#lagging.size === 0) return;
    const allClose = Promise.withResolvers<void>();
    this.#onAllClose = allClose.resolve;
    await allClose.promise;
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
    const id = await callIfAllowed(source, 'CLIENT', 'ID');
    const untilMs = Date.now() + pauseMs;
    this.#paused.set(address, undefined);
    await this.#sendPause(source, { address, id }).catch((error: unknown) => {
      // After other errors, the pause can have begun.
      if (error instanceof ReplyError) this.#paused.delete(address);
      throw error;
    });
    this.#paused.set(address, { ...(await readMaster(source)), untilMs });
  }

  async #sendPause(source: RedisConnection, sender: PauseSender): Promise<void> {
    this.#unanswered.add(sender);
    try {
      await source.call('CLIENT', 'PAUSE', pauseMs, 'WRITE');
    } catch (error) {
      if (error instanceof ReplyError) this.#unanswered.delete(sender);
      throw error;
    }
    this.#unanswered.delete(sender);
  }

  /**
   * Begins all pauses again, so that clients have the whole time to change. Returns the names of the masters
   * that can have accepted writes since their first pause.
   */
  async renewPauses(timeoutMs: number): Promise<string[]> {
    return await this.#askMasters(timeoutMs, async (source, address) => {
      const pause = this.#paused.get(address);
      await this.#sendPause(source, { address, id: await callIfAllowed(source, 'CLIENT', 'ID') });
      const { identity, changes } = await readMaster(source);
      return identity === pause?.identity && changes <= pause.changes && Date.now() < pause.untilMs;
    });
  }

  /** Returns the names of the masters that can still be paused. */
  async endPauses(timeoutMs: number): Promise<string[]> {
    return await this.#askMasters(timeoutMs, async (source, address) => {
      const isFinal = await this.#killSenders(source, address);
      await source.call('CLIENT', 'UNPAUSE');
      return isFinal;
    });
  }

  /** Closes the connections with an unanswered CLIENT PAUSE. Returns false if that command can still arrive. */
  async #killSenders(source: RedisConnection, master: RedisAddress): Promise<boolean> {
    for (const { address, id } of this.#unanswered) {
      if (address !== master) continue;
      if (typeof id !== 'number') return false;
      if ((await callIfAllowed(source, 'CLIENT', 'KILL', 'ID', id)) === undefined) return false;
    }
    return true;
  }

  /** Repeats `ask` after errors. Returns the names of the masters for which it has not returned true. */
  async #askMasters(
    timeoutMs: number,
    ask: (source: RedisConnection, address: RedisAddress) => Promise<boolean>,
  ): Promise<string[]> {
    // The user may have interrupted the import, but not this.
    const signal = AbortSignal.timeout(endPauseMs);
    const failures = [...this.#paused.keys()].map(async (address) => {
      // Keep this function. In the npm package, a `using` directly in the loop would throw an old error again.
      const askOnce = async (): Promise<boolean> => {
        await using source = await connectSource(address, { timeoutMs, signal });
        return await ask(source, address);
      };
      while (!signal.aborted) {
        try {
          if (await askOnce()) return [];
          break;
        } catch {
          await wait(reconnectMs);
        }
      }
      return [`${address.host}:${address.port}`];
    });
    return (await Promise.all(failures)).flat();
  }
}

interface PauseSender {
  readonly address: RedisAddress;
  /** The reply to CLIENT ID. */
  readonly id: Reply | undefined;
}

/** Returns undefined if the source refuses the command. */
async function callIfAllowed(source: RedisConnection, ...words: Words): Promise<Reply | undefined> {
  return await source.call(...words).catch((error: unknown) => {
    if (!(error instanceof ReplyError)) throw error;
    return undefined;
  });
}

/** The replication offset can't show writes, because it also grows during a pause. */
interface MasterState {
  /** Changes with a restart or a failover, which end a pause. */
  readonly identity: string;
  /** Writes since the last snapshot. */
  readonly changes: number;
}

interface Pause extends MasterState {
  readonly untilMs: number;
}

async function readMaster(source: RedisConnection): Promise<MasterState> {
  const info = String(await retryWhileBusy(() => source.call('INFO')));
  return {
    identity: String(info.match(/^(run_id|role):.*/gm)),
    changes: Number(/^rdb_changes_since_last_save:(\d+)/m.exec(info)?.[1] ?? 0),
  };
}
