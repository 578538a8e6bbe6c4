/** Counts what an import has done, and what it could not take over. */
import { problemsMax } from './limits.ts';

export interface Problem {
  readonly reason: string;
  /** Number of keys, or of other things outside of keys. */
  count: number;
  /** One of the keys; undefined if the problem concerns none. */
  readonly example: Buffer | undefined;
}

/** A live server whose changes the import follows. */
export interface SourceProgress {
  readonly name: string;
  phase: 'copying' | 'following' | 'taking over' | 'done';
  /** Commands that the cluster has executed since the copy. */
  commands: number;
  /** Bytes of commands that the cluster lacks; undefined during the copy. */
  lagBytes: number | undefined;
  /** Keys that were equal after the last write. */
  comparedKeys: number;
  /** What the import can't guarantee for this source. */
  warning?: string;
  /** Sentinels watch this source, and can replace it during its pause. */
  hasSentinels?: boolean;
}

export class ImportReport {
  keys = 0;
  /** Keys that had expired before they were written. */
  expiredKeys = 0;
  readonly sources: SourceProgress[] = [];
  readonly #problems = new Map<string, Problem>();
  readonly #refusedKeys = new WeakSet<Buffer>();

  /** What r_db can't store, or has refused. */
  get problems(): readonly Problem[] {
    return [...this.#problems.values()];
  }

  addSource(name: string): SourceProgress {
    const source: SourceProgress = {
      ...{ name, phase: 'copying', commands: 0, lagBytes: undefined, comparedKeys: 0 },
    };
    this.sources.push(source);
    return source;
  }

  /** The cluster has refused a command of a key that counts as imported. */
  refuseKey(key: Buffer, reason: string): void {
    if (this.#refusedKeys.has(key)) return;
    this.#refusedKeys.add(key);
    this.keys--;
    this.addProblem(reason, key);
  }

  addProblem(reason: string, key?: Buffer): void {
    const isNew = !this.#problems.has(reason) && this.#problems.size >= problemsMax;
    const name = isNew ? 'other reasons' : reason;
    const known = this.#problems.get(name);
    if (known !== undefined) known.count++;
    else this.#problems.set(name, { reason: name, count: 1, example: key });
  }
}
