import { expect } from 'chai';
import { describe, it } from 'mocha';
import { messages } from '../../engine/reply-texts.ts';
import type { StepsCall } from './ask-leader.ts';
import type { ClientRequest } from './client-request.ts';
import { copyElements } from './copy-elements.ts';
import { encodeCommand } from './encode-command.ts';

const usualReplies: Readonly<Record<string, string>> = {
  OBJECT: ':7\r\n',
  TYPE: '+hash\r\n',
  PEXPIRETIME: ':-1\r\n',
  MULTI: '*3\r\n:1\r\n:1\r\n:9\r\n',
};
const copiedVersions = { source: '7', target: '9', expiryMs: '0' };

/** Copies a hash. `answer` gets the words of each request, and can replace its usual reply. */
function copyHash(pairs: string[], answer: (words: string[]) => string | undefined) {
  const send = ({ commands, onReplies }: ClientRequest): void => {
    const lines = Buffer.from(commands).toString().split('\r\n');
    const words = lines.filter((line) => !/^[*$]/.test(line));
    const [name = ''] = words;
    const scanned = name === 'HSCAN' ? `*2\r\n$1\r\n0\r\n${encodeCommand(pairs)}` : undefined;
    onReplies(Buffer.from(scanned ?? answer(words) ?? usualReplies[name] ?? ''));
  };
  const call = { router: { send, release: () => {} }, isGone: () => false, heldBytes: 0 };
  const from = { key: Buffer.from('a'), database: 0 };
  const to = { ...from, database: 1 };
  return copyElements(call as unknown as StepsCall, { from, to, replaces: true });
}

describe('the copy of a long collection', () => {
  it('does not keep a field that expires before its expiry is read', async () => {
    const sent: string[] = [];
    // The version stays the same, because the sweep has not removed the field yet.
    const copied = await copyHash(['gone', '1', 'kept', '2'], (words) => {
      sent.push(words.join(' '));
      return words[0] === 'HPEXPIRETIME' ? '*2\r\n:-2\r\n:-1\r\n' : undefined;
    });
    expect(copied).to.deep.equal(copiedVersions);
    expect(sent.join('\n')).to.match(/HSET (\S+) gone 1 kept 2 .* HDEL \1 gone EXEC/);
  });

  for (const fieldsMax of [0, 1, 3]) {
    it(`adds fewer fields at once if a transaction has time for only ${fieldsMax}`, async () => {
      const pairs = Array.from({ length: 11 }, (_, index) => [`f${index}`, `v${index}`]).flat();
      const added: string[] = [];
      const copied = await copyHash(pairs, (words) => {
        const count = words[3];
        if (words[0] === 'HPEXPIRETIME') return `*${count}\r\n${':5\r\n'.repeat(Number(count))}`;
        if (!words.includes('HSET')) return undefined;
        const some = words.slice(words.indexOf('HSET') + 2, words.indexOf('PEXPIRE'));
        if (some.length > fieldsMax * 2) return messages.LONG_TRANSACTION;
        expect(some.length % 2).to.equal(0);
        added.push(...some);
        return undefined;
      });
      const refusal = Buffer.from(messages.LONG_TRANSACTION);
      expect(copied).to.deep.equal(fieldsMax === 0 ? refusal : copiedVersions);
      expect(added).to.deep.equal(fieldsMax === 0 ? [] : pairs);
    });
  }
});
