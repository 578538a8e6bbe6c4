import { resourceTypes } from '@r-db/kubernetes/resources.ts';
import { expect } from 'chai';
import { afterEach, beforeEach, describe, it } from 'mocha';
import type { Pod } from '../kubernetes-objects.ts';
import { limits } from '../limits.ts';
import type { RDbClusterSpec } from '../rdbcluster.ts';
import { World } from '../testing/world.ts';

describe('pods that share a host', () => {
  let world: World;
  let deleted: string[];
  beforeEach(() => start({ replicationFactor: 3 }));
  afterEach(() => world[Symbol.asyncDispose]());

  async function start(spec: Partial<RDbClusterSpec>): Promise<void> {
    world = await World.start();
    world.create(spec);
    await world.settle();
    deleted = [];
    world.api.objects.onChange(({ resource, before, after }) => {
      if (resource.kind === 'Pod' && after === undefined && before !== undefined) {
        deleted.push(before.metadata.name);
      }
    });
  }

  const hostOf = (node: string) => world.get(resourceTypes.Pod, node).spec?.['nodeName'];

  /** Simulates the drain of the host of demo-2, whose pod then starts next to demo-0. */
  async function drainLastHost(): Promise<void> {
    world.kubernetes.cordonedHosts.add('host-2');
    world.kubernetes.removePod('demo-2');
    await world.settle();
    expect(hostOf('demo-2')).to.equal('host-0');
    world.kubernetes.cordonedHosts.clear();
    deleted = [];
  }

  it('are spread again when the other host is back, with an Event', async () => {
    await drainLastHost();
    await world.settle();
    expect(deleted).to.deep.equal(['demo-2']);
    expect(hostOf('demo-2')).to.equal('host-2');
    expect(world.eventReasons()).to.include('SpreadingNodes');
    expect(world.reasonOf('Balanced')).to.equal('Balanced');
  });

  it('wait for the end of an import, which would fail with the pod', async () => {
    await drainLastHost();
    world.kubernetes.cordonedHosts.add('host-2');
    world.createImport({ server: { name: 'old', key: 'url' } });
    await world.settle();
    world.kubernetes.cordonedHosts.clear();
    await world.settle();
    expect(deleted).to.deep.equal([]);
    world.kubernetes.jobs.endOf = () => ({ succeeds: true, output: '' });
    await world.settle();
    expect(deleted).to.deep.equal(['demo-2']);
  });

  it('wait for the end of a scale-in, because the scheduler counts the leaving pods', async () => {
    world.editSpec({ nodes: 4 });
    await world.settle();
    world.kubernetes.cordonedHosts.add('host-2');
    world.kubernetes.removePod('demo-2');
    await world.settle();
    deleted = [];
    world.editSpec({ nodes: 3 });
    await world.reconcile();
    world.kubernetes.cordonedHosts.clear();
    await world.settle();
    expect(deleted).to.have.length(2);
    expect(deleted[0]).to.equal('demo-3');
  });

  it('stay while Kubernetes chooses the same host, and a condition reports them', async () => {
    await drainLastHost();
    world.kubernetes.fullHosts.add('host-2');
    await world.settle();
    world.restartOperator();
    await world.settle();
    expect(deleted).to.deep.equal(['demo-2']);
    expect(world.reasonOf('Balanced')).to.equal('HostsShared');
    world.offsetMs += limits.podSpreadMs;
    world.kubernetes.fullHosts.clear();
    await world.settle();
    expect(deleted).to.deep.equal(['demo-2', 'demo-0']);
    expect(world.reasonOf('Balanced')).to.equal('Balanced');
  });

  it('stay while a password is missing, because only running nodes have it', async () => {
    await world[Symbol.asyncDispose]();
    const passwordSecret = { name: 'missing', key: 'password' };
    const users = [{ name: 'app', access: 'ReadWrite', keys: ['*'], passwordSecret }] as const;
    await start({ replicationFactor: 3, users });
    await drainLastHost();
    await world.settle();
    expect(deleted).to.deep.equal([]);
  });

  it('are tried once each, and again after a day', async () => {
    await drainLastHost();
    world.kubernetes.fullHosts.add('host-2');
    await settleOften(20, limits.podSpreadMs);
    expect(deleted).to.deep.equal(['demo-2', 'demo-0']);
    world.restartOperator();
    await settleOften(40, limits.podSpreadMs);
    expect(deleted.slice(2)).to.deep.equal(['demo-2', 'demo-0']);
  });

  it('do not wait another day if an eviction fails once', async () => {
    await drainLastHost();
    world.kubernetes.fullHosts.add('host-2');
    await settleOften(2, limits.podSpreadMs);
    world.offsetMs += limits.podSpreadAgainMs;
    world.api.setFault(({ subresource }) =>
      subresource === 'eviction' ? { code: 429 } : undefined,
    );
    await world.reconcile();
    world.api.setFault(() => undefined);
    world.offsetMs += limits.evictionRetryMs;
    await world.settle();
    expect(deleted.slice(2)).to.deep.equal(['demo-2']);
  });

  it('stay for good if volumes tie them to their host', async () => {
    await world[Symbol.asyncDispose]();
    const persistence = { mode: 'Log', volumeClaim: {}, whenDeleted: 'Retain' } as const;
    await start({ replicationFactor: 3, persistence });
    await drainLastHost();
    for (const node of ['demo-0', 'demo-2']) world.kubernetes.volumeHosts.set(node, 'host-0');
    for (let day = 0; day < 5; day++) {
      await world.settle();
      world.offsetMs += limits.podSpreadAgainMs;
    }
    expect(deleted).to.deep.equal(['demo-2', 'demo-0']);
    expect(world.reasonOf('Balanced')).to.equal('HostsShared');
    expect(world.condition('Balanced')?.message).to.match(/Volumes can tie them to host-0$/);
  });

  /** Each new pod starts on another of these hosts than before, the one with the fewest pods. */
  function alternateHosts(allowed: readonly string[]): void {
    const { zones, fullHosts } = world.kubernetes;
    world.api.objects.onChange(({ resource, before, after }) => {
      if (resource.kind !== 'Pod' || after !== undefined) return;
      const oldHost = (before as Pod | undefined)?.spec?.nodeName;
      for (const host of zones.keys()) {
        if (allowed.includes(host) && host !== oldHost) fullHosts.delete(host);
        else fullHosts.add(host);
      }
    });
  }

  async function settleOften(times: number, stepMs: number): Promise<void> {
    for (let each = 0; each < times; each++) {
      await world.settle();
      world.offsetMs += stepMs;
    }
  }

  it('are tried once each if they only crowd another host', async () => {
    await drainLastHost();
    alternateHosts(['host-0', 'host-1']);
    await settleOften(12, limits.podSpreadMs);
    expect(deleted).to.have.members(['demo-0', 'demo-1', 'demo-2']);
  });

  for (const count of [2, 4]) {
    it(`stay for good if volumes tie them to a zone with ${count} hosts`, async () => {
      await world[Symbol.asyncDispose]();
      const persistence = { mode: 'Log', volumeClaim: {}, whenDeleted: 'Retain' } as const;
      await start({ replicationFactor: 3, persistence });
      if (count === 2) await drainLastHost();
      const zone = ['host-0', 'host-1', 'host-2', 'host-3'].slice(0, count);
      for (const host of zone) world.kubernetes.zones.set(host, 'a');
      world.kubernetes.zones.set(`host-${count}`, 'b');
      alternateHosts(zone);
      await settleOften(8, limits.podSpreadAgainMs);
      expect(deleted).to.deep.equal([...new Set(deleted)]).and.not.be.empty;
      expect(world.reasonOf('Balanced')).to.equal('HostsShared');
    });
  }

  it('are spread after each of several drains in one day', async () => {
    for (let drain = 0; drain < 4; drain++) {
      await drainLastHost();
      await settleOften(1, limits.podSpreadMs);
      expect(deleted).to.deep.equal(['demo-2']);
    }
  });

  it('stay where they are if their node affinity excludes the free host', async () => {
    const matchFields = [{ key: 'metadata.name', operator: 'NotIn', values: ['host-2'] }];
    const required = { nodeSelectorTerms: [{ matchFields }] };
    const nodeAffinity = { requiredDuringSchedulingIgnoredDuringExecution: required };
    world.editSpec({ scheduling: { affinity: { nodeAffinity } } });
    await world.settle();
    await drainLastHost();
    await world.settle();
    expect(deleted).to.deep.equal([]);
    expect(world.reasonOf('Balanced')).not.to.equal('HostsShared');
  });

  it('stay where they are if the free host takes no pods of this cluster', async () => {
    world.editSpec({ scheduling: { nodeSelector: { disk: 'fast' } } });
    await world.settle();
    await drainLastHost();
    await world.settle();
    expect(deleted).to.deep.equal([]);
  });
});
