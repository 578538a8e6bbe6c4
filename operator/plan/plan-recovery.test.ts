import type { StoredCopyName } from '@r-db/proto/choose-copy.ts';
import { memberText } from '@r-db/proto/leases.ts';
import { expect } from 'chai';
import { describe, it } from 'mocha';
import { limits } from '../limits.ts';
import { planRecovery, type RecoveryInput } from './plan-recovery.ts';

const copy = (node: string, epoch: number, sequence: number, digit = 'a'): StoredCopyName => ({
  member: { node, incarnation: digit.repeat(16) },
  generation: 1,
  epoch,
  sequence,
});
const long = copy('demo-0', 4, 20);
const short = copy('demo-1', 4, 10);
const outside = copy('demo-2', 3, 5, 'b');

describe('the plan of a recovery', () => {
  const assignment = ['demo-1', 'demo-0'];
  const content = { assignment, inSync: [long.member, short.member], generation: 1, epoch: 4 };
  const plan = (
    copies: readonly (StoredCopyName | string)[],
    options: Partial<RecoveryInput> = {},
  ) =>
    planRecovery({
      ...{ content, totalLoss: 'Hold', isAccepted: false, isLeaseCurrent: true, waitedMs: 0 },
      ...options,
      copies: new Map(
        copies.map((one) => (typeof one === 'string' ? [one, []] : [one.member.node, [one]])),
      ),
    });

  it('takes the best copy when all members have read their volumes', () => {
    expect(plan([short, long])).to.deep.equal({ kind: 'recover', copy: long, missing: [] });
    expect(plan([short, 'demo-0'])).to.deep.equal({ kind: 'recover', copy: short, missing: [] });
  });

  it('starts no shard empty while a member retries, but takes the copy of another member', () => {
    const over = { totalLoss: 'Reset', waitedMs: limits.volumesMs } as const;
    const retrying = { ...over, retrying: ['demo-0'] };
    expect(plan(['demo-1'], over).kind).to.equal('lost');
    expect(plan(['demo-1'], retrying).kind).to.equal('wait');
    expect(plan([short], retrying).kind).to.equal('recover');
  });

  it('keeps its choice among equal copies, in whichever order the nodes answer', () => {
    const equal = [long, copy('demo-1', 4, 20)];
    // The copies are in the set, outside of it, or newer than the Lease.
    for (const lease of [{}, { inSync: [outside.member] }, { epoch: 3 }]) {
      for (const chosen of equal) {
        const recovering = { ...content, ...lease, recoverFrom: chosen.member };
        expect(plan([...equal, 'demo-2'], { content: recovering })).to.deep.equal({
          kind: 'recover',
          copy: chosen,
          missing: [],
        });
      }
    }
    const worse = { ...content, recoverFrom: short.member };
    expect(plan([short, long], { content: worse })).to.include({ copy: long });
  });

  it('leaves a copy on a failing disk for an equal one, but not for a worse one', () => {
    const equal = copy('demo-1', 4, 20);
    const recovering = { ...content, recoverFrom: long.member };
    const failing = { content: recovering, failingDisks: ['demo-0'] };
    expect(plan([long, equal], failing)).to.include({ kind: 'recover', copy: equal });
    expect(plan([long, short], failing)).to.include({ kind: 'recover', copy: long });
  });

  describe('if only a failing disk has the last writes', () => {
    const after = ({ member }: StoredCopyName) => ({
      content: { ...content, recoverFrom: member },
      failingDisks: ['demo-0'],
    });

    const givenUpWriters = new Set([memberText(long.member)]);

    it('names the next best copy, and takes it only if a person gives up the best', () => {
      for (const totalLoss of ['Hold', 'Reset'] as const) {
        const waiting = { ...after(long), totalLoss, waitedMs: limits.volumesMs };
        expect(plan([long, outside, short], waiting)).to.include({ copy: long, substitute: short });
        expect(plan([long, outside, short], { ...waiting, givenUpWriters })).to.deep.equal({
          kind: 'recover',
          copy: short,
          missing: ['demo-0'],
        });
      }
    });

    it('returns to the better copy only if its disk works again', () => {
      expect(plan([long, short], after(short))).to.include({ copy: short });
      expect(plan([long, short], { ...after(short), failingDisks: [] })).to.include({ copy: long });
    });

    it('follows the person also while the state of the disk is unknown', () => {
      for (const chosen of [long, short]) {
        const unknown = { ...after(chosen), failingDisks: undefined, givenUpWriters };
        expect(plan([long, short], unknown)).to.include({ copy: short });
      }
    });

    it('takes no copy outside of the set, and none that is given up', () => {
      expect(plan([long, 'demo-1', outside], { ...after(short), givenUpWriters })).to.include({
        copy: long,
      });
      const equal = copy('demo-2', 4, 20);
      const healed = {
        content: { ...after(short).content, inSync: [...content.inSync, equal.member] },
        givenUpWriters: new Set([long, equal].map(({ member }) => memberText(member))),
      };
      expect(plan([long, equal, short], healed)).to.include({ copy: short });
    });

    it('keeps the copy after the acceptance that has chosen it, or if there is no other', () => {
      expect(plan([long, short], { ...after(long), isAccepted: true })).to.include({ copy: long });
      expect(plan([long, 'demo-1'], { ...after(long), givenUpWriters })).to.include({ copy: long });
    });
  });

  it('needs no second acceptance if a better copy than the accepted one appears', () => {
    const accepted = { ...content, inSync: [outside.member], recoverFrom: short.member };
    for (const totalLoss of ['Hold', 'Reset'] as const) {
      const recovery = plan([short, long, 'demo-2'], { content: accepted, totalLoss });
      expect(recovery).to.include({ kind: 'recover', copy: long });
    }
  });

  it('does not return to that set if the newest copy is lost while it loads', () => {
    const [chosen, equal] = [copy('demo-2', 9, 500), copy('demo-3', 9, 500)];
    const recovering = { content: { ...content, epoch: 9, recoverFrom: chosen.member } };
    for (const members of [
      [long, short],
      ['demo-0', 'demo-1'],
    ]) {
      const copies = [...members, 'demo-2', equal];
      expect(plan(copies, recovering)).to.include({ kind: 'hold', copy: equal });
      expect(plan(copies, { ...recovering, totalLoss: 'Reset' })).to.include({
        kind: 'recover',
        copy: equal,
      });
    }
  });

  it('does not return to the set of a restored Lease while the newest copy loads', () => {
    const newest = copy('demo-2', 9, 500);
    // The choice has raised the epoch, so the Lease no longer looks old.
    const recovering = { ...content, epoch: 9, recoverFrom: newest.member };
    for (const totalLoss of ['Hold', 'Reset'] as const) {
      for (const members of [[long], [long, short]]) {
        const options = { content: recovering, totalLoss, waitedMs: limits.volumesMs };
        expect(plan([...members, newest], options)).to.include({ kind: 'recover', copy: newest });
      }
    }
  });

  it('waits for a chosen node outside the set that misses an answer', () => {
    const recovering = { ...content, recoverFrom: outside.member };
    for (const members of [[long, short], assignment]) {
      expect(plan(members, { content: recovering, totalLoss: 'Reset' }).kind).to.equal('wait');
      const late = { content: recovering, waitedMs: limits.volumesMs };
      expect(plan(members, late)).to.deep.include({ kind: 'hold', missing: ['demo-2'] });
    }
  });

  it('takes the copy of the preferred leader if no other one is better', () => {
    const preferred = copy('demo-1', 4, 20);
    expect(plan([long, preferred])).to.include({ copy: preferred });
  });

  it('waits for the volumes of all members, and longer while it knows no copy', () => {
    expect(plan([short])).to.deep.equal({
      kind: 'wait',
      forMs: limits.copiesMs,
      volumes: { nodes: ['demo-0'], hasCopy: true, waitMs: limits.copiesMs, afterwards: 'hold' },
    });
    expect(plan([outside])).to.deep.equal({
      kind: 'wait',
      forMs: limits.volumesMs,
      volumes: {
        nodes: ['demo-0', 'demo-1'],
        hasCopy: true,
        waitMs: limits.volumesMs,
        afterwards: 'hold',
      },
    });
    expect(plan([short], { isAccepted: true }).kind).to.equal('wait');
  });

  it('waits for a limited time for other nodes before an accepted loss empties the shard', () => {
    const planAfter = (forMs: number) =>
      plan([], {
        isAccepted: true,
        waitedMs: limits.volumesMs,
        silentMs: new Map([['demo-2', forMs]]),
      });
    expect(planAfter(limits.volumesMs - 1)).to.include({ kind: 'wait', forMs: 1 });
    expect(planAfter(limits.volumesMs).kind).to.equal('lost');
  });

  it('then asks a person, or takes what there is under Reset', () => {
    const late = { waitedMs: limits.volumesMs };
    const known = { copy: short, missing: ['demo-0'] };
    expect(plan([short], late)).to.deep.equal({ kind: 'hold', ...known });
    expect(plan([short], { ...late, isAccepted: true })).to.deep.equal({
      kind: 'recover',
      ...known,
    });
    expect(plan([short], { ...late, totalLoss: 'Reset' })).to.deep.equal({
      kind: 'recover',
      ...known,
    });
    expect(plan([], late).kind).to.equal('hold');
    expect(plan([], { ...late, totalLoss: 'Reset' }).kind).to.equal('lost');
  });

  it('continues with a copy outside the set only if a person accepts that', () => {
    const copies = ['demo-0', 'demo-1', outside];
    expect(plan(copies)).to.deep.equal({ kind: 'hold', copy: outside, missing: [] });
    expect(plan(copies, { totalLoss: 'Reset' }).kind).to.equal('lost');
    expect(plan(copies, { isAccepted: true })).to.include({ kind: 'recover', copy: outside });
    expect(plan(['demo-0', 'demo-1']).kind).to.equal('lost');
  });

  it('asks nobody again about the copy that the Lease names', () => {
    const chosen = { content: { ...content, recoverFrom: outside.member } };
    const copies = ['demo-0', 'demo-1', outside];
    expect(plan(copies, chosen)).to.include({ kind: 'recover', copy: outside });
    const late = { ...chosen, waitedMs: limits.volumesMs };
    expect(plan([short], late)).to.include({ kind: 'hold', copy: short });
  });

  it('waits for the other nodes if no member has a copy that counts', () => {
    const newer = copy('demo-0', 9, 1, 'b');
    const waitMs = limits.volumesMs;
    for (const [copies, afterwards] of [
      [[newer, short], 'recover'],
      [assignment, 'lost'],
    ] as const) {
      const planAfter = (forMs: number) =>
        plan(copies, { totalLoss: 'Reset', silentMs: new Map([['demo-2', forMs]]) });
      const volumes = { nodes: ['demo-2'], hasCopy: afterwards === 'recover', waitMs, afterwards };
      expect(planAfter(1)).to.deep.equal({ kind: 'wait', forMs: waitMs - 1, volumes });
      expect(planAfter(waitMs).kind).to.equal(afterwards);
    }
    expect(plan([long, short], { silentMs: new Map([['demo-2', 0]]) }).kind).to.equal('recover');
  });

  it('waits for the other nodes for a minute if the Lease can be a restored one', () => {
    const planAfter = (forMs: number) =>
      plan([long, short], { isLeaseCurrent: false, silentMs: new Map([['demo-2', forMs]]) });
    expect(planAfter(limits.copiesMs - 1)).to.include({ kind: 'wait', forMs: 1 });
    expect(planAfter(limits.copiesMs)).to.deep.equal({ kind: 'recover', copy: long, missing: [] });
  });

  describe('if a copy outside the set has more writes of the same epoch', () => {
    const longer = copy('demo-2', 4, 30, 'b');
    const copies = [short, long, longer];

    it('takes it without a person, and keeps it', () => {
      for (const recoverFrom of [undefined, long.member, longer.member]) {
        const recovery = plan(copies, { content: { ...content, recoverFrom } });
        expect(recovery).to.deep.equal({ kind: 'recover', copy: longer, missing: [] });
      }
    });

    it('lets a person give it up if its disk fails', () => {
      const recovering = { ...content, recoverFrom: longer.member };
      const failing = { content: recovering, failingDisks: ['demo-2'] };
      expect(plan(copies, failing)).to.include({ copy: longer, substitute: long });
      const givenUpWriters = new Set([memberText(longer.member)]);
      expect(plan(copies, { ...failing, givenUpWriters })).to.include({ copy: long });
      const loading = { ...failing, content: { ...content, recoverFrom: long.member } };
      expect(plan(copies, loading)).to.include({ copy: long });
    });
  });

  it('does not trust the set of a Lease that is older than a copy', () => {
    const newer = copy('demo-2', 9, 1, 'b');
    expect(plan([long, short, newer])).to.deep.equal({ kind: 'hold', copy: newer, missing: [] });
    expect(plan([long, short, newer], { totalLoss: 'Reset' })).to.include({ copy: newer });
  });
});
