import { expect } from 'chai';
import { describe, it } from 'mocha';
import { RawClient } from '../../server/testing/raw-client.ts';
import { serveResp } from '../../server/testing/serve-resp.ts';
import { serverCommands } from './index.ts';

const mebibyte = 2 ** 20;

/** Each command passes a long argument to another part of the code. */
const beginnings: readonly (readonly string[])[] = [
  ...[...serverCommands.keys()].filter((name) => name !== 'QUIT').map((name) => [name]),
  ['HELLO', '2', 'SETNAME'],
  ['CLIENT', 'SETNAME'],
  ['CLIENT', 'SETINFO', 'LIB-NAME'],
  ['CLIENT', 'SETINFO'],
  ['CLIENT', 'KILL'],
  ['CLIENT', 'LIST', 'TYPE'],
  ['CLUSTER', 'KEYSLOT'],
  ['CONFIG', 'GET'],
  ['SCAN', '0', 'MATCH'],
  ['NOSUCHCOMMAND'],
  [],
];

describe('long arguments of commands in JavaScript', () => {
  it('are neither quoted nor kept', async () => {
    await using served = await serveResp();
    await using client = await RawClient.connect(served.port);
    for (const beginning of beginnings) {
      const shown = beginning.join(' ');
      client.command(...beginning, 'n'.repeat(mebibyte));
      const reply = await client.line();
      expect(reply, shown).to.match(/^-/);
      expect(reply.length, shown).to.be.below(512);
    }
    await client.expect(['CLIENT', 'GETNAME'], '$-1\r\n');
    client.command('CLIENT', 'INFO');
    expect(Number((await client.line()).slice(1))).to.be.below(512);
  });

  it('are refused as patterns', async () => {
    await using served = await serveResp();
    await using client = await RawClient.connect(served.port);
    for (const beginning of ['CONFIG GET', 'COMMAND LIST FILTERBY PATTERN']) {
      client.command(...beginning.split(' '), '[a]'.repeat(40_000));
      expect(await client.line()).to.equal('-ERR a pattern may have at most 16384 bytes');
    }
  });

  it("don't multiply the work of COMMAND DOCS", async () => {
    await using served = await serveResp();
    await using client = await RawClient.connect(served.port);
    client.command('COMMAND', 'DOCS', ...Array(1000).fill('client'));
    expect(await client.line()).to.equal('*2');
  });

  it('are refused if there are too many', async () => {
    await using served = await serveResp();
    await using client = await RawClient.connect(served.port);
    const many = Array.from({ length: 5000 }, () => '1');
    client.command('CLIENT', 'LIST', 'ID', ...many);
    expect(await client.line()).to.equal("-ERR more than 1024 arguments for 'client' command");
    client.command('NOSUCHCOMMAND', ...many);
    expect(await client.line()).to.match(/^-ERR unknown command 'NOSUCHCOMMAND', with args/);
  });
});
