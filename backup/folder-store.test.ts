import { mkdtempDisposable } from 'node:fs/promises';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { Readable } from 'node:stream';
import { expect } from 'chai';
import { describe, it } from 'mocha';
import { FolderStore } from './folder-store.ts';

describe('the store in a folder', () => {
  it('lists its files, and does not enter the folder lost+found of a volume', async () => {
    await using folder = await mkdtempDisposable(join(tmpdir(), 'rdb-store-'));
    const store = new FolderStore(join(folder.path, 'new'));
    expect(await store.list()).to.deep.equal([]);
    for (const name of ['b/c/d', 'lost+found/1', 'a']) {
      await store.write(name, Readable.from([Buffer.from(name)]));
    }
    expect(await store.list()).to.deep.equal(['a', 'b/c/d']);
  });
});
