/** Tests RQ, a job queue for Python. */
import { expect } from 'chai';
import { after, before, describe, it } from 'mocha';
import { type Database, startDatabase } from '../support/database.ts';
import { repeatedJobs } from '../support/finished-jobs.ts';
import { installMs } from '../support/limits.ts';
import { Program } from '../support/program.ts';
import { installPython } from '../support/python.ts';

const folder = import.meta.dirname;
/** RQ uses several keys in transactions, so it needs a whole database. */
const number = 1;

describe('RQ', () => {
  let database: Database;
  let python: string;
  before(async function () {
    this.timeout(installMs);
    python = await installPython('rq', folder);
    database = await startDatabase();
  });
  after(() => database?.[Symbol.asyncDispose]());
  const options = (node: number) => ({
    directory: folder,
    environment: { RQ_REDIS_URL: database.url({ node, number }) },
  });
  const worker = [...['-m', 'rq.cli', 'worker', '--with-scheduler'], 'high', 'low'];

  it('runs jobs in the order of their priorities', async () => {
    await using sender = new Program([python, 'send.py', 'priorities'], options(0));
    await sender.printed(/sent/);
    await using _worker = new Program([python, ...worker], options(1));
    expect(await sender.ended, sender.output).to.equal(0);
  });

  it('starts 1,000 jobs that are due together, and adds as many at once', async () => {
    await using sender = new Program([python, 'send.py', 'backlog'], options(0));
    expect(await sender.ended, sender.output).to.equal(0);
  });

  it('loses no job when a node dies, also with delays and retries', async () => {
    const leader = database.leaderOf(number);
    const survivor = options((leader + 1) % 3);
    await using consumer = new Program([python, ...worker], survivor);
    await using sender = new Program([python, 'send.py', 'continuously'], survivor);
    await sender.printed(/ jobs/);
    await database.kill(leader);
    sender.signal('SIGUSR1');
    await checkResults(sender, consumer);
    // The connections survive, so nothing is repeated.
    expect(repeatedJobs(consumer)).to.deep.equal([]);
  });

  it('loses no job when the node dies to which its processes are connected', async () => {
    const leader = database.leaderOf(number);
    const environment = { RQ_REDIS_URL: await database.serviceUrl({ node: leader, number }) };
    const own = { directory: folder, environment };
    await using sender = new Program([python, 'send.py', 'interrupted'], own);
    await sender.printed(/ jobs/);
    await database.kill(leader);
    sender.signal('SIGUSR1');
    // A worker ends when it loses its connection after a job. Then Kubernetes would start it again.
    const again = ['sh', '-c', 'while true; do "$@"; done', 'sh'];
    await using consumer = new Program([...again, python, ...worker], own);
    // A worker that takes a job at the moment of the kill would lose it, as with Redis.
    await sender.printed(/idle/);
    await database.kill(leader);
    sender.signal('SIGUSR1');
    await checkResults(sender, consumer);
    // After each kill, the sender or the worker can repeat the command that had no reply.
    expect(
      repeatedJobs(consumer).length,
      `${repeatedJobs(consumer)}${consumer.output}`,
    ).to.be.at.most(2);
  });
});

async function checkResults(sender: Program, worker: Program): Promise<void> {
  const how = await sender.ended;
  expect(how, `${sender.output}\nThe worker:\n${worker.output}`).to.equal(0);
  expect(sender.output).to.match(/all \d+ jobs have the right result/);
}
