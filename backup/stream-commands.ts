/** The commands that create a stream again if it is too long for `DUMP`. */
import {
  type GroupState,
  type PendingEntry,
  streamStateCommands,
} from '@r-db/client/import/stream-state.ts';
import type { Words } from '@r-db/client/redis/command-buffer.ts';
import { type Reply, ReplyError } from '@r-db/client/redis/reply-parser.ts';
import { ask, askList, listIn } from './ask-shard.ts';
import { streamEntriesAtOnce } from './limits.ts';
import type { LoadedShard } from './loaded-shard.ts';

/** No range can begin behind this ID. */
const highestId = '18446744073709551615-18446744073709551615';

/** Yields the commands for the entries, the consumer groups, and their pending entries. */
export function* streamCommands(shard: LoadedShard, key: Uint8Array): Generator<Words> {
  for (const [id, fields] of entriesOf(shard, ['XRANGE', key])) {
    yield ['XADD', key, id as Buffer, ...(fields as Buffer[])];
  }
  const stream = propertiesOf(askList(shard, ['XINFO', 'STREAM', key]));
  yield* streamStateCommands(key, {
    length: integerOf(stream['length']),
    lastId: String(stream['last-generated-id']),
    deletedId: String(stream['max-deleted-entry-id']),
    added: integerOf(stream['entries-added']),
    groups: askList(shard, ['XINFO', 'GROUPS', key]).map((group) => groupOf(shard, key, group)),
  });
}

const integerOf = (reply: Reply | undefined): bigint => BigInt(reply as number | bigint);

function groupOf(shard: LoadedShard, key: Uint8Array, information: Reply): GroupState {
  const group = propertiesOf(information);
  const name = group['name'] as Buffer;
  const consumers = askList(shard, ['XINFO', 'CONSUMERS', key, name]);
  return {
    name,
    lastId: String(group['last-delivered-id']),
    read: integerOf(group['entries-read'] ?? -1),
    consumers: consumers.map((consumer) => propertiesOf(consumer)['name'] as Buffer),
    pending: pendingOf(shard, key, name),
  };
}

function* pendingOf(shard: LoadedShard, key: Uint8Array, group: Buffer): Generator<PendingEntry> {
  for (const [id, consumer, idleMs, deliveries] of entriesOf(shard, ['XPENDING', key, group])) {
    yield {
      id: String(id),
      consumer: consumer as Buffer,
      deliveredAtMs: BigInt(shard.timeMs) - integerOf(idleMs),
      deliveries: integerOf(deliveries),
    };
  }
}

/** Yields all entries that a command finds between two IDs. The ID of an entry comes first. */
function* entriesOf(shard: LoadedShard, command: Words): Generator<readonly Reply[]> {
  const isPending = command[0] === 'XPENDING';
  let count = streamEntriesAtOnce;
  for (let start = '-'; ;) {
    const words = [...command, start, '+', ...(isPending ? [] : ['COUNT']), count];
    const reply = ask(shard, words);
    if (reply instanceof ReplyError && count > 1) {
      // A reply has a limit, which entries with very many fields can exceed together.
      count = 1;
      continue;
    }
    const entries = listIn(reply, words) as readonly (readonly Reply[])[];
    yield* entries;
    const last = entries.at(-1);
    if (last === undefined || String(last[0]) === highestId) return;
    start = `(${last[0]}`;
  }
}

/** Replies about streams contain names and values by turns. */
function propertiesOf(reply: Reply): Readonly<Record<string, Reply>> {
  const list = reply as readonly Reply[];
  return Object.fromEntries(
    list.flatMap((name, index) =>
      index % 2 === 0 ? [[String(name), list[index + 1] ?? null]] : [],
    ),
  );
}
