import { readFileSync } from 'node:fs';
import { join, resolve } from 'node:path';
import { buildBackupJob, buildRestoreJob } from '@r-db/operator/jobs/backup-job.ts';
import { buildImportJob } from '@r-db/operator/jobs/import-job.ts';
import type { RDbBackup } from '@r-db/operator/jobs/rdbbackup.ts';
import type { RDbImport } from '@r-db/operator/jobs/rdbimport.ts';
import type { RDbCluster } from '@r-db/operator/rdbcluster.ts';
import { defaultSpec } from '@r-db/operator/testing/world.ts';
import { expect } from 'chai';
import { describe, it } from 'mocha';
import { productConfiguration } from './product.ts';

const checkout = resolve(import.meta.dirname, '..', '..');
const read = (name: string) => readFileSync(join(checkout, name), 'utf8');

/** Returns the arguments of each instruction, with continued lines joined. */
function instructions(text: string): ReadonlyMap<string, readonly string[]> {
  const found = new Map<string, string[]>();
  for (const line of text
    .replace(/^#.*\n/gm, '')
    .replace(/\\\n\s*/g, '')
    .split('\n')) {
    const [, name, rest] = /^([A-Z]+)\s+(.*)$/.exec(line) ?? [];
    if (name !== undefined && rest !== undefined) {
      found.set(name, [...(found.get(name) ?? []), rest]);
    }
  }
  return found;
}

describe('Dockerfile', () => {
  const file = instructions(read('Dockerfile'));

  it('configures the image like npm run image', () => {
    const { entrypoint, user, folder, environment } = productConfiguration;
    expect(JSON.parse(file.get('ENTRYPOINT')?.[0] ?? '')).to.deep.equal(entrypoint);
    expect(file.get('USER')).to.deep.equal([user]);
    expect(file.get('WORKDIR')).to.deep.equal([folder]);
    const variables = Object.entries(environment).map(([name, value]) => `${name}=${value}`);
    expect(file.get('ENV')).to.deep.equal([variables.join(' ')]);
  });

  it('copies the bundles to the place of the entry, and Docker gets no other files', () => {
    expect(file.get('COPY')).to.deep.equal(['build/image/ /app/']);
    expect(productConfiguration.entrypoint[1]).to.equal('/app/rdb.mjs');
    expect(read('.dockerignore')).to.equal('*\n!build/image\n');
  });

  it('has the programs of all Jobs', () => {
    const metadata = { name: 'demo', namespace: 'default', uid: 'demo-uid' };
    const cluster = { metadata, spec: defaultSpec } as RDbCluster;
    const to = { claimName: 'backups' };
    const backup = { metadata, spec: { cluster: 'demo', to, suspend: false } } as RDbBackup;
    const source = { from: to, backup: undefined, encryptionKey: undefined };
    const server = { name: 'old-redis', key: 'url' };
    const file = { claimName: 'dumps', path: 'dump.rdb' };
    const objects = [
      buildBackupJob(cluster, backup, { image: 'rdb', name: 'backup' }),
      buildRestoreJob(cluster, source, 'rdb'),
      ...[{ server }, { file }].map((source) => {
        const spec = { cluster: 'demo', cutOver: false, ...source };
        return buildImportJob(cluster, { metadata, spec } as unknown as RDbImport, 'rdb');
      }),
    ];
    const programs = [...read('e2e/image/rdb.ts').matchAll(/^ {2}(\w+): '\.\//gm)];
    for (const object of objects) {
      const [, program] = /"args":\["(\w+)"/.exec(JSON.stringify(object)) ?? [];
      expect(programs.map(([, name]) => name)).to.include(program);
    }
  });

  it('uses the same Node.js as the rest of the repository', () => {
    const { dependencies } = JSON.parse(read('package.json')) as {
      dependencies: { node: string };
    };
    const [base = '', digest] = file.get('ARG')?.[0]?.split('@') ?? [];
    expect(base).to.equal(`BASE=node:${dependencies.node}-bookworm-slim`);
    // Only a release must have a digest, because finding it needs access to the registry of images.
    const isReleased = !read('CHANGELOG.md').includes('(unreleased)');
    if (isReleased || digest !== undefined) expect(digest).to.match(/^sha256:[0-9a-f]{64}$/);
    expect(file.get('FROM')?.join()).to.match(/^\$\{BASE\}$/);
  });
});
