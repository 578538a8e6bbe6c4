import { expect } from 'chai';
import { describe, it } from 'mocha';
import { RedirectRewriter } from './redirect-rewriter.ts';

describe('RedirectRewriter', () => {
  it('changes only redirects, wherever other replies are divided', () => {
    const moved = '-MOVED 1 in:1\r\n';
    const values = `*2\r\n$15\r\n${moved}\r\n=21\r\ntxt:\r\n${moved}\r\n$1\r\n\xff\r\n`;
    const others = `${values}+${moved}-ERR ${moved}:-12\r\n_\r\n$0\r\n\r\n$-1\r\n`;
    for (let cut = 0; cut <= others.length; cut++) {
      const rewriter = new RedirectRewriter((address) => `not-${address}`);
      const sent = [moved + others.slice(0, cut), others.slice(cut) + moved].map((part) => {
        const changed = rewriter.rewriteRedirects(Buffer.from(part + moved, 'latin1'), part.length);
        return changed === undefined ? part : Buffer.from(changed).toString('latin1');
      });
      expect(sent.join('')).to.equal(`-MOVED 1 not-in:1\r\n${others}-MOVED 1 not-in:1\r\n`);
    }
  });
});
