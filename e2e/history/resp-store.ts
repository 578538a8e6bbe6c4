/**
 * A Redis Cluster client without hidden retries. It follows redirects, and every other error is
 * the outcome.
 *
 * While a node answers nothing, new commands ask the other nodes first.
 *
 * While a shard has no leader, only one command at a time looks for it, and the others wait. All
 * of them together would take the processors from the nodes, which need them to elect a leader.
 */
import { setTimeout as sleep } from 'node:timers/promises';
import {
  askAgainMs,
  attemptMs,
  connectMs,
  goneMs,
  idleMs,
  operationMs,
  stuckMs,
} from './limits.ts';
import type { Answer } from './operation.ts';
import { ConnectionLost, RecordedConnection, type Reply } from './recorded-connection.ts';
import type { Read, RemovingStore, Seen } from './store.ts';

type Executed =
  | { readonly outcome: 'ok'; readonly reply: Exclude<Reply, { kind: 'error' }> }
  | { readonly outcome: 'failed' | 'unknown'; readonly error: string };

/** Time limits of an operation: for its answer, and until a node accepts it. */
export interface RespPatience {
  readonly attemptMs: number;
  readonly operationMs: number;
}

/** How a command is sent. All forms have the same effect and the same result. */
export type CommandForm = 'command' | 'transaction' | 'script';
export const commandForms: readonly CommandForm[] = ['command', 'transaction', 'script'];

/** The error of a command on a connection that the node may have closed because it was idle. */
export const idleConnectionLost = 'IDLE_CONNECTION_LOST';

/** Runs its arguments as a command with one key. */
const script = 'return redis.call(ARGV[1], KEYS[1], unpack(ARGV, 2))';

/** Knowledge about the cluster that all connections of one process share. */
interface Known {
  readonly nodes: readonly string[];
  readonly patience: RespPatience;
  readonly forms: readonly CommandForm[];
  readonly leaders: Map<number, string>;
  /** Commands and connection attempts that have waited too long, with the time of their start (`performance.now()`). */
  readonly overdue: Set<{ readonly node: string; readonly sinceMs: number }>;
  /** Time of the last reply, by node. */
  readonly repliedMs: Map<string, number>;
  /** Nodes that could not be reached, with the time (`performance.now()`) of the next attempt. */
  readonly gone: Map<string, { readonly untilMs: number; readonly error: string }>;
  /** Shards whose leader a command looks for. The promise resolves when the search ends. */
  readonly searches: Map<number, PromiseWithResolvers<void>>;
}

/**
 * Connects to a cluster. `addresses` lists some of its nodes as `host:port`. The commands take turns in
 * the `forms`.
 */
export function respConnect(
  nodes: readonly string[],
  patience: RespPatience = { attemptMs, operationMs },
  forms: readonly CommandForm[] = ['command'],
): (shard: number) => RespStore {
  const known: Known = {
    nodes,
    patience,
    forms,
    leaders: new Map(),
    overdue: new Set(),
    repliedMs: new Map(),
    gone: new Map(),
    searches: new Map(),
  };
  return (shard) => new RespStore(known, shard);
}

export class RespStore implements RemovingStore {
  readonly #known: Known;
  readonly #shard: number;
  #connection: RecordedConnection | undefined;
  #node: string | undefined;
  #turn: number;
  #commands = 0;
  /** When this connection sent its last command (`performance.now()`). Undefined: it is new. */
  #sentMs: number | undefined;

  constructor(known: Known, shard: number) {
    this.#known = known;
    this.#shard = shard;
    this.#turn = shard;
  }

  async read(key: string): Promise<Read> {
    const executed = await this.#execute(['GET', key]);
    if (executed.outcome !== 'ok') return { outcome: 'failed', error: executed.error };
    const { reply } = executed;
    if (reply.kind === 'absent') return { outcome: 'ok', seen: undefined };
    return { outcome: 'ok', seen: { value: reply.text, token: reply.text } };
  }

