/**
 * Seals and commits the writes of one node, as its replication does. The test decides when a batch is committed or
 * rolled back, and when the node has no other replicas.
 */
import type { Engine } from '../../engine/types.ts';
import type { Batches, Outcome } from '../../replication/batches.ts';
import { limits } from '../../replication/core/limits.ts';
import { type SessionBounds, Sessions } from '../../replication/core/session-table.ts';

export interface TestCommitsOptions {
  readonly engine: Engine;
  readonly batches: Batches;
  /** Wakes the commands that wait for a shard. */
  readonly onBatchOver: (shard: number) => void;
  /** Default: all answers are kept, so that every write can be repeated. */
  readonly sessionBounds?: SessionBounds | undefined;
}

const allAnswers = { ...limits, sessionResultBytesMax: 2 ** 24, sessionBytesMax: 2 ** 28 };

export class TestCommits {
  readonly #options: TestCommitsOptions;
  readonly #sessions: Sessions[] = [];
  readonly #replicated = new Set<number>();
  /** The batch in flight of each shard. */
  readonly #inFlight = new Map<number, number>();

  constructor(options: TestCommitsOptions) {
    this.#options = options;
  }

  sessions(shard: number): Sessions {
    const { sessionBounds = allAnswers } = this.#options;
    this.#sessions[shard] ??= new Sessions(sessionBounds);
    return this.#sessions[shard];
  }

  isReplicated(shard: number): boolean {
    return this.#replicated.has(shard);
  }

  /**
   * Begins or ends the time in which writes wait for a commit. Returns false if clients have written in the meantime. Then
   * nothing has changed.
   */
  setReplicated(shard: number, isReplicated: boolean): boolean {
    const { engine } = this.#options;
    if (this.isReplicated(shard) && !isReplicated) this.#commitAlone(shard);
    if (!engine.setReplicated(shard, isReplicated)) return false;
    if (isReplicated) this.#replicated.add(shard);
    else this.#replicated.delete(shard);
    return true;
  }

  #commitAlone(shard: number): void {
    this.resolve(shard, 'committed');
    const sealed = this.#seal(shard);
    this.#options.engine.commit(shard);
    this.sessions(shard).commitAlone(Date.now());
    if (sealed !== undefined) this.#report(shard, sealed.batch, 'committed');
  }

  /** Seals the gathered writes of a shard, unless a batch is in flight. */
  seal(shard: number): void {
    if (this.#inFlight.has(shard) || !this.isReplicated(shard)) return;
    const sealed = this.#seal(shard);
    if (sealed === undefined) return;
    this.sessions(shard).sealEntry(sealed.content, Date.now());
    this.#inFlight.set(shard, sealed.batch);
  }

  /** Ends the batch in flight, if there is one. */
  resolve(shard: number, outcome: Outcome): void {
    const { engine } = this.#options;
    const batch = this.#inFlight.get(shard);
    if (batch === undefined) return;
    const isDone = outcome === 'committed' ? engine.commit(shard) : engine.rollback(shard);
    if (!isDone) throw new Error(`shard ${shard} is busy`);
    this.#inFlight.delete(shard);
    if (outcome === 'committed') this.sessions(shard).commitSealed();
    else this.sessions(shard).rollBackSealed();
    this.#report(shard, batch, outcome);
  }

  /** Ends the leadership. Unsealed writes are dropped too, because they would block the next leadership. */
  endLeadership(shard: number): void {
    const { engine, batches, onBatchOver } = this.#options;
    engine.publish(shard, { role: 'starting' });
    this.resolve(shard, 'unknown');
    this.sessions(shard).dropGathered();
    if (!engine.rollback(shard)) throw new Error(`shard ${shard} is busy`);
    batches.abandon(shard);
    onBatchOver(shard);
  }

  #seal(shard: number): Exclude<ReturnType<Engine['seal']>, 'busy'> {
    const sealed = this.#options.engine.seal(shard);
    if (sealed === 'busy') throw new Error(`shard ${shard} is busy`);
    return sealed;
  }

  #report(shard: number, batch: number, outcome: Outcome): void {
    this.#options.batches.resolve(shard, batch, outcome);
    this.#options.onBatchOver(shard);
  }
}
