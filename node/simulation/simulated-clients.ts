/**
 * Clients that write unique values, increment counters and read. They record each result with its
 * time.
 *
 * Some writes carry a request ID. Their clients repeat them, always at the current leader, until
 * they get an answer. Such a write must take effect exactly once. Other writes are sent once, as
 * over RESP.
 */

import type { RequestId } from '../replication/core/session-table.ts';
import type { KeyHistory } from './checkers.ts';
import type { CounterOperation } from './counter-history.ts';
import type { RegisterOperation } from './linearizability.ts';
import { SessionClient } from './session-client.ts';
import type { Cluster } from './simulated-cluster.ts';
import type { Command } from './simulated-engine.ts';
import type { Process } from './simulated-process.ts';
import type { WriteOutcome } from './simulated-server.ts';
import { pick } from './simulation-world.ts';

export interface ClientOptions {
  readonly clients: number;
  readonly keys: number;
  /** Longest pause between two operations of a client. */
  readonly clientPauseMs: number;
  /** Share of operations that go to a random node. */
  readonly astray: number;
  readonly reads: number;
  /** Longest time between reading a value and replying, for some of the reads. */
  readonly slowReadMs: number;
  /** Share of clients whose writes carry request IDs. */
  readonly retrying: number;
  /** Share of reads that any replica can serve. The replica reports how old its data can be. */
  readonly anyReplica: number;
  /**
   * Share of operations that set or remove keys which no client reads. All copies must be equal in
   * them.
   */
  readonly removals: number;
  /** Share of reads that are conditional writes without an effect. */
  readonly unchanged?: number;
  /** Share of writes that increment. */
  readonly increments: number;
  /** Share of lost answers to writes, and the longest time until a client repeats its request. */
  readonly answersLost: number;
  readonly retryMs: number;
}

const counter = 'n';
const removableKeys = 24;
/** Time after which a client gives up a write. */
const patienceMs = 5_000;

export class Clients {
  readonly #cluster: Cluster;
  readonly #options: ClientOptions;
  #values = 0;
  #stopped = false;
  #era = 0;
  done = 0;

  constructor(cluster: Cluster, options: ClientOptions) {
    this.#cluster = cluster;
    this.#options = options;
  }

  start(): void {
    this.#stopped = false;
    this.#era++;
    const { clients, retrying } = this.#options;
    for (let client = 0; client < clients; client++) {
      const session =
        client < clients * retrying ? new SessionClient(this.#cluster.world) : undefined;
      this.#next(session, this.#era);
    }
  }

  stop(): void {
    this.#stopped = true;
  }

  /** Reads every key once at its leader. */
  readAll(): void {
    const { keys, increments } = this.#options;
    const all = Array.from({ length: keys }, (_, key) => `k${key}`);
    if (increments > 0) all.push(counter);
    for (let root = 0; root < this.#cluster.options.shards; root++) {
      for (const key of all) {
        const leader = this.#cluster.leaderOf(this.#cluster.shardOf(root, key));
        if (leader !== undefined) this.read(leader, root, key, 0.1);
      }
    }
  }

  #next(session: SessionClient | undefined, era: number): void {
    const { clock, random } = this.#cluster.world;
    clock.after(random() * this.#options.clientPauseMs, () => {
      if (this.#stopped || era !== this.#era) return;
      this.#operate(session, () => this.#next(session, era));
    });
  }

