import { expect } from 'chai';
import { describe, it } from 'mocha';
import { withClient } from '../server/testing/expect-replies.ts';

describe('the measured duration of commands', () => {
  it('is not longer than their pipeline, also if they share chunks of input', () =>
    withClient(async (client, { statistics }) => {
      const count = 40;
      const beginMs = performance.now();
      for (let index = 0; index < count / 2; index++) {
        client.command('SET', 'k', 'v'.repeat(1_000_000 + index)).command('EXISTS', 'k');
      }
      for (let index = 0; index < count; index++) await client.line();
      await client.expect(['PING'], '+PONG\r\n');
      const seconds = (performance.now() - beginMs) / 1000;
      expect(statistics.sum('durationSeconds')).to.be.at.most((count + 1) * seconds);
    }));
});
