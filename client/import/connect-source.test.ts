/** Connects an import to sources with passwords and certificates. */
import { mkdtempDisposable, writeFile } from 'node:fs/promises';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import type { NodePorts } from '@r-db/node/dev/cluster-ports.ts';
import { freePorts } from '@r-db/node/dev/free-ports.ts';
import { type LocalCluster, startLocalCluster } from '@r-db/node/dev/local-cluster.ts';
import { makeAuthority } from '@r-db/node/server/testing/make-certificate.ts';
import { expect } from 'chai';
import { after, before, describe, it } from 'mocha';
import { exitCodes } from '../cli/exit-codes.ts';
import { FakeSource, type FakeSourceOptions } from './testing/fake-source.ts';
import { ImportTarget } from './testing/import-target.ts';

const file = Buffer.from(`REDIS0009\0\x01k\x01v\xff${'\0'.repeat(8)}`, 'latin1');
const authority = makeAuthority();
const trust = { RDB_IMPORT_CA: authority.certificate };
const success = '1 keys imported';

const startSource = (options: Partial<FakeSourceOptions>): Promise<FakeSource> =>
  FakeSource.start({ file, commands: [], answer: () => undefined, ...options });

/** Returns a certificate that has only this name. */
function issueFor(host: string) {
  const { certificate: cert, key } = authority.issue('source', { hosts: [host], isPublic: true });
  return { cert, key };
}

const urlOf = ({ url }: FakeSource): string => url.replace('127.0.0.1', 'localhost');

describe('the connection to a source', function () {
  this.timeout(60_000);
  let cluster: LocalCluster;
  let target: ImportTarget;

  before(async () => {
    const ports = await freePorts(1);
    cluster = await startLocalCluster({ ports, replicationFactor: 1 });
    target = await ImportTarget.connect(ports[0] as NodePorts);
  });

  after(async () => {
    await target[Symbol.asyncDispose]();
    await cluster[Symbol.asyncDispose]();
  });

  /** Returns all output. `files`: the content of the file in each variable. */
  async function importFrom(url: string, files: Record<string, string> = {}): Promise<string> {
    await using folder = await mkdtempDisposable(join(tmpdir(), 'rdb-import-'));
    const variables: Record<string, string> = {};
    for (const [name, content] of Object.entries(files)) {
      variables[name] = join(folder.path, name);
      await writeFile(variables[name], content);
    }
    const { out, err } = await target.rdb(['import', url, '--cut-over', '--flush'], [], variables);
    expect(err).to.not.match(/RDB_PASSWORD|RDB_ADDRESSES|npm start/);
    return out + err;
  }

  it('fails with advice about the source, not about the cluster', async () => {
    const answer = () => '-WRONGPASS no\r\n';
    await using source = await startSource({ tls: issueFor('localhost'), answer });
    const url = urlOf(source);
    expect(await importFrom(url)).to.match(/RDB_IMPORT_CA.*spec.jobs.ca/);
    expect(await importFrom(url.replace('//', '//:pw@'), trust)).to.contain('password in its URL');
    expect(await importFrom(url.replace('rediss', 'redis'))).to.contain('rediss://');
  });

  it('has one full stop between the refusal of a login and the advice', async () => {
    const answer = () => '-WRONGPASS invalid username-password pair or user is disabled.\r\n';
    await using source = await startSource({ answer });
    const output = await importFrom(source.url.replace('//', '//:secret@'));
    expect(output).to.contain('user is disabled. The source gets');
  });

  for (const login of ['', ':pw@']) {
    it(`reports no possible write if the source closes it at once, ${login ? 'with' : 'without'} a password`, async () => {
      await using source = await startSource({ tls: issueFor('localhost') });
      const url = urlOf(source).replace('rediss://', `redis://${login}`);
      const { code } = await target.rdb(['import', url, '--cut-over', '--flush']);
      expect(code).to.equal(exitCodes.unreachable);
    });
  }

  it('shows a certificate if the source requires one', async () => {
    const tls = { ...issueFor('localhost'), ca: authority.certificate, requestCert: true };
    await using source = await startSource({ tls });
    const url = urlOf(source);
    const { certificate, key } = authority.issue('import');
    const files = { ...trust, RDB_IMPORT_CERTIFICATE: certificate };
    expect(await importFrom(url, { ...files, RDB_IMPORT_KEY: key })).to.contain(success);
    expect(await importFrom(url, trust)).to.contain('RDB_IMPORT_CERTIFICATE');
    expect(await importFrom(url, files)).to.contain('must be set together');
    expect(await importFrom(url, { ...files, RDB_IMPORT_KEY: tls.key })).to.contain('its key');
  });

  for (const [name, announced, expected] of [
    ['localhost', undefined, success],
    ['localhost', 'master.example', success],
    ['master.example', 'master.example', success],
    ['other.example', 'master.example', 'does not match'],
  ] as const) {
    it(`checks the name ${name} of a master that announces ${announced ?? 'none'}`, async () => {
      const details = announced ? `*2\r\n+hostname\r\n+${announced}\r\n` : '*0\r\n';
      const answer = ([, word = '']: readonly string[]): string | undefined =>
        ({
          cluster: '+cluster_enabled:1\r\n',
          SLOTS: `*1\r\n*3\r\n:0\r\n:16383\r\n*4\r\n+127.0.0.1\r\n:${new URL(master.url).port}\r\n+id\r\n${details}`,
        })[word];
      await using master = await startSource({ tls: issueFor(name), answer });
      await using entry = await startSource({ tls: issueFor('localhost'), answer });
      expect(await importFrom(urlOf(entry), trust)).to.contain(expected);
    });
  }
});
