import { expect } from 'chai';
import { describe, it } from 'mocha';
import { runCommand } from '../../server/testing/expect-replies.ts';
import { RawClient } from '../../server/testing/raw-client.ts';
import { serveAny } from '../../server/testing/serve-any.ts';

async function listNames(client: RawClient, ...filter: string[]): Promise<string[]> {
  const lines = String(await runCommand(client, 'CLIENT', 'LIST', ...filter));
  return [...lines.matchAll(/ name=(\w+) /g)].map(([, name = '']) => name);
}

describe('CLIENT LIST', () => {
  for (const protocol of ['2', '3']) {
    it(`covers all nodes only on the port any, in RESP${protocol}`, async () => {
      await using served = await serveAny(3);
      await using here = await RawClient.connect(served.ports[0] ?? 0);
      await using there = await RawClient.connect(served.ports[2] ?? 0);
      await using direct = await RawClient.connect(served.nodes[0]?.port ?? 0);
      await runCommand(here, 'HELLO', protocol, 'SETNAME', 'here');
      await runCommand(there, 'CLIENT', 'SETNAME', 'there');
      expect(await listNames(here)).to.deep.equal(['here', 'there']);
      expect(await listNames(here, 'SKIPME', 'YES')).to.deep.equal(['there']);
      expect(await listNames(here, 'TYPE', 'pubsub')).to.deep.equal([]);
      expect(await listNames(direct)).to.deep.equal(['here']);
      expect(String(await runCommand(there, 'CLIENT', 'LIST'))).to.match(
        /name=there .* cmd=client\|list /,
      );
      expect(await here.command('CLIENT', 'LIST', 'TYPE', 'x').line()).to.match(/^-ERR /);
    });
  }
});