  async write(key: string, value: string): Promise<Answer> {
    const executed = await this.#execute(['SET', key, value]);
    return executed.outcome === 'ok' ? { outcome: 'ok' } : executed;
  }

  async increment(key: string): Promise<Answer> {
    const executed = await this.#execute(['INCR', key]);
    if (executed.outcome !== 'ok') return executed;
    // Records also an answer that is no number. The checkers will reject it.
    return { outcome: 'ok', result: 'text' in executed.reply ? executed.reply.text : null };
  }

  async compareAndSet(key: string, { token }: Seen, value: string): Promise<Answer> {
    const executed = await this.#execute(['SET', key, value, 'IFEQ', token]);
    if (executed.outcome !== 'ok') return executed;
    return { outcome: 'ok', result: executed.reply.kind !== 'absent' };
  }

  async remove(key: string): Promise<Answer> {
    const executed = await this.#execute(['DEL', key]);
    if (executed.outcome !== 'ok') return executed;
    return { outcome: 'ok', result: 'text' in executed.reply && executed.reply.text === '1' };
  }

  close(): void {
    this.#connection?.close();
    this.#connection = undefined;
    this.#sentMs = undefined;
  }

  async #execute(words: readonly string[]): Promise<Executed> {
    const search = new Search(this.#known.searches, this.#shard);
    try {
      return await this.#ask(words, search);
    } finally {
      search.end();
    }
  }

  async #ask(words: readonly string[], search: Search): Promise<Executed> {
    const deadline = performance.now() + this.#known.patience.operationMs;
    let node = this.#first();
    let error = 'NO_NODE';
    for (let redirects = 0; performance.now() < deadline;) {
      if (await search.others(deadline)) {
        node = this.#first();
        continue;
      }
      if (this.#isSilent(node)) {
        await sleep(askAgainMs);
        node = this.#next();
        continue;
      }
      const connection = await this.#connect(node);
      if (connection instanceof ConnectionLost) {
        error = connection.message;
        this.#known.gone.set(node, { untilMs: performance.now() + goneMs, error });
        search.begin();
        await sleep(askAgainMs);
        node = this.#next();
        continue;
      }
      const reply = await this.#attempt(connection, node, words, search);
      if (typeof reply === 'string') return { outcome: 'unknown', error: reply };
      this.#known.repliedMs.set(node, performance.now());
      if (reply.kind !== 'error') {
        this.#known.leaders.set(this.#shard, node);
        return { outcome: 'ok', reply };
      }
      const [word = '', , address] = reply.text.split(' ');
      if (word !== 'MOVED' || address === undefined) {
        // A full node still leads its shards.
        if (word !== 'OOM') this.#known.leaders.delete(this.#shard);
        return { outcome: word === 'UNKNOWN' ? 'unknown' : 'failed', error: word };
      }
      error = this.#redirectError(address);
      this.#known.leaders.set(this.#shard, address);
      node = address;
      if (++redirects > 1 || this.#isGone(address)) {
        search.begin();
        await sleep(askAgainMs); // The nodes don't agree yet.
        if (this.#isGone(address)) node = this.#next();
      }
    }
    return { outcome: 'failed', error };
  }

