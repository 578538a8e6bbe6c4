/**
 * PUBLISH and SPUBLISH on the port `any`. The replies count the subscribers of all nodes, so applications learn whether
 * somebody listens.
 *
 * The messages of a pipeline are sent at once, and a question to each other node follows them (receiver-counts.ts). A node
 * that hangs delays the replies until its connection counts as broken, which takes about a promise length.
 */
import { commandNumber } from '../../engine/redis-commands.ts';
import { messages } from '../../engine/reply-texts.ts';
import type { SubscriptionKind } from '../pubsub/subscriptions.ts';
import type { ConnectionContext } from '../resp-context.ts';
import type { CommandReader } from './command-reader.ts';
import { forwardingLimits } from './limits.ts';
import type { CountedChannel } from './receiver-counts.ts';
import type { RequestRouter } from './request-router.ts';

const numbers = {
  PUBLISH: commandNumber('PUBLISH'),
  SPUBLISH: commandNumber('SPUBLISH'),
} as const;

/** Whether the command in the reader publishes a message. With wrong arguments, the engine replies with the error. */
export function publishes(reader: CommandReader): boolean {
  const row = reader.row();
  return row?.group === 'pubsub' && row.runs === 'engine' && reader.count === row.arity;
}

// Clients repeat a command after -TRYAGAIN, and some subscribers would get the message twice.
const notCounted =
  '-UNKNOWN the message was sent, but another node could not count its subscribers\r\n';
const partlySent =
  '-UNKNOWN only some nodes got the message, because the connections between nodes are overloaded\r\n';

export class PublishChunk {
  /** Offset behind the last command. */
  end: number;
  readonly #channels: CountedChannel[] = [];
  /** Subscribers on this node, or the error for the message. */
  readonly #counts: (number | string)[] = [];
  #bytes = 0;

  constructor(start: number) {
    this.end = start;
  }

  get count(): number {
    return this.#counts.length;
  }

  /** Estimate of the heap until the replies. The question has two more copies of each name. */
  get memoryBytes(): number {
    const { partObjectBytes, requestObjectBytes } = forwardingLimits;
    return 3 * this.#bytes + 2 * partObjectBytes * this.count + requestObjectBytes;
  }

  /** Sends the messages of the next commands, up to one that does something else. */
  publish(
    { pubsub, statistics, time }: Pick<ConnectionContext, 'pubsub' | 'statistics' | 'time'>,
    reader: CommandReader,
    { bytes, countMax }: { readonly bytes: Uint8Array; readonly countMax: number },
  ): void {
    while (this.count < countMax && reader.read(bytes, this.end, bytes.length)) {
      if (!publishes(reader)) return;
      const name = reader.row()?.name === 'SPUBLISH' ? 'SPUBLISH' : 'PUBLISH';
      const channel = Buffer.from(reader.argument(1)).toString('latin1');
      const message = Buffer.from(reader.argument(2));
      this.end = reader.end;
      const isSharded = name === 'SPUBLISH';
      const { receivers, isDropped } = pubsub.publish({ channel, message, isSharded });
      statistics.countCommand(numbers[name], receivers < 0 || isDropped);
      const kind: SubscriptionKind = isSharded ? 'shard' : 'channel';
      this.#channels.push({ kind, name: channel });
      if (receivers < 0) this.#counts.push(messages.SLOW_PATTERNS);
      else this.#counts.push(isDropped ? partlySent : receivers);
      this.#bytes += channel.length;
      if (this.#bytes > forwardingLimits.countedNameBytesMax || pubsub.isFull) return;
      if (time.isOverAfter(channel.length + message.length)) return;
    }
  }

  /** Calls `onReplies` with all replies, at once if there is no other node. */
  countReceivers(router: RequestRouter, onReplies: (replies: Buffer) => void): void {
    if (router.connected.length === 0) {
      onReplies(this.#encode());
      return;
    }
    router.receiverCounts.countAtOthers(this.#channels, (others) => {
      for (const [index, own] of this.#counts.entries()) {
        if (typeof own === 'string') continue;
        this.#counts[index] = others === undefined ? notCounted : own + (others[index] ?? 0);
      }
      onReplies(this.#encode());
    });
  }

  #encode(): Buffer {
    const replies = this.#counts.map((count) =>
      typeof count === 'string' ? count : `:${count}\r\n`,
    );
    return Buffer.from(replies.join(''), 'latin1');
  }
}
