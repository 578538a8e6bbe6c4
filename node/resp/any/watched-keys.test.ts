import { expect } from 'chai';
import { describe, it } from 'mocha';
import { messages } from '../../engine/reply-texts.ts';
import { readReply, runCommand } from '../../server/testing/expect-replies.ts';
import { RawClient } from '../../server/testing/raw-client.ts';
import { serveAny } from '../../server/testing/serve-any.ts';
import type { InputAllowance } from '../input-allowance.ts';
import type { ClientRequest } from './client-request.ts';
import { encodeCommand } from './encode-command.ts';
import { forwardingLimits } from './limits.ts';
import type { RequestRouter } from './request-router.ts';
import { severalSlots } from './several-slots.ts';
import { WatchedKeys } from './watched-keys.ts';

describe('WATCH on the port any', () => {
  it('lets EXEC fail if another client has changed a key', async () => {
    await using served = await serveAny(3, { shards: 12 });
    await using client = await RawClient.connect(served.ports[0] ?? 0);
    await using other = await RawClient.connect(served.ports[1] ?? 0);
    const exec = async (): Promise<unknown> => {
      client.command('MULTI').command('INCR', '{t}done').command('EXEC');
      expect(await readReply(client)).to.equal('OK');
      expect(await readReply(client)).to.equal('QUEUED');
      return await readReply(client);
    };
    const set = (key: string): Promise<void> => other.expect(['SET', key, 'x'], '+OK\r\n');
    const watch = ['WATCH', '{t}a', '{t}none'];
    await set('{t}a');
    await client.expect(watch, '+OK\r\n');
    await set('{t}b');
    expect(await exec()).to.deep.equal([1]);
    for (const changed of ['{t}a', '{t}none']) {
      await client.expect(watch, '+OK\r\n');
      await set(changed);
      expect(await exec()).to.equal(null);
      // EXEC has ended WATCH.
      await set(changed);
      expect(await exec()).to.be.an('array');
    }
    for (const end of ['UNWATCH', 'RESET']) {
      await client.expect(watch, '+OK\r\n');
      await set('{t}a');
      expect(await runCommand(client, end)).to.not.be.instanceOf(Error);
      expect(await exec()).to.be.an('array');
    }
    // A key that has expired has changed. On a busy machine, it can expire before WATCH.
    do {
      await client.expect(['UNWATCH'], '+OK\r\n');
      await other.expect(['SET', '{t}a', '1', 'PX', '50'], '+OK\r\n');
      await client.expect(watch, '+OK\r\n');
    } while ((await runCommand(other, 'EXISTS', '{t}a')) === 0);
    while ((await runCommand(other, 'EXISTS', '{t}a')) === 1);
    expect(await exec()).to.equal(null);
  });

  it('lets EXEC fail if an absent key has existed in the meantime', async () => {
    await using served = await serveAny(3, { shards: 12 });
    await using other = await RawClient.connect(served.ports[0] ?? 0);
    for (const port of served.ports) {
      await using client = await RawClient.connect(port);
      await client.expect(['WATCH', 'jobs'], '+OK\r\n');
      await other.expect(['ZADD', 'jobs', '1', 'a'], ':1\r\n');
      // Both clients see the job, but only one must get it.
      await client.expect(['ZRANGE', 'jobs', '0', '0'], '*1\r\n$1\r\na\r\n');
      await other.expect(['ZREM', 'jobs', 'a'], ':1\r\n');
      for (const reply of ['*-1\r\n', '*1\r\n:0\r\n']) {
        await client.expect(['MULTI'], '+OK\r\n');
        await client.expect(['ZREM', 'jobs', 'a'], '+QUEUED\r\n');
        await client.expect(['EXEC'], reply);
        // A removal before WATCH is no change.
        await client.expect(['WATCH', 'jobs'], '+OK\r\n');
      }
    }
  });

  it('works with an older leader, which has no number for an absent key', () => {
    const send = ({ commands, onReplies }: ClientRequest): void => {
      const isKnown = Buffer.from(commands).includes('VERSION');
      onReplies(Buffer.from(isKnown ? ':7\r\n$-1\r\n' : '-ERR unknown subcommand\r\n'.repeat(2)));
    };
    const router = { send, release: () => {} } as unknown as RequestRouter;
    const watched = new WatchedKeys({} as InputAllowance, 0);
    const replies: string[] = [];
    watched.read([Buffer.from('a'), Buffer.from('b')], {
      ...{ router, protocol: 2, database: 0, isGone: () => false },
      onReply: (reply) => replies.push(String(reply)),
    });
    expect(replies).to.deep.equal(['+OK\r\n']);
    expect(watched.encode()).to.deep.equal(encodeCommand(['WATCHVERSION', 'a', '7', 'b', '0']));
  });

  it('works behind other commands of a pipeline, and concerns no other client', async () => {
    await using served = await serveAny(1);
    await using client = await RawClient.connect(served.ports[0] ?? 0);
    await using other = await RawClient.connect(served.ports[0] ?? 0);
    client.command('GET', '{t}b').command('WATCH', '{t}a').command('GET', '{t}a');
    for (const reply of [null, 'OK', null]) expect(await readReply(client)).to.equal(reply);
    await other.expect(['SET', '{t}a', '1'], '+OK\r\n');
    await other.expect(['MULTI'], '+OK\r\n');
    await other.expect(['EXEC'], '*0\r\n');
    await client.expect(['MULTI'], '+OK\r\n');
    await client.expect(['SET', '{t}a', '2'], '+QUEUED\r\n');
    await client.expect(['EXEC'], '*-1\r\n');
  });

  it('accepts versions that another connection has read', async () => {
    await using served = await serveAny(3, { shards: 12 });
    await using client = await RawClient.connect(served.ports[0] ?? 0);
    const version = String(await runCommand(client, 'SET', '{t}a', '1', 'VERSION'));
    const watch = ['WATCHVERSION', '{t}a', version, '{t}none', '0'];
    for (const reply of ['*1\r\n+OK\r\n', '*-1\r\n']) {
      await client.expect(watch, '+OK\r\n');
      await client.expect(['MULTI'], '+OK\r\n');
      await client.expect(['SET', '{t}a', '2'], '+QUEUED\r\n');
      await client.expect(['EXEC'], reply);
    }
  });

  it('refuses keys of several slots, and wrong versions', async () => {
    await using served = await serveAny(2);
    await using client = await RawClient.connect(served.ports[0] ?? 0);
    await client.expect(['WATCH', 'a', 'b'], severalSlots);
    await client.expect(['WATCHVERSION', 'a', '-1'], messages.NOT_AN_INTEGER);
    const wrong = "-ERR wrong number of arguments for 'watchversion' command\r\n";
    await client.expect(['WATCHVERSION', 'a', '1', 'a'], wrong);
    await client.expect(['WATCH', 'a'], '+OK\r\n');
    await client.expect(['WATCH', 'b'], severalSlots);
    await client.expect(['MULTI'], '+OK\r\n');
    await client.expect(['SET', 'b', '1'], '+QUEUED\r\n');
    await client.expect(['EXEC'], severalSlots);
  });

  it('lets EXEC fail if it could not watch a key', async () => {
    await using served = await serveAny(1, { shards: 1 });
    await using client = await RawClient.connect(served.ports[0] ?? 0);
    await client.expect(['WATCH', ...Array(513).fill('k')], messages.TOO_MANY_WATCHED);
    for (const reply of ['*-1\r\n', '*1\r\n:1\r\n']) {
      await client.expect(['MULTI'], '+OK\r\n');
      await client.expect(['INCR', 'k'], '+QUEUED\r\n');
      await client.expect(['EXEC'], reply);
    }
  });

  it('lets EXEC fail if no leader has sent the versions', async () => {
    await using served = await serveAny(1, { shards: 1, settings: { promiseMilliseconds: 1 } });
    await using client = await RawClient.connect(served.ports[0] ?? 0);
    const { forwardPatienceMsMin } = forwardingLimits;
    served.lead(0, undefined);
    Object.assign(forwardingLimits, { forwardPatienceMsMin: 0 });
    const reply = await runCommand(client, 'WATCH', 'k').finally(() =>
      Object.assign(forwardingLimits, { forwardPatienceMsMin }),
    );
    expect(String(reply)).to.contain('CLUSTERDOWN');
    served.lead(0, 0);
    await client.expect(['MULTI'], '+OK\r\n');
    await client.expect(['EXEC'], '*-1\r\n');
  });
});
