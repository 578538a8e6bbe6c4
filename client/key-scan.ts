/**
 * Scans all keys. One request covers neighbouring shards with the same leader. The scan continues
 * if leaders change.
 */
import type { ClientReadableStream, ServiceError } from '@grpc/grpc-js';
import type { ScanRequest, ScanResponse } from '@r-db/proto/generated/rdb/v1/key_value.ts';
import { findShard } from '@r-db/proto/slot-ranges.ts';
import { checkOptions, checkTimeout } from './check-options.ts';
import { leaderAddress, type Topology } from './client-topology.ts';
import {
  type Bytes,
  copyIfSmall,
  toBytes,
  versionToBytes,
  versionToText,
} from './client-values.ts';
import {
  backoffMsMax,
  backoffMsMin,
  redirectsAtOnceMax,
  seedTimeoutMs,
  topologyDoubtMs,
} from './limits.ts';
import { errorFromCall, RdbError, retryPolicyOf } from './rdb-error.ts';
import { backoffMs, delay } from './retry-delay.ts';
import type { Router } from './router.ts';

export interface ScanOptions {
  /**
   * Returns only keys that match this pattern. The syntax is that of Redis' SCAN: `user:*`, `?`,
   * `[a-z]`, `\`.
   */
  readonly match?: Bytes;
  /** Returns values too. */
  readonly withValues?: boolean;
  /**
   * Keys in one message from a node, 1 to 4096. Default 256. Large pages need fewer messages, but
   * cause longer pauses.
   */
  readonly pageSize?: number;
  /**
   * Continues after the page with this `ScanEntry.token`. `match` must be the same as in the
   * earlier scan.
   */
  readonly after?: string;
  readonly signal?: AbortSignal;
  /** Longest time without progress, in milliseconds. Default: `timeoutMs` of the client. */
  readonly timeoutMs?: number;
}

export interface ScanEntry {
  readonly key: string;
  readonly keyBytes: Uint8Array;
  /** The value, only with `withValues`. */
  readonly value: Uint8Array | undefined;
  readonly version: string;
  /** When the key expires, in milliseconds since the Unix epoch; undefined if it never expires. */
  readonly expireAtMs: number | undefined;
  /** A token for `after`. All entries of a page have the same one. Undefined on the last page. */
  readonly token: string | undefined;
}

const decoder = new TextDecoder('utf-8', { ignoreBOM: true });
const noToken = new Uint8Array(0);

/**
 * @throws RdbError if a shard can't be read within the time, or with GENERATION_CHANGED if a shard
 *   lost its data.
 */
export async function* scanKeys(
  router: Router,
  options: ScanOptions,
  timeoutMs: number,
): AsyncGenerator<ScanEntry, void, undefined> {
  checkOptions('scan', options);
  const scan = new KeyScan(router, options, checkTimeout(options.timeoutMs ?? timeoutMs));
  for await (const page of scan.pages()) {
    const token = scan.token();
    for (const { key, value, version, expireAtMs } of page.entries) {
      yield {
        key: decoder.decode(key),
        keyBytes: copyIfSmall(key),
        value: value && copyIfSmall(value),
        version: versionToText(version),
        expireAtMs: expireAtMs === undefined ? undefined : Number(expireAtMs),
        token,
      };
    }
  }
}

class KeyScan {
  readonly #router: Router;
  readonly #options: ScanOptions;
  readonly #timeoutMs: number;
  readonly #signal: AbortSignal;
  /** The scan is at this shard. `#token` is the position in it, and is empty at its beginning. */
  #shard = 0;
  #token: Uint8Array = noToken;
  /**
   * The last shard of the range that the current request covers. The token is valid for this range.
   */
  #lastShard: number | undefined;
  /** The highest number of shards that a node has reported. */
  #shardsTotal = 0;
  /** The shard whose leader gets the next request. */
  #routingShard = 0;
  #hasPage = false;
  #failures = 0;
  #redirects = 0;
  #progressMs = performance.now();

