/**
 * Keeps a starting node unready until DNS resolves its advertised name to its own address.
 *
 * Redirects contain this name. DNS publishes it after the pod has started, and caches keep "no such name"
 * or the address of the previous pod for some time. Replication doesn't reveal that, because this node dials its
 * peers. The operator gives a new node no shards, and replaces no other pod, until the node is ready.
 */
import { lookup } from 'node:dns/promises';
import { isIP } from 'node:net';
import os from 'node:os';
import type { Scheduler } from '@r-db/kubernetes/scheduler.ts';
import { processLimits } from './limits.ts';

export interface AdvertisedNameOptions {
  /** A DNS name. An IP address needs no check. */
  readonly host: string;
  readonly scheduler: Scheduler;
  /** Called once if the node stops waiting for the name. */
  readonly warn: (message: string) => void;
  /** Returns the addresses of a name, or rejects with an error that has a `code`. Default: the system's resolver. */
  readonly resolve?: (host: string) => Promise<readonly string[]>;
}

export class AdvertisedName implements Disposable {
  readonly #options: AdvertisedNameOptions;
  #problem: string | undefined;
  #hasStarted = false;
  #cancelLookup = (): void => {};
  #cancelDeadline = (): void => {};

  constructor(options: AdvertisedNameOptions) {
    this.#options = options;
    if (isIP(options.host) === 0) this.#problem = `DNS has not yet resolved ${options.host}`;
  }

  /** The reason why the node isn't ready. Once it is undefined, it stays so. */
  get problem(): string | undefined {
    return this.#problem;
  }

  /**
   * Starts the lookups. Only the first call has an effect. The only node of a cluster redirects nobody, so it doesn't wait.
   */
  startCheck({ isOnlyNode }: { readonly isOnlyNode: boolean }): void {
    if (isOnlyNode && !this.#hasStarted) this.#endCheck();
    if (this.#hasStarted || this.#problem === undefined) return;
    this.#hasStarted = true;
    const { scheduler, warn } = this.#options;
    this.#cancelDeadline = scheduler.after(processLimits.advertisedNameWaitMs, () => {
      warn(`${this.#problem}. Clients may be unable to follow redirects to this node`);
      this.#endCheck();
    });
    void this.#lookUpName();
  }

  [Symbol.dispose](): void {
    this.#endCheck();
  }

  async #lookUpName(): Promise<void> {
    const { host, scheduler, resolve = resolveBySystem } = this.#options;
    const problem = await resolve(host).then(
      (addresses) => checkAddresses(host, addresses),
      ({ code }: NodeJS.ErrnoException) => `DNS does not resolve ${host} (${code})`,
    );
    if (this.#problem === undefined || problem === undefined) {
      this.#endCheck();
      return;
    }
    this.#problem = problem;
    this.#cancelLookup = scheduler.after(
      processLimits.advertisedNameRetryMs,
      () => void this.#lookUpName(),
    );
  }

  #endCheck(): void {
    this.#problem = undefined;
    this.#cancelLookup();
    this.#cancelDeadline();
  }
}

async function resolveBySystem(host: string): Promise<readonly string[]> {
  return (await lookup(host, { all: true })).map(({ address }) => address);
}

/** Returns the problem, or undefined if one of the addresses belongs to this node. */
function checkAddresses(host: string, addresses: readonly string[]): string | undefined {
  try {
    const own = Object.values(os.networkInterfaces()).flatMap((each) => each ?? []);
    if (own.some(({ address }) => addresses.includes(address))) return undefined;
  } catch (error) {
    // The list needs a free file descriptor.
    return `the addresses of this node are unknown: ${(error as Error).message}`;
  }
  return `DNS resolves ${host} to ${addresses.join(', ')}, which is not an address of this node`;
}
