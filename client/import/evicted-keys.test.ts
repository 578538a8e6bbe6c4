/** Imports more data than a cache of local processes can keep. */
import { randomBytes } from 'node:crypto';
import type { NodePorts } from '@r-db/node/dev/cluster-ports.ts';
import { freePorts } from '@r-db/node/dev/free-ports.ts';
import { type LocalCluster, startLocalCluster } from '@r-db/node/dev/local-cluster.ts';
import { encodeNumber } from '@r-db/node/engine/testing/dump-payload.ts';
import { expect } from 'chai';
import { after, before, describe, it } from 'mocha';
import { exitCodes } from '../cli/exit-codes.ts';
import { FakeSource } from './testing/fake-source.ts';
import { ImportTarget } from './testing/import-target.ts';

const keys = 4_000;
const value = randomBytes(20_000);

function makeFile(count: number): Buffer {
  const entries = Array.from({ length: count }, (_, index) => [
    Buffer.from(`\0\x04${1_000 + index}`),
    encodeNumber(value.length),
    value,
  ]);
  return Buffer.concat([
    Buffer.from('REDIS0009'),
    ...entries.flat(),
    Buffer.of(0xff),
    Buffer.alloc(8),
  ]);
}

describe('an import into a cluster that evicts keys', function () {
  this.timeout(120_000);
  let cluster: LocalCluster;
  let target: ImportTarget;

  before(async () => {
    const ports = await freePorts(1);
    const settings = {
      RDB_MEMORY_LIMIT: '512Mi',
      RDB_MEMORY_BUDGET_PERCENT: '13',
      RDB_WHEN_FULL: 'EvictLRU',
    };
    cluster = await startLocalCluster({ ports, replicationFactor: 1, settings });
    target = await ImportTarget.connect(ports[0] as NodePorts);
  });

  after(async () => {
    await target[Symbol.asyncDispose]();
    await cluster[Symbol.asyncDispose]();
  });

  it('reports the evicted keys of this import only', async () => {
    const { code, err } = await target.rdb(['import', '-', '--flush'], [makeFile(keys)]);
    const evicted = Number(/not imported: (\d+): the cluster has evicted/.exec(err)?.[1]);
    expect(code).to.equal(exitCodes.failed);
    expect(evicted).to.be.within(1, keys - Number(await target.redis.call('DBSIZE')));
    const fitting = await target.rdb(['import', '-', '--flush'], [makeFile(10)]);
    expect(fitting).to.include({ code: exitCodes.ok, out: '10 keys imported\n' });
  });

  for (const isAccepted of [false, true]) {
    it(`${isAccepted ? 'takes over after' : 'pauses no source without'} an acceptance`, async () => {
      await using source = await FakeSource.start({
        file: makeFile(keys),
        commands: [],
        answer: () => undefined,
      });
      const flags = ['--flush', '--cut-over', ...(isAccepted ? ['--accept-missing'] : [])];
      const { code, err } = await target.rdb(['import', source.url, ...flags]);
      expect(err).to.contain('the cluster has evicted');
      expect(code).to.equal(isAccepted ? exitCodes.ok : exitCodes.failed);
      expect(source.received.some((one) => one.includes('PAUSE'))).to.equal(isAccepted);
    });
  }
});