  constructor(router: Router, options: ScanOptions, timeoutMs: number) {
    this.#router = router;
    this.#options = options;
    this.#timeoutMs = timeoutMs;
    this.#signal = options.signal ?? new AbortController().signal;
    if (options.after !== undefined) this.#restorePosition(options.after);
  }

  /** Identifies the position after the last returned page; undefined at the end. */
  token(): string | undefined {
    if (this.#atEnd()) return undefined;
    return `${this.#shard}.${this.#lastShard ?? ''}.${versionToText(this.#token)}`;
  }

  async *pages(): AsyncGenerator<ScanResponse, void, undefined> {
    while (!this.#atEnd()) {
      this.#signal.throwIfAborted();
      const topology = this.#router.topologyFollower.current;
      try {
        if (topology !== undefined) this.#skipGap(topology);
        const address = topology && leaderAddress(topology, this.#routingShard);
        if (topology === undefined || address === undefined) {
          throw new RdbError('NO_LEADER', `shard ${this.#routingShard} has no known leader`);
        }
        this.#lastShard ??= lastShardWithSameLeader(topology, this.#shard);
        yield* this.#readPages(address);
      } catch (error) {
        await this.#waitOrThrow(error);
      }
    }
  }

  /** Requests the rest of the current range from one node. */
  async *#readPages(address: string): AsyncGenerator<ScanResponse, void, undefined> {
    const channel = this.#router.channelTo(address);
    try {
      await channel.waitUntilReady(Math.min(seedTimeoutMs, this.#timeoutMs));
    } catch (error) {
      const message = error instanceof Error ? error.message : String(error);
      throw new RdbError('UNAVAILABLE', message, { cause: error });
    }
    this.#signal.throwIfAborted();
    const stream = channel.keyValue.scan(this.#request());
    const abort = (): void => stream.cancel();
    this.#signal.addEventListener('abort', abort, { once: true });
    try {
      for await (const page of this.#messagesWithDeadline(stream, address)) {
        this.#advance(page);
        yield page;
        this.#progressMs = performance.now();
        if (this.#token.length === 0) return;
      }
    } finally {
      this.#signal.removeEventListener('abort', abort);
      stream.on('error', () => undefined);
      stream.cancel();
    }
  }

  /** Goes to the next shard that exists. New shards have the highest numbers, so they come last. */
  #skipGap({ shards }: Topology): void {
    const next = shards.find(({ shard }) => shard >= (this.#lastShard ?? this.#shard))?.shard;
    const isAtGap = this.#lastShard === undefined && next !== this.#shard;
    if (next === undefined || (isAtGap && shards.length < this.#shardsTotal)) {
      throw new RdbError('NO_LEADER', 'a shard has split, and the new one is still unknown');
    }
    if (this.#lastShard !== undefined) return;
    if (next !== this.#shard) this.#routingShard = next;
    this.#shard = next;
  }

  #advance({ shard, resumeToken, shardsTotal }: ScanResponse): void {
    this.#shardsTotal = Math.max(this.#shardsTotal, shardsTotal);
    this.#hasPage = true;
    this.#failures = 0;
    this.#redirects = 0;
    this.#token = copyIfSmall(resumeToken);
    if (resumeToken.length > 0) this.#shard = shard;
    else {
      this.#shard = (this.#lastShard ?? shard) + 1;
      this.#lastShard = undefined;
    }
    this.#routingShard = this.#shard;
  }

  #atEnd(): boolean {
    // The token of another client can name a shard that this one doesn't know yet.
    if (!this.#hasPage) return false;
    const shards = this.#router.topologyFollower.current?.shards;
    if (shards === undefined || shards.length < this.#shardsTotal) return false;
    return this.#shard > (shards.at(-1)?.shard ?? -1);
  }

  #restorePosition(after: string): void {
    const [, shard, last, token] = /^(\d{1,5})\.(\d{0,5})\.([\w-]*)$/.exec(after) ?? [];
    if (shard === undefined || token === undefined) {
      throw new RdbError('INVALID', 'after must be the token of an entry of an earlier scan');
    }
    this.#shard = Number(shard);
    this.#routingShard = this.#shard;
    this.#lastShard = last === '' ? undefined : Number(last);
    this.#token = versionToBytes(token);
  }

  /**
   * Returns the messages of the stream. Throws DEADLINE_EXCEEDED if the next one takes too long.
   * Cancels a silent stream if another node leads now, because the one at `address` may hang.
   */
  async *#messagesWithDeadline(
    stream: ClientReadableStream<ScanResponse>,
    address: string,
  ): AsyncGenerator<ScanResponse, void, undefined> {
    const messages = (stream as AsyncIterable<ScanResponse>)[Symbol.asyncIterator]();
    for (;;) {
      let late = false;
      const timer = setTimeout(() => {
        late = true;
        stream.cancel();
      }, this.#timeoutMs);
      const leaderCheck = setInterval(() => {
        const { topologyFollower } = this.#router;
        topologyFollower.replaceSilentStream();
        const { current } = topologyFollower;
        if (current && leaderAddress(current, this.#routingShard) !== address) stream.cancel();
      }, topologyDoubtMs);
      let next: IteratorResult<ScanResponse>;
      try {
        next = await messages.next();
      } catch (error) {
        if (late) {
          throw new RdbError('DEADLINE_EXCEEDED', `no page within ${this.#timeoutMs} ms`, {
            reads: true,
            cause: error,
          });
        }
        throw error;
      } finally {
        clearTimeout(timer);
        clearInterval(leaderCheck);
      }
      if (next.done) return;
      yield next.value;
    }
  }

  #request(): ScanRequest {
    const { match, withValues, pageSize } = this.#options;
    return {
      shards: this.#shardsOfRange(),
      match: match === undefined ? new Uint8Array(0) : toBytes(match),
      withValues: withValues ?? false,
      pageSize: pageSize ?? 0,
      limit: 0n,
      resumeToken: this.#token,
    };
  }

  #shardsOfRange(): number[] {
    const last = this.#lastShard ?? this.#shard;
    const shards = this.#router.topologyFollower.current?.shards ?? [];
    return shards.map(({ shard }) => shard).filter((one) => one >= this.#shard && one <= last);
  }

  /** Waits before the scan continues at its position. Throws errors that a retry can't solve. */
  async #waitOrThrow(thrown: unknown): Promise<void> {
    this.#signal.throwIfAborted();
    const error =
      thrown instanceof RdbError
        ? thrown
        : errorFromCall(thrown as ServiceError, { reads: true, sent: true });
    if (error.leader !== undefined) {
      this.#router.topologyFollower.applyHint(error.leader);
      this.#routingShard = error.leader.shard;
    }
    if (retryPolicyOf(error.reason) === 'elsewhere' && ++this.#redirects <= redirectsAtOnceMax) {
      return;
    }
    const leftMs = this.#progressMs + this.#timeoutMs - performance.now();
    if (!error.retryable || leftMs <= 0) throw error;
    this.#router.topologyFollower.replaceSilentStream();
    const range = { minMs: backoffMsMin, maxMs: backoffMsMax };
    const waitMs = Math.max(
      error.retryAfterMs ?? 0,
      backoffMs(++this.#failures, range, Math.random),
    );
    await delay(Math.min(waitMs, leftMs), this.#signal);
  }
}

/** The last shard of the range that begins at `first` and has one leader. A gap ends it, because it can be an unknown shard. */
function lastShardWithSameLeader({ shards }: Topology, first: number): number {
  const leader = findShard(shards, first)?.leader;
  const others = shards.filter(({ shard }) => shard > first);
  const end = others.findIndex((one, i) => one.leader !== leader || one.shard !== first + i + 1);
  return others[(end < 0 ? others.length : end) - 1]?.shard ?? first;
}
