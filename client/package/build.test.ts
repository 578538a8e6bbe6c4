/** The npm package as a user gets it: packed, installed into an empty project, used from there. */

import { execFile } from 'node:child_process';
import {
  cpSync,
  existsSync,
  globSync,
  mkdirSync,
  mkdtempSync,
  readFileSync,
  rmSync,
  writeFileSync,
} from 'node:fs';
import { tmpdir } from 'node:os';
import { delimiter, join, relative, resolve } from 'node:path';
import { promisify } from 'node:util';
import { expect } from 'chai';
import { after, before, describe, it } from 'mocha';
import { startFakeCluster } from '../testing/fake-grpc-cluster.ts';
import { buildPackage } from './build.ts';

const execute = promisify(execFile);
const checkout = resolve(import.meta.dirname, '..', '..');

/** The machine's own Node.js and npm, not the Node.js of this repository. */
const path = (process.env['PATH'] ?? '')
  .split(delimiter)
  .filter((folder) => !folder.endsWith(join('node_modules', '.bin')))
  .join(delimiter);
const readme = readFileSync(join(import.meta.dirname, 'README.md'), 'utf8');
const [, example = ''] = /```ts\n([\s\S]*?)```/.exec(readme) ?? [];

describe('the npm package of the client', function () {
  this.timeout(120_000);
  let folder: string;
  let project: string;

  const run = async (file: string, ...args: string[]): Promise<string> => {
    const environment = { HOME: process.env['HOME'], PATH: path, npm_config_offline: 'true' };
    const { stdout } = await execute(file, args, { cwd: project, env: environment });
    return stdout;
  };

  before(async () => {
    folder = mkdtempSync(join(tmpdir(), 'rdb-package-'));
    project = join(folder, 'project');
    mkdirSync(project);
    await buildPackage(join(folder, 'package'));
    await run('npm', 'pack', join(folder, 'package'), '--pack-destination', folder);
    const names = ['@grpc/grpc-js', '@bufbuild/protobuf', '@types/node'];
    const manifest = { private: true, type: 'module', dependencies: copyInstalled(names, project) };
    writeFileSync(join(project, 'package.json'), JSON.stringify(manifest));
    const { version } = JSON.parse(
      readFileSync(join(checkout, 'client', 'package.json'), 'utf8'),
    ) as { version: string };
    await run('npm', 'install', '--ignore-scripts', join(folder, `r-db-client-${version}.tgz`));
  });
  after(() => rmSync(folder, { recursive: true, force: true }));

  it('has types for the example of its README', async () => {
    const wrong = example.replace('addresses:', 'address:');
    writeFileSync(join(project, 'example.ts'), example);
    writeFileSync(join(project, 'wrong.ts'), wrong);
    const tsc = join(checkout, 'node_modules', 'typescript', 'bin', 'tsc');
    const options = ['--noEmit', '--strict', '--module', 'nodenext', '--target', 'es2022'];
    const types = ['--types', 'node', '--ignoreConfig'];
    const output = await run(
      process.execPath,
      ...[tsc, ...options, ...types, 'example.ts', 'wrong.ts'],
    ).catch((error: { stdout: string }) => error.stdout);
    const errors = output.split('\n').filter((line) => line.includes(': error '));
    expect(errors).to.have.length(1);
    expect(errors[0]).to.match(/^wrong\.ts.*'address' does not exist in type 'ConnectOptions'/);
  });

  it('can be imported by plain Node.js', async () => {
    const script = `import * as client from '@r-db/client'; console.log(Object.keys(client).join());`;
    expect(await run('node', '--input-type=module', '--eval', script)).to.equal(
      'Client,RdbError,Value,connect,op\n',
    );
  });

  it('writes and reads with plain Node.js', async () => {
    await using cluster = await startFakeCluster({ shards: 4, retriesOnce: true });
    const address = cluster.nodes[0]?.address ?? '';
    const script = example.replace('127.0.0.1:7379', address);
    expect(await run('node', '--input-type=module', '--eval', script)).to.equal('hello\n');
    expect(await run('npx', 'rdb', 'get', 'greeting', '--addresses', address)).to.equal('hello\n');
  });

  it('keeps `using`, because its replacement is wrong in loops', () => {
    const files = globSync(join(folder, 'package', '*.js'));
    const code = files.map((file) => readFileSync(file, 'utf8')).join('\n');
    expect(/^ *await using /m.test(code)).to.equal(true);
    expect(code.includes('__using')).to.equal(false);
  });

  it('has the command line tool', async () => {
    expect(await run('npx', 'rdb', '--help')).to.match(/^Usage: rdb COMMAND/);
    expect(await run('npx', 'rdb', '--version')).to.match(/^rdb \d+\.\d+\.\d+/);
  });
});

/**
 * Copies packages with all that they need from this repository, so that npm asks no registry. Returns their versions: npm
 * would ask for a package that the project does not name.
 */
function copyInstalled(names: readonly string[], project: string): Record<string, string> {
  const installed = join(checkout, 'node_modules');
  const versions: Record<string, string> = {};
  const pending = names.map((name) => join(installed, name));
  const seen = new Set<string>();
  for (let source = pending.pop(); source !== undefined; source = pending.pop()) {
    if (seen.has(source)) continue;
    seen.add(source);
    const text = readFileSync(join(source, 'package.json'), 'utf8');
    const manifest = JSON.parse(text) as {
      version: string;
      dependencies?: Record<string, string>;
    };
    const { version, dependencies = {} } = manifest;
    const name = relative(installed, source);
    // One that lies within another package is copied with that.
    if (!name.includes('node_modules')) {
      const target = join(project, 'node_modules', name);
      cpSync(source, target, { recursive: true });
      // npm fetches a package again whose programs are not linked.
      writeFileSync(join(target, 'package.json'), JSON.stringify({ ...manifest, bin: {} }));
      versions[name] = version;
    }
    for (const needed of Object.keys(dependencies)) {
      const within = join(source, 'node_modules', needed);
      const beside = join(
        source.slice(0, source.lastIndexOf('node_modules')),
        'node_modules',
        needed,
      );
      pending.push([within, beside].find(existsSync) ?? join(installed, needed));
    }
  }
  return versions;
}
