/** Tests `npm start` as a user runs it. */
import { type ChildProcess, spawn } from 'node:child_process';
import { once } from 'node:events';
import { mkdtempSync, readdirSync, rmdirSync } from 'node:fs';
import { connect, createServer, type Socket } from 'node:net';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { fileURLToPath } from 'node:url';
import { expect } from 'chai';
import { describe, it } from 'mocha';
import { localhost } from './cluster-ports.ts';
import { freeBase } from './free-ports.ts';

const main = fileURLToPath(new URL('./main.ts', import.meta.url));

interface Run {
  readonly child: ChildProcess;
  readonly output: { text: string };
  readonly ended: Promise<number | NodeJS.Signals>;
}

function run(...given: (string | NodeJS.ProcessEnv)[]): Run {
  const argv = given.filter((one) => typeof one === 'string');
  const variables = given.filter((one) => typeof one !== 'string');
  const env = Object.assign({}, process.env, ...variables) as NodeJS.ProcessEnv;
  const child = spawn(process.execPath, [main, ...argv], {
    env,
    stdio: ['ignore', 'pipe', 'pipe'],
  });
  const output = { text: '' };
  for (const stream of [child.stdout, child.stderr]) {
    stream?.on('data', (chunk: Buffer) => {
      output.text += chunk.toString();
    });
  }
  const ended = once(child, 'close').then(([code, signal]) => code ?? signal);
  return { child, output, ended };
}

/** Resolves when the output shows that the cluster is ready. */
async function ready({ child, output, ended }: Run): Promise<void> {
  while (!output.text.includes('Ctrl-C ends it')) {
    if (child.stdout === null) throw new Error('unreachable');
    const code = await Promise.race([ended, once(child.stdout, 'data').then(() => undefined)]);
    if (code !== undefined) throw new Error(`ended with ${code}: ${output.text}`);
  }
}

async function connected(port: number): Promise<Socket> {
  const socket = connect(port, localhost);
  await once(socket, 'connect');
  socket.on('error', () => {});
  socket.resume();
  return socket;
}

async function refused(port: number): Promise<boolean> {
  const socket = connect(port, localhost);
  const error = await once(socket, 'connect').catch((thrown: NodeJS.ErrnoException) => thrown);
  socket.destroy();
  return !Array.isArray(error) && error.code === 'ECONNREFUSED';
}

describe('npm start', function () {
  this.timeout(60_000);

  it('prints how to reach the cluster, and ends cleanly on Ctrl-C', async () => {
    const port = await freeBase(2);
    const supervisor = run('--nodes', '2', '--port', String(port), '--shards', '4', {
      RDB_USERS: '[]',
    });
    await ready(supervisor);
    expect(supervisor.output.text).to.match(/A local cluster ignores .*RDB_USERS/);
    expect(supervisor.output.text).to.contain(`redis-cli -p ${port} set a 1`);
    expect(supervisor.output.text).to.contain(`rdb status --addresses 127.0.0.1:${port + 1000}`);
    expect(supervisor.output.text).to.contain(`${port + 1000}, ${port + 1001}`);
    const socket = await connected(port + 1);
    // The kernel completes a connection before the node accepts it. If the node ended now, the
    // connection would be reset.
    socket.write('PING\r\n');
    await once(socket, 'data');
    const closed = once(socket, 'close');
    supervisor.child.kill('SIGINT');
    expect(await supervisor.ended).to.equal(0);
    await closed;
    expect(await refused(port)).to.equal(true);
    expect(await refused(port + 1)).to.equal(true);
    expect(supervisor.output.text).to.not.contain('error');
  });

  it('leaves no node and no file behind when it is killed itself', async () => {
    const port = await freeBase(1);
    const folder = mkdtempSync(join(tmpdir(), 'rdb-killed-'));
    const supervisor = run({ TMPDIR: folder }, '--nodes', '1', '--port', String(port));
    await ready(supervisor);
    expect(supervisor.output.text).to.contain('1 node, 12 shards, one copy of each');
    supervisor.child.kill('SIGKILL');
    expect(await supervisor.ended).to.equal('SIGKILL');
    const killedMs = performance.now();
    // No event of this process shows when a node of a dead supervisor has ended.
    while (!(await refused(port))) await new Promise(setImmediate);
    expect(performance.now() - killedMs).to.be.lessThan(2_000);
    expect(readdirSync(folder)).to.deep.equal([]);
    rmdirSync(folder);
  });

  it('names a port that is in use, and starts nothing', async () => {
    const port = await freeBase(1);
    const other = createServer().listen(port, localhost);
    await once(other, 'listening');
    const supervisor = run('--nodes', '1', '--port', String(port));
    expect(await supervisor.ended).to.equal(1);
    expect(supervisor.output.text).to.contain(`${port} (any of node 0: EADDRINUSE)`);
    expect(supervisor.output.text).to.contain('Choose others with --port');
    other.close();
  });

  it('ends if one node fails at its start while another one still starts', async () => {
    const failOrHang = `if (process.env.RDB_NODE === 'local-0') process.exit(1);
      await new Promise(() => setInterval(() => {}, 1000));`;
    const preload = `--import=data:text/javascript,${encodeURIComponent(failOrHang)}`;
    const port = String(await freeBase(2));
    const supervisor = run('--nodes', '2', '--port', port, `--node-options=${preload}`);
    expect(await supervisor.ended).to.equal(1);
    expect(supervisor.output.text).to.contain('local-0 does not start');
  });

  it('refuses unknown options, and has a help text', async () => {
    const wrong = run('--node', '3');
    expect(await wrong.ended).to.equal(2);
    expect(wrong.output.text).to.contain("Unknown option '--node'");
    const help = run('--help');
    expect(await help.ended).to.equal(0);
    expect(help.output.text).to.contain('--shards N');
  });
});
