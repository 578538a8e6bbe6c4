/** The commands that create a stream again if it is too long for `DUMP`. */
import type { Words } from '@r-db/client/redis/command-buffer.ts';
import { type Reply, ReplyError } from '@r-db/client/redis/reply-parser.ts';
import { ask, askList, listIn } from './ask-shard.ts';
import { streamCounterMax, streamEntriesAtOnce } from './limits.ts';
import type { LoadedShard } from './loaded-shard.ts';

/** No range can begin behind this ID. */
const highestId = '18446744073709551615-18446744073709551615';

/** Yields the commands for the entries, the consumer groups, and their pending entries. */
export function* streamCommands(shard: LoadedShard, key: Uint8Array): Generator<Words> {
  for (const [id, fields] of entriesOf(shard, ['XRANGE', key])) {
    yield ['XADD', key, id as Buffer, ...(fields as Buffer[])];
  }
  for (const group of askList(shard, ['XINFO', 'GROUPS', key])) {
    const { name, 'last-delivered-id': last, 'entries-read': read } = propertiesOf(group);
    const count = counterOption('ENTRIESREAD', read);
    yield ['XGROUP', 'CREATE', key, name as Buffer, last as Buffer, 'MKSTREAM', ...count];
    yield* consumerCommands(shard, key, name as Buffer);
  }
  const stream = propertiesOf(askList(shard, ['XINFO', 'STREAM', key]));
  yield [
    ...['XSETID', key, stream['last-generated-id'] as Buffer],
    ...counterOption('ENTRIESADDED', stream['entries-added']),
    ...['MAXDELETEDID', stream['max-deleted-entry-id'] as Buffer],
  ];
}

/** A counter can be unknown. After an overflow it is negative, which no command accepts. */
function counterOption(option: string, counter: Reply | undefined): Words {
  if (typeof counter !== 'number' && typeof counter !== 'bigint') return [];
  return [option, counter < 0 ? streamCounterMax : counter];
}

function* consumerCommands(shard: LoadedShard, key: Uint8Array, group: Buffer): Generator<Words> {
  for (const consumer of askList(shard, ['XINFO', 'CONSUMERS', key, group])) {
    yield ['XGROUP', 'CREATECONSUMER', key, group, propertiesOf(consumer)['name'] as Buffer];
  }
  for (const [id, consumer, idleMs, deliveries] of entriesOf(shard, ['XPENDING', key, group])) {
    yield [
      ...['XCLAIM', key, group, consumer as Buffer, 0, id as Buffer],
      ...[
        'TIME',
        BigInt(shard.timeMs) - BigInt(idleMs as number | bigint),
        'RETRYCOUNT',
        Number(deliveries),
      ],
      ...['FORCE', 'JUSTID'],
    ];
  }
}

/** Yields all entries that a command finds between two IDs. The ID of an entry comes first. */
function* entriesOf(shard: LoadedShard, command: Words): Generator<readonly Reply[]> {
  const isPending = command[0] === 'XPENDING';
  let count = streamEntriesAtOnce;
  for (let start = '-'; ; ) {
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
