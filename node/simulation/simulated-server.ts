/**
 * The servers of a simulated node. They use the engine, batches and sessions like the servers for
 * RESP and gRPC. A command waits while a batch of its shard is in flight. A reply waits until its
 * own batch is committed.
 */

import type { Serving } from '../engine/shard-functions.ts';
import { Batches, type Outcome } from '../replication/batches.ts';
import type { RequestId, Sessions } from '../replication/core/session-table.ts';
import type { ShardHost } from '../replication/shard-host.ts';
import type { Command, SimulatedEngine } from './simulated-engine.ts';
import type { Process } from './simulated-process.ts';

/**
 * `refused`: the request had certainly no effect. `unknown`, `ended`: it may have been executed.
 */
export type WriteOutcome =
  | {
      readonly kind: 'done';
      readonly value: string;
      readonly shard: number;
      readonly generation: number;
    }
  | { readonly kind: 'refused' | 'unknown' | 'ended' };

interface Write {
  readonly command: Command;
  readonly request: RequestId | undefined;
  /** Called before each attempt. A command can wait until the shard has another generation. */
  readonly begins: () => void;
  readonly done: (outcome: WriteOutcome) => void;
}

const parkedMax = 16;
const refusal = { kind: 'refused' } as const;

export class SimulatedServer {
  readonly #process: Process;
  readonly #engine: SimulatedEngine;
  readonly #host: ShardHost;
  readonly #batches: Batches;
  /** The index is the shard that had the keys when the cluster began. */
  readonly #parked: Write[][] = [];
  /** By shard: a counter that changes with each leadership. */
  readonly #counters: number[] = [];
  /** By shard: whether promises allowed reads when the control block was published. */
  readonly #readable: boolean[] = [];

  constructor(process: Process, engine: SimulatedEngine, host: ShardHost) {
    this.#process = process;
    this.#engine = engine;
    this.#host = host;
    this.#batches = new Batches({ engine, onGathered: (shard) => host.scheduleSeal(shard) });
  }

  /** `root`: the shard that had the key when the cluster began. */
  write(root: number, write: Write): void {
    const parked = this.#parkedOf(root);
    if (parked.length > 0 || !this.#tryWrite(root, write)) {
      if (parked.length < parkedMax) parked.push(write);
      else write.done(refusal);
    }
  }

  /**
   * Reads the value now, and checks and replies after `slowMs`. The process can be paused in
   * between.
   */
  read(
    root: number,
    key: string,
    slowMs: number,
    done: (answer: { value: string | undefined } | undefined) => void,
  ): void {
    const { broken } = this.#process.cluster.world;
    const shard = this.#engine.shardOf(root, key);
    const value = this.#engine.data(shard).get(key)?.value;
    const counter = this.#counters[shard];
    if (this.#engine.serving(shard).role !== 'leader') {
      done(undefined);
      return;
    }
    this.#process.after(slowMs, () => {
      const serving = this.#engine.serving(shard);
      const leads = serving.role === 'leader';
      const isSame = counter === this.#counters[shard] || broken === 'read-across-leaderships';
      const isCovered = leads && this.#process.nowMs < serving.readUntilMs;
      const may = broken === 'read-cached' ? this.#readable[shard] === true : isCovered;
      done(leads && isSame && may ? { value } : undefined);
    });
  }

  /** A conditional write that changes nothing, such as `SET … NX GET`. It makes no batch, and replies at once. */
  writeUnchanged(root: number, key: string): { value: string | undefined } | undefined {
    const shard = this.#engine.shardOf(root, key);
    const serving = this.#engine.serving(shard);
    if (serving.role !== 'leader' || !serving.writable) return undefined;
    if (!this.#hasPromisesToWrite(serving.readUntilMs)) return undefined;
    return { value: this.#engine.data(shard).get(key)?.value };
  }

  #hasPromisesToWrite(untilMs: number): boolean {
    const { nowMs, cluster } = this.#process;
    return nowMs < untilMs || cluster.world.broken === 'write-unchecked';
  }

  /**
   * Reads the copy of a follower. The value contains every write that was acknowledged before
   * `asOfMs`, a time of this node's clock.
   */
  readStale(
    root: number,
    key: string,
  ): { readonly value: string | undefined; readonly asOfMs: number } | undefined {
    const shard = this.#engine.shardOf(root, key);
    const serving = this.#engine.serving(shard);
    if (serving.role !== 'elsewhere' || serving.replicaReadable !== true) return undefined;
    const { freshAsOfMs } = serving;
    const value = this.#engine.data(shard).get(key)?.value;
    return freshAsOfMs === undefined ? undefined : { value, asOfMs: freshAsOfMs };
  }

  published(shard: number, serving: Serving, before: Serving): void {
    const isSame =
      before.role === 'leader' && serving.role === 'leader' && before.epoch === serving.epoch;
    if (!isSame) this.#counters[shard] = (this.#counters[shard] ?? 0) + 1;
    this.#readable[shard] = serving.role === 'leader' && this.#process.nowMs < serving.readUntilMs;
    this.#wake(shard);
  }

  resolved(shard: number, batch: number, outcome: Outcome): void {
    this.#batches.resolve(shard, batch, outcome);
    this.#wake(shard);
  }

  abandoned(shard: number): void {
    this.#batches.abandon(shard);
    this.#wake(shard);
  }

  #parkedOf(root: number): Write[] {
    this.#parked[root] ??= [];
    return this.#parked[root];
  }

  /** Waiting commands run in the next turn. */
  #wake(shard: number): void {
    const root = this.#engine.rootOf(shard);
    if (root === undefined || this.#parkedOf(root).length === 0) return;
    this.#process.after(0, () => {
      const parked = this.#parkedOf(root).splice(0);
      for (const write of parked) this.write(root, write);
    });
  }

  /** Returns false if the write must wait. */
  #tryWrite(root: number, { command, request, begins, done }: Write): boolean {
    begins();
    const shard = this.#engine.shardOf(root, command.key);
    const serving = this.#engine.serving(shard);
    const { wallMs, full, cluster } = this.#process;
    const needsMemory = command.kind !== 'remove';
    if (serving.role !== 'leader' || !serving.writable) {
      done(refusal);
      return true;
    }
    if (!this.#hasPromisesToWrite(serving.readUntilMs)) return false;
    if (needsMemory && (serving.refuseMemory === true || full)) {
      done(refusal);
      return true;
    }
    if (this.#engine.isSealed(shard)) return false;
    const { generation } = serving;
    const sessions = this.#host.sessions(shard);
    if (request !== undefined && cluster.world.broken !== 'retry-executed-again') {
      const found = sessions?.beginRequest(request, wallMs);
      if (found?.kind === 'pending') return false;
      if (found?.kind === 'answered') {
        const value = new TextDecoder().decode(found.result);
        done({ kind: 'done', value, shard, generation });
        return true;
      }
      if (found?.kind === 'ended') {
        done({ kind: 'ended' });
        return true;
      }
    }
    const value = this.#engine.execute(shard, command);
    this.#record(sessions, request, value);
    const held = this.#batches.hold({
      resolved: (outcome) => {
        if (outcome === 'committed') done({ kind: 'done', value, shard, generation });
        else done(outcome === 'unknown' ? { kind: 'unknown' } : refusal);
      },
    });
    if (held > 0) return true;
    sessions?.commitAlone(wallMs);
    done({ kind: 'done', value, shard, generation });
    return true;
  }

  #record(sessions: Sessions | undefined, request: RequestId | undefined, value: string): void {
    if (request !== undefined) sessions?.recordAnswer(request, new TextEncoder().encode(value));
  }
}
