import { spawnSync } from 'node:child_process';
import { randomRuns } from '@r-db/proto/testing/random-runs.ts';
import { expect } from 'chai';
import { describe, it } from 'mocha';

const seed = 1;
const connections = randomRuns(8_000);
const patienceMs = connections * 100;

describe('a gRPC port that gets random frames of HTTP/2', () => {
  it(`still answers, and keeps nothing (seed ${seed}, ${connections} connections)`, () => {
    const program = `${import.meta.dirname}/testing/send-random-frames.ts`;
    const { status, signal, stdout, stderr } = spawnSync(
      process.execPath,
      [program, String(seed), String(connections)],
      // The C library then overwrites freed memory, so that a later use crashes.
      { env: { ...process.env, MALLOC_PERTURB_: '165' }, timeout: patienceMs, encoding: 'utf8' },
    );
    expect({ status, signal }, stderr).to.deep.equal({ status: 0, signal: null });
    const state = { answer: 300_000, connections: 0, callBytes: 0, faults: [] };
    expect(JSON.parse(stdout)).to.deep.equal(state);
  }).timeout(patienceMs + 10_000);
});
