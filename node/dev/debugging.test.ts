/**
 * Runs the commands of `docs/debugging.md`, with free ports and with `inspector.ts` as the
 * debugger.
 */
import { type ChildProcess, spawn } from 'node:child_process';
import { once } from 'node:events';
import { mkdirSync, mkdtempSync, readdirSync, readFileSync, rmSync, writeFileSync } from 'node:fs';
import { Socket } from 'node:net';
import { tmpdir } from 'node:os';
import { join, resolve } from 'node:path';
import { expect } from 'chai';
import { after, before, describe, it } from 'mocha';
import { compileEngine } from '../engine/build.ts';
import { localhost } from './cluster-ports.ts';
import { freeBase, freePort } from './free-ports.ts';
import { Inspector, type ThreadSession } from './inspector.ts';

const checkout = resolve(import.meta.dirname, '..', '..');
const read = (file: string): string => readFileSync(join(checkout, file), 'utf8');
const page = read('docs/debugging.md');
const { scripts } = JSON.parse(read('package.json')) as { scripts: Record<string, string> };

/** The page's commands, except those for a pod, which `npm run e2e` runs. */
const commands = [...page.matchAll(/```sh\n([\s\S]*?)```/g)]
  .flatMap(([, block = '']) => block.trim().split('\n'))
  .filter((command) => !command.startsWith('kubectl '));

interface Running {
  readonly child: ChildProcess;
  readonly output: { text: string };
  readonly ended: Promise<number>;
}

/**
 * Starts a command of the page, with some of its text replaced. Runs it without npm, which doesn't
 * forward signals.
 */
function start(command: string, replacements: Readonly<Record<string, string>> = {}): Running {
  expect(commands).to.include(command);
  let line = command
    .replace(/^npm (?:run )?(\w+) --/, (_, name: string) => scripts[name] ?? '')
    .replace('npx mocha', 'node_modules/.bin/mocha');
  for (const [from, to] of Object.entries(replacements)) {
    expect(line).to.include(from);
    line = line.replace(from, to);
  }
  const [, variables = '', program = ''] = /^((?:[A-Z_]+=\S+ )*)(.*)$/.exec(line) ?? [];
  const child = spawn(
    'sh',
    ['-c', `${variables === '' ? '' : `export ${variables};`} exec ${program}`],
    {
      cwd: checkout,
      // Breakpoints name the sources, not the bundle of the tests.
      env: { ...process.env, NODE_PROGRAM: undefined },
      stdio: ['ignore', 'pipe', 'pipe'],
    },
  );
  const output = { text: '' };
  for (const stream of [child.stdout, child.stderr]) {
    stream.on('data', (chunk: Buffer) => {
      output.text += chunk.toString();
    });
  }
  return { child, output, ended: once(child, 'close').then(([code]) => code as number) };
}

/** Resolves once the command has printed a text; rejects if it ends before. */
async function printed({ child, output, ended }: Running, text: string): Promise<void> {
  const seen = Promise.withResolvers<void>();
  const look = (): void => {
    if (output.text.includes(text)) seen.resolve();
  };
  for (const stream of [child.stdout, child.stderr]) stream?.on('data', look);
  look();
  const early = ended.then((code) => {
    throw new Error(`ended with ${code}: ${output.text}`);
  });
  await Promise.race([seen.promise, early]);
}

/** Pauses the thread where a file has this text, while `act` runs; returns the name of the function. */
async function pauseAt(
  thread: ThreadSession,
  { file, text }: { readonly file: string; readonly text: string },
  act: () => unknown,
): Promise<string> {
  const lineNumber = read(file)
    .split('\n')
    .findIndex((line) => line.includes(text));
  expect(lineNumber, `${text} in ${file}`).to.be.at.least(0);
  const paused = Promise.withResolvers<string>();
  thread.on('Debugger.paused', ({ callFrames, hitBreakpoints }) => {
    const [frame] = callFrames as { functionName: string }[];
    if ((hitBreakpoints as string[]).length > 0) paused.resolve(frame?.functionName ?? '');
    void thread.send('Debugger.resume');
  });
  await thread.send('Debugger.enable');
  await thread.send('Debugger.setBreakpointByUrl', { urlRegex: `${file}$`, lineNumber });
  await act();
  return paused.promise;
}

