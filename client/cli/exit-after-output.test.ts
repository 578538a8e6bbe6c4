import { spawnSync } from 'node:child_process';
import { closeSync, openSync } from 'node:fs';
import { expect } from 'chai';
import { describe, it } from 'mocha';
import { exitCodes } from './exit-codes.ts';

describe('rdb with an output that refuses writes', () => {
  it('fails with one line', () => {
    const readOnly = openSync(import.meta.filename, 'r');
    const { status, stderr } = spawnSync(
      process.execPath,
      [`${import.meta.dirname}/rdb.ts`, '--help'],
      {
        stdio: ['ignore', readOnly, 'pipe'],
        encoding: 'utf8',
      },
    );
    closeSync(readOnly);
    expect(stderr).to.match(/^rdb: standard output is incomplete: EBADF.*\n$/);
    expect(status).to.equal(exitCodes.failed);
  });
});
