import { setTimeout as pause } from 'node:timers/promises';
import { expect } from 'chai';
import { describe, it } from 'mocha';
import { readReply, runCommand } from '../server/testing/expect-replies.ts';
import { RawClient } from '../server/testing/raw-client.ts';
import { serveAny } from '../server/testing/serve-any.ts';
import { serveResp } from '../server/testing/serve-resp.ts';

/** Ports of servers with the same data. */
const servers = {
  'port direct': async () => {
    // The order is only exact among the clients of one thread.
    const served = await serveResp({ shards: 1 });
    return { ports: [served.port, served.port, served.port], served };
  },
  'port any': async () => {
    const served = await serveAny(3, { shards: 3 });
    return { ports: served.ports, served };
  },
} as const;

const popped = (key: string, value: string): string =>
  `*2\r\n$${key.length}\r\n${key}\r\n$${value.length}\r\n${value}\r\n`;

/** Resolves when this number of clients wait for elements. */
async function untilBlocked(client: RawClient, count: number): Promise<void> {
  for (;;) {
    const lines = (await runCommand(client, 'CLIENT', 'LIST')) as string;
    if ((lines.match(/ flags=b /g) ?? []).length === count) return;
    await pause(5);
  }
}

for (const [name, serve] of Object.entries(servers)) {
  describe(`commands that wait for elements, on the ${name}`, () => {
    const withClients = async (
      test: (first: RawClient, second: RawClient, other: RawClient) => Promise<void>,
    ): Promise<void> => {
      const { ports, served } = await serve();
      await using _ = served;
      await using first = await RawClient.connect(ports[0] ?? 0);
      await using second = await RawClient.connect(ports[0] ?? 0);
      await using other = await RawClient.connect(ports[0] ?? 0);
      await test(first, second, other);
    };

    it('are named by CLIENT LIST', () =>
      withClients(async (first, second, other) => {
        first.command('PING').command('BLPOP', 'a', '0');
        second.command('XREAD', 'BLOCK', '0', 'STREAMS', 'b', '$');
        await untilBlocked(other, 2);
        const lines = (await runCommand(other, 'CLIENT', 'LIST')) as string;
        const names = [...lines.matchAll(/ flags=b .* cmd=(\S+)/g)].map(([, name]) => name);
        expect(names).to.have.members(['blpop', 'xread']);
      }));

    it('serve the client that has waited longest first', () =>
      withClients(async (first, second, other) => {
        for (const key of ['a', 'b', 'c', 'd']) {
          first.command('BLPOP', `{${key}}x`, `{${key}}y`, '0').command('PING');
          await untilBlocked(other, 1);
          second.command('BRPOP', `{${key}}y`, '10');
          await untilBlocked(other, 2);
          await other.expect(['RPUSH', `{${key}}y`, '1'], ':1\r\n');
          expect(await first.read(popped(`{${key}}y`, '1').length + 7)).to.equal(
            `${popped(`{${key}}y`, '1')}+PONG\r\n`,
          );
          await other.expect(['RPUSH', `{${key}}y`, '2'], ':1\r\n');
          expect(await second.read(popped(`{${key}}y`, '2').length)).to.equal(
            popped(`{${key}}y`, '2'),
          );
          await other.expect(['EXISTS', `{${key}}y`], ':0\r\n');
        }
      }));

    it('end after their time, and with CLIENT UNBLOCK', () =>
      withClients(async (first, _, other) => {
        await first.expect(['BLPOP', 'k', '0.02'], '*-1\r\n');
        await first.expect(['BLMOVE', '{k}', '{k}2', 'LEFT', 'LEFT', '0.02'], '*-1\r\n');
        const zeros = '0'.repeat(5116);
        for (const timeout of ['2e-2', '5E-05', '+0.01', `${zeros}.01`, `0.${zeros}1`]) {
          await first.expect(['BLPOP', 'k', timeout], '*-1\r\n');
        }
        for (const timeout of ['1e', '0x0.1', 'nan', `${zeros}0.01`, `1${'0'.repeat(40)}e-42`]) {
          expect(await first.command('BLPOP', 'k', timeout).line()).to.match(/is not a float/);
        }
        await first.expect(['BLPOP', 'k', '1e100'], '-ERR timeout is out of range\r\n');
        await first.expect(['BLPOP', 'k', '-1e-2'], '-ERR timeout is negative\r\n');
        await first.expect(['BLPOP', 'k', '-1'], '-ERR timeout is negative\r\n');
        await first.expect(['BLPOP', 'k', 'x'], '-ERR timeout is not a float or out of range\r\n');
        const id = String(await runCommand(first, 'CLIENT', 'ID'));
        await other.expect(['CLIENT', 'UNBLOCK', id], ':0\r\n');
        first.command('BLMPOP', '0', '1', 'k', 'LEFT');
        await untilBlocked(other, 1);
        expect(await runCommand(other, 'INFO', 'clients')).to.match(/blocked_clients:1\r/);
        await other.expect(['CLIENT', 'UNBLOCK', id, 'ERROR'], ':1\r\n');
        expect(await first.line()).to.match(/^-UNBLOCKED /);
        await first.expect(['PING'], '+PONG\r\n');
      }));

    it('skip no entry of a stream that was empty at XREAD with +', () =>
      withClients(async (first, _, other) => {
        for (const [oldest, newest] of [
          ['1-0', '2-0'],
          ['3-0', '4-0'],
        ]) {
          first.command('XREAD', 'COUNT', '1', 'BLOCK', '0', 'STREAMS', '{k}1', '{k}2', '$', '+');
          await untilBlocked(other, 1);
          other.command('XADD', '{k}2', `${oldest}`, 'f', 'v');
          other.command('XADD', '{k}2', `${newest}`, 'f', 'v');
          expect([await readReply(other), await readReply(other)]).to.deep.equal([oldest, newest]);
          expect(await readReply(first)).to.deep.equal([['{k}2', [[oldest, ['f', 'v']]]]]);
          await other.expect(['XTRIM', '{k}2', 'MAXLEN', '0'], ':2\r\n');
        }
      }));

    it('take nothing for clients that have gone', () =>
      withClients(async (first, _, other) => {
        first.command('BLPOP', 'k', '0');
        await untilBlocked(other, 1);
        first.socket.end();
        await untilBlocked(other, 0);
        await other.expect(['RPUSH', 'k', '1'], ':1\r\n');
        await pause(30);
        await other.expect(['LLEN', 'k'], ':1\r\n');
      }));

    it('take nothing for clients that have gone with commands behind the waiting one', () =>
      withClients(async (first, _, other) => {
        first.command('BLPOP', 'k', '0');
        await untilBlocked(other, 1);
        const id = /id=(\d+) .* flags=b /.exec(
          (await runCommand(other, 'CLIENT', 'LIST')) as string,
        )?.[1];
        const findInput = async (): Promise<string | undefined> => {
          const line = (await runCommand(other, 'CLIENT', 'LIST', 'ID', `${id}`)) as string;
          return / qbuf=(\d+) /.exec(line)?.[1];
        };
        const before = await findInput();
        first.command('PING');
        while ((await findInput()) === before) await pause(1);
        first.socket.destroy();
        await untilBlocked(other, 0);
        await other.expect(['RPUSH', 'k', '1'], ':1\r\n');
      }));

    it('wait for sorted sets', () =>
      withClients(async (first, second, other) => {
        first.command('BZPOPMIN', '{k}1', '{k}2', '0');
        await untilBlocked(other, 1);
        second.command('BZMPOP', '0', '1', '{k}2', 'MAX', 'COUNT', '5');
        await untilBlocked(other, 2);
        await other.expect(['ZADD', '{k}2', '1', 'a', '2.5', 'b', '3', 'c'], ':3\r\n');
        const alone = '*3\r\n$4\r\n{k}2\r\n$1\r\na\r\n$1\r\n1\r\n';
        expect(await first.read(alone.length)).to.equal(alone);
        const rest = '*2\r\n$1\r\nc\r\n$1\r\n3\r\n*2\r\n$1\r\nb\r\n$3\r\n2.5\r\n';
        const several = `*2\r\n$4\r\n{k}2\r\n*2\r\n${rest}`;
        expect(await second.read(several.length)).to.equal(several);
        await first.expect(['BZPOPMAX', '{k}2', '0.02'], '*-1\r\n');
      }));

    it('wait for entries of streams, also of new ones', () =>
      withClients(async (first, second, other) => {
        const shown = (id: string): string => `*2\r\n$3\r\n${id}\r\n*2\r\n$1\r\nf\r\n$1\r\n1\r\n`;
        const replyWith = (key: string, id: string): string =>
          `*1\r\n*2\r\n$${key.length}\r\n${key}\r\n*1\r\n${shown(id)}`;
        await other.expect(['XADD', '{k}1', '1-1', 'f', '1'], '$3\r\n1-1\r\n');
        // `$` means the last entry of now, not the one of the next attempt.
        first.command('XREAD', 'BLOCK', '0', 'STREAMS', '{k}1', '{k}2', '$', '$').command('PING');
        await untilBlocked(other, 1);
        second.command('xread', 'count', '5', 'block', '0', 'streams', '{k}2', '5-5');
        await untilBlocked(other, 2);
        await other.expect(['XADD', '{k}2', '5-5', 'f', '1'], '$3\r\n5-5\r\n');
        const alone = `${replyWith('{k}2', '5-5')}+PONG\r\n`;
        expect(await first.read(alone.length)).to.equal(alone);
        await other.expect(['XADD', '{k}2', '5-6', 'f', '1'], '$3\r\n5-6\r\n');
        const next = replyWith('{k}2', '5-6');
        expect(await second.read(next.length)).to.equal(next);
        first.command('XREAD', 'BLOCK', '0', 'STREAMS', '{k}1', '$').command('PING');
        await untilBlocked(other, 1);
        await other.expect(['XADD', '{k}1', '1-2', 'f', '1'], '$3\r\n1-2\r\n');
        const last = `${replyWith('{k}1', '1-2')}+PONG\r\n`;
        expect(await first.read(last.length)).to.equal(last);
        await first.expect(['XREAD', 'BLOCK', '20', 'STREAMS', '{k}1', '$'], '*-1\r\n');
        await first.expect(['XREAD', 'STREAMS', '{k}1', '+'], replyWith('{k}1', '1-2'));
        await first.expect(
          ['XREAD', 'BLOCK', '-1', 'STREAMS', 'k', '$'],
          '-ERR timeout is negative\r\n',
        );
      }));

    it('wait for entries that nobody in a group has received', () =>
      withClients(async (first, second, other) => {
        await other.expect(['XGROUP', 'CREATE', '{k}1', 'g', '$', 'MKSTREAM'], '+OK\r\n');
        const read = ['XREADGROUP', 'GROUP', 'g'];
        first.command(...read, 'a', 'BLOCK', '0', 'STREAMS', '{k}1', '>');
        await untilBlocked(other, 1);
        second.command(...read, 'b', 'COUNT', '1', 'BLOCK', '0', 'STREAMS', '{k}1', '>');
        await untilBlocked(other, 2);
        const entry = (id: string): string =>
          `*1\r\n*2\r\n$4\r\n{k}1\r\n*1\r\n*2\r\n$3\r\n${id}\r\n*2\r\n$1\r\nf\r\n$1\r\n1\r\n`;
        await other.expect(['XADD', '{k}1', '1-1', 'f', '1'], '$3\r\n1-1\r\n');
        expect(await first.read(entry('1-1').length)).to.equal(entry('1-1'));
        await other.expect(['XADD', '{k}1', '1-2', 'f', '1'], '$3\r\n1-2\r\n');
        expect(await second.read(entry('1-2').length)).to.equal(entry('1-2'));
        first.command(...read, 'a', 'BLOCK', '0', 'STREAMS', '{k}1', '>');
        await untilBlocked(other, 1);
        await other.expect(['XGROUP', 'DESTROY', '{k}1', 'g'], ':1\r\n');
        expect(await first.line()).to.match(/^-NOGROUP No such key '{k}1' or consumer group 'g'/);
      }));

    it('continue to wait if a key gets another type', () =>
      withClients(async (first, second, other) => {
        const waits = [
          ['BLPOP', '{k}1', '{k}2', '0'],
          ['BLMPOP', '0', '2', '{k}1', '{k}2', 'LEFT'],
          ['BLMOVE', '{k}1', '{k}3', 'LEFT', 'LEFT', '0'],
          ['BZPOPMIN', '{k}1', '{k}2', '0'],
          ['BZMPOP', '0', '2', '{k}1', '{k}2', 'MIN'],
          ['XREAD', 'BLOCK', '0', 'STREAMS', '{k}1', '{k}2', '$', '$'],
        ];
        for (const command of waits) {
          first.command(...command);
          await untilBlocked(other, 1);
          // The second client shows that the first one was served again: it has waited for less time.
          second.command('BLPOP', '{k}4', '0');
          await untilBlocked(other, 2);
          await other.expect(['SET', '{k}1', 'text'], '+OK\r\n');
          await runCommand(other, 'RPUSH', '{k}4', 'x');
          expect(await second.read(popped('{k}4', 'x').length)).to.equal(popped('{k}4', 'x'));
          await untilBlocked(other, 1);
          const key = command[0] === 'BLMOVE' ? '{k}1' : '{k}2';
          await runCommand(other, 'DEL', '{k}1', '{k}3');
          if (command[0]?.startsWith('BZ')) await runCommand(other, 'ZADD', key, '1', 'done');
          else if (command[0] === 'XREAD') await runCommand(other, 'XADD', key, '*', 'f', 'done');
          else await runCommand(other, 'RPUSH', key, 'done');
          expect(JSON.stringify(await readReply(first))).to.include('done');
          await runCommand(other, 'DEL', '{k}2');
        }
        await other.expect(['SET', '{k}1', 'text'], '+OK\r\n');
        await first.expect(
          ['BLPOP', '{k}1', '{k}2', '0'],
          '-WRONGTYPE Operation against a key holding the wrong kind of value\r\n',
        );
      }));

    it("don't wait in transactions and scripts, and reply like Valkey", () =>
      withClients(async (first, _, other) => {
        await other.expect(['XGROUP', 'CREATE', 's', 'g', '$', 'MKSTREAM'], '+OK\r\n');
        const commands = [
          ['BLPOP k 0', '*-1\r\n'],
          ['BLMOVE k k LEFT LEFT 0', '$-1\r\n'],
          ['BLMPOP 0 1 k LEFT', '*-1\r\n'],
          ['BZPOPMIN k 0', '*-1\r\n'],
          ['BZMPOP 0 1 k MIN', '*-1\r\n'],
          ['BRPOPLPUSH k k 0', '$-1\r\n'],
          ['XREAD BLOCK 0 STREAMS s $', '*-1\r\n'],
          ['XREADGROUP GROUP g a BLOCK 0 STREAMS s >', '*-1\r\n'],
        ] as const;
        for (const [command, reply] of commands) {
          const words = command.split(' ');
          await first.expect(['MULTI'], '+OK\r\n');
          await first.expect(words, '+QUEUED\r\n');
          await first.expect(['EXEC'], `*1\r\n${reply}`);
          const script = `return {redis.call('${words.join("', '")}')}`;
          const key = words.includes('STREAMS') ? 's' : 'k';
          await first.expect(['EVAL', script, '1', key], '*1\r\n$-1\r\n');
        }
      }));
  });
}

