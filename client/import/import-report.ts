/** Counts what an import has done, and what it could not take over. */
import { KeyFilter } from './expiring-keys.ts';
import { nameOf, parseName } from './key-names.ts';
import { databases, missingKeysMax, problemsMax } from './limits.ts';
import { ownedByModule } from './rdb-values.ts';

export const wrongDatabase = `the database must be from 0 to ${databases - 1} in the cluster`;

export const evictionReason =
  'the cluster has evicted keys for lack of memory, so collections can be incomplete: give it more memory, and begin again';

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
  /** The import can have written or deleted keys of the cluster. */
  hasBegun = false;
  /** Keys that had expired before they were written. */
  expiredKeys = 0;
  readonly sources: SourceProgress[] = [];
  /** Whether the user accepts the problems. Undefined: the user can still decide. */
  acceptsMissing: boolean | undefined = false;
  /** The reason for each refused key, by its name. A key leaves when the source deletes it, or when it fits. */
  readonly missing = new Map<string, string>();
  /** The names for which `missing` had no room. */
  #furtherMissing: KeyFilter | undefined;
  readonly #problems = new Map<string, Problem>();
  readonly #refusedKeys = new WeakSet<Buffer>();

  /** What r_db can't store, or has refused. */
  get problems(): readonly Problem[] {
    const all = new Map([...this.#problems].map(([reason, one]) => [reason, { ...one }]));
    for (const [name, reason] of this.missing) countProblem(all, reason, parseName(name).key);
    return [...all.values()];
  }

  /** Whether data is missing, and the user has not accepted that. */
  get needsAcceptance(): boolean {
    return this.acceptsMissing !== true && this.missing.size + this.#problems.size > 0;
  }

  addSource(name: string): SourceProgress {
    const source: SourceProgress = {
      ...{ name, phase: 'copying', commands: 0, lagBytes: undefined, comparedKeys: 0 },
    };
    this.sources.push(source);
    return source;
  }

  /** The cluster has refused a command of a key that counts as imported. */
  refuseKey(key: Buffer, reason: string, database: number): void {
    if (this.#refusedKeys.has(key)) return;
    this.#refusedKeys.add(key);
    this.keys--;
    this.addMissingKey(nameOf(database, key), reason);
  }

  addMissingKey(name: string, reason: string): void {
    if (this.missing.has(name) || this.missing.size < missingKeysMax) {
      this.missing.set(name, reason);
    } else if (!this.canBeMissing(name)) {
      this.#furtherMissing ??= new KeyFilter();
      this.#furtherMissing.add(Buffer.from(name));
      countProblem(this.#problems, reason, parseName(name).key);
    }
  }

  /** It is true for each refused key. Above `missingKeysMax`, it is also true for a few others. */
  canBeMissing(name: string): boolean {
    return this.missing.has(name) || this.#furtherMissing?.canHave(Buffer.from(name)) === true;
  }

  /** Whether the key is missing, and its length can be the reason. */
  canBeTooLong(name: string): boolean {
    const reason = this.missing.get(name);
    return reason !== undefined && reason !== wrongDatabase && !reason.endsWith(ownedByModule);
  }

  /** Nobody knows the names of evicted keys. */
  get hasEvictions(): boolean {
    return this.#problems.has(evictionReason);
  }

  addEvictions(added: number): void {
    const count = added + (this.#problems.get(evictionReason)?.count ?? 0);
    if (count === 0) return;
    this.#problems.set(evictionReason, { reason: evictionReason, count, example: undefined });
  }

  /** Reports data outside of keys. */
  addProblem(reason: string): void {
    countProblem(this.#problems, reason);
  }
}

function countProblem(problems: Map<string, Problem>, reason: string, key?: Buffer): void {
  const name = problems.has(reason) || problems.size < problemsMax ? reason : 'other reasons';
  const known = problems.get(name);
  if (known !== undefined) known.count++;
  else problems.set(name, { reason: name, count: 1, example: key });
}
