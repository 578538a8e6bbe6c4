/** New clusters that take over from a live Redis with a password, while a NetworkPolicy is active. */
import { type ChildProcess, spawn } from 'node:child_process';
import { expect } from 'chai';
import { after, before, describe, it } from 'mocha';
import { controlPlane } from '../cluster/layout.ts';
import { tryCommand, waitUntil } from '../cluster/run-command.ts';
import { makeCluster } from '../support/demo.ts';
import { apply, deleteNamespace, kubectl, makeNamespace, wait } from '../support/kubectl.ts';
import { requireOperator } from '../support/operator.ts';
import { PolicyEngine } from '../support/policy-engine.ts';

const namespace = 'e2e-import';
const password = 'old p@ssword';
const keys = 1_000;
/** A source of connections that no pod has. */
const nobody = { ipBlock: { cidr: '192.0.2.0/24' } };
const server = { name: 'old-redis', key: 'url' };

describe('an import on Kubernetes', function () {
  this.timeout(600_000);
  let source: ChildProcess | undefined;
  let engine: PolicyEngine | undefined;

  before(async () => {
    await requireOperator();
    await deleteNamespace(namespace);
    await makeNamespace(namespace);
    engine = await PolicyEngine.start(namespace);
    // Pods reach this address, because the tests run in the network of the cluster.
    const access = ['--bind', controlPlane.address, '--requirepass', password];
    // It writes no files, and copies for replicas begin at once.
    const copies = ['--repl-diskless-sync', 'yes', '--repl-diskless-sync-delay', '0'];
    source = spawn('redis-server', [...access, '--save', '', ...copies], { stdio: 'ignore' });
    await waitUntil('Redis answers', 30_000, async () => (await redis('PING\n')) === 'PONG');
    const fill = Array.from({ length: keys }, (_, key) => `SET key:${key} ${key}\n`).join('');
    await redis(fill);
  });
  after(async () => {
    source?.kill();
    await kubectl('delete', 'rdb,rdbimports', '-n', namespace, '--all');
    await engine?.[Symbol.asyncDispose]();
  });

  /** Sends lines of commands to Redis, and returns the replies. */
  const redis = async (input: string) => {
    const login = ['-h', controlPlane.address, '--no-auth-warning', '-a', password];
    return (await tryCommand(['redis-cli', ...login], { input })).stdout.trim();
  };
  const storeUrl = () =>
    apply({
      ...{ apiVersion: 'v1', kind: 'Secret', metadata: { name: server.name, namespace } },
      stringData: { url: `redis://:${encodeURIComponent(password)}@${controlPlane.address}` },
    });
  /** Runs `rdb` in a pod of a cluster, and returns the lines of its output. */
  const rdb = async (cluster: string, ...words: readonly string[]) =>
    (await kubectl('exec', '-n', namespace, `${cluster}-0`, '--', 'rdb', ...words))
      .trim()
      .split('\n');
  const makeImport = (name: string, cluster: string, cutOver: boolean) =>
    apply({
      ...{ apiVersion: 'rdb.dev/v1alpha1', kind: 'RDbImport', metadata: { name, namespace } },
      spec: { cluster, server, cutOver },
    });
  const showImports = async () => {
    const table = await kubectl('get', 'rdbimports', '-n', namespace);
    process.stdout.write(table.replace(/^/gm, '      '));
    return table;
  };

  it('takes over at once, into a cluster with a password that admits no other pods', async () => {
    const access = { authentication: 'Password', clients: { from: [nobody] } };
    await makeCluster(namespace, 'successor', access, 120);
    await makeImport('at-once', 'successor', true);
    // The Job can't start without its Secret. So the policy is active before it connects.
    await engine?.apply();
    await storeUrl();
    await wait('condition=Imported', 180, '-n', namespace, 'rdbimport/at-once');
    expect(await showImports()).to.match(/^at-once +successor +ImportComplete +1000 +0 +\d{3} /m);
    expect(await rdb('successor', 'scan')).to.have.length(keys);
    expect(await rdb('successor', 'get', 'key:432')).to.deep.equal(['432']);
  });

  it('follows later writes until the spec orders the cluster to take over', async () => {
    await storeUrl();
    await redis('CLIENT UNPAUSE\n');
    await makeCluster(namespace, 'follower', { nodes: 1, replicationFactor: 1 }, 120);
    await makeImport('later', 'follower', false);
    const reason = 'jsonpath={.status.conditions[0].reason}';
    await wait(`${reason}=Following`, 120, '-n', namespace, 'rdbimport/later');
    expect(await showImports()).to.match(/^later +follower +Following +1000 /m);
    expect(await redis('SET key:432 later\n')).to.equal('OK');
    const patch = ['--type=merge', '-p', '{"spec":{"cutOver":true}}'];
    await kubectl('patch', '-n', namespace, 'rdbimport/later', ...patch);
    await wait('condition=Imported', 120, '-n', namespace, 'rdbimport/later');
    expect(await rdb('follower', 'get', 'key:432')).to.deep.equal(['later']);
    // The cluster has keys now.
    await redis('CLIENT UNPAUSE\n');
    await makeImport('again', 'follower', true);
    await wait(`${reason}=ImportFailed`, 120, '-n', namespace, 'rdbimport/again');
    const message = ['-o', 'jsonpath={.status.conditions[0].message}'];
    const text = await kubectl('get', '-n', namespace, 'rdbimport/again', ...message);
    expect(text).to.include(`the cluster already has ${keys} keys`);
  });
});
