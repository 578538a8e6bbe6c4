import { mock } from 'node:test';
import { expect } from 'chai';
import { describe, it } from 'mocha';
import { ScriptCache } from '../../scripts/script-cache.ts';
import { RawClient } from '../../server/testing/raw-client.ts';
import { type AnyNodes, serveAny } from '../../server/testing/serve-any.ts';

const mebibyte = 2 ** 20;
const small = {
  bounds: { inputBytes: mebibyte, outputBytes: 8 * mebibyte },
  valueBytesMax: 4 * mebibyte,
  settings: { transactions: 'PerSlot' },
} as const;
const makeValue = (index: number): string => `${index}`.padEnd(10_000, 'x');
const connect = ({ ports }: AnyNodes) => RawClient.connect(ports[0] ?? 0);

/** Begins a transaction with values of 10 kB. Returns the first error. */
async function queueValues(client: RawClient, tag: string, count: number) {
  await client.expect(['MULTI'], '+OK\r\n');
  for (let index = 0; index < count; index++) {
    const reply = await client.command('SET', `{${tag}}${index}`, makeValue(index)).line();
    if (reply !== '+QUEUED') return reply;
  }
  return undefined;
}

const expectExecuted = (client: RawClient, count: number) =>
  client.expect(['EXEC'], `*${count}\r\n${'+OK\r\n'.repeat(count)}`);

function heldBytes({ nodes: [node] }: AnyNodes): number {
  return node ? node.statistics.sum('heldLocalBytes') + node.statistics.sum('heldArenaBytes') : 0;
}

describe('the memory of transactions on the port any', () => {
  it('holds several that are longer than the room for input', async () => {
    await using served = await serveAny(2, small);
    await using stack = new AsyncDisposableStack();
    const clients = new Map<string, RawClient>();
    for (const tag of 'abcd') clients.set(tag, stack.use(await connect(served)));
    for (const [tag, one] of clients) expect(await queueValues(one, tag, 150)).to.equal(undefined);
    for (const [tag, client] of clients) {
      await client.expect(['MSET', 'x', tag, 'y', tag], '+QUEUED\r\n');
      await expectExecuted(client, 151);
      await client.expect(['GET', 'y'], `$1\r\n${tag}\r\n`);
      for (let index = 0; index < 150; index++) {
        await client.expect(['GET', `{${tag}}${index}`], `$10000\r\n${makeValue(index)}\r\n`);
      }
    }
    expect(heldBytes(served)).to.be.below(10_000);
  });

  it('has a bound that leaves room for pipelines and short transactions', async () => {
    await using served = await serveAny(2, small);
    await using stack = new AsyncDisposableStack();
    let error: string | undefined;
    for (let count = 0; count < 60 && error === undefined; count++) {
      error = await queueValues(stack.use(await connect(served)), 'a', 25);
    }
    expect(error).to.match(/^-BUSY .* transactions/);
    await using other = await connect(served);
    expect(await queueValues(other, 'a', 3)).to.equal(undefined);
    await expectExecuted(other, 3);
    for (let index = 0; index < 100; index++) other.command('SET', 'a', makeValue(index));
    expect(await other.read(500)).to.equal('+OK\r\n'.repeat(100));
    await stack.disposeAsync();
    while (heldBytes(served) >= 10_000) await new Promise(setImmediate);
  });

  it('is free as soon as a command is refused', async () => {
    await using served = await serveAny(2, small);
    await using client = await connect(served);
    const long = 'x'.repeat(3 * mebibyte);
    for (const refused of [['GET'], ['SELECT', '2'], ['SET', 'a', long]]) {
      expect(await queueValues(client, 'a', refused.length === 3 ? 300 : 60)).to.equal(undefined);
      expect(await client.command(...refused).line()).to.match(/^-ERR/);
      await client.expect(['SET', 'a', makeValue(0)], '+QUEUED\r\n');
      expect(heldBytes(served)).to.be.below(10_000);
      expect(await client.command('EXEC').line()).to.match(/^-EXECABORT/);
    }
  });

  it('counts the objects of short commands', async () => {
    await using served = await serveAny(2, small);
    await using client = await connect(served);
    await client.expect(['MULTI'], '+OK\r\n');
    const count = 10_000;
    for (let index = 0; index < count; index++) client.command('GET', 'a');
    expect(await client.read(count * 9)).to.equal('+QUEUED\r\n'.repeat(count));
    expect(heldBytes(served)).to.be.above(count * 200);
    await client.expect(['EXEC'], `*${count}\r\n${'$-1\r\n'.repeat(count)}`);
  });

  it('gets no scripts after a command was refused', async () => {
    await using served = await serveAny(2, small);
    await using client = await connect(served);
    using stack = new DisposableStack();
    const searches = mock.method(ScriptCache.prototype, 'findForwarded').mock;
    stack.defer(() => searches.restore());
    const queueScript = () => client.expect(['EVALSHA', 'a'.repeat(40), '1', 'a'], '+QUEUED\r\n');
    await client.expect(['MULTI'], '+OK\r\n');
    await queueScript();
    expect(await client.command('GET').line()).to.match(/^-ERR/);
    await queueScript();
    expect(searches.callCount()).to.equal(1);
  });

  it('also bounds watched keys', async () => {
    await using served = await serveAny(2, small);
    await using client = await connect(served);
    let reply = '+OK';
    while (reply === '+OK') reply = await client.command('WATCH', makeValue(0)).line();
    expect(reply).to.equal('-ERR too many watched keys');
    expect(heldBytes(served)).to.be.at.most(mebibyte / 2);
  });
});
