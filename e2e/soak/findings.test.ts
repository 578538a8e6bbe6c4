import { expect } from 'chai';
import { describe, it } from 'mocha';
import { Findings } from './findings.ts';
import { soakLimits } from './limits.ts';
import type { Refusal } from './shard-writer.ts';

const refusal = (more: Partial<Refusal>): Refusal => ({
  fromMs: more.atMs ?? Date.now(),
  atMs: Date.now(),
  shard: 1,
  operation: 'write',
  error: 'OOM',
  ...more,
});

describe('the findings of a soak test', () => {
  it('accept an out-of-memory error only when memory is full', () => {
    const lines: string[] = [];
    const findings = new Findings({ print: (line) => lines.push(line), evicts: false });
    findings.observeMemory(0.5);
    findings.judge(refusal({}));
    // Memory was filling up when the write was rejected.
    findings.observeMemory(0.95);
    findings.judge(refusal({ error: 'OUT_OF_MEMORY' }));
    findings.observeMemory(0.6);
    findings.observeMemory(0.5);
    expect(lines).to.deep.equal([]);
    findings.judge(refusal({}));
    findings.observeMemory(0.4);
    expect(lines).to.deep.equal([]);
    findings.observeMemory(0.4);
    findings.judge(refusal({ shard: 2 }));
    findings.finish();
    expect(lines).to.deep.equal([
      'VIOLATION write refused while memory is free: shard 1, 50 % used',
      'VIOLATION write refused while memory is free: shard 2, 40 % used',
    ]);
  });

  it('accept only the loss of an idle connection during a planned change', async () => {
    const findings = new Findings({ print: () => undefined, evicts: false });
    await findings.duringChange(async () => {
      findings.judge(refusal({ error: 'IDLE_CONNECTION_LOST' }));
      expect(findings.total).to.equal(0);
      findings.judge(refusal({ error: 'CONNECTION_LOST' }));
    });
    findings.judge(refusal({ error: 'IDLE_CONNECTION_LOST', atMs: Date.now() + 1 }));
    expect(findings.total).to.equal(2);
  });

  it('never accept an out-of-memory error from nodes that evict keys', () => {
    const lines: string[] = [];
    const findings = new Findings({ print: (line) => lines.push(line), evicts: true });
    findings.observeMemory(0.95);
    findings.observeAttack('noise');
    findings.judge(refusal({ fromMs: 1_000, atMs: 1_200 }));
    expect(lines).to.deep.equal([
      'VIOLATION write refused for want of memory: shard 1, after 200 ms, attack: noise',
    ]);
  });

  it('never accept an out-of-memory error for a deletion', () => {
    const findings = new Findings({ print: () => {}, evicts: false });
    findings.observeMemory(1);
    findings.judge(refusal({ operation: 'remove' }));
    expect([...findings.counts]).to.deep.equal([['remove refused for want of memory', 1]]);
  });

  it('accept other errors from the start of a fault until some time after its end', () => {
    const findings = new Findings({ print: () => {}, evicts: false });
    const timeout = (atMs: number): void => findings.judge(refusal({ error: 'TIMEOUT', atMs }));
    timeout(Date.now());
    expect(findings.total).to.equal(1);
    const beginMs = Date.now();
    const end = findings.disturb();
    timeout(Date.now() + 60_000);
    end();
    timeout(Date.now() + soakLimits.healthyMs - 100);
    expect(findings.total).to.equal(1);
    timeout(beginMs - 1);
    timeout(Date.now() + soakLimits.healthyMs + 100);
    expect(findings.total).to.equal(3);
    // An operation that began while a node was away may end much later.
    findings.judge(refusal({ error: 'TIMEOUT', fromMs: Date.now(), atMs: Date.now() + 60_000 }));
    expect(findings.total).to.equal(3);
  });
});