  /** Returns the reply, or the reason why there is none. */
  async #attempt(
    connection: RecordedConnection,
    node: string,
    words: readonly string[],
    search: Search,
  ): Promise<Reply | string> {
    let given = false;
    const end = setTimeout(() => {
      given = true;
      connection.close();
    }, this.#known.patience.attemptMs);
    const answered = this.#awaited(node, search);
    const { forms } = this.#known;
    const previousMs = this.#sentMs ?? Number.POSITIVE_INFINITY;
    this.#sentMs = performance.now();
    try {
      const form = forms[this.#commands++ % forms.length];
      if (form === 'transaction') return await connection.transaction(words);
      const [name = '', key = '', ...rest] = words;
      const isScript = form === 'script';
      return await connection.command(isScript ? ['EVAL', script, '1', key, name, ...rest] : words);
    } catch (error) {
      if (!(error instanceof ConnectionLost)) throw error;
      if (given) return 'TIMEOUT';
      return performance.now() - previousMs >= idleMs ? idleConnectionLost : 'CONNECTION_LOST';
    } finally {
      clearTimeout(end);
      answered();
    }
  }

  async #connect(node: string): Promise<RecordedConnection | ConnectionLost> {
    if (this.#node === node && this.#connection?.usable === true) return this.#connection;
    this.close();
    const answered = this.#awaited(node);
    try {
      this.#connection = await RecordedConnection.open(node, { timeoutMs: connectMs });
      this.#node = node;
      this.#known.gone.delete(node);
      return this.#connection;
    } catch (error) {
      if (!(error instanceof ConnectionLost)) throw error;
      return error;
    } finally {
      answered();
    }
  }

  /**
   * Called when a command is sent. It is overdue if the returned function is not called in time.
   */
  #awaited(node: string, search?: Search): () => void {
    const { overdue } = this.#known;
    const awaited = { node, sinceMs: performance.now() };
    const late = setTimeout(() => {
      search?.end();
      overdue.add(awaited);
    }, stuckMs);
    return () => {
      clearTimeout(late);
      overdue.delete(awaited);
    };
  }

  /** Returns the error of an operation that ends after a redirect. It names the problem of the target. */
  #redirectError(target: string): string {
    const problem = this.#known.gone.get(target)?.error;
    if (problem !== undefined) return `MOVED_TO_${problem}`;
    return this.#isSilent(target) ? 'MOVED_TO_SILENT_NODE' : 'MOVED';
  }

  /**
   * A node that has replied since is only slow. On a busy machine, one of its commands is nearly always overdue, so
   * the others would wait until they fail.
   */
  #isSilent(node: string): boolean {
    const repliedMs = this.#known.repliedMs.get(node) ?? 0;
    return [...this.#known.overdue].some((one) => one.node === node && one.sinceMs > repliedMs);
  }

  /** Returns the node to ask first. */
  #first(): string {
    const leader = this.#known.leaders.get(this.#shard);
    return leader === undefined || this.#isGone(leader) ? this.#next() : leader;
  }

  #isGone(node: string): boolean {
    return (this.#known.gone.get(node)?.untilMs ?? 0) > performance.now();
  }

  /** Returns the known nodes in turn. It skips nodes that do not run, unless all are down. */
  #next(): string {
    const { nodes } = this.#known;
    const there = nodes.filter((node) => !this.#isGone(node));
    const some = there.length > 0 ? there : nodes;
    return some[this.#turn++ % some.length] ?? '';
  }
}

/** The part of one command in the search for the leader of a shard. */
class Search {
  readonly #searches: Known['searches'];
  readonly #shard: number;
  #own: PromiseWithResolvers<void> | undefined;

  constructor(searches: Known['searches'], shard: number) {
    this.#searches = searches;
    this.#shard = shard;
  }

  /** Starts a search after a command found no leader, unless another command searches already. */
  begin(): void {
    if (this.#searches.has(this.#shard)) return;
    this.#own = Promise.withResolvers();
    this.#searches.set(this.#shard, this.#own);
  }

  /**
   * Ends the search, because the leader was found or does not answer. Another command may search
   * now.
   */
  end(): void {
    if (this.#own === undefined) return;
    this.#searches.delete(this.#shard);
    this.#own.resolve();
    this.#own = undefined;
  }

  /**
   * Waits until the search of another command ends, at most until the deadline. Returns false if
   * there is none.
   */
  async others(deadline: number): Promise<boolean> {
    const other = this.#searches.get(this.#shard);
    if (other === undefined || other === this.#own) return false;
    const timer = new AbortController();
    const late = sleep(Math.max(0, deadline - performance.now()), undefined, timer);
    await Promise.race([other.promise, late.catch(() => undefined)]);
    timer.abort();
    return true;
  }
}
