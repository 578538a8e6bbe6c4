import {
  globSync,
  mkdtempDisposableSync,
  mkdtempSync,
  readFileSync,
  rmSync,
  statSync,
  writeFileSync,
} from 'node:fs';
import { tmpdir } from 'node:os';
import { join, resolve } from 'node:path';
import { expect } from 'chai';
import { after, before, describe, it } from 'mocha';
import { tryCommand } from '../cluster/run-command.ts';
import { bundle, rewriteReferences } from './bundle.ts';
import { productConfiguration } from './product.ts';

describe('references between the bundles', () => {
  const rewrite = (source: string) => {
    const asked: string[] = [];
    const text = rewriteReferences(source, '/src/node/server/threads.ts', (path) => {
      asked.push(path);
      if (path.endsWith('missing.wasm')) return undefined;
      return path.endsWith('.ts') ? 'thread.mjs' : 'engine.wasm';
    });
    return { text, asked };
  };

  it('point to the bundle of a thread', () => {
    const { text, asked } = rewrite(`new Worker(new URL('./thread.ts', import.meta.url), {})`);
    expect(text).to.equal(`new Worker(new URL('./thread.mjs', import.meta.url), {})`);
    expect(asked).to.deep.equal(['/src/node/server/thread.ts']);
  });

  it('point to a copy of a file from another folder, also over several lines', () => {
    const source =
      'readFile(\n  new URL(\n    "../engine/build/engine.wasm",\n    import.meta.url,\n  ),\n)';
    const { text, asked } = rewrite(source);
    expect(text).to.equal(`readFile(\n  new URL('./engine.wasm', import.meta.url),\n)`);
    expect(asked).to.deep.equal(['/src/node/engine/build/engine.wasm']);
  });

  it('stay unchanged when the file does not exist', () => {
    const source = `new URL('./missing.wasm', import.meta.url)`;
    expect(rewrite(source).text).to.equal(source);
  });

  it('stay unchanged when they are other URLs', () => {
    const source = `new URL('https://rdb.dev'); new URL(name, import.meta.url); new URL('./a.ts', base)`;
    expect(rewrite(source)).to.deep.equal({ text: source, asked: [] });
  });
});

describe('the command line tool in the image', function () {
  this.timeout(30_000);
  let folder: string;
  before(async () => {
    folder = mkdtempSync(join(tmpdir(), 'rdb-bundle-test-'));
    await bundle(resolve(import.meta.dirname, '..', '..'), folder);
  });
  after(() => rmSync(folder, { recursive: true, force: true }));

  const rdb = (...args: string[]) => tryCommand([process.execPath, join(folder, 'rdb'), ...args]);

  it('runs by its name alone, without a shell and without env', () => {
    const { folder: app, environment } = productConfiguration;
    expect(environment.PATH.split(':')).to.include(app);
    expect(statSync(join(folder, 'rdb')).mode & 0o111).to.equal(0o111);
    expect(readFileSync(join(folder, 'rdb'), 'utf8')).to.match(/^#!\/usr\/local\/bin\/node\n/);
  });

  it('has the command backup', async () => {
    const help = await rdb('backup', '--help');
    expect(help).to.include({ code: 0, stderr: '' });
    expect(help.stdout).to.contain('restore');
  });

  it('leaves `using` to Node.js, like all programs of the image', () => {
    const bundles = globSync(join(folder, '*.mjs'));
    const lowered = bundles.filter((file) => readFileSync(file, 'utf8').includes('__callDispose'));
    expect(lowered).to.deep.equal([]);
    expect(readFileSync(join(folder, 'backup.mjs'), 'utf8')).to.include('await using ');
  });

  it('is the only program beside Node.js that the docs run in a pod', () => {
    const pages = globSync(resolve(import.meta.dirname, '../../{README,docs/*}.md'));
    const text = pages.map((page) => readFileSync(page, 'utf8')).join('\n');
    const names = text.matchAll(/kubectl exec .*? -- (\w+)/g).map(([, name]) => name);
    expect([...new Set(names)]).to.have.members(['node', 'rdb']);
  });

  it('comes with the licences of its code', () => {
    const text = readFileSync(join(folder, 'LICENSES'), 'utf8');
    expect(text).to.match(/^# r_db: Apache-2.0\s+Apache License/);
    expect(text).to.match(/^# @grpc\/grpc-js@\S+: Apache-2.0\s+Apache License/m);
  });

  it('never replaces a folder with other files', async () => {
    using other = mkdtempDisposableSync(join(tmpdir(), 'rdb-bundle-test-'));
    writeFileSync(join(other.path, 'mine'), 'kept');
    const main = join(import.meta.dirname, 'main.ts');
    const { stderr } = await tryCommand([process.execPath, main, '--bundles', other.path]);
    expect(stderr).to.contain('has other files than bundles');
    expect(readFileSync(join(other.path, 'mine'), 'utf8')).to.equal('kept');
  });

  it('prints its help and keeps its exit codes', async () => {
    const help = await rdb('--help');
    expect(help).to.include({ code: 0, stderr: '' });
    expect(help.stdout).to.match(/^Usage: rdb COMMAND/);
    const typo = await rdb('sett', 'a', '1');
    expect(typo.code).to.equal(2);
    expect(typo.stderr).to.match(/there is no command "sett"; the commands are get, set/);
    const entry = await tryCommand([process.execPath, join(folder, 'rdb.mjs'), 'rdb', 'get']);
    expect(entry).to.include({ code: 2 });
    expect(entry.stderr).to.match(/^rdb get: an argument is missing: KEY/);
  });
});
