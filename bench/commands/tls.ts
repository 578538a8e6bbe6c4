/** Measures how much of its speed a store keeps with TLS. redis-benchmark makes the load, because our generator has no TLS. */
import { mkdtempDisposable, writeFile } from 'node:fs/promises';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { freePort } from '@r-db/node/dev/free-ports.ts';
import { makeAuthority } from '@r-db/node/server/testing/make-certificate.ts';
import { measureWithRedisBenchmark } from '../generator/figures.ts';
import { limits } from '../limits.ts';
import { depths, number, one } from '../options.ts';
import { cpuRatio, over, pauseOption, runTurns, type Turns, throughputRatio } from '../rounds.ts';
import { startRdb } from '../servers/rdb.ts';
import { startRedis } from '../servers/redis.ts';
import { perSecond, ratio, table } from '../table.ts';
import { command, outputOption, type Report } from './command.ts';

const options = {
  against: one('the other store, which must be built with TLS', ['redis', 'valkey'], 'redis'),
  pipeline: depths('requests in flight on a connection', limits.pipelineMax, '1,16'),
  requests: number('requests of a round, for each one in the pipeline', {
    min: 1_000,
    max: 10_000_000,
    preset: 100_000,
  }),
  rounds: number('rounds of each store', { min: 1, max: limits.roundsMax, preset: 5 }),
  pause: pauseOption,
  output: outputOption,
};

interface Row {
  readonly pipeline: string;
  readonly plain: Turns;
  readonly encrypted: Turns;
}

export const tls = command({
  summary: 'SET with and without TLS, against Redis or Valkey',
  brief: '--pipeline 1 --requests 10000 --rounds 1',
  options,
  async run(settings, context): Promise<Report> {
    await using folder = await mkdtempDisposable(join(tmpdir(), 'r_db-bench-'));
    const files = await writeCertificates(folder.path);
    const tlsPort = await freePort();
    await using other = await startRedis(
      [
        ...['--tls-port', `${tlsPort}`, '--tls-auth-clients', 'no'],
        ...['--tls-cert-file', files.certificate, '--tls-key-file', files.key],
      ],
      settings.against,
    );
    await using plain = await startRdb();
    // The benchmark asks without TLS whether the node is ready.
    await using secure = await startRdb({
      settings: { RDB_TLS_DIRECTORY: folder.path, RDB_TLS_PLAIN_CONNECTIONS: 'Accepted' },
    });
    const targets = [
      ...[other, { ...other, port: tlsPort, authorityFile: files.authority }],
      ...[plain, { ...secure, authorityFile: files.authority }],
    ];
    const rows: Row[] = [];
    for (const pipeline of settings.pipeline) {
      context.progress(`pipeline ${pipeline}`);
      const turns = await runTurns(targets, settings, (target) =>
        measureWithRedisBenchmark({
          ...{ ...target, operation: 'set', pipeline, connections: 50 },
          ...{ keys: 100_000, valueBytes: 16, salt: 0 },
          requests: settings.requests * Number(pipeline),
        }),
      );
      for (let index = 0; index < turns.length; index += 2) {
        rows.push({ pipeline, plain: turns[index] as Turns, encrypted: turns[index + 1] as Turns });
      }
    }
    return { text: describe(rows), data: { settings, rows } };
  },
});

/** Returns the paths of the files. They have the names that a node expects. */
async function writeCertificates(folder: string) {
  const authority = makeAuthority();
  const { certificate, key } = authority.issue('node');
  const write = async (name: string, content: string): Promise<string> => {
    await writeFile(join(folder, name), content);
    return join(folder, name);
  };
  return {
    authority: await write('ca.crt', authority.certificate),
    certificate: await write('tls.crt', certificate),
    key: await write('tls.key', key),
  };
}

function describe(rows: readonly Row[]): string {
  const head = ['pipeline', 'store', 'SET/s', 'with TLS', 'ratio (min–max)', 'ratio of CPU'];
  const cells = rows.map(({ pipeline, plain, encrypted }) => [
    ...[pipeline, plain.title],
    ...[plain, encrypted].map((turns) => perSecond(over(turns, 'perSecond')?.median ?? 0)),
    ...[ratio(throughputRatio(encrypted, plain)), ratio(cpuRatio(encrypted, plain))],
  ]);
  return `${table(head, cells)}

Ratios compare a store with itself, as medians over pairs of neighbouring rounds. Nothing checks the replies.`;
}
