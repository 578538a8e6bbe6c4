/**
 * Checks which pods can read the Secret of a cluster, and how it is restored after somebody
 * deletes it.
 */
import { expect } from 'chai';
import { after, before, describe, it } from 'mocha';
import { waitUntil } from '../cluster/run-command.ts';
import { demo, nodePods, requireDemo } from '../support/demo.ts';
import { readCommands, runShell } from '../support/documented-commands.ts';
import { getJson, kubectl, tryKubectl, wait } from '../support/kubectl.ts';
import { operatorNamespace, operatorPods, scaleOperator } from '../support/operator.ts';
import type { Pod } from '../support/pods.ts';

const name = `${demo.name}-peers`;
const inDemo = ['-n', demo.namespace] as const;
/** The operator may not watch Secrets. It checks them about once a minute. */
const recreatedMs = 100_000;

type Data = Readonly<Record<string, string>>;

describe('the Secret of a cluster', function () {
  this.timeout(6 * 60_000);
  let data: Data;
  before(async () => {
    await requireDemo();
    data = await read();
  });
  after(() => scaleOperator(1));

  const read = async () => (await getJson<{ data: Data }>('secret', name, ...inDemo)).data;

  it('can be read in a pod only by its user, and is in no variable', async () => {
    const script = `const fs = require('node:fs');
      const folder = process.env.RDB_SECRETS_DIRECTORY;
      const files = fs.readdirSync(folder).filter((file) => !file.startsWith('.')).map((file) => {
        const { mode, gid } = fs.statSync(folder + '/' + file);
        return [file, (mode & 0o777).toString(8), gid, fs.readFileSync(folder + '/' + file, 'base64')];
      });
      console.log(JSON.stringify({ files, variables: Object.keys(process.env) }));`;
    const pod = `${demo.name}-0`;
    const text = await kubectl('exec', pod, ...inDemo, '--', 'node', '-e', script);
    const { files, variables } = JSON.parse(text) as { files: unknown[]; variables: string[] };
    const wanted = ['RDB_HASH_SEED', 'RDB_PEER_KEY'].map((file) => [
      file,
      '440',
      65532,
      data[file],
    ]);
    expect(files).to.have.deep.members(wanted);
    expect(variables).not.to.include.members(['RDB_PEER_KEY']).and.not.include('RDB_HASH_SEED');
  });

  it('does not appear in any log, Event or object', async () => {
    const logs = (home: string, pods: readonly Pod[]) =>
      pods.map(({ metadata }) => kubectl('logs', metadata.name, '-n', home));
    const kinds = 'rdb,pod,statefulset,configmap,service,networkpolicy,lease,event';
    const texts = await Promise.all([
      ...logs(demo.namespace, await nodePods(demo.namespace, demo.name)),
      ...logs(operatorNamespace, await operatorPods()),
      kubectl('get', kinds, ...inDemo, '-o', 'json'),
    ]);
    expect(texts).to.have.length.above(4);
    for (const secret of Object.values(data).flatMap((text) => [text, atob(text)])) {
      expect(texts.filter((text) => text.includes(secret))).to.deep.equal([]);
    }
  });

  it('is restored from a running node by the command in the docs', async () => {
    await scaleOperator(0);
    await kubectl('delete', 'secret', name, ...inDemo);
    await shell(commands(0));
    expect(await read()).to.deep.equal(data);
    await scaleOperator(1);
    await wait('condition=Ready', 60, ...inDemo, `rdb/${demo.name}`);
  });

  it('gets a new key by the commands in the docs, and the nodes stay connected', async () => {
    const before = await nodePods(demo.namespace, demo.name);
    // The docs wait some minutes until all nodes have the new file.
    const names = before.map(({ metadata }) => metadata.name).join(' ');
    const file =
      "node -p 'fs.readFileSync(process.env.RDB_SECRETS_DIRECTORY + `/RDB_PEER_KEY`, `utf8`)'";
    const sleep = `sleep() { for pod in ${names}; do
      until [ "$(kubectl exec "$pod" -- ${file})" = "$old,$new" ]; do command sleep 1; done
    done; }`;
    await shell(`${sleep}\n${commands(1)}`);
    const { RDB_PEER_KEY: key, ...others } = await read();
    expect({ RDB_PEER_KEY: data['RDB_PEER_KEY'], ...others }).to.deep.equal(data);
    expect(atob(key ?? ''))
      .to.match(/^[0-9a-f]{64}$/)
      .and.not.equal(atob(data['RDB_PEER_KEY'] ?? ''));
    data = await read();
    expect((await nodePods(demo.namespace, demo.name)).map(starts)).to.deep.equal(
      before.map(starts),
    );
    // A node that starts now has only the new key.
    await Promise.all([
      wait('condition=InSync=false', 30, ...inDemo, `rdb/${demo.name}`),
      kubectl('delete', 'pod', `${demo.name}-0`, ...inDemo),
    ]);
    await wait('condition=InSync', 120, ...inDemo, `rdb/${demo.name}`);
  });

  it('is created again by the operator with the same content', async () => {
    await kubectl('delete', 'secret', name, ...inDemo);
    await waitUntil('the Secret is there again', recreatedMs, async () => {
      return (await tryKubectl(['get', 'secret', name, ...inDemo])).code === 0;
    });
    expect(await read()).to.deep.equal(data);
    await waitUntil('an Event reports it', recreatedMs, async () => {
      const events = await kubectl('events', ...inDemo, '--for', `rdb/${demo.name}`);
      return /Warning +SecretRecreated/.test(events) || events;
    });
  });
});

/** Returns the nth block of commands in the section of the docs. */
function commands(index: number): string {
  return (
    readCommands({ page: 'operations.md', heading: 'The Secret of a cluster' })[index] ?? 'false'
  );
}

function shell(text: string): Promise<string> {
  return runShell(text, demo);
}

function starts({ metadata, status }: Pod): readonly unknown[] {
  return [
    metadata.uid,
    ...(status.containerStatuses ?? []).map(({ restartCount }) => restartCount),
  ];
}
