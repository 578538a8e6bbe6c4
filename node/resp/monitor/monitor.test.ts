import { expect } from 'chai';
import { describe, it } from 'mocha';
import { readReply, runCommand, withClient } from '../../server/testing/expect-replies.ts';
import { RawClient } from '../../server/testing/raw-client.ts';
import { withNodes } from '../../server/testing/serve-any.ts';

type Words = readonly string[];

/** Commands, and what Redis 7.0.15 shows of them, without the time and the address. */
const recorded: readonly (readonly [words: Words, shown: string])[] = [
  [
    ['SET', 'a', 'x"\\\n\r\t\x07\b\x01\xff y\''],
    '[0] "SET" "a" "x\\"\\\\\\n\\r\\t\\a\\b\\x01\\xff y\'"',
  ],
  [['GeT', 'a'], '[0] "GeT" "a"'],
  [['nosuch', 'b'], ''],
  [['get'], ''],
  [['AUTH', 'secret'], '[0] "AUTH" "(redacted)"'],
  [['AUTH', 'default', 'secret'], '[0] "AUTH" "(redacted)" "(redacted)"'],
  [
    ['HELLO', '3', 'AUTH', 'default', 'pw', 'SETNAME', 'n'],
    '[0] "HELLO" "3" "AUTH" "(redacted)" "(redacted)" "SETNAME" "n"',
  ],
  [
    ['HELLO', '3', 'AUTH', 'default', 'SETNAME', 'AUTH', 'default', 'pw'],
    '[0] "HELLO" "3" "AUTH" "(redacted)" "(redacted)" "AUTH" "(redacted)" "(redacted)"',
  ],
  [['HELLO', '2', 'SETNAME', 'AUTH'], '[0] "HELLO" "2" "SETNAME" "AUTH"'],
  [['CONFIG', 'GET', 'port'], ''],
  [['CLIENT', 'LIST'], ''],
  [['CLIENT', 'SETNAME', 'x'], '[0] "CLIENT" "SETNAME" "x"'],
  [['ACL', 'WHOAMI'], '[0] "ACL" "WHOAMI"'],
  [['ACL', 'LIST'], ''],
  [['DEBUG', 'SLEEP', '0'], ''],
  [['SLOWLOG', 'GET'], ''],
  [['MULTI'], '[0] "MULTI"'],
  [['INCR', 'b'], '[0] "INCR" "b"'],
  [['EXEC'], '[0] "EXEC"'],
  [['SELECT', '3'], '[3] "SELECT" "3"'],
  [['PUBLISH', 'a', 'b'], '[3] "PUBLISH" "a" "b"'],
  [['BLPOP', 'q', '0.01'], '[3] "BLPOP" "q" "0.01"'],
  [['FLUSHDB'], '[3] "FLUSHDB"'],
  [['RESET'], '[0] "RESET"'],
  [['EVAL', 'return 1', '1', 'a'], '[0] "EVAL" "return 1" "1" "a"'],
  [['PING'], '[0] "PING"'],
];

/** Reads a line of MONITOR without its time and address. */
async function readShown(monitor: RawClient, client: RawClient): Promise<string> {
  const line = await monitor.line();
  const match = /^\+(\d+)\.\d{6} \[(\d+) ([\d.:]+)\] (.*)$/.exec(line);
  if (match === null) throw new Error(`not a command: ${line}`);
  const [, seconds, database, address, words] = match;
  expect(Number(seconds)).to.be.closeTo(Date.now() / 1000, 60);
  expect(address).to.equal(`127.0.0.1:${client.socket.localPort}`);
  return `[${database}] ${words}`;
}

