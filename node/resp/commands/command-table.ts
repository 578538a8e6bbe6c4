import { Glob } from '../../engine/glob.ts';
import { commandNumber, commands } from '../../engine/redis-commands.ts';
import { serverLimits } from '../../runtime/limits.ts';
import { Reply } from '../resp-reply.ts';
import { acl } from './acl.ts';
import { client } from './client.ts';
import { cluster } from './cluster.ts';
import { type Call, type Container, container, fits, type Subcommand, word } from './command.ts';
import {
  commandEntries,
  type Entry,
  writeDocs,
  writeEntry,
  writeSimpleSet,
} from './command-entries.ts';
import { type FoundKey, isKey, keysOf } from './command-keys.ts';
import { config } from './config.ts';
import { latency } from './latency.ts';
import { memory } from './memory.ts';
import { moduleCommand } from './module.ts';
import { object } from './object.ts';
import { pubsub } from './pubsub.ts';
import { script } from './script.ts';
import { sentinel } from './sentinel.ts';
import { slowlog } from './slowlog.ts';
import { groupContainer, infoContainer } from './stream-containers.ts';

const count: Subcommand = {
  name: 'COUNT',
  arity: 2,
  usage: '',
  help: ['Return the total number of commands in this server.'],
  run: ({ reply }) => reply.integer(commands.length),
};

const info: Subcommand = {
  name: 'INFO',
  arity: -2,
  usage: '[<command-name> ...]',
  help: ['Return details about multiple commands. Without names: about all.'],
  run: (call) => {
    const { arguments: given, connection, reply } = call;
    if (given.length === 2) return writeAllEntries(call);
    const parts = given
      .slice(2)
      .map((name) => encodeEntry(entryOf(name), connection.client.protocol));
    const { commandInfoBytesMax } = serverLimits;
    if (parts.reduce((sum, { length }) => sum + length, 0) > commandInfoBytesMax) {
      return reply.error(
        `ERR the reply has more than ${commandInfoBytesMax} bytes: name each command only once`,
      );
    }
    reply.array(parts.length);
    for (const part of parts) reply.raw(part);
  },
};

const docs: Subcommand = {
  name: 'DOCS',
  arity: -2,
  usage: '[<command-name> ...]',
  help: ['Return documentation details about multiple commands. Without names: about all.'],
  run: (call) => {
    const { arguments: given, reply } = call;
    if (given.length === 2) return writeAllDocs(call);
    const entries = given.slice(2).flatMap((name) => entryOf(name) ?? []);
    // A repeated name would multiply the work.
    writeDocs(reply, [...new Set(entries)]);
  },
};

const list: Subcommand = {
  name: 'LIST',
  arity: -2,
  usage: '[FILTERBY (MODULE <module-name>|ACLCAT <cat>|PATTERN <pattern>)]',
  help: ['Return a list of all commands in this server.'],
  run: ({ arguments: given, reply }) => {
    const entries = table().flatMap((entry) => [entry, ...entry.subcommands]);
    const answer = (chosen: readonly Entry[]) => reply.bulks(chosen.map(({ name }) => name));
    if (given.length === 2) {
      return answer(entries);
    }
    if (given.length !== 5 || word(given[2]) !== 'FILTERBY') {
      return reply.error('ERR syntax error');
    }
    switch (word(given[3])) {
      case 'MODULE':
        return answer([]);
      case 'ACLCAT': {
        const category = `@${word(given[4]).toLowerCase()}`;
        return answer(entries.filter((entry) => entry.categories.includes(category)));
      }
      case 'PATTERN': {
        if ((given[4]?.length ?? 0) > serverLimits.patternBytesMax) {
          return reply.error(
            `ERR a pattern may have at most ${serverLimits.patternBytesMax} bytes`,
          );
        }
        const glob = new Glob(given[4] ?? new Uint8Array(0), { ignoreCase: true });
        return answer(entries.filter(({ name }) => glob.matches(Buffer.from(name))));
      }
      default:
        return reply.error('ERR syntax error');
    }
  },
};

const getKeys: Subcommand = {
  name: 'GETKEYS',
  arity: -3,
  usage: '<full-command>',
  help: ['Return the keys from a full Redis command.'],
  run: (call) => {
    const keys = findKeys(call);
    if (keys !== undefined) call.reply.bulks(keys.map(({ key }) => key));
  },
};

