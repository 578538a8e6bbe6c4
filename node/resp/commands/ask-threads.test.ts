import { expect } from 'chai';
import { describe, it } from 'mocha';
import { withClient } from '../../server/testing/expect-replies.ts';

describe('a thread that answers too late', () => {
  const subcommands = ['LIST', 'KILL ID 7', 'KILL a:1', 'UNBLOCK 7', 'PAUSE 1', 'UNPAUSE'];
  for (const subcommand of subcommands) {
    it(`lets CLIENT ${subcommand} fail`, () =>
      withClient(async (client, { services }) => {
        services.ask = async () => [];
        expect(await client.send(`CLIENT ${subcommand}\r\n`).line()).to.match(/^-TRYAGAIN/);
      }));
  }
});
