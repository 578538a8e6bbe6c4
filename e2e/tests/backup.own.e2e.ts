/** Backups of three nodes into an S3 store and onto a volume, and a restore into a new cluster of five. */
import { once } from 'node:events';
import { type AddressInfo, createServer, type Socket } from 'node:net';
import { expect } from 'chai';
import { after, before, describe, it } from 'mocha';
import { controlPlane } from '../cluster/layout.ts';
import { waitUntil } from '../cluster/run-command.ts';
import { makeCluster } from '../support/demo.ts';
import { apply, deleteNamespace, kubectl, makeNamespace, wait } from '../support/kubectl.ts';
import { ObjectStore } from '../support/object-store.ts';
import { requireOperator } from '../support/operator.ts';
import { deleteSharedClaim, makeSharedClaim } from '../support/volumes.ts';

const namespace = 'e2e-backups';
const claimName = 'backups';
const keys = 5_000;
const restoreSecondsMax = 240;
const encryptionKey = { name: 'backup-key', key: 'key' };

describe('a backup on Kubernetes', function backup() {
  this.timeout(600_000);
  let store: ObjectStore;

  before(async () => {
    await requireOperator();
    await deleteNamespace(namespace);
    await makeNamespace(namespace);
    await makeSharedClaim(namespace, claimName);
    store = await ObjectStore.start('backups');
    await makeCluster(namespace, 'three', {}, 120);
    const fill = `for (let key = 0; key < ${keys}; key++) commands.push('SET key:' + key + ' ' + key);
      commands.push('RPUSH list a b c', 'DBSIZE');`;
    expect(await run('three', fill)).to.equal(`:${keys + 1}`);
  });
  after(async () => {
    await kubectl('delete', 'rdb,rdbbackups', '-n', namespace, '--all');
    await deleteSharedClaim(namespace, claimName);
    await store?.[Symbol.asyncDispose]();
  });

  /** Sends commands to the port `any` of a node, and returns the last line of the replies. */
  const run = async (cluster: string, script: string): Promise<string> => {
    const program = `const socket = require('node:net').connect(6380, '127.0.0.1');
      const commands = [];
      ${script}
      commands.push('QUIT');
      let replies = '';
      socket.on('data', (data) => { replies += data; });
      socket.on('close', () => process.stdout.write(replies.trim().split('\\r\\n').at(-2)));
      socket.write(commands.map((command) => command + '\\r\\n').join(''));`;
    return await kubectl(
      ...['exec', '-n', namespace, `${cluster}-0`, '--', 'node', '--eval', program],
    );
  };
  /**
   * Replaces a key when the Service first accepts a connection, and returns the number of keys then. It runs
   * in a pod of the other cluster, because only pods reach Services.
   */
  const writeAtOnce = (cluster: string): Promise<string> => {
    const program = `setTimeout(() => {
      throw new Error('the Service ${cluster} gave no reply in ${restoreSecondsMax} s');
    }, ${restoreSecondsMax * 1000}).unref();
    (function attempt() {
      const socket = require('node:net').connect(6379, '${cluster}');
      let replies = '';
      socket.setTimeout(1000, () => socket.connecting && socket.destroy());
      socket.on('error', () => {}).on('data', (data) => { replies += data; });
      socket.on('close', () => replies ? process.stdout.write(replies) : setTimeout(attempt, 250));
      socket.write('SET key:0 0\\r\\nDBSIZE\\r\\nQUIT\\r\\n');
    })()`;
    return kubectl('exec', '-n', namespace, 'three-0', '--', 'node', '--eval', program);
  };
  const makeBackup = (name: string, spec: object) =>
    apply({
      ...{ apiVersion: 'rdb.dev/v1alpha1', kind: 'RDbBackup', metadata: { name, namespace } },
      spec: { cluster: 'three', ...spec },
    });
  const makeSecret = (name: string, stringData: object) =>
    apply({ apiVersion: 'v1', kind: 'Secret', metadata: { name, namespace }, stringData });
  const describeBackup = (name: string) =>
    kubectl('get', 'rdbbackup', '-n', namespace, name, '-o', 'jsonpath={.status.conditions}');
  const reason = (name: string) => `jsonpath={.status.conditions[?(@.type=="${name}")].reason}`;

  it('in an encrypted S3 store is restored into a cluster of five nodes', async () => {
    const { endpoint, login } = store;
    const s3 = { bucket: 'backups', prefix: 'of/three', endpoint, secretName: 's3-login' };
    await makeSecret(encryptionKey.name, { key: 'k'.repeat(40) });
    await makeBackup('once', { to: { s3 }, encryptionKey });
    const ofOnce = ['-n', namespace, 'rdbbackup/once'];
    // The operator names the missing Secret, and the backup continues when it exists.
    await wait(`${reason('Running')}=CannotStart`, 60, ...ofOnce);
    expect(await describeBackup('once')).to.include('s3-login');
    // A Job that can't start gets a changed spec.
    const patch = JSON.stringify({ spec: { jobs: { labels: { corrected: 'yes' } } } });
    await kubectl('patch', 'rdb', 'three', '-n', namespace, '--type=merge', '-p', patch);
    await waitUntil('a pod with the new label', 60_000, async () => {
      const pods = await kubectl('get', 'pods', '-n', namespace, '-l', 'corrected', '-o', 'name');
      return pods.includes('once-');
    });
    await makeSecret('s3-login', login);
    await wait('condition=BackedUp', 180, ...ofOnce);
    const table = await kubectl('get', 'rdbbackups', '-n', namespace);
    process.stdout.write(table.replace(/^/gm, '      '));
    expect(table).to.match(/^once +three +BackupComplete +\d+s +\d+Ki +Idle/m);

    // An application starts at the same time, and writes as soon as it can.
    const [, firstReplies] = await Promise.all([
      makeCluster(
        namespace,
        'five',
        { nodes: 5, restoreFrom: { rdbBackup: 'once' } },
        restoreSecondsMax,
      ),
      writeAtOnce('five'),
    ]);
    expect(firstReplies).to.equal(`+OK\r\n:${keys + 1}\r\n+OK\r\n`);
    await wait('condition=Restored', 1, '-n', namespace, 'rdb/five');
    expect(await run('five', `commands.push('DBSIZE');`)).to.equal(`:${keys + 1}`);
    expect(await run('five', `commands.push('GET key:4321');`)).to.equal('4321');
    expect(await run('five', `commands.push('LLEN list');`)).to.equal(':3');
    await kubectl('delete', 'rdb', '-n', namespace, 'five', '--wait=false');
  });

  it('is no longer being restored when its cluster gets ready without restoreFrom', async () => {
    // This store never answers, so the restore continues to run.
    const requests: Socket[] = [];
    const silent = createServer((socket) => requests.push(socket.on('error', () => {})));
    await once(silent.listen(0, controlPlane.address), 'listening');
    try {
      const endpoint = `http://${controlPlane.address}:${(silent.address() as AddressInfo).port}`;
      const from = { s3: { bucket: 'backups', endpoint, secretName: 's3-login' } };
      await makeSecret('s3-login', store.login);
      const cancel = async (): Promise<void> => {
        await waitUntil('the restore', restoreSecondsMax * 1000, async () => requests.length > 0);
        const patch = JSON.stringify({ spec: { restoreFrom: null } });
        await kubectl('patch', 'rdb', 'one', '-n', namespace, '--type=merge', '-p', patch);
      };
      const spec = { nodes: 1, replicationFactor: 1, restoreFrom: { from } };
      await Promise.all([makeCluster(namespace, 'one', spec, restoreSecondsMax), cancel()]);
      const running = await kubectl(
        'get',
        'pods',
        '-n',
        namespace,
        '--field-selector=status.phase=Running',
      );
      expect(running).not.to.include('one-restore');
      await wait('delete', 60, '-n', namespace, 'job/one-restore');
      await kubectl('delete', 'rdb', '-n', namespace, 'one', '--wait=false');
    } finally {
      for (const socket of requests) socket.destroy();
      silent.close();
    }
  });

  it('on a volume follows a schedule, and reports why it fails', async () => {
    await makeBackup('often', { schedule: '* * * * *', keep: 1, to: { claimName } });
    await wait('condition=BackedUp', 180, '-n', namespace, 'rdbbackup/often');
    const { endpoint } = store;
    const s3 = { bucket: 'missing', endpoint, secretName: 's3-login' };
    await makeSecret('s3-login', store.login);
    await makeBackup('broken', { to: { s3 } });
    await wait(`${reason('BackedUp')}=BackupFailed`, 240, '-n', namespace, 'rdbbackup/broken');
    expect(await describeBackup('broken')).to.include('NoSuchBucket');
  });
});
