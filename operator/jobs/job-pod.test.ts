import type { V1Job } from '@kubernetes/client-node';
import { resourceTypes } from '@r-db/kubernetes/resources.ts';
import { expect } from 'chai';
import { afterEach, beforeEach, describe, it } from 'mocha';
import { World } from '../testing/world.ts';

const jobs = {
  resources: { limits: { cpu: 1, memory: '200Mi' } },
  labels: { team: 'shop' },
  annotations: { 'sidecar.istio.io/inject': 'false' },
  nodeSelector: { pool: 'batch' },
  ca: { name: 'issuer', key: 'root.pem' },
};

describe('the pods of Jobs', () => {
  let world: World;
  beforeEach(async () => {
    world = await World.start();
  });
  afterEach(() => world[Symbol.asyncDispose]());

  const templates = () =>
    (world.list(resourceTypes.Job) as unknown as V1Job[]).map(({ spec }) => spec?.template);

  const starts = {
    backup: () => {
      world.create({ jobs });
      world.createBackup({});
    },
    restore: () => world.create({ jobs, restoreFrom: { from: { claimName: 'backups' } } }),
    import: () => {
      world.create({ jobs });
      world.createImport({ server: { name: 'old-redis', key: 'url' } });
    },
  };
  for (const [kind, start] of Object.entries(starts)) {
    it(`follow spec.jobs: ${kind}`, async () => {
      start();
      await world.settle();
      const [{ metadata, spec } = {}] = templates();
      expect(metadata?.labels).to.include({ team: 'shop', 'app.kubernetes.io/component': 'job' });
      expect(metadata?.annotations).to.deep.equal(jobs.annotations);
      expect(spec?.nodeSelector).to.deep.equal(jobs.nodeSelector);
      const container = spec?.containers[0];
      // The default request would be above this limit.
      expect(container?.resources).to.deep.equal({ limits: { cpu: '1', memory: '200Mi' } });
      const file = container?.env?.find(({ name }) => name === 'NODE_EXTRA_CA_CERTS')?.value;
      const volume = spec?.volumes?.find(({ secret }) => secret?.secretName === 'issuer');
      const mount = container?.volumeMounts?.find(({ name }) => name === volume?.name);
      const item = volume?.secret?.items?.find(({ key }) => key === 'root.pem');
      expect(file).to.equal(`${mount?.mountPath}/${item?.path}`);
    });

    it(`can be ended by a signal while their program starts: ${kind}`, async () => {
      start();
      await world.settle();
      expect(templates()[0]?.spec?.shareProcessNamespace).to.equal(true);
    });
  }

  it('keep Kubernetes from inserting their secret variables into texts of users', async () => {
    const reference = '$(AWS_SECRET_ACCESS_KEY)';
    const s3 = { bucket: 'b', secretName: 's3', endpoint: `http://store/${reference}` };
    world.create({ restoreFrom: { from: { s3 }, backup: `$${reference}` } });
    await world.settle();
    const { args, env } = templates()[0]?.spec?.containers[0] ?? {};
    expect(args?.at(-1)).to.equal('$$$$(AWS_SECRET_ACCESS_KEY)');
    expect(env?.map(({ value }) => value)).to.include('http://store/$$(AWS_SECRET_ACCESS_KEY)');
  });

  it('have no limits by default, and a change replaces no node', async () => {
    world.create();
    world.createBackup({});
    await world.settle();
    const requests = { cpu: '100m', memory: '256Mi' };
    expect(templates()[0]?.spec?.containers[0]?.resources).to.deep.equal({ requests });
    const { spec } = world.get(resourceTypes.StatefulSet, 'demo');
    world.editSpec({ jobs });
    await world.settle();
    expect(world.get(resourceTypes.StatefulSet, 'demo').spec).to.deep.equal(spec);
  });
});
