/** The command line of `npm start`. */

import { resolve } from 'node:path';
import { parseArgs } from 'node:util';
import { type EvictionPolicy, evictionPolicies } from '@r-db/proto/eviction-policies.ts';
import { replicationFactorMax, shardsDefault } from '@r-db/proto/limits.ts';
import { defaultPort } from './cluster-ports.ts';
import { LocalClusterError } from './errors.ts';
import { limits } from './limits.ts';

export interface DevOptions {
  readonly nodes: number;
  /** First RESP port. */
  readonly port: number;
  readonly shards: number;
  readonly threads: number;
  readonly replicationFactor: number;
  readonly totalLoss: 'Reset' | 'Hold';
  /** Undefined: clients need no password. */
  readonly password: string | undefined;
  readonly whenFull: EvictionPolicy;
  readonly transactions: 'OneSlot' | 'PerSlot';
  /** Folder for the data. Undefined: it exists only in memory. */
  readonly data: string | undefined;
  /** Further environment variables of all nodes. They override the other options. */
  readonly settings: Readonly<Record<string, string>>;
  /** Port of the first node's inspector; the others follow. */
  readonly inspect: number | undefined;
  /** Options of Node.js for the nodes, but not for this process. */
  readonly nodeOptions: readonly string[];
  readonly verbose: boolean;
  readonly help: boolean;
}

export const usage = `npm start -- [options]: a cluster of r_db on this machine, without Kubernetes

  --nodes N        processes, 1 to ${limits.nodesMax} (3)
  --port P         RESP port of the first node (${defaultPort}); the others follow, gRPC is at P + 1000,
                   peers at P + 2000, metrics at P + 2742, cluster clients at P + 3000
  --shards N       1 to 1024 (${shardsDefault})
  --threads N      data threads of each node, 1 to 64 (1)
  --replication-factor N   copies of every shard, 1 to 5 (3, or as many as there are nodes)
  --total-loss W   Reset: a node that died starts again, empty (default). Hold: its shards stay away
                   If all copies on several nodes die at once, start the cluster again
  --password W     password that clients must send (none)
  --when-full W    what happens to writes when memory is full: Refuse (default), EvictLRU, EvictLFU or EvictTTL
  --transactions W PerSlot: MULTI can use keys in several slots, with one transaction for each slot (OneSlot)
  --data DIR       keep the data in this folder, and continue with the data that it contains
  --set NAME=VALUE a setting of docs/configuration.md for all nodes, such as RDB_MEMORY_LIMIT=1Gi; repeatable
  --inspect P      nodes open their inspectors for a debugger: the first at port P, the others follow
  --node-options=O options of Node.js for the nodes, with blanks between: --node-options='--cpu-prof --cpu-prof-dir=build'
  --verbose        every log line, not only warnings
  --help           this
`;

const shardsMax = 1_024;
const threadsMax = 64;

/** Parses the command line. Throws LocalClusterError that names the wrong option. */
export function readOptions(argv: readonly string[]): DevOptions {
  const { values } = parseOptions(argv);
  const totalLoss = values['total-loss'] ?? 'Reset';
  if (totalLoss !== 'Reset' && totalLoss !== 'Hold') {
    throw new LocalClusterError(`--total-loss ${totalLoss}: it must be Reset or Hold`);
  }
  const whenFull = evictionPolicies.find((policy) => policy === (values['when-full'] ?? 'Refuse'));
  if (whenFull === undefined) {
    const known = evictionPolicies.join(', ');
    throw new LocalClusterError(`--when-full ${values['when-full']}: it must be one of ${known}`);
  }
  const transactions = values.transactions ?? 'OneSlot';
  if (transactions !== 'OneSlot' && transactions !== 'PerSlot') {
    throw new LocalClusterError(`--transactions ${transactions}: it must be OneSlot or PerSlot`);
  }
  const nodes = readWholeNumber('--nodes', values.nodes, {
    fallback: 3,
    min: 1,
    max: limits.nodesMax,
  });
  return {
    nodes,
    port: readWholeNumber('--port', values.port, { fallback: defaultPort, min: 1, max: 65_535 }),
    shards: readWholeNumber('--shards', values.shards, {
      fallback: shardsDefault,
      min: 1,
      max: shardsMax,
    }),
    threads: readWholeNumber('--threads', values.threads, {
      fallback: 1,
      min: 1,
      max: threadsMax,
    }),
    replicationFactor: readWholeNumber('--replication-factor', values['replication-factor'], {
      fallback: Math.min(3, nodes),
      min: 1,
      max: Math.min(replicationFactorMax, nodes),
    }),
    totalLoss,
    password: readPassword(values.password),
    whenFull,
    transactions,
    data: readFolder(values.data),
    settings: Object.fromEntries((values.set ?? []).map(readSetting)),
    inspect: inspectorPort(values.inspect),
    nodeOptions: (values['node-options'] ?? '').split(' ').filter((option) => option !== ''),
    verbose: values.verbose ?? false,
    help: values.help ?? false,
  };
}

function parseOptions(argv: readonly string[]) {
  try {
    return parseArgs({
      args: [...argv],
      options: {
        nodes: { type: 'string' },
        port: { type: 'string' },
        shards: { type: 'string' },
        threads: { type: 'string' },
        'replication-factor': { type: 'string' },
        'total-loss': { type: 'string' },
        password: { type: 'string' },
        'when-full': { type: 'string' },
        transactions: { type: 'string' },
        data: { type: 'string' },
        set: { type: 'string', multiple: true },
        inspect: { type: 'string' },
        'node-options': { type: 'string' },
        verbose: { type: 'boolean' },
        help: { type: 'boolean' },
      },
    });
  } catch (error) {
    throw new LocalClusterError(`${(error as Error).message}. See --help`);
  }
}

function readPassword(text: string | undefined): string | undefined {
  if (text === undefined || /^\S{1,512}$/.test(text)) return text;
  throw new LocalClusterError('--password: it must have 1 to 512 characters and no spaces');
}

function readFolder(text: string | undefined): string | undefined {
  if (text === '') throw new LocalClusterError('--data: it must be the path of a folder');
  return text === undefined ? undefined : resolve(text);
}

/** The nodes check the name and the value. */
function readSetting(text: string): [name: string, value: string] {
  const [, name, value] = /^(RDB_\w+)=(.*)$/s.exec(text) ?? [];
  if (name !== undefined && value !== undefined) return [name, value];
  throw new LocalClusterError(`--set ${text}: it must have the form RDB_NAME=VALUE`);
}

function inspectorPort(text: string | undefined): number | undefined {
  if (text === undefined) return undefined;
  const max = 65_536 - limits.nodesMax;
  return readWholeNumber('--inspect', text, { fallback: max, min: 1, max });
}

function readWholeNumber(
  name: string,
  text: string | undefined,
  { fallback, min, max }: { fallback: number; min: number; max: number },
): number {
  if (text === undefined) return fallback;
  const value = /^\d+$/.test(text) ? Number(text) : Number.NaN;
  if (value >= min && value <= max) return value;
  throw new LocalClusterError(`${name} ${text}: it must be a whole number from ${min} to ${max}`);
}
