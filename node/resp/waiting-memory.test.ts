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

describe('the memory of commands that wait', () => {
  const options = { ...small, valueBytesMax: 2 ** 16 };
  const keys = Array.from({ length: 20 }, (_, index) => `{a}${index}${key}`);
  const [first = ''] = keys;
  const cases = [
    { command: ['BLPOP', ...keys, '0'], write: ['RPUSH', first, 'x'], reply: '*2' },
    {
      command: ['XREAD', 'BLOCK', '0', 'STREAMS', ...keys.slice(0, 5), ...'$'.repeat(5)],
      write: ['XADD', first, '1-1', 'f', 'v'],
      reply: '*1',
    },
  ];
  for (const { command, write, reply } of cases) {
    for (const [node, role] of ['the leader', 'another node'].entries()) {
      it(`is bounded and freed for ${command[0]} on the port any of ${role}`, async () => {
        const bounds = { ...small.bounds, inputBytes: 2 ** 18 };
        await using served = await serveAny(2, { ...options, bounds, budgetBytes: 2 ** 25 });
        await using stack = new AsyncDisposableStack();
        const { statistics } = served.nodes[node] ?? expect.fail('no node');
        const connect = async () => stack.use(await RawClient.connect(served.ports[node] ?? 0));
        const clients: RawClient[] = [];
        while (statistics.sum('overloads') === 0) {
          expect(clients.length * command.join('').length).to.be.below(3_000_000);
          const count = clients.push((await connect()).command(...command));
          await until(
            () => statistics.sum('blockedClients') + statistics.sum('overloads') >= count,
          );
        }
        const refused = clients.at(-1) ?? expect.fail('no client');
        expect(await refused.line()).to.match(/^-BUSY the memory for commands that wait/);
        await refused.expect(['BLPOP', 'short', '0.001'], '*-1\r\n');
        refused.command(...write);
        expect(await Promise.any(clients.slice(0, -1).map((one) => one.line()))).to.equal(reply);
        await stack.disposeAsync();
        await until(
          () => statistics.sum('heldLocalBytes') + statistics.sum('heldArenaBytes') === 0,
        );
      });
    }
  }

  it('is freed if the client leaves during an attempt', async () => {
    await using served = await serveAny(2, small);
    const { statistics } = served.nodes[1] ?? expect.fail('no node');
    await using client = await RawClient.connect(served.ports[1] ?? 0);
    client.command('BLPOP', key, '0');
    await until(() => statistics.sum('blockedClients') === 1);
    served.lead(0, undefined);
    await until(() => statistics.sum('repeatedRequests') > 0);
    expect(statistics.sum('heldArenaBytes')).to.be.above(key.length);
    client.socket.destroy();
    await until(() => statistics.sum('heldArenaBytes') === 0);
  });

  it('includes the IDs that replace $ on the port direct', async () => {
    await using served = await serveAny(1, { shards: 1 });
    const { port, statistics } = served.nodes[0] ?? expect.fail('no node');
    await using client = await RawClient.connect(port);
    const id = '1000000000000000000-1000000000000000000';
    await client.expect(['XADD', 's', id, 'f', 'v'], `$${id.length}\r\n${id}\r\n`);
    client.command('XREAD', 'BLOCK', '0', 'STREAMS', ...'s'.repeat(100), ...'$'.repeat(100));
    await until(() => statistics.sum('blockedClients') === 1);
    expect(statistics.sum('heldLocalBytes')).to.be.above(100 * id.length);
  });
});

describe('input behind commands that wait', () => {
  it('leaves room for incomplete commands beside the memory of transactions', async () => {
    const bounds = { ...small.bounds, inputBytes: 2 ** 16 };
    await using served = await serveAny(1, { shards: 1, bounds });
    await using stack = new AsyncDisposableStack();
    const { statistics } = served.nodes[0] ?? expect.fail('no node');
    const connect = async () => stack.use(await RawClient.connect(served.ports[0] ?? 0));
    for (let count = 1; count <= 6; count++) {
      const waiter = await connect();
      if (count <= 2) waiter.command('BLPOP', key, '0');
      else waiter.send(`BLPOP k 0\r\n${'PING\r\n'.repeat(1000)}`);
      await until(() => statistics.sum('blockedClients') === count);
    }
    (await connect()).send('*2\r\n$3\r\nGET\r\n');
    await until(() => statistics.sum('heldLocalBytes') < 0.7 * bounds.inputBytes);
  });

  for (const name of ['direct', 'any']) {
    it(`gives way to other clients on the port ${name}`, async () => {
      const bounds = { ...small.bounds, inputBytes: 2 ** 16 };
      await using served = await serveAny(1, { shards: 1, bounds });
      await using stack = new AsyncDisposableStack();
      const { port, statistics } = served.nodes[0] ?? expect.fail('no node');
      const connect = async () =>
        stack.use(await RawClient.connect(name === 'any' ? (served.ports[0] ?? 0) : port));
      const modest = (await connect()).command('BLPOP', 'modest', '0');
      for (let count = 2; statistics.sum('overloads') === 0; count++) {
        (await connect()).socket.write(`BLPOP k 0\r\n${'PING\r\n'.repeat(1000)}`);
        await until(
          () => statistics.sum('blockedClients') === count || statistics.sum('overloads') > 0,
        );
      }
      await until(() => statistics.sum('heldLocalBytes') < 0.6 * bounds.inputBytes);
      await (await connect()).expect(['RPUSH', 'modest', 'x'], ':1\r\n');
      expect(await modest.line()).to.equal('*2');
    });
  }
});
