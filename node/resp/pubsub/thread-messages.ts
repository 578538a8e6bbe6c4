/**
 * Messages for subscribers on their way between data threads. Those of one event-loop turn share a buffer, which moves
 * to the other thread without a copy.
 */
import type { LocalPublication } from './subscriptions.ts';

/** A message, and whether the receiving thread must also send it to the other nodes. */
export interface RoutedPublication extends LocalPublication {
  readonly isForNodes: boolean;
}

const headBytes = 9;
const sharded = 1;
const forNodes = 2;
const forMonitors = 4;
const eventOfThisNode = 8;
const eventOfOtherNode = 16;

export function packPublications(list: readonly RoutedPublication[]): Buffer<ArrayBuffer> {
  let bytes = 0;
  for (const { channel, message } of list) bytes += headBytes + channel.length + message.length;
  const packed = Buffer.allocUnsafeSlow(bytes);
  let at = 0;
  for (const publication of list) {
    const { channel, message } = publication;
    packed[at] = flagsOf(publication);
    packed.writeUInt32LE(channel.length, at + 1);
    packed.writeUInt32LE(message.length, at + 5);
    packed.write(channel, at + headBytes, 'latin1');
    packed.set(message, at + headBytes + channel.length);
    at += headBytes + channel.length + message.length;
  }
  return packed;
}

function flagsOf(publication: RoutedPublication): number {
  const { isSharded, isForNodes, isForMonitors = false, eventOf } = publication;
  return (
    (isSharded ? sharded : 0) |
    (isForNodes ? forNodes : 0) |
    (isForMonitors ? forMonitors : 0) |
    (eventOf === 'this-node' ? eventOfThisNode : 0) |
    (eventOf === 'other-node' ? eventOfOtherNode : 0)
  );
}

export function* unpackPublications(bytes: Uint8Array): Iterable<RoutedPublication> {
  const packed = Buffer.from(bytes.buffer, bytes.byteOffset, bytes.length);
  for (let at = 0; at < packed.length;) {
    const flags = packed[at] as number;
    const start = at + headBytes + packed.readUInt32LE(at + 1);
    const end = start + packed.readUInt32LE(at + 5);
    yield {
      channel: packed.toString('latin1', at + headBytes, start),
      message: packed.subarray(start, end),
      isSharded: (flags & sharded) !== 0,
      isForNodes: (flags & forNodes) !== 0,
      isForMonitors: (flags & forMonitors) !== 0,
      ...((flags & eventOfThisNode) !== 0 ? { eventOf: 'this-node' } : {}),
      ...((flags & eventOfOtherNode) !== 0 ? { eventOf: 'other-node' } : {}),
    };
    at = end;
  }
}
