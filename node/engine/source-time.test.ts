import { readFileSync } from 'node:fs';
import { createRequire } from 'node:module';
import { join } from 'node:path';
import { expect } from 'chai';
import { describe, it } from 'mocha';
import { listSources } from './source-time.ts';

describe('the sources of the engine', () => {
  it('include all files from which its constants come', () => {
    const files = new Set([join(import.meta.dirname, 'constants.ts')]);
    for (const file of files) {
      const imports = readFileSync(file, 'utf8').matchAll(/^import \{[^}]*\} from '(.*\.ts)'/gm);
      for (const [, name = ''] of imports) files.add(createRequire(file).resolve(name));
    }
    expect(listSources()).to.include.members([...files]);
  });
});
