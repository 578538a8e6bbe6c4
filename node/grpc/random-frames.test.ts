import { randomRuns } from '@r-db/proto/testing/random-runs.ts';
import { expect } from 'chai';
import { describe, it } from 'mocha';
import { runTestProgram } from '../server/testing/run-program.ts';

const seed = 1;
const connections = randomRuns(8_000);
const patienceMs = connections * 100;

describe('a gRPC port that gets random frames of HTTP/2', () => {
  it(`still answers, and keeps nothing (seed ${seed}, ${connections} connections)`, () => {
    const program = `${import.meta.dirname}/testing/send-random-frames.ts`;
    const words = [String(seed), String(connections)];
    const output = runTestProgram(program, { words, timeoutMs: patienceMs });
    const state = { answer: 300_000, connections: 0, callBytes: 0, faults: [] };
    expect(JSON.parse(output)).to.deep.equal(state);
  }).timeout(patienceMs + 10_000);
});
