import { expect } from 'chai';
import { describe, it } from 'mocha';
import type { StepsCall } from './ask-leader.ts';
import type { ClientRequest } from './client-request.ts';
import { copyElements } from './copy-elements.ts';

describe('the copy of a long collection', () => {
  it('does not keep a field that expires before its expiry is read', async () => {
    // The version stays the same, because the sweep has not removed the field yet.
    const replies: Readonly<Record<string, string>> = {
      OBJECT: ':7\r\n',
      TYPE: '+hash\r\n',
      HSCAN: '*2\r\n$1\r\n0\r\n*4\r\n$4\r\ngone\r\n$1\r\n1\r\n$4\r\nkept\r\n$1\r\n2\r\n',
      HPEXPIRETIME: '*2\r\n:-2\r\n:-1\r\n',
      PEXPIRETIME: ':-1\r\n',
      MULTI: '*3\r\n:1\r\n:1\r\n:9\r\n',
    };
    const sent: string[] = [];
    const send = ({ commands, onReplies }: ClientRequest): void => {
      const lines = Buffer.from(commands).toString().split('\r\n');
      const words = lines.filter((line) => !/^[*$]/.test(line));
      sent.push(words.join(' '));
      onReplies(Buffer.from(replies[words[0] ?? ''] ?? ''));
    };
    const call = { router: { send, release: () => {} }, isGone: () => false, heldBytes: 0 };
    const from = { key: Buffer.from('a'), database: 0 };
    const to = { ...from, database: 1 };
    const copied = await copyElements(call as unknown as StepsCall, { from, to, replaces: true });
    expect(copied).to.deep.equal({ source: '7', target: '9', expiryMs: '0' });
    expect(sent.join('\n')).to.match(/HSET (\S+) gone 1 kept 2 .* HDEL \1 gone EXEC/);
  });
});
