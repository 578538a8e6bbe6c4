/**
 * `npm run cluster -- COMMAND`: runs a real Kubernetes on this machine, for tests and experiments.
 */
import { resolve } from 'node:path';
import { parseArgs } from 'node:util';
import { productImage } from '../image/product.ts';
import { inNetwork, requireUp } from './access.ts';
import { type Binaries, buildBinaries } from './build.ts';
import { kubectl } from './control-plane.ts';
import { down } from './down.ts';
import { ClusterError } from './errors.ts';
import { cut, cutsInForce, heal } from './faults.ts';
import { loadedImages, loadImages } from './images.ts';
import { inState, layoutFrom } from './layout.ts';
import { serverNames, serverProcess } from './processes.ts';
import { searchPath } from './requirements.ts';
import { runInTerminal } from './run-command.ts';
import { isUp, up } from './up.ts';

const usage = `Usage: npm run cluster -- COMMAND
  up                        starts three nodes in three zones, and loads the image if it has changed
  load                      builds the image and loads it into the running cluster
  down                      removes the cluster
  status                    shows processes, cuts, images and nodes
  kubectl ARGS, helm ARGS   runs the tool for this cluster
  shell COMMAND             runs any command in the network of the cluster, with KUBECONFIG
  cut FROM TO [--one-way]   drops packets between two of: n1, n2, n3, the address of a pod, api, all
  heal                      removes all cuts
`;

const checkout = resolve(import.meta.dirname, '..', '..');
const layout = layoutFrom(process.env, checkout);
process.env['PATH'] = searchPath(process.env);
// A reader that closes the pipe early (`| head`) must not end a command half-way.
process.stdout.on('error', () => {});

try {
  process.exitCode = await command(process.argv.slice(2));
} catch (error) {
  const known = error instanceof ClusterError;
  process.stderr.write(`${known ? error.message : (error as Error).stack}\n`);
  process.exitCode = 1;
}

async function command([name, ...args]: readonly string[]): Promise<number> {
  switch (name) {
    case 'up':
      return await bringUp();
    case 'load':
      return await load();
    case 'down':
      printLine((await down(layout)) ? 'down' : 'nothing to take down');
      return 0;
    case 'status':
      return await status();
    case 'kubectl':
      return await runInTerminal(
        [...kubectl(layout, await running()), ...args],
        clusterEnvironment(),
      );
    case 'helm':
      return await runInTerminal(
        inNetwork(layout, [(await running()).helm, ...args]),
        clusterEnvironment(),
      );
    case 'shell':
      await running();
      return await runInTerminal(
        inNetwork(layout, args.length > 0 ? args : ['sh']),
        clusterEnvironment(),
      );
    case 'cut':
      return await cutBetween(args);
    case 'heal':
      await running();
      await heal();
      return 0;
    case 'help':
    case '--help':
      process.stdout.write(usage);
      return 0;
    default:
      process.stderr.write(usage);
      return 2;
  }
}

async function bringUp(): Promise<number> {
  const begin = performance.now();
  const { started, loaded } = await up(layout, process.env);
  const seconds = ((performance.now() - begin) / 1000).toFixed(1);
  printLine(started ? `up after ${seconds} s` : 'already up');
  for (const image of loaded) printLine(`loaded ${image}`);
  printLine(`kubeconfig (for the network of "npm run cluster -- shell"): ${kubeconfig()}`);
  return 0;
}

async function load(): Promise<number> {
  await running();
  const image = await productImage(layout);
  const loaded = await loadImages(layout, [image]);
  printLine(loaded.length > 0 ? `loaded ${image.name}` : `${image.name} is loaded already`);
  return 0;
}

async function status(): Promise<number> {
  const binaries = await running();
  for (const name of serverNames(layout)) {
    const known = serverProcess(layout, name);
    printLine(`${name.padEnd(20)} ${known === undefined ? 'ended' : `pid ${known.pid}`}`);
  }
  for (const { from, to } of await cutsInForce()) printLine(`cut ${from} -> ${to}`);
  for (const [image, id] of Object.entries(loadedImages(layout))) printLine(`image ${image} ${id}`);
  await runInTerminal([
    ...kubectl(layout, binaries),
    'get',
    'nodes',
    '-L',
    'topology.kubernetes.io/zone',
  ]);
  return isUp(layout) ? 0 : 1;
}

async function cutBetween(args: readonly string[]): Promise<number> {
  const { values, positionals } = parseArgs({
    args: [...args],
    options: { 'one-way': { type: 'boolean' } },
    allowPositionals: true,
  });
  const [from, to, ...rest] = positionals;
  if (from === undefined || to === undefined || rest.length > 0) {
    throw new ClusterError(
      'cut FROM TO [--one-way]: two of n1, n2, n3, the address of a pod, api, all',
    );
  }
  await running();
  await cut(from, to, { oneWay: values['one-way'] === true });
  for (const each of await cutsInForce()) printLine(`cut ${each.from} -> ${each.to}`);
  return 0;
}

async function running(): Promise<Binaries> {
  requireUp(layout);
  return await buildBinaries(layout, process.env);
}

function clusterEnvironment() {
  const directory = process.env['INIT_CWD'] ?? process.cwd();
  return { directory, environment: { ...process.env, KUBECONFIG: kubeconfig() } };
}

function kubeconfig(): string {
  return inState.kubeconfig(layout, 'admin');
}

function printLine(line: string): void {
  process.stdout.write(`${line}\n`);
}
