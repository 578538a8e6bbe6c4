/** The checks of clients with limited rights run in JavaScript. They must not delay others for longer than the engine does. */
import { expect } from 'chai';
import { describe, it } from 'mocha';
import { UserReader } from '../access/read-users.ts';
import { encode, RawClient } from '../server/testing/raw-client.ts';
import { serveAny } from '../server/testing/serve-any.ts';
import { serveResp } from '../server/testing/serve-resp.ts';
import { CommandReader } from './any/command-reader.ts';

const rights = [
  { name: 'default', access: 'Admin' },
  { name: 'app', access: 'ReadWrite', keys: ['app:*'] },
];
const { table: users } = new UserReader().read(
  { users: JSON.stringify(rights), password: undefined, passwordsDirectory: '/x' },
  new Map(rights.map(({ name }) => [name, 'secret'])),
);

/** Counts the commands that are read from their start while `work` runs. `onRead` gets their number so far. */
async function countReads(work: () => Promise<void>, onRead = (_: number): void => undefined) {
  const { read } = CommandReader.prototype;
  let count = 0;
  CommandReader.prototype.read = function countedRead(...given) {
    onRead(++count);
    return read.apply(this, given);
  };
  try {
    await work();
  } finally {
    CommandReader.prototype.read = read;
  }
  return count;
}

describe('the checks of commands', () => {
  const lines = 20_000;
  for (const [what, login, line] of [
    ['unknown commands of a stranger', '', 'x\n'],
    ['empty lines of a stranger', '', '\n'],
    ['commands of a stranger that lack arguments', '', '*1\r\n$3\r\nGET\r\n'],
    ['refused commands of a user', 'AUTH app secret\n', 'GET a\n'],
    ['inline commands of a user', 'AUTH app secret\n', 'PING\n'],
  ] as const) {
    it(`end their turn during a flood of ${what}`, async () => {
      await using served = await serveResp({ users });
      await using client = await RawClient.connect(served.port);
      let inTurn = 0;
      let mostInTurn = 0;
      const countInTurn = (): void => {
        if (inTurn === 0) {
          setImmediate(() => {
            inTurn = 0;
          });
        }
        mostInTurn = Math.max(mostInTurn, ++inTurn);
      };
      await countReads(async () => {
        expect(await client.send(`${login}${line.repeat(lines)}QUIT\n`).rest()).to.match(/OK\r\n$/);
      }, countInTurn);
      // Thousands of strangers can share a turn.
      if (login === '') expect(mostInTurn).to.be.below(50);
      // A turn has some milliseconds, and each line takes some microseconds.
      expect(mostInTurn).to.be.below(lines / 2);
    }).timeout(60_000);
  }

  it('are not needed on the port any, which also reads each part of a long command once', async () => {
    await using served = await serveAny(1);
    await using client = await RawClient.connect(served.ports[0] ?? 0);
    const values = Array<string>(8_000).fill('v'.repeat(500));
    const reads = await countReads(() => client.expect(['RPUSH', 'list', ...values], ':8000\r\n'));
    expect(reads).to.be.below(30);
  }).timeout(60_000);

  it('continue at the right place if the first part of a command arrives with the login', async () => {
    await using served = await serveAny(1, { users });
    const login = Buffer.concat([encode(['AUTH', 'secret']), encode(['SELECT', '1'])]);
    // With one of these lengths, an offset from the start of the chunk also finds an argument.
    for (let length = 1; length < login.length; length++) {
      await using client = await RawClient.connect(served.ports[0] ?? 0);
      const command = encode(['SET', 'k'.repeat(length), 'v'.repeat(100), 'EX', '60']);
      client.send(Buffer.concat([login, command.subarray(0, -50)]));
      expect([await client.line(), await client.line()]).to.deep.equal(['+OK', '+OK']);
      expect(await client.send(command.subarray(-50)).line()).to.equal('+OK');
    }
  });

  it('continue where they were when the next part of a long command arrives', async () => {
    await using served = await serveResp({ users });
    await using client = await RawClient.connect(served.port);
    await client.expect(['AUTH', 'app', 'secret'], '+OK\r\n');
    const values = Array<string>(8_000).fill('v'.repeat(500));
    const { engine } = served;
    const { allocateBuffer } = engine;
    let buffers = 0;
    engine.allocateBuffer = (bytes) => {
      buffers++;
      return allocateBuffer.call(engine, bytes);
    };
    const reads = await countReads(async () => {
      client.send(encode(['RPUSH', 'app:list', ...values]));
      client.send(encode(['RPUSH', 'other', ...values])).command('LLEN', 'app:list');
      expect(await client.line()).to.equal(':8000');
      expect(await client.line()).to.match(/^-NOPERM /);
      expect(await client.line()).to.equal(':8000');
    });
    expect(reads).to.be.below(30);
    expect(buffers).to.be.within(2, 50);
  }).timeout(60_000);
});
