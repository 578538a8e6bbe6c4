import { expect } from 'chai';
import { describe, it } from 'mocha';
import { serveResp } from '../server/testing/serve-resp.ts';
import { ClientPlaces } from './client-places.ts';
import { users } from './testing/sample-users.ts';

describe('a connection with a place from another thread', () => {
  it('keeps it, even if its own thread looks for a surplus first', async () => {
    await using served = await serveResp({ users, threads: 2, settings: { connectionsMax: 1 } });
    const threads = served.statistics.rows.map((row) => new ClientPlaces(served.services, row));
    const closed: number[] = [];
    for (const [thread, places] of threads.entries()) {
      expect(places.takePlace()).to.equal(true);
      places.addStranger({ connection: { destroy: () => closed.push(thread) } }, 'address');
    }
    for (const places of threads.toReversed()) places.closeSurplus();
    expect(closed).to.deep.equal([0]);
  });
});
