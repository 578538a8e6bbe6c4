/** Tests passwords, users and TLS of a cluster that began without them. */
import { mkdtempSync, rmSync, writeFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { makeAuthority } from '@r-db/node/server/testing/make-certificate.ts';
import { expect } from 'chai';
import { after, before, describe, it } from 'mocha';
import { tryCommand, waitUntil } from '../cluster/run-command.ts';
import { readObject } from '../support/api-server.ts';
import { patchSpec } from '../support/cluster-object.ts';
import { makeCluster, nodeHost, nodePods } from '../support/demo.ts';
import {
  apply,
  type Condition,
  deleteNamespace,
  getItems,
  getJson,
  kubectl,
  makeNamespace,
  tryKubectl,
  wait,
} from '../support/kubectl.ts';
import { requireOperator } from '../support/operator.ts';

const namespace = 'e2e-users';
const name = 'guarded';
const nodes = 3;
/** Time for the replacement of all pods. */
const replacedMs = 180_000;
/** A kubelet passes on a changed Secret after one to two minutes. */
const reloadedMs = 150_000;

const authority = makeAuthority();
/** The tests run outside of pods, where the Service has no route. */
const host = nodeHost(namespace, name, 0);
const nodeNames = Array.from({ length: nodes }, (_, ordinal) => `${name}-${ordinal}`);
const certificateHosts = nodeNames.map((node) => `${node}.${name}-nodes.${namespace}.svc`);

describe('users and TLS', function () {
  this.timeout(2 * replacedMs + 2 * reloadedMs);
  let folder: string;
  before(async () => {
    await requireOperator();
    await deleteNamespace(namespace);
    await makeNamespace(namespace);
    folder = mkdtempSync(join(tmpdir(), 'rdb-e2e-tls-'));
    writeFileSync(join(folder, 'ca.crt'), authority.certificate);
    await makeCluster(namespace, name, { nodes, replicationFactor: 2, shards: 4 }, 120);
  });
  after(async () => {
    rmSync(folder, { recursive: true });
    await deleteNamespace(namespace);
  });

  /** Returns the reply of one command at the port `any`. */
  async function redis(at: string, options: readonly string[], ...words: string[]) {
    const flags = ['--no-auth-warning', '-h', at, '-p', '6380', ...options];
    const { stdout, stderr } = await tryCommand(['timeout', '5', 'redis-cli', ...flags, ...words]);
    return `${stdout}${stderr}`.trim();
  }
  const tls = () => ['--tls', '--cacert', join(folder, 'ca.crt')];
  const as = (user: string, password: string) => ['--user', user, '--pass', password];
  const patch = (spec: object) => patchSpec({ namespace, name }, spec);
  const condition = async (type: string) => {
    const { status } = await readObject<{ status: { conditions: Condition[] } }>('RDbCluster', {
      namespace,
      name,
    });
    return status.conditions.find((one) => one.type === type);
  };
  /** Waits until a command has the same reply at all nodes. */
  const untilAll = (options: readonly string[], words: string[], wanted: RegExp) =>
    waitUntil(`${words.join(' ')}: ${wanted}`, replacedMs, async () => {
      for (const ordinal of nodeNames.keys()) {
        const reply = await redis(nodeHost(namespace, name, ordinal), options, ...words);
        if (!wanted.test(reply)) return `node ${ordinal}: ${reply}`;
      }
      return true;
    });
  const secret = (secretName: string, stringData: Record<string, string>) =>
    apply({
      ...{ apiVersion: 'v1', kind: 'Secret', metadata: { name: secretName, namespace } },
      stringData,
    });
  const certificate = (subject: string) => {
    const { certificate: crt, key } = authority.issue(subject, { hosts: certificateHosts });
    return { 'tls.crt': crt, 'tls.key': key, 'ca.crt': authority.certificate };
  };

  it('get a generated password, and keep the data', async () => {
    expect(await redis(host, [], 'SET', 'before', '1')).to.equal('OK');
    await patch({ authentication: 'Password' });
    await untilAll([], ['PING'], /^NOAUTH/);
    const { data } = await getJson<{ data: Record<string, string> }>(
      ...['secret', `${name}-auth`, '-n', namespace],
    );
    const password = Buffer.from(data['password'] ?? '', 'base64').toString();
    expect(await redis(host, ['--pass', password], 'GET', 'before')).to.equal('1');
    const status = await kubectl('exec', `${name}-0`, '-n', namespace, '--', 'rdb', 'status');
    expect(status).to.include('nodes 3/3 up');
  });

  it('report missing Secrets, and continue with the old settings', async () => {
    const passwordSecret = { name: 'shop', key: 'password' };
    await patch({
      users: [
        { name: 'shop', passwordSecret, keys: ['shop:*'] },
        { name: 'ops', passwordSecret: { name: 'ops', key: 'password' }, access: 'Admin' },
      ],
      tls: { secretName: 'certificate' },
    });
    await waitUntil('a condition names the Secret', 60_000, async () => {
      const { reason, message } = (await condition('ConfigurationValid')) ?? {};
      return reason === 'CertificateInvalid' && message?.includes('certificate') === true;
    });
    const events = await getItems<{ reason: string; note?: string }>(
      ...['events.events.k8s.io', '-n', namespace],
    );
    const reported = events.find(({ reason }) => reason === 'CertificateInvalid');
    expect(reported?.note).to.include('Secret certificate');
  });

  it('use users and TLS as soon as the Secrets exist', async () => {
    await secret('shop', { password: 'shop-secret' });
    await secret('ops', { password: 'ops-secret' });
    await secret('certificate', certificate('first'));
    await untilAll([...tls(), ...as('shop', 'shop-secret')], ['ACL', 'WHOAMI'], /^shop$/);
    const shop = [...tls(), ...as('shop', 'shop-secret')];
    for (let index = 0; index < 10; index++) {
      expect(await redis(host, shop, 'SET', `shop:${index}`, 'x')).to.equal('OK');
    }
    expect(await redis(host, shop, 'GET', 'before')).to.match(/^NOPERM/);
    expect(await redis(host, [...tls(), ...as('ops', 'ops-secret')], 'GET', 'before')).to.equal(
      '1',
    );
    expect(await redis(host, [], 'PING')).to.match(/this port requires TLS/);
    const status = await kubectl('exec', `${name}-1`, '-n', namespace, '--', 'rdb', 'status');
    expect(status).to.include('nodes 3/3 up');
  });

  it('use a new password and a new certificate without a restart', async () => {
    const uids = async () =>
      (await nodePods(namespace, name)).map(({ metadata }) => metadata.uid).sort();
    const known = await uids();
    await secret('shop', { password: 'changed\nshop-secret' });
    await secret('certificate', certificate('renewed'));
    await untilAll([...tls(), ...as('shop', 'changed')], ['ACL', 'WHOAMI'], /^shop$/);
    await waitUntil('all nodes use the new certificate', reloadedMs, async () => {
      for (const ordinal of nodeNames.keys()) {
        const target = `${nodeHost(namespace, name, ordinal)}:6379`;
        const { stdout } = await tryCommand(['openssl', 's_client', '-connect', target], {
          input: '',
        });
        if (!stdout.includes('CN = renewed') && !stdout.includes('CN=renewed')) return target;
      }
      return true;
    });
    expect(await uids()).to.deep.equal(known);
  });

  it('change to certificates of the operator, which it repairs', async () => {
    const readCa = async () => {
      const map = await getJson<{ data: Record<string, string> }>(
        ...['configmap', `${name}-ca`, '-n', namespace],
      );
      return map.data['ca.crt'] ?? '';
    };
    await patch({ tls: { mode: 'Managed', plainConnections: 'Accepted' } });
    await wait('create', 60, '-n', namespace, `configmap/${name}-ca`);
    // kubectl ignores the condition while it describes the earlier spec.
    await wait('condition=Ready', replacedMs / 1000, '-n', namespace, `rdb/${name}`);
    writeFileSync(join(folder, 'ca.crt'), await readCa());
    const shop = [...tls(), ...as('shop', 'changed')];
    await untilAll(shop, ['ACL', 'WHOAMI'], /^shop$/);
    await untilAll(as('shop', 'changed'), ['ACL', 'WHOAMI'], /^shop$/);
    await patch({ tls: { plainConnections: 'Refused' } });
    await untilAll(as('shop', 'changed'), ['ACL', 'WHOAMI'], /this port requires TLS/);
    const known = await readCa();
    await kubectl('delete', 'secret', `${name}-server-tls`, '-n', namespace);
    await waitUntil('the operator creates the Secret again', 90_000, async () => {
      const found = await tryKubectl(['get', 'secret', `${name}-server-tls`, '-n', namespace]);
      return found.code === 0 || found.stderr;
    });
    expect(await redis(host, tls(), 'SENTINEL', 'GET-MASTER-ADDR-BY-NAME', 'any')).to.equal(
      `${name}.${namespace}.svc\n6379`,
    );
    const atSentinel = [...tls(), '-p', '26379'];
    expect(await redis(host, atSentinel, 'PING')).to.equal('PONG');
    expect(await redis(host, atSentinel, 'GET', 'a')).to.contain('unknown command');
    expect(await readCa()).to.equal(known);
    expect(await redis(host, shop, 'ACL', 'WHOAMI')).to.equal('shop');
  });

  it('turn TLS off, while old pods accept plain clients', async () => {
    const shop = as('shop', 'changed');
    await patch({ tls: { plainConnections: 'Accepted' } });
    await untilAll(shop, ['ACL', 'WHOAMI'], /^shop$/);
    const old = (await nodePods(namespace, name)).map(({ metadata }) => metadata.uid);
    await patch({ tls: null });
    await waitUntil('all pods are new', replacedMs, async () => {
      for (const ordinal of nodeNames.keys()) {
        const reply = await redis(nodeHost(namespace, name, ordinal), shop, 'PING');
        expect(reply).not.to.contain('requires TLS');
      }
      return (await nodePods(namespace, name)).every(({ metadata }) => !old.includes(metadata.uid));
    });
    await untilAll(shop, ['GET', 'shop:0'], /^x$/);
  });
});
