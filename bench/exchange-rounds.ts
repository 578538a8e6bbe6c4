/** Runs the same exchanges at several servers in turn, and compares their speed. */
import { type Exchange, runExchanges } from './exchanges.ts';
import { cpuSeconds } from './process.ts';
import type { BenchServer } from './servers/server.ts';
import { ratios, spread } from './statistics.ts';
import { digits, perSecond, ratio, table } from './table.ts';

interface Speed {
  readonly perSecond: number;
  /** CPU microseconds of the server process for each operation. */
  readonly cpuUs: number;
}

export interface SpeedRow {
  readonly operation: string;
  readonly servers: readonly { readonly title: string; readonly rounds: Speed[] }[];
}

export interface SpeedComparison {
  readonly operation: string;
  /** Each exchange has `pipeline` operations. */
  readonly exchangesOf: (round: number) => Promise<readonly Exchange[]>;
  readonly pipeline: number;
  readonly connections: number;
  readonly rounds: number;
  /** Longest time of a round. Undefined: all exchanges run, because later replies depend on them. */
  readonly secondsMax: number | undefined;
  readonly progress: (line: string) => void;
}

/** Throws WrongAnswerError if a reply differs. */
export async function compareSpeed(
  servers: readonly BenchServer[],
  comparison: SpeedComparison,
): Promise<SpeedRow> {
  const { operation, pipeline, connections, secondsMax } = comparison;
  const turns = servers.map(({ title }) => ({ title, rounds: [] as Speed[] }));
  for (let round = 0; round < comparison.rounds; round++) {
    const exchanges = await comparison.exchangesOf(round);
    for (const [index, { port, pid, title }] of servers.entries()) {
      const before = await cpuSeconds(pid);
      const run = await runExchanges({ port, connections, exchanges, secondsMax });
      const after = await cpuSeconds(pid);
      const calls = run.count * pipeline;
      // The kernel counts in hundredths of a second.
      const ticks = 100 * (after.user + after.system - before.user - before.system);
      const cpu = Math.round(ticks) / 100;
      const speed = { perSecond: calls / run.seconds, cpuUs: (cpu * 1e6) / calls };
      comparison.progress(`${operation} ${title}: ${perSecond(speed.perSecond)}/s`);
      turns[index]?.rounds.push(speed);
    }
  }
  return { operation, servers: turns };
}

/** The ratios compare with the first server. */
export function speedTable(rows: readonly SpeedRow[]): string {
  const cells = rows.flatMap(({ operation, servers }) =>
    servers.map(({ title, rounds }, index) => {
      const of = (figure: keyof Speed, from = rounds): number[] => from.map((one) => one[figure]);
      const base = servers[0]?.rounds ?? rounds;
      const against = (figure: keyof Speed): string =>
        // A very short round uses less than a tick of CPU time.
        index === 0 || of(figure, base).includes(0)
          ? ''
          : ratio(ratios(of(figure), of(figure, base)));
      return [
        operation,
        title,
        perSecond(spread(of('perSecond')).median),
        against('perSecond'),
        digits(spread(of('cpuUs')).median),
        against('cpuUs'),
      ];
    }),
  );
  const head = ['operation', 'server', 'operations/s', 'ratio (min–max)', 'CPU µs', 'ratio of CPU'];
  return table(head, cells);
}
