/**
 * `npm run soak`: puts a local cluster under heavy use, with faults, full memory and hostile
 * clients. See CONTRIBUTING.md.
 */
import { parseArgs } from 'node:util';
import { type EvictionPolicy, evictionPolicies } from '@r-db/proto/eviction-policies.ts';
import { soakLocalCluster } from './local-soak.ts';
import { printWithTime } from './soak.ts';

const usage = `npm run soak -- [options]: finds out what stops a cluster

  --minutes N   how long, at least one round of a minute or two (5)
  --seed S      the same seed gives the same plan (chosen and printed)
  --nodes N     nodes of the cluster, 3 to 5 (3)
  --threads N   data threads of each node, 1 to 8 (1)
  --compress    nodes compress values
  --evict P     full nodes evict keys, by the policy EvictLRU, EvictLFU or EvictTTL
  --collections clients also write queues, hashes, sorted sets and streams; not with --evict
  --persistence nodes store their data, and are also killed all at once
  --sync        with --persistence: nodes sync each write before they confirm it
  --delay MS    links between nodes have unequal delays up to this, in each direction (0)
  --help        this
`;

try {
  process.exitCode = await main();
} catch (error) {
  const { code } = error as { code?: string };
  const expected = error instanceof RangeError || code?.startsWith('ERR_PARSE_ARGS') === true;
  process.stderr.write(`${expected ? (error as Error).message : (error as Error).stack}\n`);
  process.exitCode = expected ? 2 : 1;
}

async function main(): Promise<number> {
  const { values } = parseArgs({
    options: {
      minutes: { type: 'string', default: '5' },
      seed: { type: 'string', default: `${Math.floor(Math.random() * 2 ** 31)}` },
      nodes: { type: 'string', default: '3' },
      threads: { type: 'string', default: '1' },
      compress: { type: 'boolean', default: false },
      evict: { type: 'string' },
      collections: { type: 'boolean', default: false },
      persistence: { type: 'boolean', default: false },
      sync: { type: 'boolean', default: false },
      delay: { type: 'string', default: '0' },
      help: { type: 'boolean', default: false },
    },
  });
  if (values.help) {
    process.stdout.write(usage);
    return 0;
  }
  if (values.collections && values.evict !== undefined) {
    throw new RangeError('--collections: leave out --evict, because evicted queues lose jobs');
  }
  if (values.sync && !values.persistence) throw new RangeError('--sync: add --persistence');
  const options = {
    minutes: readNumber('--minutes', values.minutes, [0, 10_080]),
    seed: readNumber('--seed', values.seed, [0, 2 ** 31]),
    nodes: readNumber('--nodes', values.nodes, [3, 5]),
    threads: readNumber('--threads', values.threads, [1, 8]),
    compresses: values.compress,
    whenFull: readPolicy(values.evict),
    collections: values.collections,
    persistence: values.persistence,
    syncsAlways: values.sync,
    delayMs: readNumber('--delay', values.delay, [0, 50]),
  };
  printWithTime(
    `soak test: ${options.minutes} minutes, ${options.nodes} nodes, --seed ${options.seed}`,
  );
  const violations = await soakLocalCluster({ ...options, print: printWithTime });
  printWithTime(violations === 0 ? 'no violation found' : 'FAILED');
  return violations === 0 ? 0 : 1;
}

/** Throws a RangeError that names the option. */
function readPolicy(text: string | undefined): EvictionPolicy {
  if (text === undefined) return 'Refuse';
  const policy = evictionPolicies.find((name) => name === text && name !== 'Refuse');
  if (policy !== undefined) return policy;
  throw new RangeError(`--evict ${text}: it must be EvictLRU, EvictLFU or EvictTTL`);
}

/** Throws a RangeError that names the option. */
function readNumber(option: string, text: string, [least, most]: [number, number]): number {
  const number = Number(text);
  if (text.trim() !== '' && Number.isFinite(number) && number >= least && number <= most) {
    return number;
  }
  throw new RangeError(`${option} ${text}: it must be a number from ${least} to ${most}`);
}
