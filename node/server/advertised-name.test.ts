import os from 'node:os';
import { mock } from 'node:test';
import { setImmediate as nextTurn } from 'node:timers/promises';
import { ManualScheduler } from '@r-db/kubernetes/testing/manual-scheduler.ts';
import { expect } from 'chai';
import { describe, it } from 'mocha';
import { AdvertisedName } from './advertised-name.ts';
import { processLimits } from './limits.ts';

const { advertisedNameRetryMs, advertisedNameWaitMs } = processLimits;
const ownAddress = '127.0.0.1';
const otherAddress = '192.0.2.7';

/** DNS gives the `answers` in turn, and then repeats the last one. Undefined: no such name. */
function makeName(answers: readonly (string | undefined)[], host = 'demo-3.demo-nodes') {
  const scheduler = new ManualScheduler();
  const seen = { lookups: 0, warnings: [] as string[] };
  const name = new AdvertisedName({
    host,
    scheduler,
    warn: (message) => seen.warnings.push(message),
    resolve: async () => {
      const answer = answers[Math.min(seen.lookups++, answers.length - 1)];
      if (answer === undefined) throw Object.assign(new Error(), { code: 'ENOTFOUND' });
      return [answer];
    },
  });
  const pass = async (ms: number): Promise<void> => {
    await scheduler.advance(ms);
    await nextTurn();
  };
  return { name, seen, pass };
}

describe('the advertised name of a starting node', () => {
  it('is checked again if no file descriptor was free', async () => {
    const { name, pass } = makeName([ownAddress]);
    const list = mock.method(os, 'networkInterfaces', () => {
      throw new Error('too many open files');
    });
    name.startCheck({ isOnlyNode: false });
    await pass(0).finally(() => list.mock.restore());
    expect(name.problem).to.contain('too many open files');
    await pass(advertisedNameRetryMs);
    expect(name.problem).to.equal(undefined);
  });

  it('is a problem while it is unknown, or has the address of the previous pod', async () => {
    const { name, seen, pass } = makeName([undefined, otherAddress, ownAddress]);
    expect(name.problem).to.equal('DNS has not yet resolved demo-3.demo-nodes');
    name.startCheck({ isOnlyNode: false });
    await pass(0);
    expect(name.problem).to.equal('DNS does not resolve demo-3.demo-nodes (ENOTFOUND)');
    await pass(advertisedNameRetryMs);
    expect(name.problem).to.contain(`to ${otherAddress}, which is not an address of this node`);
    await pass(advertisedNameRetryMs);
    expect(name.problem).to.equal(undefined);
    name.startCheck({ isOnlyNode: false });
    await pass(advertisedNameWaitMs);
    expect(seen).to.deep.equal({ lookups: 3, warnings: [] });
  });

  it('ends with a warning if DNS never has it', async () => {
    const { name, seen, pass } = makeName([undefined]);
    name.startCheck({ isOnlyNode: false });
    await pass(0);
    await pass(advertisedNameWaitMs - 1);
    expect(name.problem).to.contain('ENOTFOUND');
    await pass(1);
    await pass(advertisedNameWaitMs);
    expect(name.problem).to.equal(undefined);
    expect(seen.warnings).to.have.length(1);
    expect(seen.warnings[0]).to.contain('(ENOTFOUND). Clients may be unable to follow redirects');
  });

  it('is not looked up for an IP address, or for a node that started alone', () => {
    for (const [host, isOnlyNode] of [
      [otherAddress, false],
      ['demo-0.demo-nodes', true],
    ] as const) {
      const { name, seen } = makeName([undefined], host);
      name.startCheck({ isOnlyNode });
      name.startCheck({ isOnlyNode: false });
      expect(name.problem).to.equal(undefined);
      expect(seen.lookups).to.equal(0);
    }
  });

  it('is resolved by the system', async () => {
    const scheduler = new ManualScheduler();
    using name = new AdvertisedName({ host: 'localhost', scheduler, warn: expect.fail });
    name.startCheck({ isOnlyNode: false });
    while (name.problem?.includes('not yet')) await nextTurn();
    expect(name.problem).to.equal(undefined);
  });
});
