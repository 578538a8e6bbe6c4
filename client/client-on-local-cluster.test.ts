/**
 * Tests the client, the command line tool and the examples of the documentation on a cluster of
 * local processes.
 */
import { spawn } from 'node:child_process';
import { once } from 'node:events';
import { mkdirSync, readFileSync, rmSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { Readable } from 'node:stream';
import { text } from 'node:stream/consumers';
import { pathToFileURL } from 'node:url';
import { format } from 'node:util';
import { freeBase, freePorts } from '@r-db/node/dev/free-ports.ts';
import { type LocalCluster, startLocalCluster } from '@r-db/node/dev/local-cluster.ts';
import { keyToShard } from '@r-db/proto/slots.ts';
import { expect } from 'chai';
import { after, before, describe, it } from 'mocha';
import { exitCodes, exitMeanings } from './cli/exit-codes.ts';
import { runCommandLine } from './cli/run-command-line.ts';
import { connect, op, RdbError } from './mod.ts';

const memoryBytes = 512 * 1024 * 1024;
const page = readFileSync(join(import.meta.dirname, '../docs/client.md'), 'utf8');
const cli = join(import.meta.dirname, 'cli/rdb.ts');

describe('a real cluster', function () {
  this.timeout(60_000);
  let cluster: LocalCluster;
  let addresses: string[];

  before(async () => {
    cluster = await startLocalCluster({
      ports: await freePorts(3),
      replicationFactor: 1,
      memoryLimitBytes: memoryBytes,
    });
    addresses = cluster.ports.map(({ grpc }) => `127.0.0.1:${grpc}`);
  });

  after(() => cluster[Symbol.asyncDispose]());

  it('reads and writes every key through a client that knows one node', async () => {
    // Allows time for thousands of calls at once on a busy machine.
    await using client = await connect({ addresses: addresses.slice(2), timeoutMs: 45_000 });
    const keys = Array.from({ length: 5000 }, (_, i) => `key:${i}`);
    await Promise.all(keys.map((key) => client.set(key, key)));
    const outcomes = await client.batch(keys.map((key) => op.get(key)));
    expect(outcomes.every((outcome, i) => outcome.ok && outcome.value?.text === keys[i])).to.equal(
      true,
    );
    const found = new Set<string>();
    for await (const { key } of client.scan({ match: 'key:*' })) found.add(key);
    expect(found.size).to.equal(keys.length);
    const value = Buffer.alloc(9 * 1024 * 1024, 'long ');
    await client.set('long', value);
    expect(value.equals((await client.get('long'))?.bytes ?? Buffer.alloc(0))).to.equal(true);
    await Promise.all([...keys, 'long'].map((key) => client.delete(key)));
  });

  it('continues after a node was killed and restarted', async () => {
    await using client = await connect({ addresses: addresses.slice(0, 1) });
    const victim = cluster.nodes[1];
    const shard = cluster.shards - 1;
    const ofVictim = Array.from({ length: 1000 }, (_, i) => `k${i}`).find(
      (key) => cluster.shard(keyToShard(key, cluster.shards)).leader?.node === victim?.name,
    );
    expect(ofVictim, `a key of ${victim?.name}, of ${shard + 1} shards`).to.be.a('string');
    await client.set(ofVictim ?? '', 'before');
    victim?.signal('SIGKILL');
    // The restarted process leads its shards again. They are empty, because there was only one
    // copy.
    for (;;) {
      try {
        if ((await client.get(ofVictim ?? '', { timeoutMs: 20_000 })) === undefined) break;
      } catch (error) {
        if (!(error instanceof RdbError && error.retryable)) throw error;
      }
    }
    expect(await client.set(ofVictim ?? '', 'after', { timeoutMs: 20_000 })).to.include({
      applied: true,
    });
    await cluster.ready({ timeoutMs: 20_000 });
    await client.delete(ofVictim ?? '');
  });

  describe('the examples', () => {
    const directory = join(import.meta.dirname, 'build', `examples-${process.pid}`);
    before(() => mkdirSync(directory, { recursive: true }));
    after(() => rmSync(directory, { recursive: true, force: true }));

    const examples = [
      ...blocks(page, 'ts').map((code, i) => ({ name: `docs/client.md ${i + 1}`, code })),
      ...docstringExamples().map((code, i) => ({ name: `mod.ts ${i + 1}`, code })),
    ];
    for (const [i, { name, code }] of examples.entries()) {
      it(`${name} prints the documented output`, async () => {
        const file = join(directory, `example-${i}.ts`);
        writeFileSync(file, code.replaceAll('127.0.0.1:7379', addresses[0] ?? ''));
        const lines = await linesOf(() => import(pathToFileURL(file).href));
        expect(lines).to.deep.equal(printed(code));
      });
    }

    it('examples/shop.ts prints the documented output', async () => {
      const file = join(import.meta.dirname, '../examples/shop.ts');
      const env = { ...process.env, REDIS_URL: `redis://127.0.0.1:${cluster.ports[0]?.any}` };
      const child = spawn(process.execPath, [file], { env, stdio: ['ignore', 'pipe', 'inherit'] });
      const lines = (await text(child.stdout)).trimEnd().split('\n');
      expect(lines).to.deep.equal(printed(readFileSync(file, 'utf8')));
    });

    for (const session of blocks(page, 'console')) {
      for (const { command, output } of commands(session)) {
        it(`$ ${command}`, async () => {
          const [program, ...args] = command.split(' ');
          expect(program).to.equal('rdb');
          const shown = await inProcess(args, { RDB_ADDRESSES: addresses.join() });
          expect(comparable(shown, cluster)).to.equal(`${output}\n`);
        });
      }
    }

    it('list the exit codes of the program', () => {
      const rows = Object.entries(exitCodes).map(
        ([name, code]) => `| ${code} | ${exitMeanings[name as keyof typeof exitCodes]} |`,
      );
      expect(page).to.contain(`| exit code | meaning |\n| --- | --- |\n${rows.join('\n')}\n`);
    });
  });

  it('keeps the exit codes of rdb if nobody reads its output', async () => {
    for (const [args, expected] of [
      [['get', 'missing', '--output', 'json'], exitCodes.notFound],
      [['scan'], exitCodes.ok],
      [['status', '--watch'], exitCodes.ok],
    ] as const) {
      const child = spawn(process.execPath, [cli, ...args, '--addresses', addresses.join()]);
      child.stdout.destroy();
      const [err, [code]] = await Promise.all([text(child.stderr), once(child, 'exit')]);
      expect({ args, code, err }).to.deep.equal({ args, code: expected, err: '' });
    }
  });

  it('is shown by rdb status', async () => {
    const { code, out } = await execute([cli, 'status', '--output', 'json'], {
      RDB_ADDRESSES: addresses.join(),
    });
    expect(code).to.equal(exitCodes.ok);
    const { nodes, shards, lastFailovers } = JSON.parse(out) as {
      nodes: { up: boolean }[];
      shards: unknown;
      lastFailovers: { node: string; cause: string; shards: number }[];
    };
    // The failover of the node that was killed above, which had the only copies.
    const victim = cluster.nodes[1]?.name;
    const led = Array.from({ length: cluster.shards }, (_, shard) => cluster.shard(shard)).filter(
      ({ leader }) => leader?.node === victim,
    ).length;
    expect(lastFailovers).to.have.length(1);
    expect(lastFailovers[0]).to.include({
      node: victim,
      cause: 'ContainerRestarted',
      shards: led,
    });
    expect(shards).to.deep.equal({
      total: cluster.shards,
      led: cluster.shards,
      inSync: cluster.shards,
    });
    expect(nodes.map(({ up }) => up)).to.deep.equal([true, true, true]);
  });
});

describe('rdb dev', function () {
  this.timeout(60_000);

  it('runs a cluster until it is interrupted', async () => {
    const resp = await freeBase(1);
    const child = spawn(process.execPath, [cli, 'dev', '--nodes', '1', '--port', String(resp)], {
      stdio: ['ignore', 'pipe', 'pipe'],
    });
    const ended = once(child, 'exit');
    const err = text(child.stderr);
    let out = '';
    await new Promise<void>((resolve, reject) => {
      child.stdout.on('data', (chunk: Buffer) => {
        out += chunk.toString();
        if (out.includes('ready after')) resolve();
      });
      void ended.then(async () => reject(new Error(`it ended: ${out}${await err}`)));
    });
    const environment = { RDB_ADDRESSES: `127.0.0.1:${resp + 1_000}` };
    expect(await execute([cli, 'set', 'a', '1'], environment)).to.include({ code: 0, out: 'OK\n' });
    child.kill('SIGTERM');
    const [code] = await ended;
    expect(code).to.equal(0);
    expect(await execute([cli, 'get', 'a', '--timeout-ms', '300'], environment)).to.include({
      code: exitCodes.unreachable,
    });
  });
});

async function execute(args: readonly string[], environment: Record<string, string> = {}) {
  const child = spawn(process.execPath, args, {
    env: { ...process.env, ...environment },
    stdio: ['ignore', 'pipe', 'pipe'],
  });
  const [out, err, [code]] = await Promise.all([
    text(child.stdout),
    text(child.stderr),
    once(child, 'exit'),
  ]);
  return { code: code as number, out, err };
}

/**
 * Runs a command in this process, without starting another one, and returns its output and errors.
 */
async function inProcess(
  args: readonly string[],
  environment: Record<string, string>,
): Promise<string> {
  const chunks: Buffer[] = [];
  const stream = {
    write: (chunk: string | Uint8Array) => chunks.push(Buffer.from(chunk as string)),
  };
  await runCommandLine({
    program: 'rdb',
    args,
    environment,
    stdout: stream,
    stderr: stream,
    openInput: () => Readable.from([]),
    signal: new AbortController().signal,
    runProgram: async () => 0,
  });
  return Buffer.concat(chunks).toString();
}

/** Collects what `work` passes to console.log. */
async function linesOf(work: () => Promise<unknown>): Promise<string[]> {
  const lines: string[] = [];
  const { log } = console;
  console.log = (...values: unknown[]) => lines.push(format(...values));
  try {
    await work();
  } finally {
    console.log = log;
  }
  return lines;
}

/** Returns the fenced code blocks of one language. */
function blocks(markdown: string, language: string): string[] {
  return [...markdown.matchAll(/^```(\w+)\n([\s\S]*?)^```$/gm)]
    .filter(([, given]) => given === language)
    .map(([, , code = '']) => code);
}

function docstringExamples(): string[] {
  const source = readFileSync(join(import.meta.dirname, 'mod.ts'), 'utf8');
  return blocks(source.replace(/^ \* ?/gm, ''), 'ts');
}

/** Returns the outputs that the comments after console.log promise. */
function printed(code: string): string[] {
  return [...code.matchAll(/console\.log\(.*\); \/\/ (.*)$/gm)].map(([, output = '']) => output);
}

function commands(session: string): { command: string; output: string }[] {
  return session
    .split(/^\$ /m)
    .slice(1)
    .map((part) => {
      const [command = '', ...output] = part.trimEnd().split('\n');
      return { command, output: output.join('\n') };
    });
}

/** Replaces ports by those of the page, and leaves versions out. */
function comparable(output: string, cluster: LocalCluster): string {
  let shown = output.replace(/"version":"[^"]+"/g, '"version":"…"');
  for (const [i, { resp, grpc }] of cluster.ports.entries()) {
    shown = shown
      .replaceAll(/ +(?=127\.0\.0\.1|RESP)/g, '  ')
      .replaceAll(`:${grpc}`, `:${7379 + i}`)
      .replaceAll(`:${resp}`, `:${9379 + i}`);
  }
  return shown.replace(/GRPC +RESP/, 'GRPC            RESP');
}
