import { expect } from 'chai';
import { after, before, describe, it } from 'mocha';
import { readReply, runCommand } from '../server/testing/expect-replies.ts';
import { RawClient } from '../server/testing/raw-client.ts';
import { freePorts } from './free-ports.ts';
import { type LocalCluster, startLocalCluster } from './local-cluster.ts';

/** Each subscription needs 4 KiB with two threads, so these fill 2 MiB. */
const channels = Array.from({ length: 512 }, (_, index) => `${index}`.padEnd(1698, 'x'));

describe('the memory for subscriptions of a node with two threads', function () {
  this.timeout(60_000);
  let cluster: LocalCluster;
  before(async () => {
    const settings = { RDB_SUBSCRIPTION_MEBIBYTES: '1', RDB_PASSWORD: 'secret' };
    cluster = await startLocalCluster({
      ports: await freePorts(1),
      shards: 2,
      threads: 2,
      settings,
    });
  });
  after(() => cluster[Symbol.asyncDispose]());

  const connect = (port: 'any' | 'resp') => RawClient.connect(cluster.ports[0]?.[port] ?? 0);

  async function expectAllChannelsToFit(): Promise<void> {
    await using user = await connect('any');
    await runCommand(user, 'AUTH', 'secret');
    for (const [index, channel] of channels.entries()) {
      expect(await runCommand(user, 'SUBSCRIBE', channel)).to.deep.equal([
        'subscribe',
        channel,
        index + 1,
      ]);
    }
    // The kernel chooses the thread of each connection.
    for (let attempt = 0; attempt < 10; attempt++) {
      await using other = await connect('resp');
      await runCommand(other, 'AUTH', 'secret');
      expect(await other.command('SUBSCRIBE', 'more').line()).to.match(/^-OOM/);
    }
    user.command('UNSUBSCRIBE');
    for (const _ of channels) await readReply(user);
  }

  it(
    'is all available at the port any, and bounded for all threads together',
    expectAllChannelsToFit,
  );

  it('is not used by clients without a login', async () => {
    await using stranger = await connect('any');
    expect(await runCommand(stranger, 'SUBSCRIBE', '+switch-master')).to.include('subscribe');
    await expectAllChannelsToFit();
  });
});
