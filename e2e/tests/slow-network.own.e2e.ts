/** Long values need several promises to reach the followers. That must not look like a failure. */
import { randomBytes } from 'node:crypto';
import { ports } from '@r-db/operator/object-names.ts';
import { expect } from 'chai';
import { Cluster } from 'ioredis';
import { describe, it } from 'mocha';
import { runCommand } from '../cluster/run-command.ts';
import { nodePods } from '../support/demo.ts';
import { requireThree } from '../support/fault-clusters.ts';
import { waitUntilLeadersReturn } from '../support/fault-scenario.ts';
import { type Pod, processOf } from '../support/pods.ts';
import { shardsOf } from '../support/shards.ts';

const slowQueue = ['tbf', 'rate', '20mbit', 'burst', '128k', 'latency', '50ms'];

function changeQueue(pod: Pod, verb: 'add' | 'delete', queue: readonly string[] = []) {
  const inPod = ['nsenter', '--target', `${processOf(pod)}`, '--net'] as const;
  return runCommand([...inPod, 'tc', 'qdisc', verb, 'dev', 'eth0', 'root', ...queue]);
}

describe('pods that can send only 20 Mbit/s', function slowNetwork() {
  this.timeout(180_000);

  it('replicate values of 4 MB without a failover', async () => {
    const three = await requireThree();
    await waitUntilLeadersReturn(three);
    const readEpochs = async () =>
      (await shardsOf(three.namespace, three.name)).map(({ epoch }) => epoch);
    const before = await readEpochs();
    const pods = await nodePods(three.namespace, three.name);
    await using cleanUp = new AsyncDisposableStack();
    for (const pod of pods) {
      await changeQueue(pod, 'add', slowQueue);
      cleanUp.defer(async () => void (await changeQueue(pod, 'delete')));
    }
    const redis = new Cluster(pods.map(({ status }) => ({ host: status.podIP, port: ports.resp })));
    cleanUp.defer(() => redis.disconnect());
    const value = randomBytes(4e6);
    for (const key of ['slow-1', 'slow-2', 'slow-3']) {
      expect(await redis.set(key, value)).to.equal('OK');
      expect(await redis.del(key)).to.equal(1);
    }
    expect(await readEpochs()).to.deep.equal(before);
  });
});
