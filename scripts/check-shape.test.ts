/** Checks the structure of the code, which otherwise a reviewer would have to do each time. */
import { execFileSync } from 'node:child_process';
import { existsSync, readFileSync } from 'node:fs';
import { dirname, join } from 'node:path';
import { expect } from 'chai';
import { describe, it } from 'mocha';

const linesMax = 500;
const files = execFileSync('git', ['ls-files', '-co', '--exclude-standard'], { encoding: 'utf8' })
  .split('\n')
  .filter((file) => /\.(ts|mts|js|mjs|c|h|go|sh)$/.test(file) && existsSync(file))
  .map((file) => ({ file, text: readFileSync(file, 'utf8') }));

const architecture = readFileSync('docs/architecture.md', 'utf8');

type Allowed = ReadonlyMap<string, readonly string[] | 'all'>;

const listOf = (imports: string): readonly string[] | 'all' =>
  imports === 'all' ? 'all' : imports === '-' ? [] : imports.split(', ');

/** Reads the allowed imports from the last column of the table under a heading of docs/architecture.md. */
function allowedImports(heading: string): Allowed {
  const [, section = ''] = architecture.split(`\n${heading}\n`);
  const [table = ''] = section.split(/\n#+ /);
  const rows = table.matchAll(/^\| \[`([\w]+)`\].* \| ([^|]+) \|$/gm);
  return new Map([...rows].map(([, name = '', imports = '']) => [name, listOf(imports)]));
}

function found(pattern: RegExp, of: (file: string) => boolean): string[] {
  return files.filter(({ file, text }) => of(file) && pattern.test(text)).map(({ file }) => file);
}

/**
 * Returns `resp` for `node/resp/resp-reply.ts`, and undefined for files outside of a folder in `node/`.
 */
const folderOfNode = (file: string): string | undefined => /^node\/(\w+)\//.exec(file)?.[1];

interface Imports {
  readonly file: string;
  /** The package or folder of the file. */
  readonly home: string;
  /** Packages or folders that it imports from. */
  readonly targets: readonly string[];
  readonly allowed: Allowed;
}

function wrongImports({ file, home, targets, allowed }: Imports): string[] {
  const may = allowed.get(home);
  if (may === undefined || may === 'all') return [];
  return targets
    .filter((target) => target !== home && !may.includes(target))
    .map((target) => `${file} imports ${target}`);
}

describe('the shape of the code', () => {
  it(`has no file over ${linesMax} lines`, () => {
    const long = files.filter(({ text }) => text.split('\n').length - 1 > linesMax);
    expect(long.map(({ file }) => file)).to.deep.equal([]);
  });

  it('has imports between packages only as docs/architecture.md lists them', () => {
    const allowed = allowedImports('## Packages');
    const wrong = files.flatMap(({ file, text }) => {
      const [home = ''] = file.split('/');
      if (file.endsWith('.test.ts')) return [];
      const targets = [...text.matchAll(/from '@r-db\/([a-z]+)/g)].map(([, target = '']) => target);
      return wrongImports({ file, home, targets, allowed });
    });
    expect(wrong).to.deep.equal([]);
  });

  it('has imports between the folders of node/ only as docs/architecture.md lists them', () => {
    const allowed = allowedImports('### Folders of `node/`');
    const folders = new Set(files.map(({ file }) => folderOfNode(file)).filter(Boolean));
    expect([...folders].sort()).to.deep.equal([...allowed.keys()].sort());
    const wrong = files.flatMap(({ file, text }) => {
      const home = folderOfNode(file);
      if (home === undefined || /\.(test|bench)\.ts$|\/testing\//.test(file)) return [];
      const targets = [...text.matchAll(/from '(\.[^']+)'/g)]
        .map(([, path = '']) => folderOfNode(join(dirname(file), path)))
        .filter((target) => target !== undefined);
      return wrongImports({ file, home, targets, allowed });
    });
    expect(wrong).to.deep.equal([]);
  });

  it('keeps Node.js out of the engine and the replication core', () => {
    const pure = (file: string): boolean =>
      /^node\/(engine\/assembly|replication\/core)\//.test(file) && !file.endsWith('.test.ts');
    expect(found(/from 'node:|process\.env|Date\.now\(|Math\.random\(/, pure)).to.deep.equal([]);
  });

  it('reads the environment only in entry points, configuration and tools', () => {
    const product = (file: string): boolean =>
      /^(proto|kubernetes|leases|planner|tls|node|client|operator)\//.test(file) &&
      !/\.test\.ts$|\/testing\/|main\.ts$|\/cli\/|\/config\/|build\.ts$|\.bench\.ts$|\/(end-with-parent|node-program)\.ts$/.test(
        file,
      );
    expect(found(/process\.env\b/, product)).to.deep.equal([]);
  });

  it('disables no check', () => {
    // TypeScript rejects AssemblyScript's decorators of functions, so a mark before `@inline` is allowed.
    const decorator = ': decorator\\n@inline\\n';
    const marks = new RegExp(
      [`@ts-(ignore(?!${decorator})|nocheck|expect-error)`, 'biome-ignore'].join('|'),
    );
    const checked = (file: string): boolean => file !== 'scripts/check-shape.test.ts';
    expect(found(marks, checked)).to.deep.equal([]);
  });
});
