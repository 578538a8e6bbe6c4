/** The port `any` and the engine both look for the keys of a command. They must also agree if words are missing. */
import { expect } from 'chai';
import { describe, it } from 'mocha';
import { accepted } from '../../engine/testing/accepted-commands.ts';
import { readRawReply } from '../../server/testing/expect-replies.ts';
import { encode } from '../../server/testing/raw-client.ts';
import { withNodes } from '../../server/testing/serve-any.ts';

/** Each valid command without its last words, and without any one argument. Commands that can wait are left out. */
function listShortenedCommands(): string[][] {
  const lines = new Set<string>();
  for (const line of Object.values(accepted).flat()) {
    if (/^B[LRZ]/.test(line)) continue;
    const words = line.replace('BLOCK', 'COUNT').split(' ');
    for (let index = 1; index < words.length; index++) {
      lines.add(words.slice(0, index).join(' '));
      lines.add(words.toSpliced(index, 1).join(' '));
    }
  }
  return [...lines].map((line) => line.split(' '));
}

describe('commands with missing words on the port any', () => {
  const misrouted = /CLUSTERDOWN|CROSSSLOT|MOVED|TRYAGAIN|slot/;
  it('reach the slot of their database, also in transactions and scripts', () =>
    withNodes(async (_, client) => {
      await client.expect(['SELECT', '2'], '+OK\r\n');
      for (const words of listShortenedCommands()) {
        const script = ['EVAL', 'return redis.pcall(unpack(ARGV))', '0', ...words];
        const commands = [words, script, ['MULTI'], ['DEL', 'a'], words, ['EXEC']];
        client.send(Buffer.concat(commands.map(encode)));
        let replies = '';
        for (const _ of commands) replies += await readRawReply(client);
        expect(replies, words.join(' ')).not.to.match(misrouted);
      }
    })).timeout(60_000);
});
