/** Tests BullMQ and Bull, the job queues of most Node.js applications, while nodes are killed. */
import { expect } from 'chai';
import { after, before, describe, it } from 'mocha';
import { type Database, startDatabase } from '../support/database.ts';
import { openBull, openBullMQ, Runs, runJobs } from './tested-queues.ts';

/** The scripts of the queues use several keys, so they need a whole database. */
const number = 1;

describe('job queues of Node.js', () => {
  let database: Database;
  before(async () => {
    database = await startDatabase();
  });
  after(() => database?.[Symbol.asyncDispose]());

  for (const [name, open] of Object.entries({ BullMQ: openBullMQ, Bull: openBull })) {
    for (const isOwn of [false, true]) {
      const which = isOwn ? 'the node dies that it is connected to' : 'another node dies';
      it(`${name} loses no job when ${which}`, async () => {
        const leader = database.leaderOf(number);
        const node = isOwn ? leader : (leader + 1) % 3;
        // If another node dies, all jobs must complete without the repetition of stalled ones.
        const runs = new Runs({ repeatsStalled: isOwn });
        await using queue = open(await database.serviceUrl({ node, number }), runs);
        await runJobs(queue, runs, () => database.kill(leader));
        if (!isOwn) expect(runs.stalled).to.deep.equal([]);
      });
    }
  }
});
