/**
 * Compares the replies of r_db with those of Redis and Valkey, for random programs:
 *
 *     valkey-server --port 7001 --save ''
 *     npx node node/resp/testing/compare/compare-servers.ts --ports 7001,7002 --commands 1000000
 *
 * The versions of Redis and Valkey differ, too. So a reply is right if one of the servers gives it. Differences are grouped by
 * command and replies, and `known-differences.ts` lists those that are intended. Exits with 1 if there are others.
 * One of the servers must know each command, or it counts as a difference. Valkey 9.1 and Redis 8.8 together know all.
 */
import { isDeepStrictEqual, parseArgs } from 'node:util';
import { Sweeper } from '../../../server/sweeper.ts';
import { serveAny } from '../../../server/testing/serve-any.ts';
import { comparable, type Value } from '../collections/comparable-reply.ts';
import { isKnown } from './known-differences.ts';
import { PipelineClient } from './pipeline-client.ts';
import { type ProgramStep, randomProgram } from './random-program.ts';
import { removeTie } from './tied-places.ts';

const { values } = parseArgs({
  options: {
    ports: { type: 'string', default: '' },
    commands: { type: 'string', default: '100000' },
    seed: { type: 'string', default: '1' },
    examples: { type: 'string', default: '200' },
  },
});
const ports = values.ports.split(',').map(Number);
if (!ports.every((port) => port > 0)) {
  throw new Error('--ports: it must be the ports of running servers, such as 7001,7002');
}
const total = Number(values.commands);
const firstSeed = Number(values.seed);
const programLength = 150;

interface Difference {
  count: number;
  readonly seed: number;
  readonly before: readonly string[];
  readonly own: string;
  readonly others: readonly string[];
}

/** Valkey doesn't name the script, nor Redis in its own messages. */
const withoutNames = (reply: string): string =>
  reply.replace(/ script: (\w+, )?on @user_script:\d+\.$/, '').replace('Redis command', 'command');

function comparableStep({ words, concerns }: ProgramStep, reply: Value): Value {
  if (words[0] === 'EVAL' && typeof reply === 'string' && reply.startsWith('-')) {
    return withoutNames(reply);
  }
  if (words[0] !== 'EXEC' || typeof reply === 'string') {
    return comparable(concerns[0] as readonly string[], reply);
  }
  const [type = '', ...replies] = reply;
  return [type, ...replies.map((one, index) => comparable(concerns[index] ?? [], one))];
}

const shown = (value: unknown): string => {
  const text = typeof value === 'string' ? value : JSON.stringify(value);
  return text.length <= 200 ? text : `${text.slice(0, 200)}…`;
};

/** Groups replies with other values together. */
const kindOf = (reply: string): string =>
  reply.startsWith('-') ? reply.replace(/[0-9a-f]{40}/, 'SHA') : reply.slice(0, 1);

/** Runs a program on all servers. Returns their replies; the first ones are those of r_db. */
async function runEverywhere(
  steps: readonly ProgramStep[],
  protocol: string,
): Promise<readonly (readonly Value[])[]> {
  const commands = steps.map(({ words }) => words);
  return await Promise.all(
    [own, ...ports].map(async (port) => {
      using client = await PipelineClient.connect(port);
      // Database 1 has all keys in one place, as a single Redis.
      await client.run([
        ['HELLO', protocol],
        ['SELECT', '1'],
      ]);
      const replies = await client.run(commands);
      return replies.map((reply, index) => comparableStep(steps[index] as ProgramStep, reply));
    }),
  );
}

/** Returns the first command for which no server gives the same reply as r_db; -1: there is none. */
function findDifference(
  steps: readonly ProgramStep[],
  [mine = [], ...others]: readonly (readonly Value[])[],
): number {
  return mine.findIndex((reply, index) => {
    const theirs = others.map((replies) => replies[index]);
    if (theirs.some((one) => isDeepStrictEqual(reply, one))) return false;
    if (steps[index]?.words[0] !== 'EXEC' || typeof reply === 'string') return true;
    // Each command of a transaction can have the reply of another server.
    const lists = theirs.filter((one) => typeof one !== 'string' && one?.length === reply.length);
    return reply.some((part, at) => lists.every((one) => !isDeepStrictEqual(part, one?.[at])));
  });
}

interface Comparison {
  /** The program, without the ties that led to a difference. */
  readonly steps: readonly ProgramStep[];
  readonly all: readonly (readonly Value[])[];
  /** The first difference; -1: there is none. */
  readonly index: number;
}

async function compareProgram(
  steps: readonly ProgramStep[],
  protocol: string,
): Promise<Comparison> {
  const run = (some: readonly ProgramStep[]) => runEverywhere(some, protocol);
  const all = await run(steps);
  const index = findDifference(steps, all);
  const untied = index < 0 ? undefined : await removeTie(steps, { end: index, run });
  if (untied === undefined) return { steps, all, index };
  ties++;
  return await compareProgram(untied, protocol);
}

const differences = new Map<string, Difference>();
let compared = 0;
let known = 0;
let passing = 0;
let ties = 0;

await using served = await serveAny(3, { shards: 12 });
const own = served.ports[0] ?? 0;
// As in a real node, the sweep frees the pages of the large collections that FLUSHALL has removed.
const sweepers = served.nodes.map(({ services }) => new Sweeper(services));
const startedMs = performance.now();
let reportedMs = startedMs;
for (let seed = firstSeed; compared < total; seed++) {
  const protocol = String(2 + (Math.floor(seed / 4) % 2));
  const { steps, all, index } = await compareProgram(
    [...randomProgram(seed, programLength)],
    protocol,
  );
  // The servers can have different data after a difference.
  compared += index < 0 ? steps.length : index;
  if (index >= 0) {
    const { words, concerns } = steps[index] as ProgramStep;
    const replies = all.map((one) => shown(one[index]));
    const [reply = '', ...others] = replies;
    if (isKnown(reply, concerns)) {
      known++;
    } else if (findDifference(steps, await runEverywhere(steps, protocol)) !== index) {
      // Some keys expire after milliseconds, and each server is at another command then.
      passing++;
    } else {
      const name = words[0] === 'EXEC' ? 'EXEC' : concerns[0]?.[0]?.toUpperCase();
      const key = [name, ...replies.map(kindOf)].join(' | ');
      const found = differences.get(key);
      const before = steps.slice(Math.max(0, index - 12), index + 1);
      if (found !== undefined) found.count++;
      else {
        differences.set(key, {
          ...{ count: 1, seed, own: reply, others },
          before: before.map((step) => shown(JSON.stringify(step.words))),
        });
      }
    }
  }
  if (performance.now() - reportedMs > 30_000) {
    reportedMs = performance.now();
    console.error(`${compared} commands, seed ${seed}, ${differences.size} differences`);
  }
}
for (const sweeper of sweepers) sweeper.stop();
const list = [...differences].sort(([, a], [, b]) => b.count - a.count);
for (const [key, { count, seed, own: reply, others, before }] of list.slice(
  0,
  Number(values.examples),
)) {
  console.log(`\n${count} × ${key}\n  seed ${seed}: ${before.at(-1)}\n  r_db: ${reply}`);
  for (const [index, other] of others.entries()) console.log(`  ${ports[index]}: ${other}`);
}
const seconds = Math.round((performance.now() - startedMs) / 1000);
console.log(
  `\n${compared} commands in ${seconds} s, seeds from ${firstSeed}: ${known} known differences, ${ties} ties of places, ${passing} that passed, ${differences.size} kinds of others`,
);
process.exitCode = differences.size === 0 ? 0 : 1;
