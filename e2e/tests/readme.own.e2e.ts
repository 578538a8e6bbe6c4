/**
 * Runs the commands of the README and of the first pages behind it, as a reader would type them.
 */
import { type ChildProcess, spawn } from 'node:child_process';
import { once } from 'node:events';
import { chmodSync, mkdtempSync, readFileSync, rmSync, writeFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { delimiter, join } from 'node:path';
import { expect } from 'chai';
import { after, afterEach, before, describe, it } from 'mocha';
import { runCommand } from '../cluster/run-command.ts';
import { nodeHost } from '../support/demo.ts';
import { testEnvironment } from '../support/environment.ts';
import { helm, kubectl } from '../support/kubectl.ts';
import { operatorNamespace, release, requireOperator } from '../support/operator.ts';

const startMs = 30_000;

describe('the README', function () {
  this.timeout(150_000);
  let tools: string;
  let environment: NodeJS.ProcessEnv;

  before(async () => {
    await requireOperator();
    // Of an earlier run, if its cluster was kept.
    await deleteClusters();
    const { helm: helmBinary, kubectl: kubectlBinary } = testEnvironment();
    tools = mkdtempSync(join(tmpdir(), 'rdb-readme-'));
    makeTool('kubectl', `'${kubectlBinary}'`);
    makeTool('helm', `'${helmBinary}'`);
    environment = { ...process.env, PATH: [tools, process.env['PATH']].join(delimiter) };
  });
  afterEach(deleteClusters);
  after(() => rmSync(tools, { recursive: true }));

  it('starts a cluster on this machine in two commands', async () => {
    // The first command, `npm ci`, has run already, because this test runs.
    expect(block('## Start a cluster on this machine', 0)).to.deep.equal(['npm ci && npm start']);
    const supervisor = startLocally();
    try {
      await printed(supervisor, 'Ctrl-C ends it');
      const answers = await runAll(block('## Start a cluster on this machine', 1));
      expect(answers).to.match(/^OK\n1\n/);
      expect(answers).to.include('nodes 3/3 up');
    } finally {
      const ended = once(supervisor, 'exit');
      supervisor.kill('SIGINT');
      await ended;
    }
  });

  it('creates a cluster on Kubernetes', async () => {
    await helm('uninstall', release, '-n', operatorNamespace, '--ignore-not-found', '--wait');
    const answers = await runAll(block('## On Kubernetes', 0));
    expect(answers).to.match(/rdb.*demo condition met/);
    expect(answers).to.match(/demo +3 +3 +12\/12 +Ready/);
    expect(answers).to.match(/demo-shard-0 /);
    expect(answers).to.match(/\nOK\n1\n$/);
  });

  it('creates a cluster with a password and TLS', async () => {
    const folder = mkdtempSync(join(tmpdir(), 'rdb-readme-secure-'));
    const enter = [`cp -r examples '${folder}'`, `cd '${folder}'`];
    const commands = block('## Passwords and TLS', 0, 'docs/security.md');
    expect(await runAll([...enter, ...commands])).to.match(/\nOK\n$/);
    const password = readFileSync(join(folder, 'password'), 'utf8');
    const options = ['--tls', '--cacert', join(folder, 'ca.crt'), '--no-auth-warning'];
    const read = ['redis-cli', ...options, '-a', password, '-h', nodeHost('default', 'secure', 1)];
    expect(await runCommand([...read, '-p', '6380', 'get', 'a'])).to.equal('1\n');
    rmSync(folder, { recursive: true });
  });

  it('names files of the checkout to kubectl in the cluster', async () => {
    const answer = await runAll([
      'npm run -s cluster -- kubectl apply --dry-run=server -f examples/demo.yaml',
    ]);
    expect(answer).to.match(/demo created \(server dry run\)/);
  });

  it('has only examples that the API server accepts', async () => {
    const answer = await runAll(['kubectl apply --dry-run=server --validate=strict -f examples']);
    expect(answer).to.match(/store created \(server dry run\)/);
  });

  function makeTool(name: string, command: string): void {
    const file = join(tools, name);
    writeFileSync(file, `#!/bin/sh\nexec ${command} "$@"\n`);
    chmodSync(file, 0o755);
  }

  function runAll(lines: readonly string[]): Promise<string> {
    const directory = testEnvironment().layout.checkout;
    return runCommand(['sh', '-euc', lines.join('\n')], { directory, environment });
  }

  function startLocally(): ChildProcess {
    const directory = testEnvironment().layout.checkout;
    const main = join(directory, 'node', 'dev', 'main.ts');
    return spawn(process.execPath, [main], {
      cwd: directory,
      stdio: ['ignore', 'pipe', 'inherit'],
    });
  }
});

async function deleteClusters(): Promise<void> {
  await kubectl('delete', 'rdb', 'demo', 'secure', '--ignore-not-found', '--timeout=60s');
}

/** Returns the commands in the nth shell block of a section. */
function block(section: string, index: number, page = 'README.md'): readonly string[] {
  const file = join(testEnvironment().layout.checkout, page);
  const rest = readFileSync(file, 'utf8').split(`${section}\n`)[1] ?? '';
  const blocks = [...rest.matchAll(/```sh\n([\s\S]*?)```/g)].map((match) => match[1] ?? '');
  return (blocks[index] ?? '').trim().split('\n');
}

async function printed(child: ChildProcess, text: string): Promise<void> {
  const signal = AbortSignal.timeout(startMs);
  let seen = '';
  while (!seen.includes(text)) {
    if (child.stdout === null) throw new Error('its output is not piped');
    const [chunk] = (await once(child.stdout, 'data', { signal })) as [Buffer];
    seen += chunk.toString();
  }
}
