/** Measures the memory of a key and the time of GET and SET, for each form in which the engine stores a string. */
import { hash } from 'node:crypto';
import { compileEngine } from '@r-db/node/engine/build.ts';
import { FilledEngine } from '../engine/filled-engine.ts';
import { ValueGenerator } from '../engine/generated-values.ts';
import { limits } from '../limits.ts';
import { number, several } from '../options.ts';
import { spread } from '../statistics.ts';
import { digits, table } from '../table.ts';
import { command, outputOption, type Report } from './command.ts';

/** `separate`: an engine without the small-string optimisation, which allocates each value by itself. */
const engines = ['default', 'separate', 'compressing'] as const;
type EngineName = (typeof engines)[number];

const options = {
  engines: several('engines to compare; separate is compiled first', engines, engines.join(',')),
  keys: number('keys stored', { min: 10_000, max: 1_000_000, preset: 200_000 }),
  chunks: number('chunks of 16 commands in a round', { min: 100, max: 1_000_000, preset: 2_000 }),
  rounds: number('rounds of each', { min: 1, max: limits.roundsMax, preset: 5 }),
  output: outputOption,
};

interface Shape {
  readonly title: string;
  readonly keyBytes: number;
  readonly makeValue: (index: number) => string | Buffer;
  /** The engine that stores these values in another form than the default one. */
  readonly other?: EngineName;
}

interface Row {
  readonly title: string;
  readonly keyBytes: number;
  readonly valueBytes: number;
  readonly engine: EngineName;
  /** Record, value and both sides of the index. */
  readonly bytesPerKey: number;
  readonly getNs: number;
  readonly setNs: number;
}

function makeShapes(): Shape[] {
  const generator = new ValueGenerator(16);
  const text = (keyBytes: number, bytes: number): Shape => ({
    ...{ title: 'text', keyBytes, other: 'separate' },
    makeValue: (index) => `v${index}`.padEnd(bytes, '.'),
  });
  const packed = (title: string, makeValue: Shape['makeValue']): Shape => ({
    ...{ title, keyBytes: 16, makeValue, other: 'compressing' },
  });
  return [
    ...[text(8, 8), text(16, 16), text(64, 16), text(16, 100), text(16, 255), text(16, 1_000)],
    { title: 'integer', keyBytes: 16, makeValue: (index) => `${10 ** 15 + index}` },
    packed('UUID', () => generator.uuid()),
    packed('SHA-256 as digits', (index) => hash('sha256', `${index}`)),
    packed('JSON', () => generator.next('json')),
  ];
}

export const strings = command({
  summary:
    'bytes a key and speed of short and long strings, integers, digits and compressed values',
  brief: '--engines default,compressing --keys 10000 --chunks 100 --rounds 1',
  options,
  async run(settings, context): Promise<Report> {
    const { keys, chunks, rounds } = settings;
    const separate = settings.engines.includes('separate') ? await compileSeparate() : undefined;
    const rows: Row[] = [];
    for (const { title, keyBytes, makeValue, other } of makeShapes()) {
      context.progress(`${title}, keys of ${keyBytes} bytes`);
      const values = Array.from({ length: keys }, (_, index) => Buffer.from(makeValue(index)));
      const valueBytes = values.reduce((sum, { length }) => sum + length, 0) / keys;
      for (const engine of settings.engines.filter((one) => one === 'default' || one === other)) {
        const module = engine === 'separate' ? separate : undefined;
        const filled = new FilledEngine({ values, keyBytes, module });
        if (engine === 'compressing') filled.compress();
        const bytesPerKey = (filled.recordBytes + filled.engine.memoryStatistics().index) / keys;
        const medianOf = (name: 'GET' | 'SET'): number =>
          spread(Array.from({ length: rounds }, (_, round) => filled.measure(name, chunks, round)))
            .median;
        const times = { getNs: medianOf('GET'), setNs: medianOf('SET') };
        rows.push({ title, keyBytes, valueBytes, engine, bytesPerKey, ...times });
      }
    }
    return { text: describe(rows), data: { settings, rows } };
  },
});

async function compileSeparate(): Promise<WebAssembly.Module> {
  const variant = { limits: { inlineValueBytesMax: 0 } };
  return new WebAssembly.Module(await compileEngine({ variant }));
}

function describe(rows: readonly Row[]): string {
  const head = ['value', 'key + value bytes', 'engine', 'bytes a key', 'GET ns', 'SET ns'];
  const cells = rows.map((row) => [
    ...[row.title, `${row.keyBytes} + ${Math.round(row.valueBytes)}`, row.engine],
    ...[row.bytesPerKey, row.getNs, row.setNs].map((figure) => digits(figure)),
  ]);
  return `${table(head, cells)}

The default engine stores values of up to 255 bytes inside of their record. "separate" allocates each value by itself.
"Bytes a key" includes the index. Times are those of a command in the median chunk of 16, without sockets.`;
}
