/**
 * Lets a connection collect more of a long pipeline while its commands wait for other nodes. Otherwise each read
 * would need its own round trip, and a read has only 16 KiB with TLS.
 *
 * Stored commands never begin a read-ahead. So a connection still has regular moments without a running
 * command, in which a shutdown can close it.
 */
import { limits } from '../sockets/limits.ts';
import type { CommandRunner, RunnerOptions } from './command-runner.ts';
import type { HeldInput } from './held-input.ts';
import { inputLimits } from './limits.ts';

export class ReadAhead {
  readonly #options: RunnerOptions;
  readonly #runner: CommandRunner;
  #isUseful = false;

  constructor(options: RunnerOptions, runner: CommandRunner) {
    this.#options = options;
    this.#runner = runner;
  }

  /** Called after `consumed` of the `length` bytes of a chunk have begun to run. */
  recordRun(consumed: number, length: number, wasStored: boolean): void {
    // If commands run one by one, as transactions do, each would only copy more stored input.
    const runsTogether = 2 * consumed > length;
    this.#isUseful = !wasStored && runsTogether && consumed >= inputLimits.readAheadChunkBytesMin;
  }

  /**
   * Makes room for a chunk that can't run yet, and for the next read. Returns false if the connection must not read ahead.
   * Without this room, hundreds of connections could see the same spare memory, and then lose their input.
   */
  reserveRead(held: HeldInput, chunkBytes: number): boolean {
    if (!this.#allowsRead(held.length + chunkBytes)) return false;
    return held.reserve(chunkBytes + limits.inputBytes, this.#runner.needed);
  }

  #allowsRead(heldBytes: number): boolean {
    if (!this.#isUseful || heldBytes > inputLimits.readAheadBytesMax) return false;
    const { client, context, output } = this.#options;
    const { blocked } = this.#runner;
    const awaitsLeader = blocked === 'waiting' && client.awaitsReplies;
    const awaitsCommit = blocked === undefined && output.uncommitted !== undefined;
    return (awaitsLeader || awaitsCommit) && context.allowance.hasSpareRoom;
  }
}
