import { mock } from 'node:test';
import { expect } from 'chai';
import { describe, it } from 'mocha';
import { type Row, readReply, runCommand, withClient } from '../server/testing/expect-replies.ts';
import { RawClient } from '../server/testing/raw-client.ts';
import { serveAny } from '../server/testing/serve-any.ts';
import { serveResp } from '../server/testing/serve-resp.ts';
import { ConnectionOutput } from './connection-output.ts';
import { noRoomForInput } from './input-allowance.ts';
import { noAuth, noCommand, noKey, users } from './testing/sample-users.ts';

const wrongPassword = '-WRONGPASS invalid username-password pair or user is disabled.\r\n';
const noKeyInScript =
  "-ERR The user executing the script can't access at least one of the keys mentioned in the command arguments\r\n";
const noCommandInScript = '-ERR Unknown Redis command called from script\r\n';
/** The check of its keys would copy 100 MiB. */
const longCall =
  'local s, t = ("x"):rep(2^20), {} for i = 1, 100 do t[i] = s end redis.call("MGET", unpack(t))';
const tooLongInScript =
  '-ERR the commands of the script read or changed too much data in one step, and were undone: run several scripts\r\n';
const callAll = 'return redis.pcall(unpack(ARGV))';
const script = (...words: readonly string[]) => ['EVAL', callAll, '1', '{app}1', ...words];

/** Runs the rows on both ports of a node: one by one, and then all at once. */
async function expectOnBothPorts(rows: readonly Row[]): Promise<void> {
  await using served = await serveAny(2, { users });
  const [node] = served.nodes;
  for (const port of [served.ports[0], node?.port]) {
    if (port === node?.port) for (let shard = 0; shard < 4; shard++) served.lead(shard, 0);
    await using single = await RawClient.connect(port ?? 0);
    await using pipeline = await RawClient.connect(port ?? 0);
    const split = (command: Row[0]) => (typeof command === 'string' ? command.split(' ') : command);
    for (const [command, reply] of rows) await single.expect(split(command), reply);
    for (const [command] of rows) pipeline.command(...split(command));
    const all = rows.map(([, reply]) => reply).join('');
    expect(await pipeline.read(Buffer.byteLength(all, 'latin1'))).to.equal(all);
  }
}

