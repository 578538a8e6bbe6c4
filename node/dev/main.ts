/** `npm start`: runs a cluster of r_db on this machine. */

import { defaultPort, localhost, type NodePorts, planPorts } from './cluster-ports.ts';
import { type DevOptions, readOptions, usage } from './dev-options.ts';
import { LocalClusterError } from './errors.ts';
import { startLocalCluster } from './local-cluster.ts';
import { showLine } from './log-line.ts';

const exit = { failure: 1, wrongUse: 2 } as const;

await run().catch((error: unknown) => {
  if (!(error instanceof LocalClusterError)) throw error;
  process.stderr.write(`${error.message}\n`);
  process.exitCode = exit.failure;
});

async function run(): Promise<void> {
  const options = readCommandLine();
  if (options === undefined) return;
  reportIgnoredSettings();
  const ports = planPorts(options.port, options.nodes);
  const stop = new AbortController();
  const stopped = new Promise<void>((resolve) => {
    stop.signal.addEventListener('abort', () => resolve());
  });
  for (const signal of ['SIGINT', 'SIGTERM', 'SIGHUP'] as const) {
    process.on(signal, () => stop.abort(new LocalClusterError(`ended by ${signal}`)));
  }
  await using cluster = await startLocalCluster({
    ports,
    shards: options.shards,
    threads: options.threads,
    replicationFactor: options.replicationFactor,
    totalLoss: options.totalLoss,
    settings: {
      RDB_TRANSACTIONS: options.transactions,
      ...(options.password === undefined ? {} : { RDB_PASSWORD: options.password }),
      ...options.settings,
    },
    whenFull: options.whenFull,
    data: options.data,
    environment: process.env,
    nodeOptions: (ordinal) => [
      ...options.nodeOptions,
      ...(options.inspect === undefined
        ? []
        : [`--inspect=${localhost}:${options.inspect + ordinal}`]),
    ],
    onLine: (node, line) => {
      const shown = showLine(node, line, options);
      if (shown !== undefined) process.stderr.write(`${shown}\n`);
    },
    onDeath: (node, how) => process.stderr.write(`${node} ended (${how}): starting it again\n`),
    signal: stop.signal,
  });
  process.stdout.write(greeting(cluster.nodes.length, options, ports));
  await stopped;
  process.stdout.write('\nending\n');
}

function readCommandLine(): DevOptions | undefined {
  try {
    const options = readOptions(process.argv.slice(2));
    if (!options.help) return options;
    process.stdout.write(usage);
  } catch (error) {
    if (!(error instanceof LocalClusterError)) throw error;
    process.stderr.write(`${error.message}\n`);
    process.exitCode = exit.wrongUse;
  }
  return undefined;
}

/** Otherwise a person could believe that the cluster has users or TLS. */
function reportIgnoredSettings(): void {
  const names = Object.keys(process.env).filter((name) => name.startsWith('RDB_'));
  if (names.length === 0) return;
  process.stderr.write(`A local cluster ignores ${names.join(', ')}. --help lists its options.\n`);
}

function countNoun(number: number, noun: string): string {
  return `${number} ${noun}${number === 1 ? '' : 's'}`;
}

function greeting(
  nodes: number,
  { port, shards, replicationFactor, password, data }: DevOptions,
  ports: readonly NodePorts[],
): string {
  const of = (use: keyof NodePorts): string => ports.map((node) => node[use]).join(', ');
  const [first] = ports;
  const copies = replicationFactor === 1 ? 'one copy' : `${replicationFactor} copies`;
  const addresses = port === defaultPort ? '' : ` --addresses ${localhost}:${first?.grpc}`;
  return `r_db: ${countNoun(nodes, 'node')}, ${countNoun(shards, 'shard')}, ${copies} of each, ready after ${(performance.now() / 1_000).toFixed(1)} s

  Redis    ${localhost}  ${of('any')}
  cluster  ${localhost}  ${of('resp')}
  Sentinel ${localhost}  ${of('sentinel')}
  gRPC     ${localhost}  ${of('grpc')}
  peers    ${localhost}  ${of('peer')}
  metrics  ${localhost}  ${of('metrics')}

  ${password === undefined ? '' : 'REDISCLI_AUTH=… '}redis-cli -p ${first?.any} set a 1
  ${password === undefined ? '' : 'RDB_PASSWORD=… '}npx rdb status${addresses}

${data === undefined ? 'Nothing is kept when it ends.' : `The data is in ${data}.`} Ctrl-C ends it.
`;
}
