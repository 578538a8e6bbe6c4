/** The API server is away, or loses an object. */
import { setTimeout as sleep } from 'node:timers/promises';
import { expect } from 'chai';
import { after, before, describe, it } from 'mocha';
import { continueApiServer, stopApiServer } from '../cluster/access.ts';
import { pollMs } from '../cluster/limits.ts';
import { waitUntil } from '../cluster/run-command.ts';
import { type Access, quantiles, resumedMs, successEnds } from '../history/figures.ts';
import { msBetween, nowNs } from '../history/operation.ts';
import { ownCluster, testEnvironment } from '../support/environment.ts';
import { againWithinMs, requireThree } from '../support/fault-clusters.ts';
import { appendFigures, type FaultCluster, FaultScenario } from '../support/fault-scenario.ts';
import { kubectl } from '../support/kubectl.ts';
import { signalPod } from '../support/pods.ts';
import { readFirstShard } from '../support/shards.ts';

/**
 * Time of the outage without another fault. Then a leader is killed in the same outage, because a
 * minute is long in CI.
 */
const aloneMs = 60_000;
const withoutLeaderMs = 20_000;
/** Separates the kill from the time before, so that interrupted operations don't count there. */
const apartMs = 1_000;
/** Nobody may notice an outage of only the API server. This is shorter than a failover. */
const quietMs = testEnvironment().promiseMs;
/** The API server counts as back after this time without a failure. */
const steadyMs = 3_000;
/** A missing answer counts as a failure after this time. */
const answerMs = 1_000;
/** Time in which the operator creates a Lease again. */
const newLeaseMs = 60_000;

/**
 * Returns the time of the first answer after which no request fails. After a long stop, the API
 * server answers some requests. Then it opens its own connections again and does not answer for
 * seconds.
 */
async function answersNs({ namespace, name }: FaultCluster): Promise<bigint> {
  let sinceNs: bigint | undefined;
  let cause: unknown;
  // `waitUntil` would pause for long after a failure, and so measure a later return.
  for (
    const endMs = performance.now() + newLeaseMs;
    performance.now() < endMs;
    await sleep(pollMs)
  ) {
    try {
      await readFirstShard(namespace, name, answerMs);
      sinceNs ??= nowNs();
      if (msBetween(sinceNs, nowNs()) > steadyMs) return sinceNs;
    } catch (error) {
      sinceNs = undefined;
      cause = error;
    }
  }
  throw new Error(`the API server does not answer steadily after ${newLeaseMs} ms`, { cause });
}

describe('the API server is away', function outage() {
  this.timeout(300_000);
  let three: FaultCluster;
  before(async () => {
    three = await requireThree();
  });
  after(() => continueApiServer(ownCluster()));

  it('for 60 s: everything works until a leader is killed, and again after its return', async () => {
    let returnedNs = 0n;
    const alone = await FaultScenario.play(
      'API server stopped for 60 s, then a leader killed',
      three,
      async (scenario) => {
        const before = await scenario.shards();
        const pod = await scenario.leadingPod();
        const { name } = pod.metadata;
        stopApiServer(ownCluster());
        try {
          await scenario.strike([], () => sleep(aloneMs), before);
          await sleep(apartMs);
          const killedIn = scenario.strike(
            [name],
            async () => {
              signalPod(pod, 'SIGKILL');
              await sleep(withoutLeaderMs);
              continueApiServer(ownCluster());
              returnedNs = await answersNs(three);
              await scenario.waitForSuccessors([name], before);
            },
            before,
          );
          await killedIn;
        } finally {
          continueApiServer(ownCluster());
        }
        await scenario.waitUntilInSync();
      },
    );
    const nothing = alone.figures.get('nothing');
    expect(nothing?.reads.maxMs, 'reads while it is away').to.be.below(quietMs);
    expect(nothing?.writes.maxMs, 'writes while it is away').to.be.below(quietMs);
    const resumed = (access: Access) =>
      quantiles(
        Array.from({ length: three.shards }, (_, shard) => {
          const ms = resumedMs(successEnds(alone.history, { shard, access }), returnedNs);
          return ms ?? Number.POSITIVE_INFINITY;
        }),
      );
    const [reads, writes] = [resumed('reads'), resumed('writes')];
    const shards = 'a replica, from its return on';
    appendFigures({ rows: [{ fault: alone.title, shards, reads, writes }], histories: [] });
    expect(reads.maxMs, 'reads after its return').to.be.below(againWithinMs);
    expect(writes.maxMs, 'writes after its return').to.be.below(againWithinMs);
  });

  it('a Lease is deleted by hand: its leader continues, and the operator creates it again', async () => {
    const findings = await FaultScenario.play(
      'Lease of a shard deleted',
      three,
      async (scenario) => {
        const before = await scenario.shards();
        const [old] = before;
        await scenario.strike([], async () => {
          await kubectl('delete', 'lease', '-n', three.namespace, `${three.name}-shard-0`);
          await waitUntil('there is a Lease again, with a leader', newLeaseMs, async () => {
            const now = (await scenario.shards()).find(({ shard }) => shard === 0);
            return now?.leader !== undefined && now.epoch > (old?.epoch ?? 0);
          });
        });
        const now = (await scenario.shards()).find(({ shard }) => shard === 0);
        expect(now?.generation, 'no data was lost').to.equal(old?.generation);
        await scenario.waitUntilInSync();
      },
    );
    for (const { reads, writes } of findings.figures.values()) {
      expect(reads.maxMs).to.be.below(againWithinMs);
      expect(writes.maxMs).to.be.below(againWithinMs);
    }
  });
});
