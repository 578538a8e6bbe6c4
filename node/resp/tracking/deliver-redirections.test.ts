import { expect } from 'chai';
import { describe, it } from 'mocha';
import type { ClientTime } from '../../runtime/client-time.ts';
import type { RespConnection } from '../resp-connection.ts';
import { deliverRedirections } from './deliver-redirections.ts';

describe('the delivery of redirected invalidations', () => {
  it('finds the targets without a search', async () => {
    const connections = new Map<number, RespConnection>();
    for (let id = 1; id <= 1000; id++) {
      const client = { id, protocol: 2, user: { name: 'app', isLoggedIn: true } };
      connections.set(id, { client } as unknown as RespConnection);
    }
    let turns = 0;
    // The thread has time for one connection in each turn.
    const time = { isOver: true, nextTurn: async () => void turns++ } as unknown as ClientTime;
    const redirections = [
      { target: 1001, user: 'app', messages: undefined },
      { target: 700, user: 'app', messages: undefined },
      { target: 700, user: 'other', messages: undefined },
    ];
    const { delivered } = await deliverRedirections(connections, redirections, time);
    expect(delivered).to.deep.equal([1]);
    expect(turns).to.be.at.most(2);
  });
});
