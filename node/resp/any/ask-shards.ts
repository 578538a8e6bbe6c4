/** Sends a command without keys to the leader of each shard. */
import { setTimeout as wait } from 'node:timers/promises';
import type { SlotRange } from '@r-db/proto/slots.ts';
import { messages } from '../../engine/reply-texts.ts';
import { slotsPerCell } from '../../engine/scan-cursor.ts';
import type { Engine } from '../../engine/types.ts';
import { serverLimits } from '../../runtime/limits.ts';
import { word } from '../commands/command.ts';
import { askShard, type ClusterCall } from './cluster-call.ts';
import { encodeCommand } from './encode-command.ts';
import { forwardingLimits } from './limits.ts';

const { clusterReplyBytesMax } = serverLimits;
const unavailable = Buffer.from(messages.CLUSTER_DOWN);
/** Only KEYS has such long replies. */
const tooLong = Buffer.from(
  `-ERR the matching keys have more than ${clusterReplyBytesMax} bytes: use SCAN\r\n`,
);

/** Asks again if a shard has split, because the replies lack the keys of the new one. */
export async function askAllShards(
  call: ClusterCall,
  words: readonly (string | Uint8Array)[],
  ask = askShard,
): Promise<Uint8Array[]> {
  const { engine, clock } = call.services;
  let untilMs = 0;
  let knownShards = 0;
  const command = encodeCommand(words);
  for (;;) {
    const shards = engine.shardNumbers().map((shard) => slotsOf(engine, shard));
    let bytes = 0;
    const replies = await Promise.all(
      shards.map(async (slots) => {
        const reply = await ask(call, slots, command);
        bytes += reply.length;
        return bytes > clusterReplyBytesMax ? tooLong : reply;
      }),
    );
    if (call.isGone() || replies.every(({ length }) => length > 0)) return replies;
    // The time only bounds how long this node needs to learn of a split. The questions have their own deadlines.
    if (engine.shardNumbers().length > knownShards) {
      knownShards = engine.shardNumbers().length;
      untilMs = clock.monotonicMs() + forwardingLimits.forwardPatienceMsMin;
    } else if (clock.monotonicMs() > untilMs) {
      return replies.map((reply) => (reply.length > 0 ? reply : unavailable));
    }
    await wait(forwardingLimits.forwardRetryMs);
  }
}

/**
 * Does the same, but leaves out shards that stay unavailable for longer than a failover. It is meant for commands that
 * clients send at their start. Otherwise one lost shard would keep them away from all others.
 */
export async function askAvailableShards(
  call: ClusterCall,
  words: readonly (string | Uint8Array)[],
): Promise<{ readonly replies: Uint8Array[]; readonly missing: number }> {
  const all = await askAllShards(call, words, askBriefly);
  const replies = all.filter((reply) => !isUnavailable(reply));
  return { replies, missing: all.length - replies.length };
}

/** Whether a command can do without unavailable shards. A client that names the section Keyspace needs exact counts. */
export function isStartupCommand(words: readonly Uint8Array[]): boolean {
  const name = word(words[0]);
  if (name === 'SCRIPT') return /^(LOAD|EXISTS)$/.test(word(words[1]));
  return name === 'INFO' && !words.some((given) => word(given) === 'KEYSPACE');
}

/** Like `askShard`, with a deadline. It is shorter for a shard that missed the last one, so new clients start quickly. */
function askBriefly(call: ClusterCall, slots: SlotRange, command: Uint8Array): Promise<Uint8Array> {
  const { engine, settings } = call.services;
  const { info, script } = call.router.unavailableShards;
  const isInfo = word(call.words[0]) === 'INFO';
  const unavailableShards = isInfo ? info : script;
  const { optionalShardPromises, unavailableShardPromises } = forwardingLimits;
  const shard = engine.shardOfSlot(slots.firstSlot);
  const promises = unavailableShards.has(shard) ? unavailableShardPromises : optionalShardPromises;
  const { promise, resolve } = Promise.withResolvers<Uint8Array>();
  let isOver = false;
  const endQuestion = (reply: Uint8Array): void => {
    if (isUnavailable(reply)) {
      if (!isOver) for (const shards of [info, script]) shards.add(shard);
    } else if (reply.length > 0) {
      script.delete(shard);
      // A node also answers SCRIPT for a shard that it can't serve.
      if (isInfo) info.delete(shard);
    }
    isOver = true;
    clearTimeout(timer);
    resolve(reply);
  };
  // After a stall of this thread, the reply can wait in a socket.
  const timer = setTimeout(
    () => setImmediate(endQuestion, unavailable),
    promises * settings().promiseMilliseconds,
  );
  const isGone = (): boolean => isOver || call.isGone();
  void askShard({ ...call, isGone }, slots, command).then(endQuestion);
  return promise;
}

const isUnavailable = (reply: Uint8Array): boolean =>
  /^-(CLUSTERDOWN|TRYAGAIN)/.test(Buffer.from(reply.subarray(0, 16)).toString());

export function slotsOf(engine: Engine, shard: number): SlotRange {
  const { first, end } = engine.cellsOf(shard);
  return { firstSlot: first * slotsPerCell, lastSlot: end * slotsPerCell - 1 };
}
