import { setTimeout as wait } from 'node:timers/promises';
import { expect } from 'chai';
import { describe, it } from 'mocha';
import { readRawReply, readReply, runCommand } from '../../server/testing/expect-replies.ts';
import { RawClient } from '../../server/testing/raw-client.ts';
import { serveAny } from '../../server/testing/serve-any.ts';
import { type Served, serveResp } from '../../server/testing/serve-resp.ts';
import type { ClientRequest } from '../any/client-request.ts';
import type { RequestRouter } from '../any/request-router.ts';
import type { Subscriber } from '../pubsub/subscriptions.ts';
import { NodeReaders } from './changed-keys-command.ts';
import { OtherNodes } from './other-nodes.ts';

describe('CLIENT TRACKING on the port any', () => {
  it('reports the changes of all nodes, whichever way they are made', async () => {
    await using served = await serveAny(3);
    await using tracker = await RawClient.connect(served.ports[0] ?? 0);
    await using writer = await RawClient.connect(served.ports[1] ?? 0);
    await runCommand(tracker, 'HELLO', '3');
    await tracker.expect(['CLIENT', 'TRACKING', 'ON'], '+OK\r\n');
    // These keys are in four shards, which all nodes lead.
    for (const key of ['a', 'b', 'c', 'd', 'e', 'f', 'g', 'h']) {
      await tracker.expect(['GET', key], '_\r\n');
      await writer.expect(['SET', key, '1'], '+OK\r\n');
      expect(await readReply(tracker)).to.deep.equal(['invalidate', [key]]);
      await tracker.expect(['GET', key], '$1\r\n1\r\n');
    }
    await writer.expect(['FLUSHALL'], '+OK\r\n');
    const found = new Set<unknown>();
    while (found.size < 8) {
      for (const key of ((await readReply(tracker)) as [string, string[]])[1]) found.add(key);
    }
  });

  it('reports the own writes of a client before its next reply, as on the port direct', async () => {
    await using served = await serveAny(3);
    await using single = await serveResp();
    for (const port of [...served.ports, single.port]) {
      for (const write of ['SET KEY 1', 'INCRBY KEY 1', 'EVAL return(1) 1 KEY']) {
        await using tracker = await RawClient.connect(port);
        await runCommand(tracker, 'HELLO', '3');
        await tracker.expect(['CLIENT', 'TRACKING', 'ON'], '+OK\r\n');
        const key = `${port}:${write.length}`;
        await runCommand(tracker, 'GET', key);
        await runCommand(tracker, ...write.replace('KEY', key).split(' '));
        expect(await runCommand(tracker, 'PING')).to.deep.equal(['invalidate', [key]]);
      }
    }
  });

  it('repeats a message that has overtaken the reply of a waiting read', async () => {
    await using served = await serveAny(2, { shards: 1 });
    await using tracker = await RawClient.connect(served.ports[1] ?? 0);
    await using writer = await RawClient.connect(served.ports[0] ?? 0);
    await runCommand(tracker, 'HELLO', '3');
    await tracker.expect(['CLIENT', 'TRACKING', 'ON'], '+OK\r\n');
    tracker.command('XREAD', 'BLOCK', '0', 'STREAMS', 'k', '5');
    while (served.nodes[1]?.statistics.sum('blockedClients') === 0) await wait(1);
    await runCommand(writer, 'XADD', 'k', '1', 'field', 'early');
    expect(await readReply(tracker)).to.deep.equal(['invalidate', ['k']]);
    await runCommand(writer, 'XADD', 'k', '6', 'field', 'awaited');
    expect(await readRawReply(tracker)).to.contain('awaited');
    await runCommand(writer, 'DEL', 'k');
    expect(await readReply(tracker)).to.deep.equal(['invalidate', ['k']]);
  });

  for (const port of ['port', 'anyPort'] as const) {
    it(`repeats a message before the end of a read that waits in vain (${port})`, async () => {
      await using served = await serveAny(1, { shards: 1 });
      const node = served.nodes[0] ?? expect.fail('a node is missing');
      await using tracker = await RawClient.connect(node.servers[0]?.[port] ?? 0);
      await using writer = await RawClient.connect(node.port);
      await runCommand(writer, 'XADD', 'k', '1', 'field', 'old');
      await runCommand(tracker, 'HELLO', '3');
      const id = await runCommand(tracker, 'CLIENT', 'ID');
      await tracker.expect(['CLIENT', 'TRACKING', 'ON'], '+OK\r\n');
      tracker.command('XREAD', 'BLOCK', '0', 'STREAMS', 'k', '5');
      while (node.statistics.sum('blockedClients') === 0) await wait(1);
      await runCommand(writer, 'XDEL', 'k', '1');
      expect(await readReply(tracker)).to.deep.equal(['invalidate', ['k']]);
      await runCommand(writer, 'CLIENT', 'UNBLOCK', String(id));
      expect(await tracker.line()).to.equal('_');
      await runCommand(writer, 'XADD', 'k', '6', 'field', 'awaited');
      expect(await readReply(tracker)).to.deep.equal(['invalidate', ['k']]);
    });
  }

  it('repeats a broadcast that has overtaken the reply of a waiting read', async () => {
    await using served = await serveAny(2, { shards: 1 });
    await using tracker = await RawClient.connect(served.ports[1] ?? 0);
    await using writer = await RawClient.connect(served.ports[0] ?? 0);
    await runCommand(writer, 'XADD', 'k', '1', 'field', 'outdated');
    await runCommand(tracker, 'HELLO', '3');
    await tracker.expect(['CLIENT', 'TRACKING', 'ON', 'BCAST', 'PREFIX', 'k'], '+OK\r\n');
    const router = served.routers[1] ?? expect.fail('a node is missing');
    const onAnswer = router.onAnswer.bind(router);
    const delayed = Promise.withResolvers<() => void>();
    router.onAnswer = (from, number, answer) => {
      const deliver = () => onAnswer(from, number, answer);
      if (Buffer.from(answer.replies).includes('outdated')) delayed.resolve(deliver);
      else deliver();
    };
    tracker.command('XREAD', 'BLOCK', '0', 'STREAMS', 'other{k}', 'k', '0', '0');
    const deliver = await delayed.promise;
    await runCommand(writer, 'DEL', 'k');
    expect(await readReply(tracker)).to.deep.equal(['invalidate', ['k']]);
    deliver();
    expect(await readRawReply(tracker)).to.contain('outdated');
    expect(await readReply(tracker)).to.deep.equal(['invalidate', ['k']]);
  });

  it('lets clients drop everything after a lost connection between nodes', async () => {
    await using served = await serveAny(2);
    await using tracker = await RawClient.connect(served.ports[0] ?? 0);
    await runCommand(tracker, 'HELLO', '3');
    await tracker.expect(['CLIENT', 'TRACKING', 'ON'], '+OK\r\n');
    served.breakConnections();
    expect(await readReply(tracker)).to.deep.equal(['invalidate', null]);
  });

  it('records no keys for a node that has gone', async () => {
    await using served = await serveAny(1);
    const { services } = served.nodes[0] as Served;
    const listeners = new Uint32Array(services.engine.arena.memory.buffer, 2560, 1);
    const readers = new NodeReaders(20);
    await readers.read(services, 'one', 1);
    expect(listeners[0]).to.equal(1);
    while (listeners[0] !== 0) await wait(5);
    expect((await readers.read(services, 'one', 2)).isIncomplete).to.equal(true);
    while (listeners[0] !== 0) await wait(5);
  });

  it('has a command between nodes that clients can not call', async () => {
    await using served = await serveAny(1);
    for (const port of [served.ports[0], served.nodes[0]?.port]) {
      await using client = await RawClient.connect(port ?? 0);
      const reply = await runCommand(client, 'CHANGEDKEYS', 'x', '1');
      expect(String(reply)).to.contain("unknown command 'CHANGEDKEYS'");
    }
  });

  it('gives no keys to a call whose answer is lost', async () => {
    await using served = await serveAny(1);
    const { services, port } = served.nodes[0] as Served;
    await using writer = await RawClient.connect(port);
    const readers = new NodeReaders();
    await readers.read(services, 'one', 1);
    const lost = readers.read(services, 'one', 2);
    expect((await readers.read(services, 'one', 2)).isIncomplete).to.equal(true);
    await runCommand(writer, 'SET', 'k', '1');
    await lost;
    expect((await readers.read(services, 'one', 3)).keys).to.deep.equal(['k']);
  });

  it('begins again after a failed call, and drops everything when the node is gone', async () => {
    const ids: unknown[] = [];
    const lists: boolean[] = [];
    const router = {
      otherNodes: () => (ids.length < 2 ? ['1'] : []),
      release: () => {},
      send: ({ commands, onReplies }: ClientRequest) => {
        ids.push(String(commands).split('\r\n')[4]);
        onReplies(Buffer.from(ids.length === 1 ? '' : '$1\r\n\0\r\n'));
      },
    } as unknown as RequestRouter;
    await new OtherNodes({ router, onChanges: (list) => lists.push(list.isIncomplete) }).open();
    while (lists.length < 2) await wait(5);
    expect([new Set(ids).size, lists]).to.deep.equal([2, [true, false, true]]);
  });

  it('asks the other nodes if the last client has left while a new one began', async () => {
    await using served = await serveAny(2);
    const { tracking } = (served.nodes[0] as Served).services;
    await using tracker = await RawClient.connect(served.ports[0] ?? 0);
    await using writer = await RawClient.connect(served.ports[1] ?? 0);
    const last = { isDirect: true, client: { updateGuard: () => {} } } as Subscriber;
    const start = tracking.start.bind(tracking);
    tracking.start = async (who, options) => {
      await start(last, options);
      const started = start(who, options);
      tracking.stop(last);
      return await started;
    };
    await runCommand(tracker, 'HELLO', '3');
    await tracker.expect(['CLIENT', 'TRACKING', 'ON'], '+OK\r\n');
    await tracker.expect(['GET', 'a'], '_\r\n');
    await writer.expect(['SET', 'a', '1'], '+OK\r\n');
    expect(await readReply(tracker)).to.deep.equal(['invalidate', ['a']]);
  });
});
