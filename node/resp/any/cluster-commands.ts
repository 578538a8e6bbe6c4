/**
 * Commands without keys that cover the whole cluster on the port `any`. Most ask each shard once, at
 * its leader. Their order in a pipeline is that of the client.
 */
import type { SlotRange } from '@r-db/proto/slots.ts';
import { slotOfDatabase } from '../../engine/database-functions.ts';
import { engineLimits } from '../../engine/limits.ts';
import { cellOfCursor, slotsPerCell } from '../../engine/scan-cursor.ts';
import { client as clientCommand } from '../commands/client.ts';
import { word } from '../commands/command.ts';
import { describeUnfinishedFlush } from '../commands/flush.ts';
import { serverCommands } from '../commands/index.ts';
import { chooseSections, infoText } from '../commands/info.ts';
import { parseCursor } from '../commands/scan.ts';
import { script as scriptCommand } from '../commands/script.ts';
import { sizeProblem } from '../dispatch.ts';
import { Reply } from '../resp-reply.ts';
import { askAllShards, askAvailableShards, isStartupCommand, slotsOf } from './ask-shards.ts';
import {
  askOtherNodes,
  askShard,
  type ClusterCall,
  type ClusterCommand,
  errorIn,
  runHere,
} from './cluster-call.ts';
import { listClients } from './cluster-clients.ts';
import { pubsub } from './cluster-pubsub.ts';
import { saveCommands } from './cluster-save.ts';
import { copyKey, moveKey } from './copy-databases.ts';
import { encodeCommand } from './encode-command.ts';
import { errorOfWrite } from './partial-writes.ts';
import { numberOf } from './split-command.ts';

/** Asks all shards that have keys of the client's database. */
async function askDatabase(call: ClusterCall): Promise<Uint8Array[]> {
  const { database, words } = call;
  return database === 0
    ? askAllShards(call, words)
    : [await askSlot(call, slotOfDatabase(database))];
}

const askSlot = (call: ClusterCall, slot: number): Promise<Uint8Array> =>
  askShard(call, { firstSlot: slot, lastSlot: slot }, encodeCommand(call.words));

const databaseSize: ClusterCommand = async (call) => {
  const replies = await askDatabase(call);
  const sum = replies.reduce((total, reply) => total + numberOf(reply), 0);
  return errorIn(replies) ?? Buffer.from(`:${sum}\r\n`);
};

/**
 * A cursor belongs to a cell, and so to a shard. The leader of the shard returns a cursor behind the
 * shard when it has no more keys.
 */
const scan: ClusterCommand = (call) => {
  if (call.database !== 0) return askSlot(call, slotOfDatabase(call.database));
  // Any leader reports a wrong cursor, and ends a scan that begins behind the last cell.
  const cell = cellOfCursor(parseCursor(call.words[1]) ?? 0n) % engineLimits.cellCount;
  return askSlot(call, cell * slotsPerCell);
};

/** Each leader deletes the keys of its shard. */
const flushAll: ClusterCommand = async (call) => mergeFlush(await askAllShards(call, call.words));

const flushDatabase: ClusterCommand = async (call) => mergeFlush(await askDatabase(call));

/** A flush has no request ID. So even if all leaders refuse it, an earlier attempt can have deleted keys. */
function mergeFlush(replies: readonly Uint8Array[]): Uint8Array {
  const error = errorOfWrite(replies);
  if (error === undefined) return replies[0] ?? Buffer.from('+OK\r\n');
  const problem = Buffer.from(error).toString('latin1', 1);
  // Wrong arguments fail every attempt.
  if (problem.startsWith('ERR ')) return error;
  return Buffer.from(`-${describeUnfinishedFlush(problem)}`, 'latin1');
}

/** One client after the other collects the keys of all shards, so their memory is bounded. */
const keys: ClusterCommand = async (call) => {
  if (call.database !== 0) return askSlot(call, slotOfDatabase(call.database));
  let replies: Uint8Array[] = [];
  await call.router.reads.keyLists.run(async () => {
    if (!call.isGone()) replies = await askAllShards(call, call.words);
  }, call.isGone);
  const lists = replies.map((reply) => {
    const start = reply.indexOf(0x0a) + 1;
    return {
      count: Number(Buffer.from(reply.subarray(1, start - 2))),
      keys: reply.subarray(start),
    };
  });
  const total = lists.reduce((sum, { count }) => sum + count, 0);
  const all = [Buffer.from(`*${total}\r\n`), ...lists.map((list) => list.keys)];
  return errorIn(replies) ?? Buffer.concat(all);
};

/** Asks the shards in a random order until one has a key. The database is only empty if all have answered. */
const randomKey: ClusterCommand = async (call) => {
  if (call.database !== 0) return askSlot(call, slotOfDatabase(call.database));
  const { engine } = call.services;
  const ranges = engine.shardNumbers().map((shard) => slotsOf(engine, shard));
  const command = encodeCommand(call.words);
  let replies: Uint8Array[] = [];
  while (ranges.length > 0) {
    const [slots] = ranges.splice(Math.floor(Math.random() * ranges.length), 1) as [SlotRange];
    const reply = await askShard(call, slots, command);
    if (isKey(reply)) return reply;
    replies.push(reply);
  }
  const hasSplit = replies.some(({ length }) => length === 0);
  if (hasSplit) replies = await askAllShards(call, call.words);
  return replies.find(isKey) ?? errorIn(replies) ?? replies[0] ?? new Uint8Array(0);
};

/** A null is `$-1` or `_`. */
const isKey = (reply: Uint8Array): boolean => reply[0] === 0x24 && reply[1] !== 0x2d;

