import { globSync, readFileSync } from 'node:fs';
import { join } from 'node:path';
import { expect } from 'chai';
import { describe, it } from 'mocha';
import { adaptImportAdvice } from './import-advice.ts';

describe('the advice of an RDbImport', () => {
  // The operator must not import the client, so this reads its texts.
  it('replaces each wording with which the program advises --flush', () => {
    const client = join(import.meta.dirname, '../../client');
    const texts = globSync(['import/*.ts', 'cli/import-command.ts'], { cwd: client })
      .filter((file) => !file.endsWith('.test.ts'))
      .flatMap((file) => readFileSync(join(client, file), 'utf8').split('\n'))
      .filter((line) => /['`].*--flush/.test(line))
      // These lines only concern users who have given --replace.
      .filter((line) => !/at most one of|Warning: |args\.flag\('replace'\)/.test(line));
    expect(texts).to.have.length.above(10);
    for (const text of texts) expect(adaptImportAdvice(text)).not.to.match(/--flush|--replace/);
  });
});
