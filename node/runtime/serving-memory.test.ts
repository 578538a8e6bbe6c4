import { expect } from 'chai';
import { describe, it } from 'mocha';
import { servingBounds } from './serving-memory.ts';

describe('the memory for gRPC connections', () => {
  it('does not depend on the limit of RESP connections', () => {
    const node = { memoryLimitBytes: 2 ** 30, threads: 1, keyBytesMax: 1, valueBytesMax: 1 };
    for (const connectionsMax of [1, 50, 1_000_000]) {
      const { grpcConnectionBytes } = servingBounds({ ...node, connectionsMax, usesTls: true });
      expect(grpcConnectionBytes).to.equal(2 ** 24);
    }
  });
});
