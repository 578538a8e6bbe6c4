/** Where backups are: a folder, or a bucket of an object store. */

export interface BackupStore {
  /** How messages name it. */
  readonly name: string;
  /** Reserves the name of a new backup, if the store can do that. Returns false if another backup has it. */
  reserve?(backup: string): Promise<boolean>;
  /** Stores an object. It appears only when it is complete. `signal` ends a slow transfer, with its reason. */
  write(name: string, content: AsyncIterable<Uint8Array>, signal?: AbortSignal): Promise<void>;
  /** Reads an object. Throws MissingObjectError if there is none. `signal` is as for `write`. */
  read(name: string, signal?: AbortSignal): AsyncIterable<Uint8Array>;
  /** Returns the names of all objects, in ascending order. */
  list(): Promise<readonly string[]>;
  /** Deletes an object, if there is one. */
  remove(name: string): Promise<void>;
}

/** The store has no object with this name. */
export class MissingObjectError extends Error {}
