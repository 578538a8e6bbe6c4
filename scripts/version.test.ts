import { expect } from 'chai';
import { describe, it } from 'mocha';
import { readTexts, setVersion, versionFaults } from './version.ts';

describe('the version of the repository', () => {
  const texts = readTexts();
  const old = (JSON.parse(texts.get('package.json') ?? '') as { version: string }).version;
  const next = '98.7.6';
  const after = new Map([...texts, ...setVersion(texts, next)]);

  it('is the same everywhere', () => {
    expect(versionFaults(texts)).to.deep.equal([]);
  });

  it('is the same everywhere after npm run version', () => {
    expect(versionFaults(after)).to.deep.equal([]);
  });

  it('keeps the old one only in history, examples and test data', () => {
    const mayHold =
      /^(CHANGELOG|RELEASING)\.md$|^docs\/(benchmarks|pictures)|\.test\.ts$|\.e2e\.ts$|\.golden\.json$|\/testing\//;
    // Other software may have the same version. So only lines that name our software count.
    const version = old.replaceAll('.', '\\.');
    const ours = new RegExp(`^.*r[-_]?db.*(?<![\\d.])${version}(?!\\.?\\d)`, 'im');
    const holders = [...after].filter(([file, text]) => !mayHold.test(file) && ours.test(text));
    expect(holders.map(([file]) => file)).to.deep.equal([]);
  });

  it('is that of our packages in the lock file', () => {
    const lock = JSON.parse(after.get('package-lock.json') ?? '') as {
      packages: Record<string, { version?: string }>;
    };
    const ours = Object.entries(lock.packages).filter(([path]) => !path.includes('node_modules/'));
    expect(ours.filter(([, { version }]) => version !== next)).to.deep.equal([]);
  });

  it('keeps released sections of the changelog', () => {
    const changed = (text: string) =>
      setVersion(new Map([['CHANGELOG.md', text]]), '2.0.0').get('CHANGELOG.md');
    expect(changed('# C\n\n## 1.0.0 (unreleased)\n\n- x\n')).to.equal(
      '# C\n\n## 2.0.0 (unreleased)\n\n- x\n',
    );
    expect(changed('# C\n\n## 1.0.0 (2026-12-01)\n\n- x\n')).to.equal(
      '# C\n\n## 2.0.0 (unreleased)\n\n## 1.0.0 (2026-12-01)\n\n- x\n',
    );
  });

  it('adds no second section for a version that has its date', () => {
    const dated = new Map([['CHANGELOG.md', '# C\n\n## 1.0.0 (2026-12-01)\n\n- x\n']]);
    expect([...setVersion(dated, '1.0.0')]).to.deep.equal([]);
  });

  it('must be a valid version', () => {
    expect(() => setVersion(texts, 'v1')).to.throw(RangeError, '"v1" is not a version');
  });
});
