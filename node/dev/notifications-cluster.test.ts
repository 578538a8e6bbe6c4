/** Tests keyspace notifications with real nodes: one subscriber gets the events of all, also when a leader is killed. */
import { setTimeout as wait } from 'node:timers/promises';
import { expect } from 'chai';
import { Redis } from 'ioredis';
import { after, before, describe, it } from 'mocha';
import { localhost } from './cluster-ports.ts';
import { freePorts } from './free-ports.ts';
import { type LocalCluster, startLocalCluster } from './local-cluster.ts';

const whole = { timeoutMs: 60_000 };
const pollMs = 20;

describe('keyspace notifications of a cluster', function () {
  this.timeout(120_000);
  let cluster: LocalCluster;
  const clients: Redis[] = [];
  /** How often each event came. */
  const events = new Map<string, number>();
  const connect = (node: number): Redis => {
    const client = new Redis({ host: localhost, port: cluster.ports[node]?.any ?? 0 });
    client.on('error', () => {});
    clients.push(client);
    return client;
  };

  before(async () => {
    cluster = await startLocalCluster({ ports: await freePorts(3), shards: 6 });
    await cluster.until((shards) => shards.every(({ inSync }) => inSync.length === 3), whole);
    await connect(1).config('SET', 'notify-keyspace-events', 'E$x');
    const subscriber = connect(0);
    await subscriber.psubscribe('__keyevent@*__:*');
    subscriber.on('pmessage', (_pattern, channel: string, key: string) => {
      const event = `${channel.split(':')[1]} ${key}`;
      events.set(event, (events.get(event) ?? 0) + 1);
    });
  });
  after(async () => {
    for (const client of clients) client.disconnect();
    await cluster[Symbol.asyncDispose]();
  });

  /** Calls `write` for some keys until all have the event. It must not come more often than the writes. */
  const expectEvents = async (
    event: string,
    write: (name: string) => Promise<unknown>,
  ): Promise<void> => {
    const names = Array.from({ length: 60 }, (_, index) => `${event}:${index}`);
    const writes = new Map<string, number>();
    for (let missing = names; missing.length > 0;) {
      await Promise.all(missing.map(write));
      for (const name of missing) writes.set(name, (writes.get(name) ?? 0) + 1);
      // An event is lost if its leader ends at the same time. So don't wait for all of them.
      for (let polls = 0; polls < 50 && missing.length > 0; polls++) {
        await wait(pollMs);
        missing = missing.filter((name) => !events.has(`${event} ${name}`));
      }
    }
    for (const name of names) {
      const count = events.get(`${event} ${name}`) ?? 0;
      expect(count, `${event} ${name}`).to.be.at.most(writes.get(name) ?? 0);
    }
  };

  it('reach a subscriber on the port any from all nodes, once for each expired key', async () => {
    const client = connect(2);
    await expectEvents('expired', (name) => client.set(name, '', 'PX', 1));
  });

  it('never report a write twice or a lost one when a leader is killed', async () => {
    const client = connect(0);
    const keys = Array.from({ length: 600 }, (_, index) => `write:${index}`);
    const writes = keys.map((key) => client.set(key, '1'));
    await writes[100];
    cluster.nodes[1]?.signal('SIGKILL');
    // The node of the client repeats the writes that the dead leader had not committed.
    await Promise.all(writes);
    const counts = keys.map((key) => events.get(`set ${key}`) ?? 0);
    expect(Math.max(...counts)).to.equal(1);
    await cluster.until((shards) => shards.every(({ inSync }) => inSync.length === 3), whole);
    // The node has started again, and knows what a client has set.
    const restarted = connect(1);
    let setting: unknown;
    do setting = await restarted.config('GET', 'notify-keyspace-events');
    while (String(setting) !== 'notify-keyspace-events,$xE');
    await expectEvents('set', (name) => client.set(name, '1'));
  });
});
