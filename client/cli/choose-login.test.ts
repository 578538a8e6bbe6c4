import { mkdtemp, rm, writeFile } from 'node:fs/promises';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { expect } from 'chai';
import { after, before, describe, it } from 'mocha';
import { chooseLogin } from './choose-login.ts';

describe('the user of rdb', () => {
  let directory: string;
  before(async () => {
    directory = await mkdtemp(join(tmpdir(), 'rdb-login-'));
    const users = [
      { name: 'app', access: 'ReadWrite' },
      { name: 'tenant', access: 'Admin', database: 0 },
      { name: 'passwordless', access: 'Admin' },
      { name: 'ops', access: 'Admin' },
    ];
    await writeFile(join(directory, 'RDB_USERS'), JSON.stringify(users));
    await writeFile(join(directory, 'ops'), 'new\nold\n');
    await writeFile(join(directory, 'app'), 'secret');
    await writeFile(join(directory, 'tenant'), 'limited');
  });
  after(() => rm(directory, { recursive: true }));

  it('comes from the environment', async () => {
    expect(await chooseLogin({})).to.deep.equal({});
    expect(await chooseLogin({ RDB_PASSWORD: 'p' })).to.deep.equal({ password: 'p' });
    const given = { RDB_USER: 'u', RDB_PASSWORD: 'p', RDB_PASSWORDS_DIRECTORY: directory };
    expect(await chooseLogin(given)).to.deep.equal({ user: 'u', password: 'p' });
  });

  it('can do everything in a pod, and sends the first password', async () => {
    const pod = { RDB_CONFIG_DIRECTORY: directory, RDB_PASSWORDS_DIRECTORY: directory };
    expect(await chooseLogin(pod)).to.deep.equal({ user: 'ops', password: 'new' });
    const app = await chooseLogin({ ...pod, RDB_USER: 'app' });
    expect(app).to.deep.equal({ user: 'app', password: 'secret' });
    expect(await chooseLogin({ ...pod, RDB_USER: '../x' })).to.deep.equal({});
  });
});
