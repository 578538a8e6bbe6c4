/** What one client has subscribed to, and the interface through which it gets its messages. */
import { accessLimits } from '../../access/limits.ts';
import type { Publication } from '../../engine/kept-messages.ts';
import type { Client } from '../client-state.ts';
import type { PushFrame } from './push-frames.ts';

/** A channel, a pattern for channels, or a shard channel. Each kind has its own names. MONITOR has only an empty one. */
export type SubscriptionKind = 'channel' | 'pattern' | 'shard' | 'monitor';

/** A message on its way through the threads of a node. */
export interface LocalPublication extends Publication {
  /** The message consists of lines for clients that use MONITOR. */
  readonly isForMonitors?: boolean;
}

export class ClientSubscriptions {
  /** Names have one character for each byte. */
  readonly names: Readonly<Record<SubscriptionKind, Set<string>>> = {
    channel: new Set(),
    pattern: new Set(),
    shard: new Set(),
    monitor: new Set(),
  };

  get isEmpty(): boolean {
    return this.countFor('channel') + this.countFor('shard') === 0;
  }

  /** The number in the confirmation of a subscription. Channels and patterns count together. */
  countFor(kind: SubscriptionKind): number {
    const { channel, pattern, shard } = this.names;
    return kind === 'shard' ? shard.size : channel.size + pattern.size;
  }
}

/**
 * The port `sentinel` has no messages, so only the client keeps its new names, for the numbers in confirmations.
 * Returns an error if they don't fit.
 */
export function subscribeAtSentinel(
  client: Client,
  kind: SubscriptionKind,
  names: readonly string[],
): string | undefined {
  const { sentinelSubscriptionsMax: max, sentinelChannelBytesMax: bytesMax } = accessLimits;
  client.subscriptions ??= new ClientSubscriptions();
  const count = client.subscriptions.countFor(kind) + names.length;
  if (count > max || names.some(({ length }) => length > bytesMax)) {
    return `ERR a connection to Sentinel may have ${max} subscriptions of ${bytesMax} bytes`;
  }
  for (const name of names) client.subscriptions.names[kind].add(name);
  return undefined;
}

/** A connection that can get messages. */
export interface Subscriber {
  readonly client: Client;
  readonly isClosed: boolean;
  /** The client doesn't have the replies to all commands that were executed. */
  readonly hasMissingReplies: boolean;
  /** The client uses the port `direct`, so it follows redirects. */
  readonly isDirect: boolean;
  /**
   * Sends a whole message, which is not a reply. Returns whether the socket needs another write for it.
   */
  push(frame: PushFrame): boolean;
}

/**
 * Whether the client's library moves its shard subscriptions to their leader, after a redirect or `sunsubscribe`.
 * go-redis ignores a redirect there, and ioredis 5 doesn't subscribe again.
 */
export function followsLeaders({ client, isDirect }: Subscriber): boolean {
  const { libraryName, libraryVersion, readOnly } = client;
  if (!isDirect || readOnly) return false;
  if (libraryName.startsWith('node-redis')) return true;
  return libraryName.startsWith('ioredis') && Number.parseInt(libraryVersion, 10) >= 6;
}