describe('commands that wait for elements', () => {
  it('get one element each, whatever thread serves them', async () => {
    await using served = await serveResp({ threads: 2, shards: 1 });
    const clients = await Promise.all(
      Array.from({ length: 8 }, () => RawClient.connect(served.port)),
    );
    await using other = await RawClient.connect(served.port);
    for (const client of clients) client.command('BLPOP', 'k', '0');
    await untilBlocked(other, clients.length);
    const elements = clients.map((_, index) => String(index));
    for (const element of elements) await runCommand(other, 'RPUSH', 'k', element);
    const replies = await Promise.all(
      clients.map((client) => client.read(popped('k', '0').length)),
    );
    expect(replies).to.have.members(elements.map((element) => popped('k', element)));
    for (const client of clients) client.socket.destroy();
  });

  it('are redirected when another node becomes the leader', async () => {
    await using served = await serveResp({ shards: 1 });
    await using client = await RawClient.connect(served.port);
    await using other = await RawClient.connect(served.port);
    client.command('BLPOP', 'k', '0');
    await untilBlocked(other, 1);
    served.lead(0, false);
    expect(await client.line()).to.match(/^-(MOVED|CLUSTERDOWN) /);
  });

  for (const [take, give] of [
    ['BLPOP k 0.01', 'RPUSH k 1'],
    ['BLMPOP 0.01 1 k LEFT', 'RPUSH k 1'],
    ['BZPOPMIN k 0.01', 'ZADD k 1 a'],
  ] as const) {
    it(`are not overtaken by a new client of the same node: ${take}`, async () => {
      await using served = await serveAny(2, { shards: 1 });
      for (const port of served.ports) {
        await using oldest = await RawClient.connect(port);
        await using newest = await RawClient.connect(port);
        oldest.command(...take.replace('0.01', '0').split(' '));
        await untilBlocked(newest, 1);
        newest.command(...give.split(' ')).command(...take.split(' '));
        expect([await readReply(newest), await readReply(newest)]).to.deep.equal([1, null]);
        expect(await readReply(oldest)).to.include('k');
      }
    });
  }

  it('continue at the new leader on the port any', async () => {
    await using served = await serveAny(2, { shards: 1 });
    await using client = await RawClient.connect(served.ports[0] ?? 0);
    await using other = await RawClient.connect(served.ports[1] ?? 0);
    await using observer = await RawClient.connect(served.ports[0] ?? 0);
    client.command('BLPOP', 'k', '0');
    await untilBlocked(observer, 1);
    served.lead(0, 1);
    await other.expect(['RPUSH', 'k', '1'], ':1\r\n');
    expect(await client.read(popped('k', '1').length)).to.equal(popped('k', '1'));
  });
});
