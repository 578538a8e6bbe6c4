/** Imports a cluster of local processes into itself, as after a forgotten change of RDB_ADDRESSES. */
import type { NodePorts } from '@r-db/node/dev/cluster-ports.ts';
import { freePorts } from '@r-db/node/dev/free-ports.ts';
import { startLocalCluster } from '@r-db/node/dev/local-cluster.ts';
import { expect } from 'chai';
import { describe, it } from 'mocha';
import { exitCodes } from '../cli/exit-codes.ts';
import { ImportTarget } from './testing/import-target.ts';

describe('an import whose source is the cluster itself', function () {
  this.timeout(60_000);

  it('refuses --flush, which would delete the only copy of the data', async () => {
    const ports = await freePorts(1);
    await using _cluster = await startLocalCluster({ ports, replicationFactor: 1 });
    const node = ports[0] as NodePorts;
    await using target = await ImportTarget.connect(node);
    await target.redis.call('SET', 'key', 'value');
    const { code, err } = await target.rdb(['import', `redis://127.0.0.1:${node.any}`, '--flush']);
    expect(String(await target.redis.call('GET', 'key'))).to.equal('value');
    expect(err).to.contain('the source is this cluster itself');
    expect(code).to.equal(exitCodes.failed);
  });
});
