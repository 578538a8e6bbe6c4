import { expect } from 'chai';
import { describe, it } from 'mocha';
import { commands } from '../engine/redis-commands.ts';
import { runCommand } from '../server/testing/expect-replies.ts';
import { RawClient } from '../server/testing/raw-client.ts';
import { serveAny } from '../server/testing/serve-any.ts';

/** A bit mask turns 0x7f into `_`, and the rules of Unicode turn `ß` into `SS`. */
const similarNames = commands.flatMap(({ name }) =>
  [name.replace('_', '\x7f'), name.replace('SS', 'ß')].filter((other) => other !== name),
);

describe('names of commands', () => {
  it('can differ only in the case of ASCII letters', async () => {
    await using served = await serveAny(1);
    for (const port of [served.ports[0], served.nodes[0]?.port]) {
      await using client = await RawClient.connect(port ?? 0);
      await client.expect(['sOrT_ro', 'a'], '*0\r\n');
      await client.expect(['MULTI'], '+OK\r\n');
      const accepted: string[] = [];
      for (const name of similarNames) {
        const reply = String(await runCommand(client, name));
        if (!reply.includes('ERR unknown command')) accepted.push(name);
      }
      expect(accepted).to.deep.equal([]);
    }
  });
});
