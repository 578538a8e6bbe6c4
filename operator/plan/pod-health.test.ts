import { expect } from 'chai';
import { describe, it } from 'mocha';
import type { Pod } from '../kubernetes-objects.ts';
import { limits } from '../limits.ts';
import { hasCrashedAfter, podFault } from './pod-health.ts';

function faultAfter(ageMs: number, spec: NonNullable<Pod['spec']>): string | undefined {
  const metadata = { name: 'demo-0', creationTimestamp: new Date(0).toISOString() };
  const pod = { apiVersion: 'v1', kind: 'Pod', metadata, spec, status: { phase: 'Pending' } };
  return podFault(pod, ageMs).text;
}

describe('the fault of a pending pod', () => {
  const { podStartMs, unhealthyAfterMs } = limits;

  it('names a scheduler that has not placed it for a minute', () => {
    expect(faultAfter(podStartMs, { schedulerName: 'strok' })).not.to.contain('scheduler');
    expect(faultAfter(unhealthyAfterMs, { schedulerName: 'strok' })).to.match(
      /^the scheduler strok has not placed its pod; .* scheduling\.schedulerName$/,
    );
  });

  it('names neither the default scheduler, nor one that has chosen a host', () => {
    const placed = { schedulerName: 'stork', nodeName: 'host-1' };
    for (const spec of [{}, { schedulerName: 'default-scheduler' }, placed]) {
      expect(faultAfter(unhealthyAfterMs, spec)).to.equal('not ready for more than a minute');
    }
  });
});

describe('the fault of a deleted pod that stays', () => {
  it('names its finalizers', () => {
    const deletionTimestamp = new Date(0).toISOString();
    const metadata = { name: 'demo-0', deletionTimestamp, finalizers: ['example.com/hold'] };
    const { text } = podFault({ apiVersion: 'v1', kind: 'Pod', metadata }, limits.podOverdueMs);
    expect(text).to.match(/does not end; it has the finalizers example\.com\/hold$/);
  });
});

describe('the fault of a pod that has restarted several times, and is not ready', () => {
  it('is no crash loop after its container has run for a minute', () => {
    const state = { running: { startedAt: new Date(0).toISOString() } };
    const status = { containerStatuses: [{ name: 'node', restartCount: 3, state }] };
    const pod = { apiVersion: 'v1', kind: 'Pod', metadata: { name: 'demo-0' }, status };
    expect(podFault(pod, 1_000).text).to.equal('CrashLoopBackOff (3 restarts)');
    expect(podFault(pod, limits.unhealthyAfterMs).text).to.equal(
      'running, but not ready for more than a minute (3 restarts)',
    );
  });
});

describe('a crash that the kubelet reports', () => {
  function crashAtTenSeconds(state: object): Pod {
    const lastState = { terminated: { finishedAt: '1970-01-01T00:00:10Z' } };
    const status = { containerStatuses: [{ name: 'node', state, lastState }] };
    return { apiVersion: 'v1', kind: 'Pod', metadata: { name: 'demo-0' }, status } as Pod;
  }

  it('has ended only a process that wrote its Lease before it', () => {
    const pod = crashAtTenSeconds({ waiting: { reason: 'CrashLoopBackOff' } });
    expect([9_000, 10_999, 11_000].map((ms) => hasCrashedAfter(pod, ms))).to.eql([
      true,
      true,
      false,
    ]);
  });

  it('proves nothing if the next process can have started in the same second', () => {
    expect(hasCrashedAfter(crashAtTenSeconds({ running: {} }), 10_500)).to.equal(false);
  });
});
