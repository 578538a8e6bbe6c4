import { mkdtempDisposable, stat } from 'node:fs/promises';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { Readable } from 'node:stream';
import { expect } from 'chai';
import { describe, it } from 'mocha';
import { FolderStore } from './folder-store.ts';

describe('the store in a folder', () => {
  it('lets only the owner and the group read its files', async () => {
    await using folder = await mkdtempDisposable(join(tmpdir(), 'rdb-store-'));
    const umask = process.umask(0o022);
    await new FolderStore(folder.path)
      .write('a', Readable.from([]))
      .finally(() => process.umask(umask));
    expect((await stat(join(folder.path, 'a'))).mode & 0o777).to.equal(0o640);
  });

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
