/**
 * Measures clients that don't know Redis Cluster, on the port `any`, in turn with cluster clients
 * of the same nodes.
 */
import { slotCount } from '@r-db/proto/limits.ts';
import { buildGenerator } from '../generator/build.ts';
import { measureWithOurs } from '../generator/figures.ts';
import { runLoad } from '../generator/run-load.ts';
import { limits } from '../limits.ts';
import { depths, number, one, several } from '../options.ts';
import { cpuRatio, over, pauseOption, runTurns, type Turns, throughputRatio } from '../rounds.ts';
import { routeOf, startLocalRdb } from '../servers/rdb-cluster.ts';
import { digits, milliseconds, perSecond, ratio, table } from '../table.ts';
import { command, outputOption, type Report } from './command.ts';
import { undisturbed } from './replication.ts';

const nodes = 3;

const options = {
  factor: one('copies of every shard', ['1', '2', '3'], '3'),
  pipeline: depths('requests in flight on a connection', limits.pipelineMax, '1,16'),
  operations: several('what to measure', ['get', 'set'], 'get,set'),
  connections: number('connections', { min: nodes, max: limits.connectionsMax, preset: 48 }),
  keys: number('keys that are stored before and chosen at random', {
    min: 1,
    max: limits.keysMax,
    preset: 20_000,
  }),
  value: number('bytes of a value; keys have 16', {
    min: 1,
    max: limits.valueBytesMax,
    preset: 16,
  }),
  rounds: number('rounds of each client', { min: 1, max: limits.roundsMax, preset: 5 }),
  seconds: number('length of a round', {
    min: 0.05,
    max: limits.secondsMax,
    preset: 2,
    fraction: true,
  }),
  pause: pauseOption,
  output: outputOption,
};

interface Row {
  readonly operation: 'get' | 'set';
  readonly pipeline: string;
  readonly clients: readonly Turns[];
}

export const any = command({
  summary: 'ordinary clients on the port any, against cluster clients',
  brief: '--keys 1000 --rounds 1 --seconds 1',
  options,
  async run(settings, context): Promise<Report> {
    const program = await buildGenerator(context);
    const factor = Number(settings.factor);
    await using cluster = await startLocalRdb({ nodes, factor, leaders: 'spread' });
    const clients = [
      { title: 'cluster client', route: () => routeOf(cluster) },
      {
        title: 'ordinary client',
        route: () => routeOfPlain(cluster.ports.map((port) => port.any)),
      },
    ];
    const pairs = { keys: settings.keys, valueBytes: settings.value };
    context.progress(`storing ${settings.keys} keys`);
    const fill = { operation: 'load', connections: 8, pipeline: '16', salt: 0 } as const;
    await undisturbed(context, () =>
      runLoad(program, { ...pairs, ...fill, route: routeOf(cluster) }),
    );
    const rows: Row[] = [];
    for (const pipeline of settings.pipeline) {
      for (const operation of settings.operations) {
        const turns = await runTurns(clients, settings, async ({ title, route }, round) => {
          const { result: figures } = await undisturbed(context, () =>
            measureWithOurs(program, {
              ...{ ...pairs, operation, pipeline, route: route() },
              pid: cluster.nodes.flatMap(({ pid }) => pid ?? []),
              connections: settings.connections,
              seconds: settings.seconds,
              warmupSeconds: Math.min(0.5, settings.seconds),
              seed: round + 1,
              salt: 1 + ((rows.length * settings.rounds + round) % (limits.salts - 1)),
            }),
          );
          context.progress(
            `${operation} pipeline ${pipeline} ${title}: ${perSecond(figures.perSecond)}/s`,
          );
          return figures;
        });
        rows.push({ operation, pipeline, clients: turns });
      }
    }
    return { text: describe(rows), data: { settings, rows } };
  },
});

/**
 * Spreads the connections over the nodes. Each node gets keys of all leaders, because neighbouring
 * shards have different leaders.
 */
function routeOfPlain(ports: readonly number[]): string {
  const first = (index: number): number => Math.floor((index * slotCount) / ports.length);
  return ports.map((port, index) => `${first(index)}-${first(index + 1) - 1}:${port}`).join(',');
}

const head = [
  ['operation', 'pipeline', 'client', 'operations/s', 'ratio (min–max)'],
  ['CPU µs (user + system)', 'ratio of CPU', 'p50 ms', 'p99 ms', 'others'],
].flat();

function describe(rows: readonly Row[]): string {
  const cells = rows.flatMap(({ operation, pipeline, clients }) =>
    clients.map((client, index) => {
      const base = clients[0] ?? client;
      const median = (figure: Parameters<typeof over>[1]): number =>
        over(client, figure)?.median ?? 0;
      return [
        ...[operation, pipeline, client.title, perSecond(median('perSecond'))],
        index === 0 ? '' : ratio(throughputRatio(client, base)),
        `${digits(median('userUs'))} + ${digits(median('systemUs'))}`,
        index === 0 ? '' : ratio(cpuRatio(client, base)),
        ...[milliseconds(median('p50Ns')), milliseconds(median('p99Ns'))],
        median('othersCores').toFixed(2),
      ];
    }),
  );
  return `${table(head, cells)}

Ratios compare with the cluster client, as medians over pairs of neighbouring rounds. CPU time includes all nodes, for each operation.`;
}
