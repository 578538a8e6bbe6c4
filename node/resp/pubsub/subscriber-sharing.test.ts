import { expect } from 'chai';
import { describe, it } from 'mocha';
import type { RequestConnection } from '../../replication/peers/forwarded-messages.ts';
import { serverLimits } from '../../runtime/limits.ts';
import { reportLimits } from './limits.ts';
import { NodeInterest } from './node-interest.ts';
import { RemoteSubscribers } from './remote-subscribers.ts';
import { SubscriberSharing } from './subscriber-sharing.ts';

function makeSender() {
  const interest = new NodeInterest(1, () => {});
  const sent: string[] = [];
  let nowMs = 0;
  let turns = 0;
  let reply = '';
  const connections = [{ peer: 'demo-1/a', closed: false } as RequestConnection];
  const held: (() => void)[] = [];
  const sharing = new SubscriberSharing({
    ...{ interest, monotonicMs: () => nowMs },
    time: { isOver: true, nextTurn: async () => void turns++ },
    router: {
      connections,
      release: () => {},
      send: ({ commands, onReplies }) => {
        const lines = Buffer.from(commands).toString().trimEnd().split('\r\n').slice(3);
        sent.push(lines.filter((line) => !line.startsWith('$')).join(' '));
        const sendReply = () => onReplies(Buffer.from(reply), undefined as never);
        if (reply === 'hold') held.push(sendReply);
        else sendReply();
      },
    },
  });
  return {
    held,
    addNode: () => connections.push({ peer: 'demo-2/a', closed: false } as RequestConnection),
    countTurns: () => turns,
    change: (name: string, by: 1 | -1 = 1) => interest.change(0, { kind: 'channel', name, by }),
    /** Returns the arguments of the commands that the tick has sent. */
    async tick(answer = '+OK\r\n'): Promise<string[]> {
      reply = answer;
      nowMs += serverLimits.lostNodeMs;
      await sharing.share();
      await new Promise(setImmediate);
      return sent.splice(0);
    },
  };
}

describe('reports of subscriber counts', () => {
  it('contain only changes, and the whole list after a failure', async () => {
    const { change, tick } = makeSender();
    expect(await tick()).to.deep.equal([]);
    for (const name of ['a', 'a', 'b']) change(name);
    expect(await tick()).to.deep.equal(['channel a 2 b 1']);
    change('brief');
    change('brief', -1);
    expect(await tick()).to.deep.equal([]);
    change('b', -1);
    expect(await tick('-ERR\r\n')).to.deep.equal(['channel b 0']);
    expect(await tick()).to.deep.equal(['reset', 'channel a 2']);
  });

  it('omit names until there is room for them', async () => {
    const { change, countTurns, tick } = makeSender();
    for (let name = 100_000; name < 200_000; name++) change(String(name));
    const fitting = Math.floor(reportLimits.bytesMax / (reportLimits.channelBytes + 6));
    expect(await tick()).to.have.length(Math.ceil(fitting / serverLimits.subscriptionsSlice));
    expect(await tick()).to.deep.equal([]);
    // Both listing and comparing can pause after each slice.
    expect(countTurns()).to.be.at.least((2 * fitting) / serverLimits.subscriptionsSlice);
    change('100000', -1);
    expect(await tick()).to.deep.equal(['channel 100000 0', `channel ${100_000 + fitting} 1`]);
  });

  it('get no new list while a slow node holds all memory for lists', async () => {
    const { addNode, change, countTurns, held, tick } = makeSender();
    for (let name = 100_000; name < 120_000; name++) change(String(name));
    await tick();
    change('100000');
    await tick('hold');
    change('100000');
    const turns = countTurns();
    await tick();
    expect(countTurns()).to.equal(turns);
    addNode();
    expect(await tick()).to.deep.equal([]);
    held.pop()?.();
    await new Promise(setImmediate);
    expect((await tick()).filter((one) => one.startsWith('channel 100000 3'))).to.have.length(2);
  });

  it('continue with full lists for other nodes while one is slow', async () => {
    const { addNode, change, held, tick } = makeSender();
    addNode();
    for (let name = 100_000; name < 120_000; name++) change(String(name));
    await tick();
    change('100000');
    await tick('hold');
    await tick();
    held.pop()?.();
    await new Promise(setImmediate);
    for (const count of [3, 4, 5]) {
      change('100000');
      expect(await tick()).to.deep.equal([`channel 100000 ${count}`]);
    }
  });

  it('reach all nodes of a cluster that has grown during slow reports', async () => {
    const { addNode, change, held, tick } = makeSender();
    for (let name = 100_000; name < 120_000; name++) change(String(name));
    await tick();
    for (let nodes = 2; nodes < 6; nodes++) {
      addNode();
      await tick('hold');
    }
    await tick();
    for (const sendReply of held) sendReply();
    await new Promise(setImmediate);
    change('100000');
    expect((await tick()).filter((one) => one.startsWith('channel 100000 2'))).to.have.length(5);
  });

  it('share one bound at the receiver', () => {
    const remote = new RemoteSubscribers(() => {});
    const [first, second] = [{ closed: false }, { closed: false }];
    const name = 'a'.repeat(reportLimits.bytesMax / 2);
    expect(remote.setCount(first, 'channel', name, 1)).to.equal(true);
    expect(remote.setCount(second, 'channel', name, 1)).to.equal(false);
    first.closed = true;
    remote.forgetClosedNodes();
    expect(remote.setCount(second, 'channel', name, 1)).to.equal(true);
  });

  it('cost a call bounded work, however slow their patterns are', () => {
    let steps = 0;
    const remote = new RemoteSubscribers((more) => (steps += more));
    const from = { closed: false };
    const channel = 'a'.repeat(1000);
    for (let index = 0; index < 100; index++) {
      remote.setCount(from, 'pattern', `*${'a?'.repeat(25)}b${index}*`, 1);
    }
    remote.setCount(from, 'pattern', 'a*', 2);
    remote.beginCounting();
    for (let index = 0; index < 100; index++) {
      expect(remote.countReceivers(channel, false)).to.equal(2);
      expect(remote.countReceivers(channel + index, false)).to.be.within(0, 2);
    }
    expect(steps).to.be.at.most(reportLimits.matchStepsMax);
  });
});
