/** Encodes the messages about changed keys for clients that cache them. */
import type { PushFrame } from '../pubsub/push-frames.ts';
import type { TrackingOptions } from './client-tracking.ts';
import type { Changes } from './unsent-changes.ts';

/** Clients of RESP2 get the messages on this channel, as in Redis. */
const channel = '__redis__:invalidate';

/** The keys of each message, with one character for each byte. Undefined: any key can have changed. */
export type Invalidations = readonly (readonly string[])[] | undefined;

/**
 * A key that has changed several times occurs twice. Some clients ignore the first message after their own write. Without
 * the second name, they would miss the write of another client.
 *
 * As in Redis, only a broadcast has several keys in one message. Other clients rely on that.
 */
export function listMessages(changes: Changes, { mode }: TrackingOptions): Invalidations {
  if (changes === 'all') return undefined;
  const keys = [...changes].flatMap(([key, isRepeated]) => (isRepeated ? [key, key] : key));
  return mode === 'broadcast' ? [keys] : keys.map((key) => [key]);
}

export function invalidationFrame(messages: Invalidations, protocol: 2 | 3): PushFrame {
  const head =
    protocol === 3
      ? '>2\r\n$10\r\ninvalidate\r\n'
      : `*3\r\n$7\r\nmessage\r\n$${channel.length}\r\n${channel}\r\n`;
  const lists = messages?.map(encodeKeys) ?? [{ 2: '$-1\r\n', 3: '_\r\n' }[protocol]];
  return [Buffer.from(lists.map((list) => head + list).join(''), 'latin1')];
}

const encodeKeys = (keys: readonly string[]): string =>
  `*${keys.length}\r\n${keys.map((key) => `$${key.length}\r\n${key}\r\n`).join('')}`;

/** Reports that the client `id`, which gets the messages, has gone. */
export const brokenRedirectFrame = (id: number): PushFrame => [
  Buffer.from(`>2\r\n$21\r\ntracking-redir-broken\r\n:${id}\r\n`),
];
