/** Commands can wait for elements for ever, so everything that they keep must be within the bounds of the node. */
import { setImmediate as nextTurn } from 'node:timers/promises';
import { expect } from 'chai';
import { describe, it } from 'mocha';
import { RawClient } from '../server/testing/raw-client.ts';
import { serveAny } from '../server/testing/serve-any.ts';

const small = { bounds: { inputBytes: 8192, outputBytes: 2 ** 23 }, shards: 1 };
const key = 'k'.repeat(10_000);

async function until(isDone: () => boolean): Promise<void> {
  while (!isDone()) await nextTurn();
}

describe('a command without room to wait, on the port direct', () => {
  for (const command of [
    ['BLPOP', key, '0.001'],
    ['XREAD', 'BLOCK', '0', 'STREAMS', key, '$'],
  ]) {
    for (const followsWrite of [false, true]) {
      it(`ends only its connection: ${command[0]}${followsWrite ? ' behind an uncommitted write' : ''}`, async () => {
        await using served = await serveAny(1, small);
        const { port, statistics } = served.nodes[0] ?? expect.fail('no node');
        await using client = await RawClient.connect(port);
        await using other = await RawClient.connect(port);
        client.socket.allowHalfOpen = true;
        served.commits[0]?.setReplicated(0, followsWrite);
        client.socket.cork();
        client.command('SET', 'a', '1').command(...command);
        client.socket.uncork();
        await until(() => statistics.sum('overloads') > 0);
        expect(statistics.sum('blockedClients')).to.equal(0);
        served.commits[0]?.setReplicated(0, false);
        expect(await client.line()).to.equal('+OK');
        expect(await client.line()).to.match(/^-BUSY too many commands are waiting/);
        await other.expect(['BLPOP', 'b', '0.01'], '*-1\r\n');
      });
    }
  }
});
