/** Measures the memory of an element, and the speed of commands for hashes, sets, lists and sorted sets. */
import { setTimeout as delay } from 'node:timers/promises';
import {
  type CollectionType,
  fillCalls,
  type Operation,
  operationNames,
  operations,
  types,
} from '../collections/collection-types.ts';
import { compareSpeed, type SpeedRow, speedTable } from '../exchange-rounds.ts';
import { type Exchange, exchangeOf, runExchanges } from '../exchanges.ts';
import { limits } from '../limits.ts';
import { number, several, type Values } from '../options.ts';
import { ask, numberIn } from '../servers/ask-server.ts';
import type { BenchServer } from '../servers/server.ts';
import { startServers } from '../servers/start-server.ts';
import { digits, table } from '../table.ts';
import { type Context, command, outputOption, type Report } from './command.ts';

const options = {
  against: several('other stores to compare with', ['redis', 'valkey'], 'redis'),
  elements: number('elements of a large collection', { min: 100, max: 10_000_000, preset: 30_000 }),
  total: number('elements of all large collections of a type', {
    min: 100,
    max: limits.keysMax,
    preset: 1_000_000,
  }),
  small: number('small collections of a type, with 10 elements each', {
    min: 1,
    max: 1_000_000,
    preset: 20_000,
  }),
  operations: several('what to measure', operationNames, operationNames.join(',')),
  pipeline: number('requests that are sent together', {
    min: 1,
    max: limits.pipelineMax,
    preset: 16,
  }),
  connections: number('connections', { min: 1, max: 1000, preset: 16 }),
  requests: number('requests of a round', { min: 1, max: 10_000_000, preset: 100_000 }),
  seconds: number('longest time of a round', {
    min: 0.05,
    max: limits.secondsMax,
    preset: 3,
    fraction: true,
  }),
  rounds: number('rounds of each store', { min: 1, max: limits.roundsMax, preset: 5 }),
  output: outputOption,
};
type Settings = Values<typeof options>;

const smallElements = 10;

interface MemoryRow {
  readonly type: CollectionType;
  readonly title: string;
  readonly bytesPerElement: number;
}

export const collections = command({
  summary: 'memory and speed of hashes, sets, lists and sorted sets, against Redis or Valkey',
  brief: '--elements 100 --total 200 --small 10 --requests 100 --rounds 1',
  options,
  async run(settings, context): Promise<Report> {
    const names = [...settings.against, 'r_db'] as const;
    const memory: MemoryRow[] = [];
    await using running = await startServers(names);
    for (const type of types) {
      for (const server of running.servers) {
        memory.push(await fillType(server, type, settings, context));
      }
    }
    const speed: SpeedRow[] = [];
    // ZADD changes the scores that ZSCORE expects, so the order is always the same.
    for (const name of operationNames) {
      if (!settings.operations.includes(name)) continue;
      const operation: Operation = operations[name];
      speed.push(
        await compareSpeed(running.servers, {
          ...{ ...settings, operation: name, progress: context.progress },
          secondsMax: operation.isGrowing === true ? undefined : settings.seconds,
          exchangesOf: async (round) => exchangesOf(operation, round, settings),
        }),
      );
    }
    return { text: describe(memory, speed), data: { settings, memory, speed } };
  },
});

const largeKeys = (type: string, { total, elements }: Settings): string[] =>
  Array.from({ length: Math.ceil(total / elements) }, (_, index) => `large:${type}:${index}`);

/** A multiple of the requests in flight. So each connection has its own collections, and their order is certain. */
function smallKeys(type: string, { small, pipeline, connections }: Settings): string[] {
  const together = pipeline * connections;
  const length = Math.ceil(small / together) * together;
  return Array.from({ length }, (_, index) => `small:${type}:${index}`);
}

async function fill(
  { port }: BenchServer,
  type: CollectionType,
  keys: readonly string[],
  elements: number,
): Promise<void> {
  // One key after the other, because the texts of all commands would need gigabytes.
  const groups = Math.max(1, Math.floor(10_000 / elements));
  for (let first = 0; first < keys.length; first += groups) {
    const calls = keys
      .slice(first, first + groups)
      .flatMap((key) => fillCalls(type, key, elements));
    await runExchanges({ port, connections: 1, exchanges: [exchangeOf(calls)] });
  }
}

/** Fills the collections of a type, and measures the memory of the large ones. */
async function fillType(
  server: BenchServer,
  type: CollectionType,
  settings: Settings,
  { progress }: Context,
): Promise<MemoryRow> {
  const { title } = server;
  // The first commands allocate buffers.
  await fill(server, type, smallKeys(type, settings), smallElements);
  const before = await usedBytes(server);
  const keys = largeKeys(type, settings);
  await fill(server, type, keys, settings.elements);
  const bytes = (await usedBytes(server)) - before;
  const bytesPerElement = bytes / (keys.length * settings.elements);
  progress(`${title}, ${type}: ${digits(bytesPerElement)} bytes an element`);
  return { type, title, bytesPerElement };
}

/** Memory for data, as the server reports it. The resident memory of a process also changes for other reasons. */
async function usedBytes({ port }: BenchServer): Promise<number> {
  await delay(limits.settleMs);
  const isWhole = (answer: string): boolean => /used_memory:\d+\r\n.*\r\n$/s.test(answer);
  return numberIn(await ask(port, 'INFO memory\r\n', isWhole), /used_memory:(\d+)/);
}

function exchangesOf(
  { type, isLarge, isGrowing = false, call }: Operation,
  round: number,
  settings: Settings,
): Exchange[] {
  const keys = isLarge ? largeKeys(type, settings) : smallKeys(type, settings);
  const elements = isLarge ? settings.elements : smallElements;
  const usesOfRound = Math.ceil(settings.requests / keys.length);
  const requests = isGrowing ? usesOfRound * keys.length : settings.requests;
  const { pipeline } = settings;
  return Array.from({ length: Math.ceil(requests / pipeline) }, (_, exchange) =>
    exchangeOf(
      Array.from({ length: pipeline }, (_, index) => {
        const request = exchange * pipeline + index;
        const uses = round * usesOfRound + Math.floor(request / keys.length);
        const key = keys[request % keys.length] ?? '';
        // A large prime, so that neighbouring requests use distant elements.
        const element = (request * 7_368_787) % elements;
        return call({ key, elements, element, round, uses });
      }),
    ),
  );
}

function describe(memory: readonly MemoryRow[], speed: readonly SpeedRow[]): string {
  const bytes = memory.map(({ type, title, bytesPerElement }) => [
    type,
    title,
    digits(bytesPerElement),
  ]);
  return `${table(['type', 'server', 'bytes an element'], bytes)}

${speedTable(speed)}

Elements, fields and values have 16 bytes each. HSET, SADD and LPUSH change small collections, the others use large ones.
Every reply is compared. Memory is what the server reports for its data. Ratios are medians over pairs of neighbouring rounds.`;
}
