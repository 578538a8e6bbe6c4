/**
 * Follows the topology through a stream from one node. When the stream breaks, it opens one to
 * another node.
 */
import type { ClientReadableStream, ServiceError } from '@grpc/grpc-js';
import type { TopologyResponse } from '@r-db/proto/generated/rdb/v1/cluster.ts';
import { applyHint, applyTopology, type Topology } from './client-topology.ts';
import { reconnectMsMax, reconnectMsMin, seedTimeoutMs, topologyDoubtMs } from './limits.ts';
import type { NodeChannel } from './node-channel.ts';
import { errorFromCall, type LeaderAddress, type RdbError } from './rdb-error.ts';
import { backoffMs, delay } from './retry-delay.ts';

export interface TopologyFollowerOptions {
  /** The addresses that the user gave to `connect`. */
  readonly seeds: readonly string[];
  readonly channelOf: (address: string) => NodeChannel;
  readonly onChange: (topology: Topology) => void;
}

export class TopologyFollower {
  readonly #options: TopologyFollowerOptions;
  readonly #refused = Promise.withResolvers<RdbError>();
  readonly #stop = new AbortController();
  /** The last failure of each address. `connect` reports them if no address answers. */
  readonly #failures = new Map<string, string>();
  #current: Topology | undefined;
  #stream: ClientReadableStream<TopologyResponse> | undefined;
  #running: Promise<void> | undefined;
  /** When the current stream was opened, or delivered its last message. */
  #lastMessageMs = 0;
  /** The node that delivered the last message. The next stream tries it last. */
  #lastSource: string | undefined;

  constructor(options: TopologyFollowerOptions) {
    this.#options = options;
  }

  get current(): Topology | undefined {
    return this.#current;
  }

  /** Resolves when a node has refused the name or the password of this client. */
  get refused(): Promise<RdbError> {
    return this.#refused.promise;
  }

  /** The last failure of each address, one line each. */
  get failures(): readonly string[] {
    return [...this.#failures].map(([address, why]) =>
      why.startsWith(address) ? why : `${address}: ${why}`,
    );
  }

  start(): void {
    this.#running ??= this.#followForever();
  }

  async stop(): Promise<void> {
    this.#stop.abort();
    this.#stream?.cancel();
    await this.#running;
  }

  applyHint(leader: LeaderAddress): void {
    // Each operation of a batch brings the same hint.
    const next = this.#current && applyHint(this.#current, leader);
    if (next !== undefined && next !== this.#current) this.#publish(next);
  }

  /**
   * Called when a call found no leader, or no node at all. The node behind the topology stream can
   * be down or cut off. If the stream has been silent for a while, this replaces it by a stream
   * from another node.
   */
  replaceSilentStream(): void {
    if (performance.now() - this.#lastMessageMs >= topologyDoubtMs) this.#stream?.cancel();
  }

  async #followForever(): Promise<void> {
    const { signal } = this.#stop;
    for (let round = 1; !signal.aborted; round++) {
      for (const address of this.#orderAddresses()) {
        if (signal.aborted) return;
        const received = await this.#readStream(address);
        if (received) {
          round = 0;
          break;
        }
      }
      const range = { minMs: reconnectMsMin, maxMs: reconnectMsMax };
      await delay(backoffMs(round + 1, range, Math.random), signal);
    }
  }

  /**
   * Returns the addresses in the order in which to try them: the seeds, then the other known nodes,
   * and at the end the node that delivered the last message. The order is random otherwise, so that
   * clients spread over the nodes.
   */
  #orderAddresses(): readonly string[] {
    const known = this.#current?.nodes.map(({ grpc }) => grpc).filter((one) => one !== undefined);
    const shuffled = (list: readonly string[]): string[] =>
      list
        .map((one) => ({ one, key: Math.random() }))
        .sort((a, b) => a.key - b.key)
        .map(({ one }) => one);
    const all = [...new Set([...shuffled(this.#options.seeds), ...shuffled(known ?? [])])];
    return all.sort((a, b) => Number(a === this.#lastSource) - Number(b === this.#lastSource));
  }

  /**
   * Reads the topology of one node until the stream breaks. Returns whether any message arrived.
   */
  async #readStream(address: string): Promise<boolean> {
    let received = false;
    let silence: NodeJS.Timeout | undefined;
    try {
      const channel = this.#options.channelOf(address);
      await channel.waitUntilReady(seedTimeoutMs);
      if (this.#stop.signal.aborted) return received;
      const stream = channel.cluster.topology({});
      this.#stream = stream;
      this.#lastMessageMs = performance.now();
      silence = setTimeout(() => stream.cancel(), seedTimeoutMs);
      for await (const message of stream as AsyncIterable<TopologyResponse>) {
        clearTimeout(silence);
        const applied = applyTopology(this.#current, message);
        if (applied === undefined) break;
        received = true;
        this.#lastMessageMs = performance.now();
        this.#lastSource = address;
        this.#failures.clear();
        this.#publish(applied);
      }
      this.#failures.set(address, 'ended the topology stream');
    } catch (error) {
      const message = error instanceof Error ? error.message : String(error);
      if (error instanceof Error && 'code' in error) {
        const failure = errorFromCall(error as ServiceError, { reads: true, sent: true });
        if (failure.reason === 'UNAUTHENTICATED') this.#refused.resolve(failure);
      }
      this.#failures.set(
        address,
        received || silence === undefined ? message : describeFailure(message),
      );
    } finally {
      clearTimeout(silence);
      this.#stream?.cancel();
      this.#stream = undefined;
    }
    return received;
  }

  #publish(topology: Topology): void {
    this.#current = topology;
    this.#options.onChange(topology);
  }
}

function describeFailure(message: string): string {
  if (!message.includes('CANCELLED')) return message;
  return `sent no topology within ${seedTimeoutMs} ms`;
}
