import { ManualScheduler } from '@r-db/kubernetes/testing/manual-scheduler.ts';
import { MemoryLeases } from '@r-db/leases/memory-leases.ts';
import type { ShardLeaseContent } from '@r-db/proto/leases.ts';
import { expect } from 'chai';
import { afterEach, beforeEach, describe, it } from 'mocha';
import { makeLeases } from '../dev/make-leases.ts';
import { IsolationWatch } from './isolation-watch.ts';
import { NodeLease } from './node-lease.ts';
import { identityOf, TestLog, testClusterId } from './testing/support.ts';

describe('isolation of demo-2', () => {
  let scheduler: ManualScheduler;
  let server: MemoryLeases;
  let shardLeases: Map<number, ShardLeaseContent>;
  let connected: string[] | undefined;
  let api: 'works' | 'fails' | 'hangs';
  let reads: number;
  let log: TestLog;
  let others: NodeLease[];
  let watch: IsolationWatch;

  /** The first member leads. */
  function setShard(shard: number, members: number[], assigned = [0, 1, 2]): void {
    const inSync = members.map((ordinal) => identityOf(ordinal));
    const assignment = assigned.map((ordinal) => `demo-${ordinal}`);
    const content: Partial<ShardLeaseContent> = { leader: inSync[0], inSync, assignment };
    shardLeases.set(shard, content as ShardLeaseContent);
  }
  function startNode(ordinal: number, start = 1): NodeLease {
    const lease = new NodeLease({
      store: server.client(`demo-${ordinal}`),
      identity: identityOf(ordinal, start),
      scheduler,
      wallMs: () => scheduler.nowMs(),
      random: () => 0,
      log: new TestLog(),
    });
    void lease.start();
    return lease;
  }
  function killOthers(): void {
    for (const other of others) other[Symbol.dispose]();
  }
  async function passSeconds(seconds: number): Promise<void> {
    for (let second = 0; second < seconds; second++) await scheduler.advance(1_000);
  }
  async function isolate(): Promise<void> {
    connected = [];
    await passSeconds(25);
    expect(watch.problem).to.match(/reaches no leader, although demo-[01] serves/);
  }

  beforeEach(async () => {
    scheduler = new ManualScheduler();
    server = new MemoryLeases({ scheduler });
    const store = server.client('demo-2');
    await makeLeases(store, { cluster: 'demo', clusterId: testClusterId, nodes: 3, shards: 0 });
    others = [startNode(0), startNode(1)];
    shardLeases = new Map();
    setShard(0, [0, 1]);
    setShard(1, [1, 0]);
    connected = ['demo-0', 'demo-1'];
    api = 'works';
    reads = 0;
    log = new TestLog();
    watch = new IsolationWatch({
      identity: identityOf(2),
      store: {
        get: (name) => {
          reads++;
          if (api === 'hangs') return new Promise(() => {});
          return api === 'works' ? store.get(name) : Promise.reject(new Error('away'));
        },
      },
      shardLeases,
      minInSyncReplicas: () => 2,
      connectedNodes: async () => connected,
      scheduler,
      log,
    });
    watch.start();
    await passSeconds(2);
  });
  afterEach(() => {
    watch[Symbol.dispose]();
    killOthers();
  });

  for (const state of ['works', 'fails', 'hangs'] as const) {
    it(`lasts until it reaches a leader, while the API server ${state}`, async () => {
      await isolate();
      api = state;
      await passSeconds(200);
      expect(log.lines).to.deep.equal([`warn not ready: ${watch.problem}`]);
      connected = ['demo-1'];
      await passSeconds(1);
      expect(watch.problem).to.equal(undefined);
    });
  }

  it('continues if it reaches only a node that leads nothing', async () => {
    await isolate();
    connected = ['demo-3'];
    await passSeconds(5);
    expect(watch.problem).not.to.equal(undefined);
  });

  it('ends if all leaders die', async () => {
    await isolate();
    killOthers();
    await passSeconds(100);
    expect(watch.problem).to.equal(undefined);
  });

  it('costs no requests while it reaches one of the leaders', async () => {
    connected = ['demo-0'];
    await passSeconds(100);
    expect({ reads, lines: log.lines }).to.deep.equal({ reads: 0, lines: [] });
  });

  const harmless: Record<string, () => unknown> = {
    'it leads a shard with one copy': () => setShard(2, [2], [2]),
    'it has a copy in sync': () => setShard(1, [1, 2]),
    'no shard has a leader yet': () => [0, 1].map((shard) => setShard(shard, [])),
    'no shard accepts writes': () => [0, 1].map((shard) => setShard(shard, [shard])),
    'all others are dead': killOthers,
    'all others have restarted, and lead nothing': () => {
      killOthers();
      others = [startNode(0, 2), startNode(1, 2)];
    },
    'all others record their end': async () => {
      await passSeconds(5);
      for (const other of others) await other.recordEnd();
    },
    'the API server is away': () => {
      api = 'fails';
    },
    'its data thread does not answer': () => {
      connected = undefined;
    },
    'each cut is short': async () => {
      for (let round = 0; round < 40; round++) {
        connected = [];
        await passSeconds(5);
        connected = ['demo-0'];
        await passSeconds(1);
      }
    },
  };
  for (const [title, arrange] of Object.entries(harmless)) {
    it(`does not begin if ${title}`, async () => {
      connected = [];
      await arrange();
      await passSeconds(100);
      expect(log.lines).to.deep.equal([]);
    });
  }
});
