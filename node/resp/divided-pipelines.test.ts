/** The guard, the port `any` and the engine each remember how much of an incomplete command they have read. */

import { randomRuns } from '@r-db/proto/testing/random-runs.ts';
import { expect } from 'chai';
import * as fc from 'fast-check';
import { describe, it } from 'mocha';
import { UserReader } from '../access/read-users.ts';
import type { ProcessStatistics } from '../runtime/statistics.ts';
import { encode, RawClient } from '../server/testing/raw-client.ts';
import { serveAny } from '../server/testing/serve-any.ts';
import { serveResp } from '../server/testing/serve-resp.ts';

const rights = [
  { name: 'default', access: 'Admin' },
  { name: 'app', access: 'ReadWrite', keys: ['k*'] },
];
const { table: users } = new UserReader().read(
  { users: JSON.stringify(rights), password: undefined, passwordsDirectory: '/x' },
  new Map(rights.map(({ name }) => [name, 'secret'])),
);

/** After these commands, another part of the node can read the next one first. */
const changes = [
  ...['AUTH secret', 'AUTH app secret', 'RESET', 'SELECT 1'],
  ...['MULTI', 'EXEC', 'SUBSCRIBE k', 'UNSUBSCRIBE k'],
];
/** The value looks like arguments, so a reader that continues at a wrong place finds one. */
const write = fc
  .record({ length: fc.nat(60), repeats: fc.nat(60) })
  .map(({ length, repeats }) => [
    'SET',
    'k'.repeat(length),
    '$9999\r\n'.repeat(repeats),
    'EX',
    '60',
  ]);
const change = fc.constantFrom(...changes).map((line) => line.split(' '));
const pipelines = fc
  .array(fc.oneof(change, write), { maxLength: 8 })
  .map((commands) => Buffer.concat([['AUTH', 'secret'], ...commands, ['QUIT']].map(encode)));

interface Node {
  readonly port: number;
  readonly statistics: ProcessStatistics;
}

/** Returns all replies. Each part is sent after the node has received the earlier ones. */
async function sendInParts({ port, statistics }: Node, bytes: Buffer, cuts: readonly number[]) {
  await using client = await RawClient.connect(port);
  const before = statistics.sum('inputBytes');
  let start = 0;
  for (const end of cuts.map((cut) => cut % bytes.length).sort((a, b) => a - b)) {
    client.send(bytes.subarray(start, end));
    while (statistics.sum('inputBytes') < before + end) await new Promise(setImmediate);
    start = end;
  }
  return await client.send(bytes.subarray(start)).rest();
}

async function expectSameReplies(node: Node): Promise<void> {
  const someCuts = fc.array(fc.nat(), { minLength: 1, maxLength: 4 });
  await fc.assert(
    fc.property(pipelines, someCuts, async (bytes, cuts) => {
      expect(await sendInParts(node, bytes, cuts)).to.equal(await sendInParts(node, bytes, []));
    }),
    { numRuns: randomRuns(600), plugins: [fc.timeout(10_000)], endOnFailure: true },
  );
}

describe('a pipeline that arrives in parts', function () {
  this.timeout(120_000);

  it('gets the same replies on the port direct', async () => {
    await using served = await serveResp({ users });
    await expectSameReplies(served);
  });

  it('gets the same replies on the port any', async () => {
    await using served = await serveAny(1, { users });
    for (const [index, { statistics }] of served.nodes.entries()) {
      await expectSameReplies({ port: served.ports[index] ?? 0, statistics });
    }
  });
});
