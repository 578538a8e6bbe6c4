/** The changed keys that other nodes have reported, and that this thread has not checked yet. */
import { serverLimits } from '../../runtime/limits.ts';

export class ReportedChanges {
  #keys: string[] = [];
  #bytes = 0;

  get isEmpty(): boolean {
    return this.#keys.length === 0;
  }

  /** Whether the caller must give up these keys before it adds more. */
  get isFull(): boolean {
    const { changedKeysOfNode, reportedChangesBytesMax } = serverLimits;
    return this.#keys.length > changedKeysOfNode || this.#bytes > reportedChangesBytesMax;
  }

  addKeys(keys: readonly string[]): void {
    this.#keys.push(...keys);
    for (const { length } of keys) this.#bytes += length;
  }

  takeKeys(): readonly string[] {
    const keys = this.#keys;
    this.clear();
    return keys;
  }

  clear(): void {
    this.#keys = [];
    this.#bytes = 0;
  }
}
