import { expect } from 'chai';
import { describe, it } from 'mocha';
import type { RDbCluster } from '../rdbcluster.ts';
import { defaultSpec } from '../testing/world.ts';
import { buildClientService } from './services.ts';

const cluster: RDbCluster = {
  apiVersion: 'rdb.dev/v1alpha1',
  kind: 'RDbCluster',
  metadata: { name: 'demo', namespace: 'default', uid: 'uid-1', generation: 1 },
  spec: defaultSpec,
};

/** Returns the port of the nodes behind a port of the Service. */
function targetOf(hasEarlierNodes: boolean, of = 6379): unknown {
  const { spec } = buildClientService(cluster, { hasEarlierNodes, isClosed: false });
  const ports = spec?.['ports'] as unknown as readonly { port: number; targetPort: unknown }[];
  return ports.find(({ port }) => port === of)?.targetPort;
}

describe('the Service for clients', () => {
  it('leads to the port any, so that every Redis client can use it', () => {
    expect(targetOf(false)).to.equal(6380);
    // Clients of Redis Sentinel ask at this port first.
    expect(targetOf(false, 26_379)).to.equal(26_379);
  });

  it('leads to the port direct while a node has no other', () => {
    expect(targetOf(true)).to.equal(6379);
  });
});
