/** Imports a cluster of local processes into itself, as after a forgotten change of RDB_ADDRESSES. */
import { setTimeout as wait } from 'node:timers/promises';
import type { NodePorts } from '@r-db/node/dev/cluster-ports.ts';
import { freePorts } from '@r-db/node/dev/free-ports.ts';
import { startLocalCluster } from '@r-db/node/dev/local-cluster.ts';
import { expect } from 'chai';
import { describe, it } from 'mocha';
import { exitCodes } from '../cli/exit-codes.ts';
import { ImportTarget } from './testing/import-target.ts';

/** A local cluster is ready when its Leases name the leaders. Its node reads them a moment later. */
async function waitForLeaders({ redis }: ImportTarget): Promise<void> {
  while (!String(await redis.call('CLUSTER', 'INFO')).includes('cluster_state:ok')) await wait(10);
}

describe('an import whose source is the cluster itself', function () {
  this.timeout(60_000);

  it('refuses --flush, which would delete the only copy of the data', async () => {
    const ports = await freePorts(1);
    await using _cluster = await startLocalCluster({ ports, replicationFactor: 1 });
    const node = ports[0] as NodePorts;
    await using target = await ImportTarget.connect(node);
    await target.redis.call('SET', 'key', 'value');
    await waitForLeaders(target);
    const { code, err } = await target.rdb(['import', `redis://127.0.0.1:${node.any}`, '--flush']);
    expect(String(await target.redis.call('GET', 'key'))).to.equal('value');
    expect(err).to.contain('the source is this cluster itself');
    expect(code).to.equal(exitCodes.failed);
  });

  it('also refuses it at the external address, where the cluster appears as one node', async () => {
    const [node, spare] = (await freePorts(2)) as [NodePorts, NodePorts];
    const settings = {
      RDB_EXTERNAL_PORT: String(spare.any),
      RDB_EXTERNAL_NODE_PORT: String(spare.grpc),
      RDB_EXTERNAL_ADDRESSES: `127.0.0.1:${spare.any}`,
    };
    await using _cluster = await startLocalCluster({ ports: [node], settings });
    await using target = await ImportTarget.connect(node);
    await target.redis.call('SET', 'key', 'value');
    await waitForLeaders(target);
    const { err } = await target.rdb(['import', `redis://127.0.0.1:${spare.any}`, '--flush']);
    expect(String(await target.redis.call('GET', 'key'))).to.equal('value');
    expect(err).to.contain('the source is this cluster itself');
  });

  it('refuses the port of Sentinel, which looks like a server without keys', async () => {
    const [node] = (await freePorts(1)) as [NodePorts];
    await using _cluster = await startLocalCluster({ ports: [node] });
    await using target = await ImportTarget.connect(node);
    await target.redis.call('SET', 'key', 'value');
    const { err } = await target.rdb(['import', `redis://127.0.0.1:${node.sentinel}`, '--flush']);
    expect(String(await target.redis.call('GET', 'key'))).to.equal('value');
    expect(err).to.contain('is a Sentinel');
  });
});
