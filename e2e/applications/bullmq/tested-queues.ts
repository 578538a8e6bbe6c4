/** BullMQ and Bull with jobs of several kinds, for tests that kill nodes. */
import Bull from 'bull';
import { Queue, Worker } from 'bullmq';
import { expect } from 'chai';
import { waitUntil } from '../../cluster/run-command.ts';
import { programMs } from '../support/limits.ts';

/**
 * If a job has lost its worker, it begins again after 10 s. By default, this takes 30 s. But Bull also takes a job for stalled
 * while a slow worker is about to lock it. So without `repeatsStalled`, the queues don't look for such jobs during a test.
 */
function settingsOf({ repeatsStalled }: Runs) {
  const stalledInterval = repeatsStalled ? 1_000 : 3_600_000;
  return { lockDuration: 10_000, stalledInterval, maxStalledCount: 10 };
}

/** The options of each kind of job. The ID of a job begins with its kind. */
const kinds = {
  ordinary: {},
  urgent: { priority: 1 },
  delayed: { delay: 500 },
  failing: { attempts: 2 },
} as const;

/** Every run of a job, by the ID of the job. */
export class Runs {
  readonly all: string[] = [];
  readonly stalled: string[] = [];
  readonly repeatsStalled: boolean;

  constructor({ repeatsStalled }: { readonly repeatsStalled: boolean }) {
    this.repeatsStalled = repeatsStalled;
  }

  run(id: string): void {
    const isFirst = !this.all.includes(id);
    this.all.push(id);
    if (id.startsWith('failing') && isFirst) throw new Error('fails once');
  }

  /** Each job runs as often as it must. It runs again only if the queue has reported it as stalled. */
  check(added: readonly string[]): void {
    const count = (list: readonly string[], id: string): number =>
      list.filter((one) => one === id).length;
    for (const id of added) {
      const expected = id.startsWith('failing') ? 2 : 1;
      expect(count(this.all, id), id).to.be.within(expected, expected + count(this.stalled, id));
    }
  }
}

export interface TestedQueue extends AsyncDisposable {
  add(id: string, options: (typeof kinds)[keyof typeof kinds]): Promise<unknown>;
  /** Returns the number of completed and of failed jobs. */
  counts(): Promise<{ readonly completed: number; readonly failed: number }>;
}

export function openBullMQ(url: string, runs: Runs): TestedQueue {
  const connection = { url, maxRetriesPerRequest: null };
  const queue = new Queue('jobs', { connection });
  const run = async ({ id = '' }): Promise<void> => runs.run(id);
  const worker = new Worker('jobs', run, { connection, concurrency: 4, ...settingsOf(runs) });
  queue.on('error', () => undefined);
  worker.on('error', () => undefined);
  worker.on('stalled', (id) => runs.stalled.push(id));
  return {
    add: (id, options) => queue.add('job', {}, { ...options, jobId: id }),
    counts: async () => {
      const { completed = 0, failed = 0 } = await queue.getJobCounts('completed', 'failed');
      return { completed, failed };
    },
    [Symbol.asyncDispose]: async () => {
      await worker.close();
      await queue.obliterate({ force: true });
      await queue.close();
    },
  };
}

export function openBull(url: string, runs: Runs): TestedQueue {
  const settings = settingsOf(runs);
  const queue = new Bull('mail', url, { redis: { maxRetriesPerRequest: null }, settings });
  queue.on('error', () => undefined);
  queue.on('stalled', ({ id }) => runs.stalled.push(String(id)));
  // This promise never resolves if the queue is closed while a worker pauses after a lost connection.
  void queue.process(4, async ({ id }) => runs.run(String(id)));
  return {
    add: (id, options) => queue.add({}, { ...options, jobId: id }),
    counts: () => queue.getJobCounts(),
    [Symbol.asyncDispose]: async () => {
      await queue.obliterate({ force: true });
      await queue.close();
    },
  };
}

/** Adds jobs while `fault` runs. Resolves when all of them are complete, and checks how often they ran. */
export async function runJobs(
  queue: TestedQueue,
  runs: Runs,
  fault: () => Promise<unknown>,
): Promise<void> {
  const added: string[] = [];
  const addJobs = async (): Promise<void> => {
    for (const [kind, options] of Object.entries(kinds)) {
      const id = `${kind}-${added.length}`;
      // A client can send this again after a lost connection. The ID makes that harmless.
      await queue.add(id, options);
      added.push(id);
    }
  };
  let isOver = false;
  const adding = (async () => {
    while (!isOver) await addJobs();
  })();
  try {
    await waitUntil('the first jobs', programMs, () => runs.all.length > 20);
    await fault();
  } finally {
    isOver = true;
  }
  await adding;
  await addJobs();
  await waitUntil('all jobs', programMs, async () => {
    const { completed, failed } = await queue.counts();
    if (failed > 0) return `${failed} jobs have failed`;
    return completed === added.length || `${completed} of ${added.length} are complete`;
  });
  runs.check(added);
}
