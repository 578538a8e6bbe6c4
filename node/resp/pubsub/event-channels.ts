/** Reads the channels of keyspace notifications, such as `__keyevent@3__:set`. */
import type { Publication } from '../../engine/kept-messages.ts';

export function databaseOfEvent(channel: string): number {
  return Number.parseInt(channel.slice(channel.indexOf('@') + 1), 10);
}

export function keyOfEvent({ channel, message }: Publication): Uint8Array {
  const isOfKey = channel.startsWith('__keyspace');
  return isOfKey ? Buffer.from(channel.slice(channel.indexOf(':') + 1), 'latin1') : message;
}

/**
 * Returns the channel that the event of a numbered database would have in database 0. An application
 * listens there if its login has selected the database without its knowledge. Undefined for other messages.
 */
export function aliasOfEvent({ channel, eventOf }: Publication): string | undefined {
  if (eventOf === undefined || databaseOfEvent(channel) === 0) return undefined;
  return channel.replace(/@\d+/, '@0');
}
