/** Tests publish/subscribe between real nodes, with a common client. */
import { once } from 'node:events';
import { expect } from 'chai';
import { Cluster, Redis } from 'ioredis';
import { after, before, describe, it } from 'mocha';
import { localhost } from './cluster-ports.ts';
import { freePorts } from './free-ports.ts';
import { LocalCluster } from './local-cluster.ts';

const whole = { timeoutMs: 90_000 };
const texts = Array.from({ length: 500 }, (_, index) => `message ${index}`);

/** Resolves with the next messages of a client. */
async function receive(client: Redis, count: number): Promise<string[]> {
  const received: string[] = [];
  const all = Promise.withResolvers<void>();
  const listen = (_channel: string, text: string): void => {
    received.push(text);
    if (received.length === count) all.resolve();
  };
  client.on('message', listen);
  await all.promise;
  client.off('message', listen);
  return received;
}

describe('publish/subscribe in a cluster', function () {
  this.timeout(120_000);
  let cluster: LocalCluster;
  const clients: { disconnect(): void }[] = [];
  const connect = (node: number, port: 'any' | 'resp' = 'any'): Redis => {
    const client = new Redis({ host: localhost, port: cluster.ports[node]?.[port] ?? 0 });
    // The client connects again after the death of a node.
    client.on('error', () => {});
    clients.push(client);
    return client;
  };

  before(async () => {
    // With one copy of each shard, no two nodes share a shard.
    const ports = await freePorts(2);
    cluster = await LocalCluster.create({ ports, shards: 4, threads: 2, replicationFactor: 1 });
    await cluster.ready(whole);
  });
  after(async () => {
    for (const client of clients) client.disconnect();
    await cluster[Symbol.asyncDispose]();
  });

  it('sends the messages of each node to the subscribers of all nodes, in order', async () => {
    const subscribers = [connect(0), connect(0, 'resp'), connect(1), connect(1, 'resp')];
    for (const client of subscribers) await client.subscribe('news');
    for (const node of [0, 1]) {
      const received = subscribers.map((client) => receive(client, texts.length));
      const publisher = connect(node);
      const counts = await Promise.all(texts.map((text) => publisher.publish('news', text)));
      expect(new Set(counts)).to.deep.equal(new Set([4]));
      expect(await Promise.all(received)).to.deep.equal(subscribers.map(() => texts));
      expect(await publisher.pubsub('NUMSUB', 'news')).to.deep.equal(['news', 4]);
      expect(await connect(node, 'resp').pubsub('NUMSUB', 'news')).to.deep.equal(['news', 2]);
    }
    // As in Redis Cluster, the reply counts the subscribers of the node.
    expect(await connect(1, 'resp').publish('news', 'last')).to.equal(2);
  });

  it('counts the other subscribers while a node hangs', async () => {
    for (const node of [0, 1]) await connect(node).subscribe('alerts');
    const publisher = connect(0);
    expect(await publisher.publish('alerts', 'x')).to.equal(2);
    cluster.nodes[1]?.signal('SIGSTOP');
    try {
      // A signal takes effect later, so the node can still answer the first messages.
      let count = 2;
      while (count === 2) count = await publisher.publish('alerts', 'x');
      expect(count).to.equal(1);
    } finally {
      cluster.nodes[1]?.signal('SIGCONT');
    }
    while ((await publisher.publish('alerts', 'x')) !== 2);
  });

  it('PUBSUB and CLIENT LIST wait for a node that hangs', async () => {
    const holder = connect(1);
    await holder.client('SETNAME', 'holder');
    await holder.subscribe('lock');
    const [publisher, counter, lister] = [connect(0), connect(0), connect(0)];
    await Promise.all([publisher.ping(), counter.ping(), lister.ping()]);
    cluster.nodes[1]?.signal('SIGSTOP');
    let replies: Promise<unknown[]>;
    try {
      while ((await publisher.publish('lock', 'x')) === 1);
      replies = Promise.all([counter.pubsub('NUMSUB', 'lock'), lister.client('LIST')]);
      expect(await publisher.publish('lock', 'x')).to.equal(0);
    } finally {
      cluster.nodes[1]?.signal('SIGCONT');
    }
    const [count, list] = await replies;
    expect(count).to.deep.equal(['lock', 1]);
    expect(list).to.contain('name=holder');
  });

  it('CLUSTER LINKS lists the connection that carries them, on both ports', async () => {
    const directions: unknown[] = [];
    for (const node of [0, 1]) {
      const other = await connect(1 - node).cluster('MYID');
      for (const port of ['any', 'resp'] as const) {
        const links = (await connect(node, port).call('CLUSTER', 'LINKS')) as unknown[][];
        expect(links).to.have.length(1);
        const [, direction, , id, , openedMs] = links[0] ?? [];
        expect(id).to.equal(other);
        expect(openedMs).to.be.within(Date.now() - 600_000, Date.now());
        directions.push(direction);
      }
    }
    expect(directions.sort()).to.deep.equal(['from', 'from', 'to', 'to']);
  });

  it('also lets the port any use the keys of nodes without a common shard', async () => {
    const client = connect(0);
    const pairs = texts.slice(0, 50).flatMap((text) => [text, 'value']);
    expect(await client.mset(...pairs)).to.equal('OK');
    expect(await connect(1).exists(...texts.slice(0, 50))).to.equal(50);
  });

  it('reaches subscribers again after the death of a node', async () => {
    const subscriber = connect(1);
    await subscriber.subscribe('alarms');
    const isBack = new Promise((resolve) => subscriber.once('ready', resolve));
    cluster.nodes[1]?.signal('SIGKILL');
    await isBack;
    await cluster.ready(whole);
    const first = receive(subscriber, 1);
    const publisher = connect(0);
    let isReceived = false;
    void first.then(() => {
      isReceived = true;
    });
    // The nodes connect again soon after the start. Until then, messages are lost, as in Redis.
    while (!isReceived) await publisher.publish('alarms', 'fire');
    expect((await first)[0]).to.equal('fire');
  });

  it('serves cluster clients, which subscribe at any node', async () => {
    const [port] = cluster.ports;
    const client = new Cluster([{ host: localhost, port: port?.resp ?? 0 }], {
      slotsRefreshTimeout: whole.timeoutMs,
    });
    clients.push(client);
    await client.subscribe('news');
    const received = once(client, 'message');
    await connect(1, 'resp').publish('news', 'hello');
    expect(await received).to.deep.equal(['news', 'hello']);
  });
});
