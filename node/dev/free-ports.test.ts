import { createServer } from 'node:net';
import { expect } from 'chai';
import { describe, it } from 'mocha';
import { checkPorts, localhost, planPorts } from './cluster-ports.ts';
import { freeBase, freePort, freePorts } from './free-ports.ts';

describe('free ports', () => {
  it('are returned once, and are below the range for connections', async () => {
    const ports = (await freePorts(20)).flatMap((node) => Object.values(node) as number[]);
    expect(new Set(ports).size).to.equal(120);
    expect(Math.max(...ports)).to.be.lessThan(32_768);
  });

  it('are never ports in use', async () => {
    const port = await freePort();
    const server = createServer();
    await new Promise<void>((resolve) => server.listen(port + 1, localhost, resolve));
    try {
      expect(await freePort()).to.be.greaterThan(port + 1);
    } finally {
      await new Promise((resolve) => server.close(resolve));
    }
  });

  it('are found for a whole cluster', async () => {
    await checkPorts(planPorts(await freeBase(3), 3));
  });
});
