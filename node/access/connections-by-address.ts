/**
 * Connections that must give way if there are too many, such as those without a login on a full port. The address
 * that has the most of them loses its oldest one, so a flood hits its own sender first.
 */
export class ConnectionsByAddress<Connection> {
  /** The connections of each address, the oldest first. */
  readonly #byAddress = new Map<string, Set<Connection>>();
  readonly #addresses = new Map<Connection, string>();

  get size(): number {
    return this.#addresses.size;
  }

  add(connection: Connection, address: string): void {
    const ofAddress = this.#byAddress.get(address) ?? new Set();
    this.#byAddress.set(address, ofAddress.add(connection));
    this.#addresses.set(connection, address);
  }

  /** Does nothing for an unknown connection. */
  delete(connection: Connection): void {
    const address = this.#addresses.get(connection);
    if (address === undefined) return;
    this.#addresses.delete(connection);
    const ofAddress = this.#byAddress.get(address);
    ofAddress?.delete(connection);
    if (ofAddress?.size === 0) this.#byAddress.delete(address);
  }

  /** Returns undefined for an unknown connection. */
  addressOf(connection: Connection): string | undefined {
    return this.#addresses.get(connection);
  }

  /** Returns all connections of an address. */
  ofAddress(address: string): readonly Connection[] {
    return [...(this.#byAddress.get(address) ?? [])];
  }

  /** Removes and returns the connection that the caller must close. Undefined: there is none. */
  takeLeastWanted(): Connection | undefined {
    let most: ReadonlySet<Connection> = new Set();
    for (const ofAddress of this.#byAddress.values()) {
      if (ofAddress.size > most.size) most = ofAddress;
    }
    const [oldest] = most;
    if (oldest !== undefined) this.delete(oldest);
    return oldest;
  }
}
