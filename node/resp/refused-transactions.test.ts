import { expect } from 'chai';
import { after, before, describe, it } from 'mocha';
import { serverLimits } from '../runtime/limits.ts';
import { runCommand, withClient } from '../server/testing/expect-replies.ts';

describe('a transaction whose command has waited for too long', () => {
  const { roomPatienceMs } = serverLimits;
  before(() => Object.assign(serverLimits, { roomPatienceMs: 20 }));
  after(() => Object.assign(serverLimits, { roomPatienceMs }));

  it('ends with its EXEC, so another attempt writes only once', () =>
    withClient(
      async (client, { engine, lead }) => {
        for (const exec of ['*1\r\n$4\r\nEXEC\r\n', 'exec\r\n']) {
          await client.expect(['MULTI'], '+OK\r\n');
          await client.expect(['INCR', 'k'], '+QUEUED\r\n');
          engine.publish(0, { role: 'starting' });
          expect(await client.send(exec).line()).to.match(/^-CLUSTERDOWN/);
          lead(0, true);
          await runCommand(client, 'MULTI');
          await client.expect(['INCR', 'k'], '+QUEUED\r\n');
          await client.expect(['EXEC'], '*1\r\n:1\r\n');
          await client.expect(['DEL', 'k'], ':1\r\n');
        }
      },
      { shards: 1, settings: { promiseMilliseconds: 20 } },
    ));

  it('does not run without the check of its WATCH', () =>
    withClient(
      async (client, { engine, lead }) => {
        for (const watch of ['WATCHVERSION k 12345', 'WATCH k']) {
          engine.publish(0, { role: 'starting' });
          expect(await client.send(`${watch}\r\n`).line()).to.match(/^-CLUSTERDOWN/);
          lead(0, true);
          for (const reply of ['*-1\r\n', '*1\r\n+OK\r\n']) {
            client.command('MULTI').command('SET', 'k', '1');
            await client.expect(['EXEC'], `+OK\r\n+QUEUED\r\n${reply}`);
          }
        }
      },
      { shards: 1, settings: { promiseMilliseconds: 20 } },
    ));

  it('fails if there was no memory to queue the command', () =>
    withClient(
      async (client, { engine }) => {
        const value = 'v'.repeat(30_000);
        for (let key = 0; (await runCommand(client, 'SET', `${key}`, value)) === 'OK'; key++);
        // Nothing evicts in this test, so the command waits in vain.
        engine.setEvictionPolicy('EvictLRU', 0);
        await client.expect(['MULTI'], '+OK\r\n');
        await client.expect(['DEL', '0'], '+QUEUED\r\n');
        while ((await runCommand(client, 'EXISTS', `{0}${value}`)) === 'QUEUED');
        expect(await client.command('EXEC').line()).to.match(/^-EXECABORT/);
      },
      { shards: 1, budgetBytes: 16 * 2 ** 20 },
    ));
});