/** The section Keyspace covers the cluster. The others describe the node. */
const info: ClusterCommand = async (call) => {
  const { replies, missing: uncountedShards } = await askForKeyspace(call);
  const databases = Array.from({ length: engineLimits.databases }, () => ({
    keys: 0,
    expiring: 0,
  }));
  for (const reply of replies) {
    const text = Buffer.from(reply).toString();
    for (const [, number, keys, expiring] of text.matchAll(/db(\d+):keys=(\d+),expires=(\d+)/g)) {
      const counts = databases[Number(number)];
      if (counts === undefined) continue;
      counts.keys += Number(keys);
      counts.expiring += Number(expiring);
    }
  }
  const reply = new Reply(call.protocol);
  const isCluster = call.database === 0;
  reply.verbatim(infoText(call.services, call.words, { databases, isCluster, uncountedShards }));
  return errorIn(replies) ?? reply.bytes();
};

async function askForKeyspace(call: ClusterCall): ReturnType<typeof askAvailableShards> {
  const question = ['INFO', 'KEYSPACE'];
  if (!chooseSections(call.words).some(([name]) => name === 'Keyspace')) {
    return { replies: [], missing: 0 };
  }
  if (isStartupCommand(call.words)) return askAvailableShards(call, question);
  return { replies: await askAllShards(call, question), missing: 0 };
}

/**
 * Each leader loads or drops scripts, because the next EVALSHA can run at any of them. This node does it, too: it
 * runs the scripts without keys.
 */
const runScriptCommand: ClusterCommand = async (call) => {
  const { words } = call;
  const reply = await runHere(call, scriptCommand);
  const isForAll = /^(LOAD|EXISTS|FLUSH)$/.test(word(words[1]));
  if (!isForAll || reply.failed) return reply.bytes();
  const { replies, missing } = isStartupCommand(words)
    ? await askAvailableShards(call, words)
    : { replies: await askAllShards(call, words), missing: 0 };
  const source = word(words[1]) === 'LOAD' ? words[2] : undefined;
  // Leaders that were left out get the source with their first call.
  if (missing > 0 && source !== undefined) call.services.scripts.cache.rememberForwarded(source);
  // All replies are equal, except for `:0` and `:1` of EXISTS. A script exists if all leaders know it.
  const lowest = reply
    .bytes()
    .map((byte, at) => Math.min(byte, ...replies.map((one) => one[at] ?? 0)));
  return errorIn(replies) ?? lowest;
};

/** EVAL reaches only one leader. If this node knows such a script, SCRIPT EXISTS gives it to the others first. */
const script: ClusterCommand = async (call) => {
  const { services, words } = call;
  const reply = await runScriptCommand(call);
  if (word(words[1]) !== 'EXISTS') return reply;
  const { cache } = services.scripts;
  // `*2`, `:1`, `:0`
  const [, ...answers] = Buffer.from(reply).toString('latin1').split('\r\n');
  const missing = words.slice(2).filter((_, index) => answers[index] === ':0');
  let hasLoaded = false;
  for (const sha of new Set(missing.map((name) => name.toString('latin1').toLowerCase()))) {
    const source = cache.findSource(sha) ?? cache.findForwarded(sha)?.source;
    if (source === undefined) continue;
    const load = ['SCRIPT', 'LOAD', source].map((text) => Buffer.from(text, 'latin1'));
    await runScriptCommand({ ...call, words: load });
    hasLoaded = true;
  }
  return hasLoaded ? runScriptCommand(call) : reply;
};

/** CLIENT PAUSE and CLIENT UNPAUSE: each node lets its own clients wait. So nobody writes in the meantime. */
const pauseAll: ClusterCommand = async (call) => {
  const reply = await runHere(call, clientCommand);
  if (reply.failed) return reply.bytes();
  return errorIn(await askOtherNodes(call, call.words)) ?? reply.bytes();
};

const clientSubcommands: ReadonlyMap<string, ClusterCommand> = new Map([
  ['LIST', listClients],
  ['PAUSE', pauseAll],
  ['UNPAUSE', pauseAll],
]);

const clusterCommands: ReadonlyMap<string, ClusterCommand> = new Map([
  ['COPY', copyKey],
  ['DBSIZE', databaseSize],
  ['FLUSHALL', flushAll],
  ['FLUSHDB', flushDatabase],
  ['INFO', info],
  ['KEYS', keys],
  ['MOVE', moveKey],
  ['PUBSUB', pubsub],
  ['RANDOMKEY', randomKey],
  ['SCAN', scan],
  ['SCRIPT', script],
  ...saveCommands,
]);

/** Returns undefined if the command concerns only this node. `subcommand`: the second word, if there is one. */
export function findClusterCommand(
  name: string,
  subcommand: Uint8Array | undefined,
): ClusterCommand | undefined {
  const command =
    name === 'CLIENT' ? clientSubcommands.get(word(subcommand)) : clusterCommands.get(name);
  return command && (async (call) => refuseLongCall(name, call) ?? command(call));
}

/** The limits of the port `direct` apply before anything runs here, or goes to other nodes. */
function refuseLongCall(name: string, { words }: ClusterCall): Buffer | undefined {
  const command = serverCommands.get(name);
  const bytes = words.reduce((sum, { length }) => sum + length, 0);
  const problem = command && sizeProblem(command, bytes, words.length);
  if (problem === undefined) return undefined;
  return Buffer.from(`-ERR ${problem} for '${name.toLowerCase()}' command\r\n`);
}