const getKeysAndFlags: Subcommand = {
  name: 'GETKEYSANDFLAGS',
  arity: -3,
  usage: '<full-command>',
  help: ['Return the keys and the access flags from a full Redis command.'],
  run: (call) => {
    const keys = findKeys(call);
    if (keys === undefined) return;
    call.reply.array(keys.length);
    for (const { key, flags } of keys) {
      call.reply.array(2);
      call.reply.bulk(key);
      writeSimpleSet(call.reply, flags);
    }
  },
};

/** Returns undefined if there are none. The reply is an error then. */
function findKeys({ arguments: given, reply }: Call): readonly FoundKey[] | undefined {
  const full = given.slice(2);
  const row = commands[commandNumber(word(full[0]))];
  const subcommands = row === undefined ? [] : (entryOf(full[0])?.subcommands ?? []);
  const second = `${word(full[0])}|${word(full[1])}`.toLowerCase();
  const isKnown = subcommands.length === 0 || subcommands.some(({ name }) => name === second);
  if (row === undefined || !isKnown) {
    reply.error('ERR Invalid command specified');
    return undefined;
  }
  if (!row.keys.some(isKey)) {
    reply.error('ERR The command has no key arguments');
    return undefined;
  }
  const keys = fits(row.arity, full.length) ? keysOf(row, full) : [];
  const isWithoutKeys = row.group === 'scripting' && word(full[2]) === '0';
  if (keys.length > 0 || isWithoutKeys) return keys;
  reply.error('ERR Invalid number of arguments specified for command');
  return undefined;
}

const self = container('COMMAND', [count, info, docs, list, getKeys, getKeysAndFlags]);

/** COMMAND: describes the command table that dispatch uses, in the format of Redis. */
export const commandTable: Container = {
  name: 'COMMAND',
  arity: -1,
  subcommands: self.subcommands,
  run: (call) => {
    if (call.arguments.length > 1) return self.run(call);
    return writeAllEntries(call);
  },
};

const writeAllDocs = encodeOnce((reply) => writeDocs(reply, table()));
const writeAllEntries = encodeOnce((reply) => {
  reply.array(table().length);
  for (const entry of table()) writeEntry(reply, entry);
});

/** Encoding the whole table takes milliseconds, and many clients ask for it when they connect. */
function encodeOnce(write: (reply: Reply) => void): (call: Call) => undefined {
  const encoded = { 2: new Reply(2), 3: new Reply(3) };
  return ({ connection, reply }) => {
    const kept = encoded[connection.client.protocol];
    if (kept.bytes().length === 0) write(kept);
    reply.raw(kept.bytes());
  };
}

const encodedEntries = {
  2: new Map<Entry | undefined, Buffer>(),
  3: new Map<Entry | undefined, Buffer>(),
};

/** Encodes each entry only once, because a client can repeat the longest one a thousand times. */
function encodeEntry(entry: Entry | undefined, protocol: 2 | 3): Buffer {
  const kept = encodedEntries[protocol].get(entry);
  if (kept !== undefined) return kept;
  const reply = new Reply(protocol);
  writeEntry(reply, entry);
  encodedEntries[protocol].set(entry, reply.bytes());
  return reply.bytes();
}

let entries: readonly Entry[] | undefined;

/** Returns all entries. They are built at the first use. */
function table(): readonly Entry[] {
  entries ??= commandEntries([
    acl,
    client,
    cluster,
    config,
    latency,
    memory,
    moduleCommand,
    object,
    pubsub,
    script,
    sentinel,
    slowlog,
    groupContainer,
    infoContainer,
    self,
  ]);
  return entries;
}

let entriesByName: ReadonlyMap<string, Entry> | undefined;

function entryOf(name: Buffer | undefined): Entry | undefined {
  entriesByName ??= new Map(
    table()
      .flatMap((entry) => [entry, ...entry.subcommands])
      .map((entry) => [entry.name, entry]),
  );
  // All names are shorter than 128 bytes.
  return entriesByName.get(name?.toString('latin1', 0, 128).toLowerCase() ?? '');
}
