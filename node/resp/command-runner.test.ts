import { expect } from 'chai';
import { describe, it } from 'mocha';
import { Stop } from '../engine/types.ts';
import { CommandRunner, type RunnerOptions } from './command-runner.ts';

/** A runner whose only command is long, so each engine call is one of its slices. */
function makeRunner(): {
  runner: CommandRunner;
  owner: { isChoked: boolean; advance: () => void };
  undone: number[];
  /** Begins the next event-loop turn. */
  nextTurn: () => void;
} {
  const later: (() => void)[] = [];
  const undone: number[] = [];
  const engine = {
    execute: () => Stop.OutputFull,
    result: { consumed: 0, outputEnd: 0, commands: 0, publications: 0 },
    gathered: { count: 0 },
    isInReply: () => false,
    undoSlices: (handle: number) => undone.push(handle),
  };
  const time = {
    isOverAfter: (bytes: number) => bytes > 0,
    runLater: (go: () => void) => later.push(go),
  };
  const owner = {
    isChoked: false,
    get runs(): boolean {
      return !this.isChoked && runner.blocked === undefined;
    },
    advance: (): void => undefined,
  };
  const output = { isInReply: false, endPart: () => undefined, isCrowded: () => false };
  const options = {
    context: { engine, time, notifications: { isOn: false }, pubsub: { pausesCommands: false } },
    handle: 7,
    client: { replies: 'on' },
    output,
    owner,
  };
  const runner = new CommandRunner(options as unknown as RunnerOptions);
  owner.advance = () => {
    if (owner.runs) runner.run(0, 100, 1, 1, false);
  };
  return { runner, owner, undone, nextTurn: () => later.shift()?.() };
}

describe('the runner of a long command', () => {
  it('keeps its shard while it continues in each turn', () => {
    const { owner, undone, nextTurn, runner } = makeRunner();
    owner.advance();
    for (let turn = 0; turn < 5; turn++) nextTurn();
    expect(runner.blocked).to.equal('later');
    expect(undone).to.deep.equal([]);
  });

  it('releases the shard if its client reads no replies', () => {
    const { owner, undone, nextTurn } = makeRunner();
    owner.advance();
    nextTurn();
    owner.isChoked = true;
    nextTurn();
    expect(undone).to.deep.equal([7]);
  });

  it('does not use the handle of a connection that was closed between two slices', () => {
    const { owner, runner, undone, nextTurn } = makeRunner();
    owner.advance();
    owner.isChoked = true;
    runner.free();
    nextTurn();
    expect(undone).to.deep.equal([]);
  });

  it('releases the shard if the command can never continue', () => {
    const { owner, undone, nextTurn } = makeRunner();
    owner.advance();
    // The user has lost the right to it.
    owner.advance = () => undefined;
    nextTurn();
    expect(undone).to.deep.equal([7]);
  });
});