describe('users', () => {
  it('must log in first, with the words of Redis', () =>
    expectOnBothPorts([
      ['GET a', noAuth],
      ['PING', noAuth],
      ['ACL WHOAMI', noAuth],
      ['MULTI', noAuth],
      ['GET', "-ERR wrong number of arguments for 'get' command\r\n"],
      ['NOSUCH x', "-ERR unknown command 'NOSUCH', with args beginning with: 'x' \r\n"],
      ['AUTH wrong', wrongPassword],
      ['AUTH nobody default-secret', wrongPassword],
      ['AUTH app default-secret', wrongPassword],
      ['GET a', noAuth],
      ['AUTH default-secret', '+OK\r\n'],
      ['SET a 1', '+OK\r\n'],
      ['AUTH app wrong', wrongPassword],
      ['ACL WHOAMI', '$7\r\ndefault\r\n'],
      ['RESET', '+RESET\r\n'],
      ['GET a', noAuth],
      ['AUTH default default-secret', '+OK\r\n'],
      ['DEL a', ':1\r\n'],
    ]));

  it('need no password to ask for the master, and to wait for another one', () =>
    expectOnBothPorts([
      ['CLIENT SETINFO LIB-NAME shop', '+OK\r\n'],
      ['CLIENT ID', noAuth],
      ['ROLE', '*2\r\n$8\r\nsentinel\r\n*2\r\n$8\r\nmymaster\r\n$4\r\ndemo\r\n'],
      ['SENTINEL SENTINELS mymaster', '*0\r\n'],
      ['SUBSCRIBE news', noAuth],
      ['PSUBSCRIBE *', noAuth],
      ['SUBSCRIBE +switch-master news', noAuth],
      ['SUBSCRIBE +switch-master', '*3\r\n$9\r\nsubscribe\r\n$14\r\n+switch-master\r\n:1\r\n'],
    ]));

  it('reach only the keys of their patterns', () =>
    expectOnBothPorts([
      ['AUTH app app-secret', '+OK\r\n'],
      ['SET {app}1 x', '+OK\r\n'],
      ['GET {app}1', '$1\r\nx\r\n'],
      ['GET other', noKey],
      ['MGET {app}1 other', noKey],
      ['MSET {app}1 1 other 2', noKey],
      ['RENAME {app}1 other', noKey],
      ['BITOP AND other {app}1', noKey],
      ['SORT {app}1 STORE other', noKey],
      ['SORT {app}1 STORE STORE', noKey],
      ['SORT {app}1 STORE STORE ASC', noKey],
      ['GEORADIUS {app}1 0 0 1 m STORE other', noKey],
      ['GEORADIUS {app}1 0 0 1 m STOREDIST STORE ASC', noKey],
      ['GEORADIUSBYMEMBER {app}1 x 1 m STORE {app}2 STOREDIST other', noKey],
      ['GEOSEARCHSTORE other {app}1 FROMLONLAT 0 0 BYRADIUS 1 m', noKey],
      ['GEORADIUSBYMEMBER {app}2 STORE 1 m', '*0\r\n'],
      [
        'SORT {app}1 BY {app}*',
        '-ERR BY option of SORT denied due to insufficient ACL permissions\r\n',
      ],
      ['MEMORY USAGE other', noKey],
      ['OBJECT ENCODING other', noKey],
      ['FLUSHALL', noCommand('flushall')],
      ['EXISTS shared', ':0\r\n'],
      ['DEL {app}1', ':1\r\n'],
    ]));

  it('are known to scripts that ask', () => {
    const ask = ['return redis.acl_check_cmd(unpack(ARGV)) and 1 or 0', '1', '{app}1'];
    return expectOnBothPorts([
      ['AUTH app app-secret', '+OK\r\n'],
      [['EVAL', ...ask, 'set', '{app}1', 'x'], ':1\r\n'],
      [['EVAL', ...ask, 'set', 'other{app}', 'x'], ':0\r\n'],
      ['AUTH reader reader-secret', '+OK\r\n'],
      [['EVAL_RO', ...ask, 'get', 'other{app}'], ':1\r\n'],
      [['EVAL_RO', ...ask, 'set', 'other{app}', 'x'], ':0\r\n'],
    ]);
  });

  it('reach only these keys in scripts, too', () =>
    expectOnBothPorts([
      ['AUTH app app-secret', '+OK\r\n'],
      [script('SET', '{app}1', 'x'), '+OK\r\n'],
      [script('GET', '{app}1'), '$1\r\nx\r\n'],
      [['EVAL', 'return 1', '1', 'other'], noKey],
      // The node that leads the slot of the declared key checks the others.
      [script('GET', 'shared{app}'), noKeyInScript],
      [['EVAL', callAll, '1', 'shared', 'GET', 'x{shared}'], noKeyInScript],
      [['EVAL', callAll, '0', 'GET', 'other'], noKeyInScript],
      [script('MSET', '{app}1', '1', 'other{app}', '2'), noKeyInScript],
      [script('ZUNION', '2', '{app}1', 'other{app}'), noKeyInScript],
      [script('XREAD', 'STREAMS', '{app}1', 'other{app}', '0', '0'), noKeyInScript],
      // The engine ignores this bit of a letter.
      [script('BITFIELD\x7fRO', 'other{app}', 'GET', 'u8', '0'), noCommandInScript],
      [script('NOSUCH', '{app}1'), noCommandInScript],
      [['EVAL', longCall, '0'], tooLongInScript],
      [
        script('SORT', '{app}1', 'GET', '{app}*'),
        '-ERR GET option of SORT denied due to insufficient ACL permissions\r\n',
      ],
      ['MULTI', '+OK\r\n'],
      [script('GET', 'other{app}'), '+QUEUED\r\n'],
      [['EVAL', callAll, '0', 'GET', 'other{app}'], '+QUEUED\r\n'],
      ['EXEC', `*2\r\n${noKeyInScript}${noKeyInScript}`],
      ['AUTH writer writer-secret', '+OK\r\n'],
      [script('GET', 'other{app}'), '$-1\r\n'],
      ['AUTH app app-secret', '+OK\r\n'],
      [script('GET', 'other{app}'), noKeyInScript],
      ['DEL {app}1', ':1\r\n'],
    ]));

  it('run only the commands of their access level', () =>
    expectOnBothPorts([
      ['AUTH writer writer-secret', '+OK\r\n'],
      ['SET b 1', '+OK\r\n'],
      ['CONFIG GET port', noCommand('config|get')],
      ['CLIENT LIST', noCommand('client|list')],
      ['CLIENT PAUSE 1', noCommand('client|pause')],
      ['CLIENT UNPAUSE', noCommand('client|unpause')],
      ['BGSAVE SCHEDULE', noCommand('bgsave')],
      ['CLIENT GETNAME', '$-1\r\n'],
      ['ACL LIST', noCommand('acl|list')],
      ['AUTH reader reader-secret', '+OK\r\n'],
      ['GET b', '$1\r\n1\r\n'],
      ['SET b 2', noCommand('set')],
      ['EVAL x 1 b', noCommand('eval')],
      [['EVAL_RO', 'return redis.call("GET", KEYS[1])', '1', 'b'], '$1\r\n1\r\n'],
      ['FLUSHDB', noCommand('flushdb')],
      ['SLOWLOG LEN', noCommand('slowlog|len')],
      ['GET b', '$1\r\n1\r\n'],
      ['AUTH default-secret', '+OK\r\n'],
      ['FLUSHALL', '+OK\r\n'],
    ]));

  it('take no memory from data before their login', async () => {
    await using served = await serveAny(1, { users });
    const { engine, port } = served.nodes[0] ?? expect.fail('no node');
    const allocated: number[] = [];
    const allocateBuffer = engine.allocateBuffer.bind(engine);
    engine.allocateBuffer = (bytes) => {
      allocated.push(bytes);
      return allocateBuffer(bytes);
    };
    for (const one of [port, served.ports[0] ?? 0]) {
      await using stranger = await RawClient.connect(one);
      stranger.send(`${`GET ${'x'.repeat(1000)}\r\n`.repeat(200)}AUTH default-secret\r\nQUIT\r\n`);
      expect(await stranger.rest()).to.equal(`${noAuth.repeat(200)}+OK\r\n+OK\r\n`);
    }
    expect(allocated).to.deep.equal([]);
  });

  it('log in after a greeting, although the input behind it has no room', async () => {
    const bounds = { inputBytes: 2 ** 14, outputBytes: 2 ** 23 };
    await using served = await serveResp({ users, bounds });
    await using client = await RawClient.connect(served.port);
    const greeting = 'CLIENT SETINFO lib-name x\r\n'.repeat(4);
    const writes = `SET a ${'x'.repeat(1000)}\r\n`.repeat(20);
    client.send(`${greeting}AUTH default-secret\r\n${writes}QUIT\r\n`);
    expect(await client.rest()).to.equal('+OK\r\n'.repeat(26));
  });

  it('let that input wait for the forwarding room after their login', async () => {
    const bounds = { inputBytes: 2 ** 20, outputBytes: 2 ** 23 };
    await using served = await serveAny(1, { users, bounds });
    await using stack = new AsyncDisposableStack();
    const connect = async () => stack.use(await RawClient.connect(served.ports[0] ?? 0));
    const clients = await Promise.all(Array.from({ length: 40 }, connect));
    const greeting = 'CLIENT SETINFO lib-name x\r\n'.repeat(3);
    const writes = `*3\r\n$3\r\nSET\r\n$1\r\na\r\n$1000\r\n${'x'.repeat(1000)}\r\n`.repeat(50);
    for (const client of clients) {
      client.send(`${greeting}AUTH default-secret\r\n${writes}QUIT\r\n`);
    }
    for (const client of clients) expect(await client.rest()).to.equal('+OK\r\n'.repeat(55));
  });

  it('keep their last room for input if a stranger reads no replies', async () => {
    const bounds = { inputBytes: 24_000, outputBytes: 2 ** 23 };
    await using served = await serveResp({ users, bounds });
    await using stranger = await RawClient.connect(served.port);
    using mocks = new DisposableStack();
    // Filling the socket buffers with errors would take many seconds.
    const isBlocked = mock.getter(ConnectionOutput.prototype, 'isBlocked', () => true);
    mocks.defer(() => isBlocked.mock.restore());
    stranger.send('PING\r\n'.repeat(3500));
    expect(await stranger.rest()).to.equal(`-${noRoomForInput}\r\n`);
  });

  it('get the place of a stranger at another thread', async () => {
    await using served = await serveResp({ users, threads: 2 });
    await using clients = new AsyncDisposableStack();
    // The kernel chooses the thread of each connection.
    for (let connectionsMax = 1; connectionsMax <= 12; connectionsMax++) {
      served.change({ connectionsMax });
      await using stranger = await RawClient.connect(served.port);
      await stranger.expect(['PING'], noAuth);
      const user = clients.use(await RawClient.connect(served.port));
      await user.expect(['AUTH', 'default-secret'], '+OK\r\n');
      expect(await stranger.rest()).to.equal('');
    }
    await using last = await RawClient.connect(served.port);
    expect(await last.rest()).to.equal('-ERR max number of clients reached\r\n');
  });

  it('get the place of a connection without a login, and keep it', async () => {
    await using served = await serveResp({ users, settings: { connectionsMax: 2 } });
    await using first = await RawClient.connect(served.port);
    await first.expect(['AUTH', 'default-secret'], '+OK\r\n');
    await using stranger = await RawClient.connect(served.port);
    await stranger.expect(['PING'], noAuth);
    await using second = await RawClient.connect(served.port);
    await second.expect(['AUTH', 'default-secret'], '+OK\r\n');
    expect(await stranger.rest()).to.equal('');
    await using third = await RawClient.connect(served.port);
    expect(await third.rest()).to.equal('-ERR max number of clients reached\r\n');
    await first.expect(['PING'], '+PONG\r\n');
  });

  it('can not send the clients of Sentinel to another address', async () => {
    await using served = await serveResp({ users });
    await using victim = await RawClient.connect(served.port);
    await victim.expect(['AUTH', 'default-secret'], '+OK\r\n');
    // Client libraries subscribe to these. rueidis also connects to the address in `+reboot`.
    const channels = '+switch-master +reboot +sentinel +slave +sdown -sdown +odown'.split(' ');
    for (const channel of channels) await runCommand(victim, 'SUBSCRIBE', channel);
    await runCommand(victim, 'PSUBSCRIBE', '*');
    await using reader = await RawClient.connect(served.port);
    await reader.expect(['AUTH', 'reader', 'reader-secret'], '+OK\r\n');
    await using app = await RawClient.connect(served.port);
    await app.expect(['AUTH', 'app', 'app-secret'], '+OK\r\n');
    for (const channel of [
      ...channels,
      '+convert-to-slave',
      '+failover-end',
      '+redirect-to-master',
    ]) {
      const words = ['PUBLISH', channel, 'master mymaster elsewhere 6379'];
      await reader.expect(words, ':0\r\n');
      await app.expect(['EVAL', callAll, '1', '{app}1', ...words], ':0\r\n');
    }
    // Other names with a sign belong to applications, such as telephone numbers.
    await reader.expect(['PUBLISH', '+4930', 'x'], ':1\r\n');
    expect(await readReply(victim)).to.deep.equal(['pmessage', '*', '+4930', 'x']);
  });

  it('can not hide a command in a transaction', () =>
    expectOnBothPorts([
      ['AUTH app app-secret', '+OK\r\n'],
      ['MULTI', '+OK\r\n'],
      ['SET {app}1 x', '+QUEUED\r\n'],
      ['GET other', noKey],
      ['EXEC', '-EXECABORT Transaction discarded because of previous errors.\r\n'],
      ['EXISTS {app}1', ':0\r\n'],
      ['MULTI', '+OK\r\n'],
      ['INCR {app}1', '+QUEUED\r\n'],
      ['EXEC', '*1\r\n:1\r\n'],
      ['DEL {app}1', ':1\r\n'],
    ]));

  it('are shown by ACL', () =>
    withClient(
      async (client) => {
        await client.expect(['AUTH', 'default-secret'], '+OK\r\n');
        client.command('ACL', 'LIST');
        const lines = [
          'user default on ~* &* +@all',
          'user app on ~{app}* ~shared &* +@all -@admin -flushall -flushdb',
          'user reader on ~* &* +@all -@admin -@write -eval -evalsha',
          'user writer on ~* &* +@all -@admin',
        ];
        const list = `*4\r\n${lines.map((line) => `$${line.length}\r\n${line}\r\n`).join('')}`;
        expect(await client.read(list.length)).to.equal(list);
        await client.expect(['ACL', 'GETUSER', 'nosuch'], '$-1\r\n');
        await client.expect(['ACL', 'CAT', 'foo'], "-ERR Unknown category 'foo'\r\n");
        await client.expect(
          ['ACL', 'SETUSER', 'x'],
          "-ERR unknown subcommand 'SETUSER'. Try ACL HELP.\r\n",
        );
      },
      { users },
    ));
});

