import { expect } from 'chai';
import { describe, it } from 'mocha';
import type { ClusterCall } from './cluster-call.ts';
import { coverAllNodes } from './cover-all-nodes.ts';

interface Situation {
  readonly topologyAtMs?: number;
  readonly missingMs?: (nowMs: number) => number | undefined;
  readonly answersAtMs?: number;
}

/** Returns the error, or the time of the reply. Each attempt takes two promises. */
async function runQuestion(situation: Situation): Promise<string> {
  const { topologyAtMs = 0, missingMs, answersAtMs = 0 } = situation;
  let nowMs = -4_000;
  const nodes = [{ name: 'self' }, { name: 'other' }];
  const call = {
    isGone: () => false,
    router: {
      otherNodes: () => [],
      missingMs: (node: string) => (node === 'self' ? 0 : missingMs?.(nowMs)),
    },
    services: {
      identity: { node: 'self' },
      clock: { monotonicMs: () => (nowMs += 2_000) },
      settings: () => ({ promiseMilliseconds: 1_000 }),
      topology: { current: () => (nowMs < topologyAtMs ? undefined : { nodes }) },
    },
  } as unknown as ClusterCall;
  const collect = async () => (nowMs < answersAtMs ? undefined : Buffer.from(`${nowMs}`));
  return String(await coverAllNodes(call, collect));
}

describe('a question to all nodes', () => {
  it('waits until a new node knows the others, and is connected to them', async () => {
    const missingMs = (nowMs: number) => (nowMs < 4_000 ? nowMs : undefined);
    expect(await runQuestion({ topologyAtMs: 2_000 })).to.equal('2000');
    expect(await runQuestion({ topologyAtMs: 2_000, missingMs })).to.equal('4000');
  });

  it('waits only until a node has been missing for ten promises', async () => {
    expect(await runQuestion({ missingMs: (nowMs) => nowMs + 6_000 })).to.equal('4000');
    expect(await runQuestion({ missingMs: () => 10_000 })).to.equal('0');
  });

  it('is repeated if an answer is lost, and fails at last', async () => {
    expect(await runQuestion({ answersAtMs: 2_000 })).to.equal('2000');
    expect(await runQuestion({ answersAtMs: 60_000 })).to.match(/^-TRYAGAIN/);
  });
});
