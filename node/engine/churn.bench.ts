/**
 * Measures the longest pause of the engine while it grows, and its fragmentation after many changes:
 * `node node/engine/churn.bench.ts [keys] [changes]`.
 */
import { seededRandom } from '@r-db/proto/seeded-random.ts';
import { threadMicroseconds } from '../scripts/processor-time.ts';
import { type Harness, makeHarness } from './testing/engine-harness.ts';

const keys = Number(process.argv[2] ?? 10_000_000);
/** An hour with 10,000 writes a second. */
const changes = Number(process.argv[3] ?? 36_000_000);
const pipeline = 64;
const options = { reservedBytes: 2 ** 31, budgetBytes: 2 ** 30, shards: 12 };

const keyOf = (index: number): string => `key:${String(index).padStart(12, '0')}`;

/** Returns the processor time in milliseconds. */
function runChunk({ engine, connection }: Harness, commands: readonly string[]): number {
  const bytes = Buffer.from(commands.join(''), 'latin1');
  engine.input.set(bytes);
  const before = threadMicroseconds();
  for (let at = 0; at < bytes.length; at = engine.result.consumed) {
    engine.execute(connection, engine.input.byteOffset, at, bytes.length, 0, 1_000_000, 1);
  }
  return (threadMicroseconds() - before) / 1000;
}

const set = (key: string, bytes: number): string =>
  `*3\r\n$3\r\nSET\r\n$16\r\n${key}\r\n$${bytes}\r\n${'x'.repeat(bytes)}\r\n`;

function measureGrowth(): void {
  const harness = makeHarness(options);
  const times: number[] = [];
  for (let from = 0; from < keys; from += pipeline) {
    const commands = Array.from({ length: pipeline }, (_, at) => set(keyOf(from + at), 16));
    times.push(runChunk(harness, commands));
  }
  times.sort((a, b) => a - b);
  const at = (share: number) => times[Math.floor((times.length - 1) * share)]?.toFixed(2);
  console.log(
    `${keys} new keys, ${pipeline} at a time: ${at(0.5)} ms, p99.99 ${at(0.9999)} ms, longest ${at(1)} ms`,
  );
}

/** The lengths of the values drift, so that the slabs of earlier lengths become sparse. */
function measureChurn(): void {
  const harness = makeHarness(options);
  const { engine } = harness;
  const random = seededRandom(16);
  const phases = [100, 400, 50, 800, 200, 600, 100, 300];
  for (const longest of phases) {
    for (let done = 0; done < changes / phases.length; done += pipeline) {
      const commands = Array.from({ length: pipeline }, () => {
        const key = keyOf(Math.floor(random() * 1_000_000));
        if (random() < 0.2) return `*2\r\n$3\r\nDEL\r\n$16\r\n${key}\r\n`;
        return set(key, Math.ceil(random() * longest));
      });
      runChunk(harness, commands);
      // A node does this ten times a second.
      if (done % 1024 === 0) while (engine.compact());
    }
    const { used, touched, records, index } = engine.memoryStatistics();
    const [data, resident] = [records + index, touched].map((bytes) => Math.round(bytes / 2 ** 20));
    const fragmentation = (used / (records + index)).toFixed(2);
    console.log(
      `values up to ${longest} bytes: ${data} MiB, fragmentation ${fragmentation}, ${resident} MiB touched`,
    );
  }
}

measureGrowth();
measureChurn();
