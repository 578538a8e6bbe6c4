/** Completes a stream that is too long for `RESTORE`, after `XADD` has written its entries. Imports and restores use this. */
import type { Words } from '../redis/command-buffer.ts';
import { partElementsMax, streamCounterMax } from './limits.ts';

/** Everything of a stream except its entries. IDs have the form `1-0`. */
export interface StreamState {
  readonly length: bigint;
  readonly lastId: string;
  readonly deletedId: string;
  readonly added: bigint;
  readonly groups: readonly GroupState[];
}

export interface GroupState {
  readonly name: Buffer;
  readonly lastId: string;
  /** Number of entries that the group has read; -1: unknown. */
  readonly read: bigint;
  readonly consumers: readonly Buffer[];
  readonly pending: Iterable<PendingEntry>;
}

export interface PendingEntry {
  readonly id: string;
  readonly consumer: Buffer;
  readonly deliveredAtMs: bigint;
  readonly deliveries: bigint;
}

/** `XCLAIM` ignores the pending IDs of deleted entries, so the copy lacks them. */
export function* streamStateCommands(key: Uint8Array, stream: StreamState): Generator<Words> {
  for (const { name, lastId, read, consumers, pending } of stream.groups) {
    const count = read === -1n ? read : counterOf(read);
    yield ['XGROUP', 'CREATE', key, name, lastId, 'MKSTREAM', 'ENTRIESREAD', count];
    for (const consumer of consumers) yield ['XGROUP', 'CREATECONSUMER', key, name, consumer];
    for (const { ids, consumer, deliveredAtMs, deliveries } of joinDeliveries(pending)) {
      const options = ['TIME', deliveredAtMs, 'RETRYCOUNT', counterOf(deliveries)];
      yield ['XCLAIM', key, name, consumer, 0, ...ids, ...options, 'FORCE', 'JUSTID'];
    }
  }
  // RESTORE accepts numbers that contradict each other, but XSETID doesn't.
  const { length, lastId, deletedId } = stream;
  const added = counterOf(stream.added);
  yield [
    ...['XSETID', key, lastId, 'ENTRIESADDED', added < length ? length : added],
    ...['MAXDELETEDID', numberOfId(deletedId) > numberOfId(lastId) ? lastId : deletedId],
  ];
}

type Delivery = Omit<PendingEntry, 'id'> & { readonly ids: string[] };

/** Each `XCLAIM` copies all pending entries of the stream. So neighbours that only differ in their ID share one. */
function* joinDeliveries(pending: Iterable<PendingEntry>): Generator<Delivery> {
  let last: Delivery | undefined;
  for (const { id, ...entry } of pending) {
    if (
      last?.deliveredAtMs === entry.deliveredAtMs &&
      last.deliveries === entry.deliveries &&
      last.consumer.equals(entry.consumer) &&
      last.ids.length < partElementsMax
    ) {
      last.ids.push(id);
      continue;
    }
    if (last !== undefined) yield last;
    last = { ...entry, ids: [id] };
  }
  if (last !== undefined) yield last;
}

/** After an overflow a counter is negative, which no command accepts. */
const counterOf = (counter: bigint): bigint => (counter < 0n ? streamCounterMax : counter);

const numberOfId = (id: string): bigint =>
  id.split('-').reduce((high, part) => (high << 64n) + BigInt(part), 0n);
