import { mkdir, mkdtemp, readdir, rm, stat, writeFile } from 'node:fs/promises';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { expect } from 'chai';
import { describe, it } from 'mocha';
import { VolumeError } from './errors.ts';
import { lockFolder } from './volume-lock.ts';

describe('the lock of a volume', () => {
  it('excludes others, and needs no space on a full disk', async () => {
    const folder = await mkdtemp(join(tmpdir(), 'lock-'));
    try {
      {
        using _lock = await lockFolder(folder);
        expect(await readdir(folder)).to.deep.equal(['lock']);
        expect((await stat(join(folder, 'lock'))).size).to.equal(0);
        const refused = await lockFolder(folder, 0).catch((error: unknown) => error);
        expect(refused).to.be.instanceOf(VolumeError);
      }
      using _again = await lockFolder(folder, 0);
    } finally {
      await rm(folder, { recursive: true });
    }
  });

  it('names its file if that is damaged', async () => {
    const folder = await mkdtemp(join(tmpdir(), 'lock-'));
    await writeFile(join(folder, 'lock'), 'noise'.repeat(200));
    const refusal = await lockFolder(folder, 0).catch(String);
    await rm(folder, { recursive: true });
    expect(refusal).to.contain(`${folder}/lock is damaged`);
  });

  it("names its file if that can't be opened", async () => {
    const folder = await mkdtemp(join(tmpdir(), 'lock-'));
    await mkdir(join(folder, 'lock'));
    const refusal = await lockFolder(folder, 0).catch(String);
    await rm(folder, { recursive: true });
    expect(refusal).to.contain(`${folder}/lock can't be locked`);
  });
});
