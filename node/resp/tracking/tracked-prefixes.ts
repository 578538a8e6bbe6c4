/** Clients that get the names of all changed keys with certain prefixes. */
import type { Subscriber } from '../pubsub/subscriptions.ts';

/** Memory of a prefix in addition to its text. */
const prefixBytes = 300;

export class TrackedPrefixes {
  /** Memory of all prefixes. */
  bytes = 0;
  readonly #clients = new Map<string, Set<Subscriber>>();
  /** All lengths of prefixes, so that a search needs one look-up for each of them. */
  #lengths: readonly number[] = [];

  /** The cost of `find`, expressed in bytes of commands. */
  get costOfSearch(): number {
    return 32 + 16 * this.#lengths.length;
  }

  /** Memory of prefixes. */
  static costOf(prefixes: readonly string[]): number {
    return prefixes.reduce((sum, { length }) => sum + prefixBytes + length, prefixBytes);
  }

  add(who: Subscriber, prefixes: readonly string[]): void {
    for (const prefix of prefixes) {
      const clients = this.#clients.get(prefix);
      if (clients === undefined) this.#clients.set(prefix, new Set([who]));
      else clients.add(who);
    }
    this.bytes += TrackedPrefixes.costOf(prefixes);
    this.#findLengths();
  }

  delete(who: Subscriber, prefixes: readonly string[]): void {
    this.bytes -= TrackedPrefixes.costOf(prefixes);
    for (const prefix of prefixes) {
      const clients = this.#clients.get(prefix);
      clients?.delete(who);
      if (clients?.size === 0) this.#clients.delete(prefix);
    }
    this.#findLengths();
  }

  #findLengths(): void {
    this.#lengths = [...new Set([...this.#clients.keys()].map(({ length }) => length))];
  }

  *find(key: string): Generator<Subscriber> {
    for (const length of this.#lengths) {
      if (length <= key.length) yield* this.#clients.get(key.slice(0, length)) ?? [];
    }
  }
}
