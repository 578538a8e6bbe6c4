/**
 * The changed keys that the clients of a thread don't know yet. A client that doesn't read its replies can keep them for
 * long. So their memory is bounded, and a client must drop its whole cache if a name has no room.
 */
import { serverLimits } from '../../runtime/limits.ts';

/** The keys that a client must drop, and whether each has changed several times. `all`: any key can have changed. */
export type Changes = ReadonlyMap<string, boolean> | 'all';

interface Names {
  readonly keys: Map<string, boolean>;
  bytes: number;
}

/** Memory of an entry in addition to the name. */
const entryBytes = 64;

export class UnsentChanges<Client> {
  readonly #clients = new Map<Client, Names | 'all'>();
  readonly #keysMax: number;
  #bytes = 0;

  /** `keysMax`: how many names one client can have. */
  constructor(keysMax: number) {
    this.#keysMax = keysMax;
  }

  /** Memory of the names of all clients. */
  get bytes(): number {
    return this.#bytes;
  }

  /** Whether so much memory is in use that clients which can't get their names now should give them up. */
  get isShort(): boolean {
    return this.#bytes > serverLimits.unsentChangesBytesMax * serverLimits.stalledChangesShare;
  }

  has(client: Client): boolean {
    return this.#clients.has(client);
  }

  /** Returns the clients that have changes now, in the order of their first change. */
  listClients(): Client[] {
    return [...this.#clients.keys()];
  }

  addKey(client: Client, key: string): void {
    const { hashedNameBytesMax, unsentChangesBytesMax } = serverLimits;
    const names = this.#clients.get(client) ?? { keys: new Map<string, boolean>(), bytes: 0 };
    if (names === 'all') return;
    const bytes = entryBytes + key.length;
    const hasRoom =
      key.length <= hashedNameBytesMax &&
      names.keys.size < this.#keysMax &&
      this.#bytes + bytes <= unsentChangesBytesMax;
    if (!hasRoom) {
      this.addAllKeys(client);
      return;
    }
    const isRepeated = names.keys.has(key);
    names.keys.set(key, isRepeated);
    if (isRepeated) return;
    names.bytes += bytes;
    this.#bytes += bytes;
    this.#clients.set(client, names);
  }

  /** Adds the result of `takeChanges` of another table. */
  addChanges(client: Client, changes: Changes): void {
    if (changes === 'all') {
      this.addAllKeys(client);
      return;
    }
    for (const [key, isRepeated] of changes) {
      this.addKey(client, key);
      if (isRepeated) this.addKey(client, key);
    }
  }

  addAllKeys(client: Client): void {
    const names = this.#clients.get(client);
    if (typeof names === 'object') this.#bytes -= names.bytes;
    this.#clients.set(client, 'all');
  }

  /** Forgets the changes of a client, and returns them. */
  takeChanges(client: Client): Changes | undefined {
    const names = this.#clients.get(client);
    this.#clients.delete(client);
    if (typeof names !== 'object') return names;
    this.#bytes -= names.bytes;
    return names.keys;
  }

  /** Like `takeChanges`, but stops when the names have reached `bytesMax` of memory. The rest waits behind all other clients. */
  takeOldestChanges(client: Client, bytesMax: number): Changes | undefined {
    const names = this.#clients.get(client);
    if (typeof names !== 'object' || names.bytes <= bytesMax) return this.takeChanges(client);
    const oldest = new Map<string, boolean>();
    let bytes = 0;
    for (const [key, isRepeated] of names.keys) {
      if (bytes >= bytesMax) break;
      oldest.set(key, isRepeated);
      names.keys.delete(key);
      bytes += entryBytes + key.length;
    }
    names.bytes -= bytes;
    this.#bytes -= bytes;
    this.#clients.delete(client);
    if (names.keys.size > 0) this.#clients.set(client, names);
    return oldest;
  }
}