  #operate(session: SessionClient | undefined, then: () => void): void {
    const { random } = this.#cluster.world;
    const { keys, reads, anyReplica, slowReadMs, increments, removals } = this.#options;
    const { unchanged = 0 } = this.#options;
    const shard = Math.floor(random() * this.#cluster.options.shards);
    if (removals > 0 && random() < removals) {
      this.#setOrRemove(shard);
      then();
      return;
    }
    const counting = increments > 0 && random() < increments;
    const key = counting ? counter : `k${Math.floor(random() * keys)}`;
    if (random() < reads) {
      if (random() < anyReplica) {
        const target = pick(this.#cluster.processes, random);
        if (target !== undefined) this.#readAny(target, shard, key);
      } else {
        const target = this.#target(shard, key);
        const slowMs = random() < 0.2 ? random() * slowReadMs : 0.1;
        const isWrite = unchanged > 0 && random() < unchanged;
        if (target !== undefined && isWrite) this.#writeUnchanged(target, shard, key);
        else if (target !== undefined) this.read(target, shard, key, slowMs);
      }
      then();
    } else {
      const write = this.#write(shard, key, counting);
      if (session === undefined) {
        this.#try(shard, write, undefined, () => {});
        then();
      } else this.#insist(shard, write, session, then);
    }
  }

  #setOrRemove(shard: number): void {
    const { random } = this.#cluster.world;
    const target = this.#target(shard, 'r0');
    const key = `r${Math.floor(random() * removableKeys)}`;
    const command: Command =
      random() < 0.5 ? { kind: 'remove', key } : { kind: 'set', key, value: `${++this.#values}` };
    if (target === undefined) return;
    this.#reach(target, () =>
      target.server.write(shard, { command, request: undefined, begins: () => {}, done: () => {} }),
    );
  }

  /** Returns a process that considers itself the leader, or sometimes a random one. */
  #target(root: number, key: string): Process | undefined {
    const { processes, world } = this.#cluster;
    if (world.random() < this.#options.astray) return pick(processes, world.random);
    const leaders = processes.filter(
      ({ engine }) => engine.serving(engine.shardOf(root, key)).role === 'leader',
    );
    return pick(leaders.length === 0 ? processes : leaders, world.random);
  }

  read(target: Process, shard: number, key: string, slowMs: number): void {
    const { clock } = this.#cluster.world;
    const startMs = clock.nowMs;
    const history = this.#cluster.history(shard, key);
    this.#reach(target, () =>
      target.server.read(shard, key, slowMs, (answer) => {
        if (answer !== undefined) this.#sawValue(history, key, answer.value, startMs);
      }),
    );
  }

  #writeUnchanged(target: Process, shard: number, key: string): void {
    const startMs = this.#cluster.world.clock.nowMs;
    const history = this.#cluster.history(shard, key);
    this.#reach(target, () => {
      const answer = target.server.writeUnchanged(shard, key);
      if (answer !== undefined) this.#sawValue(history, key, answer.value, startMs);
    });
  }

  /** The read counts as if it had begun when the data was certainly fresh. */
  #readAny(target: Process, shard: number, key: string): void {
    const history = this.#cluster.history(shard, key);
    this.#reach(target, () => {
      const answer = target.server.readStale(shard, key);
      if (answer === undefined) return;
      const { value, asOfMs } = answer;
      // The times of two clocks are compared, so a small margin is needed.
      const sinceMs = target.trueMs(asOfMs) - 0.001;
      // Older reads belong to an earlier generation.
      if (sinceMs >= history.sinceMs) this.#sawValue(history, key, value, sinceMs);
    });
  }

  #sawValue(history: KeyHistory, key: string, value: string | undefined, startMs: number): void {
    this.done++;
    const endMs = this.#cluster.world.clock.nowMs;
    if (key !== counter) history.record({ kind: 'read', value, startMs, endMs });
    else history.count({ kind: 'read', value: Number(value ?? 0), startMs, endMs });
  }

  #write(shard: number, key: string, counting: boolean): PendingWrite {
    const startMs = this.#cluster.world.clock.nowMs;
    const endMs = Number.POSITIVE_INFINITY;
    const common = { operations: new Map(), done: false } as const;
    const write: PendingWrite = counting
      ? {
          ...common,
          command: { kind: 'increment', key },
          operation: { kind: 'increment', value: 0, startMs, endMs },
        }
      : {
          ...common,
          command: { kind: 'set', key, value: `${++this.#values}` },
          operation: { kind: 'write', value: `${this.#values}`, startMs, endMs },
        };
    this.#writeDown(shard, write);
    return write;
  }

  /**
   * Records the write before its answer. Without an answer, it can take effect at any time, and
   * also in the next generation if it is repeated there.
   */
  #writeDown(shard: number, write: PendingWrite): void {
    const { command, operations } = write;
    const history = this.#cluster.history(shard, command.key);
    if (operations.has(history)) return;
    // An answer from a lost generation doesn't apply to an attempt in the next one.
    const operation = { ...write.operation };
    operations.set(history, operation);
    if (operation.kind === 'increment') history.count(operation);
    else history.record(operation);
  }

  #try(
    shard: number,
    write: PendingWrite,
    request: RequestId | undefined,
    done: (outcome: WriteOutcome) => void,
  ): void {
    const { clock, note, random } = this.#cluster.world;
    const target = this.#target(shard, write.command.key);
    if (target === undefined) {
      done({ kind: 'refused' });
      return;
    }
    const { command } = write;
    this.#writeDown(shard, write);
    const isLost = request !== undefined && random() < this.#options.answersLost;
    const begins = () => this.#writeDown(shard, write);
    this.#reach(target, () => {
      const answered = (outcome: WriteOutcome): void => {
        if (isLost) return;
        note(() => `${tryText(command, request)} at ${target.self} ${outcome.kind}`);
        if (outcome.kind === 'done' && !write.done) {
          this.done++;
          write.done = true;
          for (const [history, operation] of write.operations) {
            if (history.generations.get(outcome.shard) !== outcome.generation) continue;
            operation.endMs = clock.nowMs;
            if (operation.kind === 'increment') operation.value = Number(outcome.value);
          }
        }
        done(outcome);
      };
      target.server.write(shard, { command, request, begins, done: answered });
    });
  }

  /**
   * Repeats the write, each time at a possible leader. An answer to an earlier attempt counts too.
   */
  #insist(shard: number, write: PendingWrite, session: SessionClient, then: () => void): void {
    const { clock, random } = this.#cluster.world;
    const request = session.begin(clock.nowMs);
    const giveUpMs = clock.nowMs + patienceMs;
    let left = true;
    const leave = () => {
      if (!left) return;
      left = false;
      session.answered(request.number);
      then();
    };
    const attempt = () => {
      if (!left) return;
      if (clock.nowMs >= giveUpMs || this.#stopped) {
        leave();
        return;
      }
      // A later attempt can overtake this one.
      let tried = false;
      const again = (afterMs: number) => {
        if (tried) return;
        tried = true;
        clock.after(afterMs, attempt);
      };
      clock.after(100 + random() * this.#options.retryMs, () => again(0));
      this.#try(shard, write, session.again(request), (outcome) => {
        if (outcome.kind === 'ended') session.renew(clock.nowMs);
        if (outcome.kind === 'ended' || write.done) leave();
        else again(10 + random() * 50);
      });
    };
    attempt();
  }

  #reach(target: Process, what: () => void): void {
    const { clock, random } = this.#cluster.world;
    clock.after(random(), () => target.run(what));
  }
}

type PendingRegister = { -readonly [K in keyof RegisterOperation]: RegisterOperation[K] };

type PendingOperation =
  | (PendingRegister & { readonly kind: 'write' })
  | (CounterOperation & { readonly kind: 'increment' });

interface PendingWrite {
  readonly command: Command;
  /** The recorded operation while there is no answer. */
  readonly operation: PendingOperation;
  /** The operations by the generation that they may have reached. */
  readonly operations: Map<KeyHistory, PendingOperation>;
  done: boolean;
}

function tryText(command: Command, request: RequestId | undefined): string {
  const number = request === undefined ? '' : ` ${request.number}`;
  return `client${number}: ${command.key}=${command.kind === 'set' ? command.value : '+'}`;
}
