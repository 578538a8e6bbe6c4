import { setImmediate as nextTurn } from 'node:timers/promises';
import { keyToSlot } from '@r-db/proto/slots.ts';
import { expect } from 'chai';
import { describe, it } from 'mocha';
import { slotOfDatabase } from '../../engine/database-functions.ts';
import { RawClient } from '../../server/testing/raw-client.ts';
import { serveAny } from '../../server/testing/serve-any.ts';

describe('commands that take several steps', () => {
  it('count the values that they keep, so further ones wait for room', async () => {
    const valueBytes = 100_000;
    // Replies on the port `any` get half of the output, so two values fit.
    const bounds = { inputBytes: 2 ** 24, outputBytes: 5 * valueBytes };
    await using served = await serveAny(2, { bounds });
    await using clients = new AsyncDisposableStack();
    const connect = async () => clients.use(await RawClient.connect(served.ports[0] ?? 0));
    const { engine, statistics } = served.nodes[0] ?? expect.fail('no node');
    const target = engine.shardOfSlot(slotOfDatabase(1));
    const key = ['a', 'b', 'c'].find((one) => engine.shardOfSlot(keyToSlot(one)) !== target) ?? '';
    await (await connect()).expect(['SET', key, 'v'.repeat(valueBytes)], '+OK\r\n');
    const copiers = await Promise.all(Array.from({ length: 8 }, connect));
    // Without a leader, each copy keeps its value.
    served.lead(target, undefined);
    for (const [index, one] of copiers.entries()) one.command('COPY', key, `${index}`, 'DB', '1');
    while (statistics.sum('repeatedRequests') < 4 * copiers.length) await nextTurn();
    const heldBytes = statistics.sum('forwardedReplyBytes');
    served.lead(target, 1);
    for (const one of copiers) expect(await one.read(4)).to.equal(':1\r\n');
    expect(heldBytes).to.be.within(2 * valueBytes, 3 * valueBytes);
    expect(statistics.sum('forwardedReplyBytes')).to.equal(0);
  });
});