describe('ACL DRYRUN', () => {
  it('checks commands and keys of any user', () =>
    withClient(
      async (client) => {
        await client.expect(['AUTH', 'default-secret'], '+OK\r\n');
        const rows: [string, string][] = [
          ['app get shared', 'OK'],
          ['app mget shared other', "This user has no permissions to access the 'other' key"],
          ['app acl list', "This user has no permissions to run the 'acl|list' command"],
          ['app acl whoami', 'OK'],
          ['app flushall', "This user has no permissions to run the 'flushall' command"],
          ['reader set a b', "This user has no permissions to run the 'set' command"],
          ['reader monitor', "This user has no permissions to run the 'monitor' command"],
          ['writer set a b', 'OK'],
        ];
        for (const [words, reply] of rows) {
          const found = await runCommand(client, 'ACL', 'DRYRUN', ...words.split(' '));
          expect(found, words).to.equal(reply);
        }
      },
      { users },
    ));
});

describe('the guard of commands', () => {
  it('reads a long command with many arguments in linear time, for every user', async () => {
    await using served = await serveAny(1, { users });
    const fields = Array.from({ length: 8_100 }, (_, index) => `${index}`);
    for (const port of [served.ports[0], served.nodes[0]?.port]) {
      for (const name of ['reader', 'app', 'default']) {
        await using client = await RawClient.connect(port ?? 0);
        await client.expect(['AUTH', name, `${name}-secret`], '+OK\r\n');
        for (const bytes of [270_000, 1_000_000]) {
          const reply = await runCommand(client, 'HMGET', '{app}1', 'b'.repeat(bytes), ...fields);
          expect(reply).to.have.length(fields.length + 1);
        }
      }
    }
  }).timeout(20_000);

  it('refuses frames that the engine would read differently', () =>
    withClient(
      async (client, { port }) => {
        await client.expect(['AUTH', 'app', 'app-secret'], '+OK\r\n');
        client.command('SORT\x7fRO', 'other');
        expect(await client.line()).to.match(/^-ERR unknown command 'SORT/);
        for (const frame of ['*2\rX$3\r\nGET\r\n$5\r\nother\r\n', '*x\r\n', 'GET "other\r\n']) {
          await using other = await RawClient.connect(port);
          await other.expect(['AUTH', 'app', 'app-secret'], '+OK\r\n');
          expect(await other.send(frame).rest()).to.equal(
            '-ERR Protocol error: invalid request\r\n',
          );
        }
      },
      { users },
    ));

  it('checks inline commands', () =>
    withClient(
      async (client) => {
        client.send('PING\r\nAUTH app app-secret\r\n\r\nGET other\r\nPING\n');
        const replies = `${noAuth}+OK\r\n${noKey}+PONG\r\n`;
        expect(await client.read(replies.length)).to.equal(replies);
      },
      { users },
    ));

  it('checks inline commands with quotes, escapes, tabs and other bytes', async () => {
    await using served = await serveAny(1, { users });
    for (const port of [served.ports[0], served.nodes[0]?.port]) {
      await using client = await RawClient.connect(port as number);
      for (const [line, reply] of [
        ['"GET" shared', noAuth],
        ['AUTH \'app\' "app-secret"', '+OK\r\n'],
        ['GET "other"', noKey],
        ['GET shared" x"', noKey],
        ['MGET {app}1\0other', noKey],
        ['GET\t"\\x73hared"', '$-1\r\n'],
        ['GET {app}ä\\', '$-1\r\n'],
      ] as const) {
        expect(await client.send(`${line}\r\n`).read(reply.length), line).to.equal(reply);
      }
    }
  });

  it('gives strangers only little memory', async () => {
    for (const start of ['*3\r\n$3\r\nSET\r\n$1\r\na\r\n$100000\r\nx', 'x'.repeat(70_000)]) {
      await withClient(
        async (client) => {
          expect(await client.send(start).rest()).to.match(
            /^-ERR Protocol error: (unauthenticated bulk length|invalid request)\r\n$/,
          );
        },
        { users },
      );
    }
  });

  it('handles commands that arrive in pieces, and long values', () =>
    withClient(
      async (client) => {
        await client.expect(['AUTH', 'writer', 'writer-secret'], '+OK\r\n');
        const value = 'v'.repeat(3_000_000);
        await client.expect(['SET', 'long', value], '+OK\r\n');
        await client.expect(['STRLEN', 'long'], ':3000000\r\n');
        for (const byte of '*2\r\n$3\r\nGET\r\n$4\r\nnone\r\n*2\r\n$6\r\nCONFIG\r\n$3\r\nGET\r\n') {
          client.send(byte);
          await new Promise((resolve) => setImmediate(resolve));
        }
        const replies = `$-1\r\n${noCommand('config|get')}`;
        expect(await client.read(replies.length)).to.equal(replies);
      },
      { users },
    ));
});
