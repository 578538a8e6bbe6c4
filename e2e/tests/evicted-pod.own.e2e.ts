/** Lets a real kubelet evict a pod. The status of such a pod depends on how its process ends. */
import { writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { expect } from 'chai';
import { after, before, describe, it } from 'mocha';
import { waitUntil } from '../cluster/run-command.ts';
import { readObject } from '../support/api-server.ts';
import { makeCluster, nodePods } from '../support/demo.ts';
import { testEnvironment } from '../support/environment.ts';
import { type Condition, deleteNamespace, kubectl, makeNamespace } from '../support/kubectl.ts';
import { requireOperator } from '../support/operator.ts';
import type { Pod } from '../support/pods.ts';

const namespace = 'e2e-evicted';
const name = 'logs';
const deadlineMs = 120_000;

const patch = (object: string, change: object) =>
  kubectl('patch', object, '-n', namespace, '--type=merge', '-p', JSON.stringify(change));
const patchSpec = (spec: object) => patch(`rdb/${name}`, { spec });
const listPods = () => nodePods(namespace, name);

/** The kubelet counts this file against the limit of the pod, and never rotates it. */
function addLongLog({ metadata, spec }: Pod): void {
  const pods = join(testEnvironment().layout.state, spec.nodeName, 'pods');
  const folder = join(pods, `${namespace}_${metadata.name}_${metadata.uid}`, 'node');
  writeFileSync(join(folder, 'long'), Buffer.alloc(65 * 1024 ** 2, 'x'));
}

async function setFinalizers(finalizers: readonly string[]): Promise<void> {
  for (const { metadata } of await listPods()) {
    await patch(`pod/${metadata.name}`, { metadata: { finalizers } });
  }
}

/** Returns the running pod that has none of the UIDs. */
async function waitForNewPod(uids: readonly string[]): Promise<Pod> {
  const find = async () =>
    (await listPods()).find(
      ({ metadata, status }) => !uids.includes(metadata.uid) && status.phase === 'Running',
    );
  await waitUntil('a new pod runs', deadlineMs, async () => (await find()) !== undefined);
  const pod = await find();
  if (pod === undefined) throw new Error('the new pod is gone');
  return pod;
}

async function readProgress(): Promise<string> {
  const { status } = await readObject<{ status: { conditions: readonly Condition[] } }>(
    'RDbCluster',
    { namespace, name },
  );
  return status.conditions.find(({ type }) => type === 'Progressing')?.message ?? '';
}

describe('a rollout whose first pod the kubelet evicts', function evictedPod() {
  this.timeout(3 * deadlineMs);

  before(async () => {
    await requireOperator();
    await makeNamespace(namespace);
    await makeCluster(namespace, name, {}, deadlineMs / 1000);
  });
  after(async () => {
    await setFinalizers([]);
    await deleteNamespace(namespace);
  });

  it('keeps the old pods, and reports the eviction', async () => {
    const old = (await listPods()).map(({ metadata }) => metadata.uid);
    // The rollout must wait at its first pod, or it would end before the eviction.
    await setFinalizers(['rdb.dev/test']);
    await patchSpec({ resources: { limits: { 'ephemeral-storage': '64Mi' } } });
    await waitUntil('a pod ends', deadlineMs, async () => /end of/.test(await readProgress()));
    await patchSpec({ paused: true });
    await setFinalizers([]);
    const first = await waitForNewPod(old);
    addLongLog(first);
    await waitForNewPod([...old, first.metadata.uid]);

    await patchSpec({ paused: false });
    await waitUntil('the rollout waits', deadlineMs, async () =>
      /has been ready for 60 s.*\(evicted: /.test(await readProgress()),
    );
    const kept = (await listPods()).filter(({ metadata }) => old.includes(metadata.uid));
    expect(kept.map(({ metadata }) => metadata.deletionTimestamp)).to.deep.equal([
      undefined,
      undefined,
    ]);
  });
});
