import { findShard, SlotRanges } from '@r-db/proto/slot-ranges.ts';
import { keyToSlot } from '@r-db/proto/slots.ts';
import { toInteger, UsageError } from './arguments.ts';
import type { ClusterCommand } from './cli-command.ts';
import { exitCodes } from './exit-codes.ts';
import { lagOf, nodeStatuses, replicasOf } from './node-status.ts';

export const shards: ClusterCommand = {
  usage: '',
  summary: 'list shards: slots, leader, followers, in-sync set, epoch, generation, lag',
  options: {},
  takes: { min: 0, max: 0 },
  run: async (client, { output, timeoutMs, signal }) => {
    const topology = client.topology();
    const nodes = await nodeStatuses(client, topology, { timeoutMs, signal });
    if (output.json) {
      const rows = topology.shards.map((shard) => ({
        ...shard,
        leader: shard.leader ?? null,
        replicas: replicasOf(shard, nodes).map(({ sequence = null, lag = null, ...rest }) => ({
          ...rest,
          sequence,
          lag,
        })),
      }));
      output.value(rows);
      return exitCodes.ok;
    }
    output.table(
      ['SHARD', 'SLOTS', 'LEADER', 'FOLLOWERS', 'IN SYNC', 'EPOCH', 'GENERATION', 'LAG'],
      topology.shards.map((shard) => [
        String(shard.shard),
        `${shard.firstSlot}-${shard.lastSlot}`,
        shard.leader ?? '-',
        shard.followers.join(',') || '-',
        shard.inSync.join(',') || '-',
        String(shard.epoch),
        String(shard.generation),
        String(lagOf(shard, nodes) ?? '-'),
      ]),
      [0, 5, 6, 7],
    );
    return exitCodes.ok;
  },
};

export const slots: ClusterCommand = {
  usage: 'KEY...',
  summary: 'show the slot, shard and leader of keys',
  options: {},
  takes: { min: 1, max: Number.POSITIVE_INFINITY },
  run: async (client, { args, output }) => {
    const topology = client.topology();
    const ranges = new SlotRanges(topology.shards);
    const rows = args.positionals.map((key) => {
      const shard = ranges.shardOfKey(key);
      const leader = findShard(topology.shards, shard)?.leader;
      const node = topology.nodes.find(({ name }) => name === leader);
      return { key, slot: keyToSlot(key), shard, leader, grpc: node?.grpc, resp: node?.resp };
    });
    if (output.json) {
      output.value(
        rows.map(({ leader = null, grpc = null, resp = null, ...rest }) => ({
          ...rest,
          leader,
          grpc,
          resp,
        })),
      );
      return exitCodes.ok;
    }
    output.table(
      ['KEY', 'SLOT', 'SHARD', 'LEADER', 'GRPC', 'RESP'],
      rows.map(({ key, slot, shard, leader, grpc, resp }) => [
        key,
        String(slot),
        String(shard),
        leader ?? '-',
        grpc ?? '-',
        resp ?? '-',
      ]),
      [1, 2],
    );
    return exitCodes.ok;
  },
};

export const lead: ClusterCommand = {
  usage: 'SHARD --on NODE',
  summary: 'transfer the leadership of a shard to another node that is in sync',
  options: { on: { value: 'NODE', help: 'name of the new leader, such as demo-1' } },
  takes: { min: 1, max: 1 },
  run: async (client, { args, output, timeoutMs, signal }) => {
    const topology = client.topology();
    const to = args.text('on');
    const range = { min: 0, max: topology.shards.at(-1)?.shard ?? 0 };
    const shard = toInteger('SHARD', args.positionals[0], range) ?? 0;
    if (to === undefined) throw new UsageError('--on must name the new leader, such as demo-1');
    const names = topology.nodes.map(({ name }) => name);
    if (!names.includes(to)) {
      throw new UsageError(`--on must be one of ${names.join(', ')}, and is "${to}"`);
    }
    const from = findShard(topology.shards, shard)?.leader;
    const begunMs = performance.now();
    const epoch = await client.transferLeadership(shard, to, { timeoutMs, signal });
    const milliseconds = Math.round(performance.now() - begunMs);
    if (output.json) output.value({ shard, from: from ?? null, to, epoch, milliseconds });
    else output.line(`${to} leads shard ${shard} in epoch ${epoch} (${milliseconds} ms)`);
    return exitCodes.ok;
  },
};