describe('MONITOR', () => {
  it('shows the commands of other clients as Redis does, without passwords', () =>
    withClient(async (client, { port }) => {
      await using monitor = await RawClient.connect(port);
      await monitor.expect(['MONITOR'], '+OK\r\n');
      for (const [words] of recorded) await runCommand(client, ...words);
      for (const [, shown] of recorded.filter((row) => row[1] !== '')) {
        expect(await readShown(monitor, client)).to.equal(shown);
      }
    }));

  for (const command of [
    'ACL SETUSER x >s3cret',
    'HELLO AUTH admin s3cret',
    'SENTINEL SET m auth-pass s3cret',
    'SENTINEL CONFIG SET sentinel-pass s3cret',
  ]) {
    it(`hides the password of the refused command ${command}`, () =>
      withClient(async (client, { port }) => {
        await using monitor = await RawClient.connect(port);
        await monitor.expect(['MONITOR'], '+OK\r\n');
        await runCommand(client, ...command.split(' '));
        expect(await readShown(monitor, client)).not.to.include('s3cret');
      }));
  }

  it('shows pipelines of the clients of all threads, and inline commands', () =>
    withClient(
      async (_, { port }) => {
        await using monitor = await RawClient.connect(port);
        await monitor.expect(['MONITOR'], '+OK\r\n');
        for (let count = 0; count < 12; count++) {
          await using client = await RawClient.connect(port);
          const long = 'v'.repeat(40_000);
          for (let index = 0; index < 20; index++) client.command('SET', `${index}`, long);
          client.send('GET "a b"\r\nSELECT 99\r\nPING\r\n');
          for (let index = 0; index < 20; index++) expect(await readReply(client)).to.equal('OK');
          for (let index = 0; index < 20; index++) {
            const shown = await readShown(monitor, client);
            expect(shown).to.match(/^\[0\] "SET" "\d+" "v+\.\.\. \(\d+ more bytes\)"$/);
            expect(shown).to.include(`"SET" "${index}"`);
          }
          for (const shown of ['"GET" "a b"', '"SELECT" "99"', '"PING"']) {
            expect(await readShown(monitor, client)).to.equal(`[0] ${shown}`);
          }
        }
      },
      { threads: 3 },
    ));

  it('shows a command that waits for elements when it begins, once', () =>
    withClient(async (client, { port }) => {
      await using monitor = await RawClient.connect(port);
      await using other = await RawClient.connect(port);
      await monitor.expect(['MONITOR'], '+OK\r\n');
      for (const key of ['a', 'b']) {
        client.command('BLPOP', key, '0');
        expect(await readShown(monitor, client)).to.equal(`[0] "BLPOP" "${key}" "0"`);
        await runCommand(other, 'RPUSH', key, 'x');
        expect(await readReply(client)).to.deep.equal([key, 'x']);
        expect(await readShown(monitor, other)).to.equal(`[0] "RPUSH" "${key}" "x"`);
      }
    }));

  it('ends with RESET, and allows no keys before that', () =>
    withClient(async (client, { port }) => {
      await using monitor = await RawClient.connect(port);
      await monitor.expect(['MONITOR'], '+OK\r\n');
      const refused = "-ERR Replica can't interact with the keyspace\r\n";
      await monitor.expect(['GET', 'a'], refused);
      await monitor.expect(['SET', 'a', 'b'], refused);
      // As in Redis, a second MONITOR has no reply.
      await monitor.command('MONITOR').expect(['CLIENT', 'GETREDIR'], ':-1\r\n');
      expect(await readShown(monitor, monitor)).to.equal('[0] "CLIENT" "GETREDIR"');
      const list = await runCommand(client, 'CLIENT', 'LIST');
      expect(list).to.match(/flags=O /);
      await monitor.expect(['RESET'], '+RESET\r\n');
      await runCommand(client, 'PING');
      await monitor.expect(['GET', 'a'], '$-1\r\n');
      expect(await runCommand(client, 'CLIENT', 'LIST')).to.not.match(/flags=O /);
    }));

  it('is refused in transactions', () =>
    withClient(async (client) => {
      await client.expect(['MULTI'], '+OK\r\n');
      expect(await runCommand(client, 'MONITOR')).to.be.an('error');
    }));

  it('shows the commands of one node on the port any, too', () =>
    withNodes(async ({ ports }, client) => {
      await using monitor = await RawClient.connect(ports[0] ?? 0);
      await monitor.expect(['MONITOR'], '+OK\r\n');
      const commands = ['SET a 1', 'SET b 2', 'PUBLISH c x', 'MGET a b', 'KEYS *'];
      for (const text of commands) client.command(...text.split(' '));
      for (const _ of commands) await readReply(client);
      for (const text of commands) {
        const quoted = text.replaceAll(' ', '" "');
        expect(await readShown(monitor, client)).to.equal(`[0] "${quoted}"`);
      }
    }));
});
