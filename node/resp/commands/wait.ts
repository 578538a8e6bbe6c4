import { findShard } from '@r-db/proto/slot-ranges.ts';
import { ledShards } from '../../runtime/led-shards.ts';
import type { Client } from '../client-state.ts';
import type { Services, TopologySource } from '../resp-context.ts';
import { parseInteger, type ServerCommand } from './command.ts';

/**
 * WAIT numreplicas timeout. A write gets its reply only after every in-sync replica has it. So WAIT
 * can only wait until more replicas are in sync. It considers the shards that this connection wrote
 * to, or all shards led here if it wrote to none, and returns the number of in-sync followers of
 * the shard with the fewest. A node that leads none considers all shards.
 */
export const wait: ServerCommand = {
  name: 'WAIT',
  arity: 3,
  mostlyWaits: true,
  run: async ({ arguments: given, connection, services, reply }) => {
    const wanted = parseInteger(given[1]);
    const timeoutMs = parseInteger(given[2]);
    if (wanted === undefined) return reply.error('ERR value is not an integer or out of range');
    if (timeoutMs === undefined) {
      return reply.error('ERR timeout is not an integer or out of range');
    }
    if (timeoutMs < 0) return reply.error('ERR timeout is negative');
    // The end of the wait must fit into 64 bits.
    if (timeoutMs > 2 ** 63 - services.clock.nowMs()) {
      return reply.error('ERR timeout is out of range');
    }
    const { client } = connection;
    const count = (): number => replicasOf(services, client.writtenShards);
    if (client.hasLeft || count() >= wanted) return reply.integer(count());
    client.isDelayed = true;
    const error = await until(() => count() >= wanted, {
      topology: services.topology,
      timeoutMs: Math.min(timeoutMs === 0 ? forEver : timeoutMs, forEver),
      client,
    });
    client.isDelayed = false;
    return error === undefined ? reply.integer(count()) : reply.error(error);
  },
};

/** The longest delay of a timer, in milliseconds. */
const forEver = 2 ** 31 - 1;

function replicasOf({ engine, topology }: Services, written: readonly number[]): number {
  const known = topology.current()?.shards ?? [];
  const own = written.length > 0 ? written : ledShards(engine);
  const shards = own.length > 0 ? own : known.map(({ shard }) => shard);
  const counts = shards.map((shard) => (findShard(known, shard)?.inSync.length ?? 1) - 1);
  return counts.length === 0 ? 0 : Math.max(0, Math.min(...counts));
}

/** Resolves with the error of CLIENT UNBLOCK, if there is one. */
async function until(
  test: () => boolean,
  {
    topology,
    timeoutMs,
    client,
  }: {
    readonly topology: TopologySource;
    readonly timeoutMs: number;
    readonly client: Client;
  },
): Promise<string | undefined> {
  const done = Promise.withResolvers<string | undefined>();
  const signal = client.closedSignal;
  const unsubscribe = topology.subscribe(() => {
    if (test()) done.resolve(undefined);
  });
  const timer = setTimeout(() => done.resolve(undefined), timeoutMs);
  const onAbort = (): void => done.resolve(undefined);
  signal.addEventListener('abort', onAbort);
  client.endReplicaWait = done.resolve;
  const error = await done.promise;
  client.endReplicaWait = undefined;
  signal.removeEventListener('abort', onAbort);
  clearTimeout(timer);
  unsubscribe();
  return error;
}
