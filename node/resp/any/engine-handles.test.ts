import { expect } from 'chai';
import { describe, it } from 'mocha';
import { RawClient } from '../../server/testing/raw-client.ts';
import { serveAny } from '../../server/testing/serve-any.ts';

describe('a long forwarded command that runs in JavaScript', () => {
  it('keeps its buffer until its arguments are read', async () => {
    await using served = await serveAny(2);
    const lengths = served.nodes.map(({ engine }) => {
      const open = new Map<number, number>();
      const allocate = engine.allocateBuffer.bind(engine);
      const free = engine.freeBuffer.bind(engine);
      engine.allocateBuffer = (bytes) => {
        const address = allocate(bytes);
        open.set(address, bytes);
        return address;
      };
      // Another thread can use the memory at once.
      engine.freeBuffer = (address) => {
        engine.view(address, open.get(address) ?? 0).fill(0x3f);
        open.delete(address);
        free(address);
      };
      return open;
    });
    await using client = await RawClient.connect(served.ports[0] ?? 0);
    const source = 'return 1 --'.padEnd(65_530, 'x');
    expect(await client.command('SCRIPT', 'LOAD', source).line()).to.equal('$40');
    expect(lengths[1]?.size).to.equal(0);
  });
});
