import { mkdirSync, mkdtempSync, renameSync, rmSync, symlinkSync, writeFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { expect } from 'chai';
import { after, describe, it } from 'mocha';
import { readConfiguration } from '../server/configuration.ts';
import {
  readDirectories,
  readDirectory,
  reloadSettings,
  watchDirectory,
} from './configuration-directory.ts';
import { readSettings } from './read-settings.ts';
import { minimalEnvironment as minimal } from './testing/minimal.ts';

const sources = { flags: new Map<string, string>(), environment: minimal };
const current = readSettings(sources);

/** Replaces all files at once by moving a link, as the kubelet does. */
function mount(directory: string, generation: number, files: Record<string, string>): void {
  const data = join(directory, `..${generation}`);
  mkdirSync(data);
  for (const [name, text] of Object.entries(files)) {
    writeFileSync(join(data, name), text);
  }
  symlinkSync(`..${generation}`, join(directory, '..new'));
  renameSync(join(directory, '..new'), join(directory, '..data'));
  for (const name of Object.keys(files)) {
    rmSync(join(directory, name), { force: true });
    symlinkSync(join('..data', name), join(directory, name));
  }
}

describe('secrets directory', () => {
  const { RDB_HASH_SEED: _, RDB_PEER_KEY: __, ...rest } = minimal;
  const keys = ['cd'.repeat(32), 'ef'.repeat(32)] as const;
  const directory = mkdtempSync(join(tmpdir(), 'rdb-secrets-'));
  after(() => rmSync(directory, { recursive: true }));

  it('provides the secret settings of a node, and a new key while it runs', () => {
    const environment = { ...rest, RDB_SECRETS_DIRECTORY: directory };
    const start = () => readConfiguration(environment, []);
    expect(start).to.throw(/RDB_HASH_SEED is not set/);
    mount(directory, 1, { RDB_HASH_SEED: '00000000000000aa\n', RDB_PEER_KEY: `${keys[0]}\n` });
    const { configuration, sources, rejected } = start();
    expect(rejected).to.deep.equal([]);
    expect(configuration).to.include({ hashSeed: '00000000000000aa', peerKey: keys[0] });
    mount(directory, 2, { RDB_HASH_SEED: '00000000000000aa', RDB_PEER_KEY: keys.join() });
    const again = reloadSettings(configuration, sources, readDirectories(configuration));
    expect(again.changed).to.deep.equal(['peerKey']);
    expect(again.settings.peerKey).to.equal(keys.join());
    expect(again.rejected).to.deep.equal([]);
  });

  it('is not read for other settings when a node starts', () => {
    const secrets = new Map([['RDB_RESP_PORT', '1']]);
    expect(readSettings({ ...sources, secrets }).respPort).to.equal(6379);
  });
});

describe('configuration directory', () => {
  it('changes reloadable settings, and names them', () => {
    const files = new Map([['RDB_CONNECTIONS_MAX', '50']]);
    const { settings, changed, rejected } = reloadSettings(current, sources, files);
    expect(settings.connectionsMax).to.equal(50);
    expect(changed).to.deep.equal(['connectionsMax']);
    expect(rejected).to.deep.equal([]);
    // The file is gone: what the process was started with holds again.
    expect(reloadSettings(settings, sources, new Map()).changed).to.deep.equal(['connectionsMax']);
  });

  it('rejects unknown, invalid and fixed settings, and applies the others', () => {
    const files = new Map([
      ['RDB_LOG_LEVEL', 'debug'],
      ['RDB_LOG_LEVLE', 'debug'],
      ['RDB_SHARDS', '128'],
      ['RDB_CONNECTIONS_MAX', 'many'],
    ]);
    const { settings, changed, rejected } = reloadSettings(current, sources, files);
    expect(changed).to.deep.equal(['logLevel']);
    expect(settings.shards).to.equal(64);
    expect(rejected).to.have.length(3);
    expect(rejected[0]).to.match(/RDB_LOG_LEVLE is not a setting: did you mean RDB_LOG_LEVEL\?/);
    expect(rejected[1]).to.match(/RDB_SHARDS can't change while the node runs/);
    expect(rejected[2]).to.match(/RDB_CONNECTIONS_MAX is "many", expected integer/);
  });

  it('keeps the valid value when a file becomes invalid', () => {
    const changed = reloadSettings(
      current,
      sources,
      new Map([['RDB_LOG_LEVEL', 'debug']]),
    ).settings;
    const after = reloadSettings(changed, sources, new Map([['RDB_LOG_LEVEL', 'loud']]));
    expect(after.settings.logLevel).to.equal('debug');
    expect(after.rejected).to.have.length(1);
  });

  it('reports nothing if a fixed setting has its current value', () => {
    const { rejected } = reloadSettings(current, sources, new Map([['RDB_SHARDS', '64']]));
    expect(rejected).to.deep.equal([]);
  });

  it('never shows the content of a secret file', () => {
    for (const name of ['RDB_PEER_KEY', 'RDB_HASH_SEED']) {
      const { rejected } = reloadSettings(current, sources, new Map([[name, 'not to be seen']]));
      expect(rejected).to.have.length(1);
      expect(rejected[0]).to.contain(name).and.not.to.contain('seen"');
    }
  });

  it('does not show a password that was put into the list of users', () => {
    const users = JSON.stringify([{ name: 'app', access: 'Admin', password: 's3cret' }]);
    const { rejected } = reloadSettings(current, sources, new Map([['RDB_USERS', users]]));
    expect(rejected[0]).to.contain('not "password"').and.not.to.contain('s3cret');
  });

  it('notices a changed ConfigMap', async () => {
    const directory = mkdtempSync(join(tmpdir(), 'rdb-config-'));
    mount(directory, 1, { RDB_LOG_LEVEL: 'info\n' });
    expect([...readDirectory(directory)]).to.deep.equal([['RDB_LOG_LEVEL', 'info']]);
    let watcher: { close(): void } | undefined;
    try {
      const seen = new Promise<void>((resolve) => {
        watcher = watchDirectory(directory, resolve);
      });
      // Timers of the watcher don't hold the process: this one does.
      const hold = setInterval(() => undefined, 1000);
      mount(directory, 2, { RDB_LOG_LEVEL: 'debug\n' });
      await seen;
      clearInterval(hold);
      expect(readDirectory(directory).get('RDB_LOG_LEVEL')).to.equal('debug');
    } finally {
      watcher?.close();
      rmSync(directory, { recursive: true });
    }
  });

  it('is empty while it does not exist', () => {
    expect(readDirectory('/nonexistent/rdb').size).to.equal(0);
  });
});