describe('docs/debugging.md', function () {
  this.timeout(60_000);
  let folder: string;
  before(() => {
    folder = mkdtempSync(join(tmpdir(), 'rdb-debugging-'));
  });
  after(() => rmSync(folder, { recursive: true, force: true }));

  it('debugs a test', async () => {
    const port = await freePort();
    const test = start('npx mocha --no-parallel --inspect-brk proto/slots.test.ts', {
      '--inspect-brk': `--inspect-brk=${localhost}:${port}`,
      // The other tests would hit the breakpoint thousands of times.
      'slots.test.ts': 'slots.test.ts --grep CRC16',
    });
    await printed(test, 'Debugger listening');
    {
      using inspector = await Inspector.connect(port);
      const { main } = inspector;
      const place = { file: 'proto/slots.ts', text: 'export function crc16' };
      const name = await pauseAt(main, place, () => main.send('Runtime.runIfWaitingForDebugger'));
      expect(name).to.equal('crc16');
      await printed(test, 'passing');
    }
    expect(await test.ended).to.equal(0);
  });

  it('debugs and profiles a node and its data threads', async () => {
    const [port, base] = [await freePort(), await freeBase(1)];
    const cluster = start('npm start -- --nodes 1 --inspect 9229', {
      '--inspect 9229': `--inspect ${port} --port ${base} --shards 2`,
    });
    await printed(cluster, 'Ctrl-C ends it');
    {
      using inspector = await Inspector.connect(port);
      expect(inspector.workers.map(({ name }) => name)).to.deep.equal(['data-0']);
      const [thread] = inspector.workers;
      if (thread === undefined) throw new Error('unreachable');
      const place = { file: 'node/resp/resp-connection.ts', text: 'this.#context = context;' };
      const client = new Socket();
      const name = await pauseAt(thread, place, () => void client.connect(base, localhost));
      expect(name).to.equal('RespConnection');
      client.destroy();
    }
    const profile = start('npm run profile -- --port 9229 --seconds 10', {
      '--port 9229 --seconds 10': `--port ${port} --seconds 0.1 --output ${folder}`,
    });
    expect(await profile.ended, profile.output.text).to.equal(0);
    expect(readdirSync(folder).sort()).to.deep.equal(['data-0.cpuprofile', 'main.cpuprofile']);
    cluster.child.kill('SIGINT');
    expect(await cluster.ended).to.equal(0);
  });

  it('passes options only to the nodes', async () => {
    const profiles = join(folder, 'start');
    const cluster = start(
      `npm start -- --nodes 1 --node-options='--cpu-prof --cpu-prof-dir=build/profiles'`,
      {
        'build/profiles': profiles,
        '--nodes 1': `--nodes 1 --port ${await freeBase(1)} --shards 2`,
      },
    );
    await printed(cluster, 'Ctrl-C ends it');
    cluster.child.kill('SIGTERM');
    expect(await cluster.ended).to.equal(0);
    expect(readdirSync(profiles), 'main thread and data thread').to.have.length(2);
  });

  it('names the functions of the engine', async () => {
    // The command of the page would replace the module that other tests use at the same time.
    expect(commands).to.include('npm run build -w @r-db/node -- --names');
    const module = await compileEngine({ names: true, fast: true });
    expect(Buffer.from(module).includes('twin/replay/replayLog')).to.equal(true);
  }).timeout(180_000);

  it('repeats a simulation', async () => {
    const run = start('npm run simulate -- --seeds 1 --from 42 --profile moves --trace');
    expect(await run.ended, run.output.text.slice(-500)).to.equal(0);
  });

  it('repeats a property test', async () => {
    const command =
      "PROPERTY_SEED=42 PROPERTY_PATH=7:1 npx mocha --no-parallel proto/leases.test.ts --grep 'of a shard survive'";
    const unchanged = start(command);
    expect(await unchanged.ended, unchanged.output.text).to.equal(0);
    expect(unchanged.output.text).to.contain('1 passing');
    // Inside the repository, so that it finds the packages.
    const build = join(import.meta.dirname, 'build');
    const file = join(build, `property-${process.pid}.ts`);
    mkdirSync(build, { recursive: true });
    writeFileSync(
      file,
      `import * as fc from 'fast-check';
it('of a shard survive', () => fc.assert(fc.property(fc.nat(), (n) => n < 1_000)));\n`,
    );
    try {
      const failure = async (replacements: Record<string, string>): Promise<string> => {
        const run = start(command, { ...replacements, 'proto/leases.test.ts': file });
        expect(await run.ended).to.equal(1);
        return run.output.text;
      };
      const first = await failure({ ' PROPERTY_PATH=7:1': '' });
      const [, seed, path] = /\{ seed: (-?\d+), path: "([\d:]+)"/.exec(first) ?? [];
      expect(seed).to.equal('42');
      const again = await failure({ '7:1': path ?? '' });
      expect(again).to.contain('Property failed after 1 tests').and.contain('[1000]');
    } finally {
      rmSync(file);
    }
  });

  it('names the log of the soak test', () => {
    expect(page).to.contain('`rdb-soak-7.log`');
    expect(read('e2e/soak/local-soak.ts')).to.match(
      /join\(tmpdir\(\), `rdb-soak-\$\{seed\}\.log`\)/,
    );
  });
});
