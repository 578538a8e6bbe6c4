/** All nodes of a cluster with volumes end at once. Their processes die, but no disk loses power. */
import { expect } from 'chai';
import { after, before, describe, it } from 'mocha';
import { waitUntil } from '../cluster/run-command.ts';
import { nodePods } from '../support/demo.ts';
import { makeFaultCluster, patientFailover } from '../support/fault-clusters.ts';
import { type FaultCluster, FaultScenario, waitUntilInSync } from '../support/fault-scenario.ts';
import { kubectl } from '../support/kubectl.ts';
import { processOf } from '../support/pods.ts';
import { nodeOf, type Shard, shardsOf } from '../support/shards.ts';
import {
  blockVolume,
  damageVolume,
  deleteVolumes,
  emptyVolume,
  makeVolumes,
  persistence,
  rememberLog,
  renewVolume,
} from '../support/volumes.ts';

const stored: FaultCluster = {
  ...{ namespace: 'e2e-histories', name: 'stored', nodes: 3, shards: 12, replicationFactor: 3 },
};
const { namespace, name } = stored;
const kills = 3;
const againMs = 120_000;
const acceptance = /kubectl .*accept-data-loss=\S+$/m;
/** While a node still starts, another command is offered. It gives up missing volumes, but not a failing one. */
const acceptanceOfOlderCopies = /(?<=older copies of [^:]+: )kubectl .*accept-data-loss=\S+$/m;

