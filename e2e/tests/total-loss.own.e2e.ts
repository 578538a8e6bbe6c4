/**
 * All copies are lost at once. No data can remain, so the tests check that the nodes serve nothing
 * wrong.
 */
import { setTimeout as sleep } from 'node:timers/promises';
import { expect } from 'chai';
import { before, describe, it } from 'mocha';
import { waitUntil } from '../cluster/run-command.ts';
import { nowNs, type Operation } from '../history/operation.ts';
import { nodePods } from '../support/demo.ts';
import { requireThree } from '../support/fault-clusters.ts';
import { type FaultCluster, FaultScenario, waitUntilInSync } from '../support/fault-scenario.ts';
import { getItems, kubectl } from '../support/kubectl.ts';
import { signalPod } from '../support/pods.ts';
import type { Shard } from '../support/shards.ts';

/** This is long enough for the nodes to restart and to make a mistake. */
const heldMs = 15_000;
const againMs = 90_000;

describe('all nodes die at once', function totalLoss() {
  this.timeout(240_000);
  let three: FaultCluster;
  before(async () => {
    three = await requireThree();
  });

  const killAll = async () => {
    for (const pod of await nodePods(three.namespace, three.name)) signalPod(pod, 'SIGKILL');
  };
  const patch = (totalLoss: string) => {
    const spec = JSON.stringify({ spec: { failover: { totalLoss } } });
    return kubectl('patch', 'rdb', three.name, '-n', three.namespace, '--type=merge', '-p', spec);
  };
  const untilRestarted = (scenario: FaultScenario, old: readonly Shard[]) =>
    waitUntil('every shard starts again', againMs, async () => {
      const now = await scenario.shards();
      return now.every(
        ({ leader, generation }, index) =>
          leader !== undefined && generation > (old[index]?.generation ?? 0),
      );
    });

  it('Hold: no data is served until a person accepts the loss', async () => {
    let killedNs = 0n;
    let old: readonly Shard[] = [];
    const findings = await FaultScenario.play(
      'SIGKILL of all nodes, totalLoss: Hold',
      three,
      async (scenario) => {
        old = await scenario.shards();
        await killAll();
        killedNs = nowNs();
        await sleep(heldMs);
        const now = await scenario.shards();
        expect(now.map(({ generation }) => generation)).to.deep.equal(
          old.map(({ generation }) => generation),
        );
      },
      { finalReads: false },
    );
    const served = findings.history.filter(
      (one) => one.outcome === 'ok' && begunAfter(killedNs, one),
    );
    expect(served.map(({ key, kind }) => `${kind} ${key}`)).to.deep.equal([]);
    const readObject = async () =>
      await kubectl('get', 'rdb', three.name, '-n', three.namespace, '-o', 'yaml');
    await waitUntil('the status names the reason', againMs, async () =>
      /DataLossHeld/.test(await readObject()),
    );
    const shards = old.map(({ shard }) => shard).join(',');
    const order = `rdb.dev/accept-data-loss=${shards}`;
    await kubectl('annotate', 'rdb', three.name, '-n', three.namespace, order);
    await waitUntilInSync(three);
  });

  it('Reset: the next generation starts empty, and the operator reports it', async () => {
    await patch('Reset');
    let killedMs = Number.POSITIVE_INFINITY;
    const findings = await FaultScenario.play(
      'SIGKILL of all nodes, totalLoss: Reset',
      three,
      async (scenario) => {
        await sleep(2_000); // The nodes read their configuration again.
        const old = await scenario.shards();
        const killedNs = nowNs();
        // Timestamps of Kubernetes have whole seconds.
        killedMs = Math.floor(Date.now() / 1000) * 1000;
        await killAll();
        await untilRestarted(scenario, old);
        scenario.endHistory(killedNs);
        await scenario.waitUntilInSync();
      },
      { finalReads: false },
    );
    expect(findings.history.length).to.be.above(0);
    // The earlier test has caused such an Event, too.
    await waitUntil('a new Event reports the loss', againMs, async () => {
      const selector = `type=Warning,reason=ShardsReset,involvedObject.name=${three.name}`;
      const events = await getItems('events', '-n', three.namespace, '--field-selector', selector);
      return events.some(
        ({ metadata }) => Date.parse(metadata.creationTimestamp ?? '') >= killedMs,
      );
    });
    await patch('Hold');
  });
});

const begunAfter = (ns: bigint, { startNs }: Operation): boolean => BigInt(startNs) > ns;
