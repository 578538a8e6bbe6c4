/**
 * Compares engines with and without compression: the size of values of several kinds, and the time of GET and SET.
 * Sockets are left out, because they would hide the difference.
 */
import { FilledEngine } from '../engine/filled-engine.ts';
import { ValueGenerator, type ValueKind, valueKinds } from '../engine/generated-values.ts';
import { limits } from '../limits.ts';
import { number, several } from '../options.ts';
import { ratios, type Spread, spread } from '../statistics.ts';
import { digits, ratio, table } from '../table.ts';
import { command, outputOption, type Report } from './command.ts';

const options = {
  values: several('kinds of values', valueKinds, valueKinds.join(',')),
  keys: number('keys stored', { min: 10_000, max: 1_000_000, preset: 100_000 }),
  chunks: number('chunks of 16 commands in a round', { min: 100, max: 1_000_000, preset: 5_000 }),
  rounds: number('rounds of each', { min: 1, max: limits.roundsMax, preset: 7 }),
  output: outputOption,
};

const seed = 16;

interface Row {
  readonly kind: ValueKind;
  /** Mean length of a value. */
  readonly valueBytes: number;
  /** Size of all values after compression, divided by their length. */
  readonly valuesRatio: number;
  /** The same for records, which include the key and a header. */
  readonly recordsRatio: number;
  /** Nanoseconds of one command. */
  readonly getNs: Spread;
  readonly setNs: Spread;
  /** Throughput of GET and SET, divided by that without compression. */
  readonly getSpeed: Spread;
  readonly setSpeed: Spread;
  /** Processor time for compressing one value, which happens later. It includes learning. */
  readonly compressNs: number;
  readonly longestSliceMs: number;
}

export const compression = command({
  summary: 'size and speed with compression, for JSON, HTML, log lines and others',
  brief: '--keys 10000 --chunks 100 --rounds 1 --values json',
  options,
  async run(settings, context): Promise<Report> {
    const rows: Row[] = [];
    for (const kind of settings.values) {
      const row = compareKind(kind, settings);
      rows.push(row);
      context.progress(
        `${kind}: ${digits(row.valuesRatio)} of the size, GET ${ratio(row.getSpeed)}`,
      );
    }
    return { text: describe(rows), data: { settings, rows } };
  },
});

interface Sizes {
  readonly keys: number;
  readonly chunks: number;
  readonly rounds: number;
}

function compareKind(kind: ValueKind, { keys, chunks, rounds }: Sizes): Row {
  const generator = new ValueGenerator(seed);
  const values = Array.from({ length: keys }, () => generator.next(kind));
  const valueBytes = values.reduce((sum, value) => sum + value.length, 0) / keys;
  const plain = new FilledEngine({ values });
  const packed = new FilledEngine({ values });
  const { compressNs, longestSliceMs } = packed.compress();
  const after = packed.engine.compressionStatistics();
  const saved = after.valueBytes - after.storedBytes;

  const gets = { plain: [] as number[], packed: [] as number[] };
  const sets = { plain: [] as number[], packed: [] as number[] };
  for (let round = 0; round < rounds; round++) {
    gets.plain.push(plain.measure('GET', chunks, round));
    gets.packed.push(packed.measure('GET', chunks, round));
  }
  for (let round = 0; round < rounds; round++) {
    sets.plain.push(plain.measure('SET', chunks, round));
    sets.packed.push(packed.measure('SET', chunks, round));
    packed.compress();
  }
  return {
    kind,
    valueBytes,
    valuesRatio: 1 - saved / (valueBytes * keys),
    recordsRatio: packed.recordBytes / plain.recordBytes,
    getNs: spread(gets.packed),
    setNs: spread(sets.packed),
    getSpeed: ratios(gets.plain, gets.packed),
    setSpeed: ratios(sets.plain, sets.packed),
    compressNs,
    longestSliceMs,
  };
}

function describe(rows: readonly Row[]): string {
  const head = [
    'values',
    'bytes',
    'size of values',
    'of records',
    'GET ns',
    'GET speed',
    'SET ns',
    'SET speed',
    'compress ns',
    'longest slice ms',
  ];
  const cells = rows.map((row) => [
    row.kind,
    digits(row.valueBytes),
    row.valuesRatio.toFixed(2),
    row.recordsRatio.toFixed(2),
    digits(row.getNs.median),
    ratio(row.getSpeed),
    digits(row.setNs.median),
    ratio(row.setSpeed),
    digits(row.compressNs),
    digits(row.longestSliceMs),
  ]);
  return `${table(head, cells)}

Sizes and speeds are relative to an engine without compression, which runs in turn with the other one. Records include a
key of 16 bytes and their header. Values are compressed after the SET, in slices. "compress" is the processor time for one value.`;
}