describe('all nodes with volumes end', function volumes() {
  this.timeout((kills + 1) * againMs);

  before(async () => {
    await makeVolumes(stored);
    // One test gives all leaderships to one node, and they must stay there.
    const rebalance = { mode: 'Disabled' };
    await makeFaultCluster(stored, { persistence, rebalance, failover: patientFailover });
  });
  after(async () => {
    await kubectl('delete', 'rdb', '-n', stored.namespace, stored.name, '--ignore-not-found');
    await deleteVolumes(stored);
  });

  const rdb = (...words: string[]) =>
    kubectl('exec', '-n', namespace, `${name}-1`, '--', 'rdb', ...words);
  const killAll = async (whileStopped?: () => void) => {
    const pods = await nodePods(stored.namespace, stored.name);
    // The search for a process takes long enough for the last node to shrink its in-sync sets.
    const pids = pods.map((pod) => processOf(pod));
    if (whileStopped !== undefined) {
      for (const pid of pids) process.kill(pid, 'SIGSTOP');
      whileStopped();
    }
    for (const pid of pids) process.kill(pid, 'SIGKILL');
  };
  const leadAllOn = async (scenario: FaultScenario, node: string) => {
    const isDone = ({ leader, assignment }: Shard) =>
      assignment[0] === node && leader?.startsWith(`${node}/`) === true;
    for (const { shard } of (await scenario.shards()).filter((one) => !isDone(one))) {
      await kubectl(
        'exec',
        '-n',
        stored.namespace,
        node,
        '--',
        'rdb',
        'lead',
        `${shard}`,
        '--on',
        node,
      );
    }
    await waitUntil(`${node} leads all shards`, againMs, async () =>
      (await scenario.shards()).every(isDone),
    );
    await scenario.waitUntilInSync();
  };
  const untilRecovered = async (scenario: FaultScenario, old: readonly Shard[]) => {
    await waitUntil('every shard continues with a stored copy', againMs, async () => {
      const now = await scenario.shards();
      return now.every(
        ({ leader, generation }, shard) =>
          leader !== undefined && generation > (old[shard]?.generation ?? 0),
      );
    });
    await scenario.waitUntilInSync();
  };
  const awaitAdvice = async (pattern: RegExp): Promise<string> => {
    const messages = 'jsonpath={range .status.conditions[*]}{.message}{"\\n"}{end}';
    let command = '';
    await waitUntil(`a condition has the command ${pattern}`, againMs, async () => {
      const message = await kubectl('get', 'rdb', '-n', namespace, name, '-o', messages);
      command = pattern.exec(message)?.[0] ?? '';
      return command !== '';
    });
    return command;
  };
  const followAdvice = async (commands: string): Promise<void> => {
    for (const command of commands.split(' && ')) await kubectl(...command.split(' ').slice(1));
  };

  it('killed at once, and one volume stores nothing: the others continue', async () => {
    await rdb('set', 'before', 'kept');
    const old = await waitUntilInSync(stored);
    expect(old.map(({ assignment }) => assignment[0])).to.include(`${name}-0`);
    {
      using _blocked = blockVolume(stored, 0);
      await killAll();
      await waitUntil('two nodes have all shards', againMs, async () =>
        (await shardsOf(namespace, name)).every(
          ({ leader, generation, inSync }, shard) =>
            generation > (old[shard]?.generation ?? 0) &&
            nodeOf(leader) !== `${name}-0` &&
            inSync.length === 2,
        ),
      );
      expect(await rdb('get', 'before')).to.contain('kept');
    }
    await waitUntilInSync(stored);
  });

  it('killed at once, and only a failing volume has the last write: one shard waits', async () => {
    await waitUntilInSync(stored);
    await rdb('set', 'last', 'older');
    const resets = [1, 2].map((ordinal) => rememberLog(stored, ordinal));
    await rdb('set', 'last', 'newer');
    {
      using _blocked = blockVolume(stored, 0);
      await killAll(() => {
        for (const reset of resets) reset();
      });
      const command = await awaitAdvice(acceptanceOfOlderCopies);
      const pods = [`pod/${name}-1`, `pod/${name}-2`];
      await kubectl('wait', '-n', namespace, '--for=condition=Ready', '--timeout=60s', ...pods);
      const countWaiting = async () =>
        (await shardsOf(namespace, name)).filter(({ leader }) => leader === undefined).length;
      expect(await countWaiting()).to.equal(1);
      await followAdvice(command);
      await waitUntil('the shard continues', againMs, async () => (await countWaiting()) === 0);
      expect(await rdb('get', 'last')).to.contain('older');
    }
    await waitUntilInSync(stored);
    expect(await rdb('get', 'last')).to.contain('older');
    await waitUntil('the acceptance is removed', againMs, async () => {
      const path = 'jsonpath={.metadata.annotations}';
      return !(await kubectl('get', 'rdb', '-n', namespace, name, '-o', path)).includes(
        'accept-data-loss',
      );
    });
  });

  it(`killed at once, ${kills} times: no acknowledged write is lost`, async () => {
    await FaultScenario.play(
      `SIGKILL of all nodes with volumes, ${kills} times`,
      stored,
      async (scenario) => {
        for (let turn = 0; turn < kills; turn++) {
          const old = await scenario.shards();
          await killAll();
          await untilRecovered(scenario, old);
        }
      },
    );
    const events = await kubectl(
      ...['events', '-n', stored.namespace, '--for', `rdb/${stored.name}`],
    );
    expect(events).to.match(/ShardsRecovered/);
    expect(events).not.to.match(/ShardsReset/);
  });

  it('killed at once, and one volume is lost: the others have all data', async () => {
    await FaultScenario.play(
      'SIGKILL of all nodes, and the loss of a volume',
      stored,
      async (scenario) => {
        // A node without leaderships has no write that the others lack.
        await leadAllOn(scenario, `${stored.name}-0`);
        const old = await scenario.shards();
        emptyVolume(stored, 2);
        await killAll();
        await untilRecovered(scenario, old);
      },
    );
  });

  it('killed at once, and two volumes are damaged: the conditions guide the repair', async () => {
    await waitUntilInSync(stored);
    await rdb('set', 'before the damage', 'kept');
    const damaged = [0, 2];
    await killAll(() => {
      for (const ordinal of damaged) damageVolume(stored, ordinal);
    });
    await followAdvice(await awaitAdvice(acceptance));
    for (const ordinal of damaged) {
      await followAdvice(
        await awaitAdvice(RegExp(`kubectl -n \\S+ delete pvc data-${name}-${ordinal} .*`)),
      );
      await renewVolume(stored, ordinal);
    }
    await waitUntilInSync(stored);
    expect(await rdb('get', 'before the damage')).to.contain('kept');
  });

  it('deleted at once: they return with all data', async () => {
    await FaultScenario.play(
      'kubectl delete pod of all nodes with volumes',
      stored,
      async (scenario) => {
        const names = (await nodePods(stored.namespace, stored.name)).map(
          ({ metadata }) => metadata.name,
        );
        await kubectl('delete', 'pod', '-n', stored.namespace, ...names);
        await scenario.waitUntilInSync();
      },
    );
  });
});
