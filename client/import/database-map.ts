/**
 * Translates the numbers of databases, for `--database-offset`. Within an import, each number is that in
 * the cluster, also if the cluster has no such database. So only code that talks to the source translates.
 */
export class DatabaseMap {
  readonly #offset: number;

  constructor(offset = 0) {
    this.#offset = offset;
  }

  toCluster(sourceDatabase: number): number {
    return sourceDatabase + this.#offset;
  }

  toSource(database: number): number {
    return database - this.#offset;
  }

  /** Names a database of the cluster in a message. Users need the source's number to correct a key there. */
  describe(database: number): string {
    if (this.#offset === 0) return `database ${database}`;
    return `database ${this.toSource(database)} of the source (${database} in the cluster)`;
  }
}
