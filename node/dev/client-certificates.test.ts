/** `rdb` outside of a pod, with a node that requires certificates of clients. */
import { mkdtemp, rm, writeFile } from 'node:fs/promises';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { PassThrough, Readable } from 'node:stream';
import { text } from 'node:stream/consumers';
import { runCommandLine } from '@r-db/client/cli/run-command-line.ts';
import { expect } from 'chai';
import { after, before, describe, it } from 'mocha';
import { makeAuthority } from '../server/testing/make-certificate.ts';
import { localhost } from './cluster-ports.ts';
import { freePorts } from './free-ports.ts';
import { type LocalCluster, startLocalCluster } from './local-cluster.ts';

describe('the client certificate of rdb', function () {
  this.timeout(120_000);
  let directory: string;
  let cluster: LocalCluster;

  /** `files`: names in the directory, by variable. Returns the output and the errors. */
  async function increment(files: Record<string, string>): Promise<string> {
    const paths = Object.entries({ RDB_CA: 'ca.crt', ...files }).map(([name, file]) => [
      name,
      join(directory, file),
    ]);
    const address = `rdbs://${localhost}:${cluster.ports[0]?.grpc}`;
    const output = new PassThrough();
    await runCommandLine({
      ...{ program: 'rdb', args: ['incr', 'a'], signal: new AbortController().signal },
      environment: {
        ...Object.fromEntries(paths),
        RDB_ADDRESSES: address,
        RDB_CONNECT_TIMEOUT_MS: '5000',
      },
      ...{ stdout: output, stderr: output, openInput: () => Readable.from([]) },
      runProgram: async () => 0,
    });
    return await text(output.end());
  }

  before(async () => {
    directory = await mkdtemp(join(tmpdir(), 'rdb-tls-'));
    const authority = makeAuthority();
    const [node, client] = [authority.issue('demo'), authority.issue('app')];
    const files = {
      ...{ 'ca.crt': authority.certificate, 'tls.crt': node.certificate, 'tls.key': node.key },
      ...{ 'app.crt': client.certificate, 'app.key': client.key },
    };
    for (const [name, pem] of Object.entries(files)) await writeFile(join(directory, name), pem);
    const settings = { RDB_TLS_DIRECTORY: directory, RDB_TLS_CLIENT_CERTIFICATES: 'Required' };
    cluster = await startLocalCluster({ ports: await freePorts(1), shards: 1, settings });
  });
  after(async () => {
    await cluster[Symbol.asyncDispose]();
    await rm(directory, { recursive: true });
  });

  it('comes from the files that the environment names', async () => {
    expect(await increment({ RDB_CERTIFICATE: 'app.crt', RDB_KEY: 'app.key' })).to.equal('1\n');
  });

  it('is named in the error if it is missing or incomplete', async () => {
    expect(await increment({})).to.contain('If it needs a client certificate');
    expect(await increment({ RDB_CERTIFICATE: 'app.crt' })).to.contain(
      'both RDB_CERTIFICATE and RDB_KEY',
    );
  });
});
