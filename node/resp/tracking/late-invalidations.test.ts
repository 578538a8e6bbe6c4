import { setImmediate as nextTurn, setTimeout as wait } from 'node:timers/promises';
import { expect } from 'chai';
import { describe, it } from 'mocha';
import { frame, makeHarness, run } from '../../engine/testing/engine-harness.ts';
import type { ClientTime } from '../../runtime/client-time.ts';
import { serverLimits } from '../../runtime/limits.ts';
import type { ClientRequest } from '../any/client-request.ts';
import type { RequestRouter } from '../any/request-router.ts';
import type { Subscriber } from '../pubsub/subscriptions.ts';
import type { Answer, Question } from '../questions.ts';
import type { TrackingOptions } from './client-tracking.ts';
import { Tracking } from './tracking.ts';

const defaultOptions = { mode: 'reads', prefixes: [], skipsOwnWrites: false, redirect: 0 } as const;

/** A thread whose turns take `turnMs`, and have time for `stepsOfTurn` keys or clients. */
function makeThread({ stepsOfTurn = 100, turnMs = 0, keyBytesMax = 2 ** 20 } = {}) {
  const harness = makeHarness();
  const clients: Subscriber[] = [];
  const state = { turns: 0, steps: 0, keyBytesMax, onTurn: (): void => {} };
  const threads = { ask: (_: Question): Promise<Answer[]> => nextTurn([]) };
  const endTurn = async (): Promise<void> => {
    await nextTurn();
    state.turns++;
    state.steps = 0;
    state.onTurn();
  };
  const time = {
    nextTurn: endTurn,
    isOverAfter: () => ++state.steps > stepsOfTurn,
    get isOver() {
      return ++state.steps > stepsOfTurn;
    },
  };
  const tracking = new Tracking({
    engine: harness.engine,
    time: time as unknown as ClientTime,
    clock: { monotonicMs: () => state.turns * turnMs },
    ask: (question) => threads.ask(question),
    keyBytesMax: () => state.keyBytesMax,
  });
  return {
    state,
    threads,
    tracking,
    write: (key: string) => run(harness, ['SET', key, '1']),
    async addClient(options: Partial<TrackingOptions> = {}) {
      const messages: string[] = [];
      const user = { name: 'default', mayAccess: () => true };
      const client = { id: clients.length + 1, protocol: 3, user, updateGuard: () => {} };
      const push = (frame: readonly Buffer[]) => messages.push(frame.join(''));
      const who = { isDirect: true, client, push } as unknown as Subscriber;
      clients.push(who);
      expect(await tracking.start(who, { ...defaultOptions, ...options })).to.equal(undefined);
      return { who, messages };
    },
    /** Returns the first message, or `nothing` if `turnsMax` more turns pass without one. */
    async awaitMessage(messages: readonly string[], turnsMax: number) {
      // The timer of the tracking is older, so it fires first.
      await wait(serverLimits.changedKeysMs + 1);
      for (let turn = 0; turn < turnsMax && messages.length === 0; turn++) await nextTurn();
      return messages[0] ?? 'nothing';
    },
    [Symbol.dispose]() {
      state.onTurn = () => {};
      for (const who of clients) tracking.stop(who);
    },
  };
}

const dropAll = '>2\r\n$10\r\ninvalidate\r\n_\r\n';
const victimOptions = { mode: 'broadcast', prefixes: ['victim'] } as const;

let namesMade = 0;
const makeNames = (count: number): string[] =>
  Array.from({ length: count }, () => `name-${namesMade++}`);

describe('the invalidations of a client', () => {
  it('arrive while another client reads new names faster than the thread forgets them', async () => {
    using thread = makeThread({ keyBytesMax: 10_000 });
    const victim = await thread.addClient(victimOptions);
    const { who } = await thread.addClient();
    thread.state.onTurn = () => thread.tracking.rememberReads(who, makeNames(200));
    thread.state.onTurn();
    await nextTurn();
    thread.write('victim');
    expect(await thread.awaitMessage(victim.messages, 200)).to.include('victim');
  });

  it('arrive while other clients write their cached keys in each turn', async () => {
    using thread = makeThread({ stepsOfTurn: 2 });
    const victim = await thread.addClient(victimOptions);
    const others: Subscriber[] = [];
    while (others.length < 10) others.push((await thread.addClient()).who);
    thread.state.onTurn = () => {
      for (const who of others) thread.tracking.expectWrites(who, 'many');
    };
    thread.state.onTurn();
    await wait(serverLimits.changedKeysMs + 1);
    thread.write('victim');
    expect(await thread.awaitMessage(victim.messages, 200)).to.include('victim');
  });

  it('do not wait for each redirected message of other clients in turn', async () => {
    using thread = makeThread({ stepsOfTurn: 10_000, keyBytesMax: 2 ** 24 });
    for (let count = 0; count < 3000; count++) {
      await thread.addClient({ ...victimOptions, redirect: 99_999 });
    }
    const victim = await thread.addClient(victimOptions);
    thread.write('victim');
    expect(await thread.awaitMessage(victim.messages, 100)).to.include('victim');
  });

  it('arrive while redirected messages wait, and these do not pile up', async () => {
    using thread = makeThread();
    const answers = Promise.withResolvers<Answer[]>();
    const questions: Question[] = [];
    thread.threads.ask = (question) => {
      questions.push(question);
      return answers.promise;
    };
    const { who } = await thread.addClient({ redirect: 99 });
    await thread.addClient({ ...victimOptions, redirect: 99 });
    const victim = await thread.addClient(victimOptions);
    const names = makeNames(100);
    for (const name of names) {
      thread.tracking.rememberReads(who, [name]);
      thread.tracking.expectWrites(who, [name]);
      thread.tracking.sendTo(who);
    }
    for (const key of ['victim-1', 'victim-2']) {
      thread.write(key);
      expect(await thread.awaitMessage(victim.messages, 50)).to.include(key);
      victim.messages.length = 0;
    }
    expect(questions).to.have.length(1);
    answers.resolve([]);
    await thread.awaitMessage([], 5);
    expect(questions).to.have.length(2);
    const sent = JSON.stringify(questions).match(/(name|victim)-\d+/g);
    expect(sent).to.have.members([...names, 'victim-1', 'victim-2']);
  });

  it('are redirected although the client always sends further commands at once', async () => {
    using thread = makeThread();
    const questions: Question[] = [];
    thread.threads.ask = (question) => {
      questions.push(question);
      return nextTurn([]);
    };
    for (const name of ['first', 'second']) {
      const { who } = await thread.addClient({ redirect: 99 });
      thread.tracking.rememberReads(who, [name]);
      thread.tracking.expectWrites(who, [name]);
      thread.tracking.sendTo(who);
      Object.assign(who, { hasMissingReplies: true });
    }
    await thread.awaitMessage([], 5);
    expect(JSON.stringify(questions)).to.include('second');
  });

  it('keep their names if thousands change while a redirected message is on its way', async () => {
    using thread = makeThread({ stepsOfTurn: 10_000 });
    const questions: Question[] = [];
    thread.threads.ask = (question) => {
      questions.push(question);
      return nextTurn([]);
    };
    await thread.addClient({ mode: 'broadcast', prefixes: ['name'], redirect: 99 });
    const names = makeNames(3000);
    for (const name of names) thread.write(name);
    await thread.awaitMessage([], 20);
    expect(JSON.stringify(questions).match(/name-\d+/g)).to.deep.equal(names);
  });

  it('are redirected in short batches, because each thread gets a copy', async () => {
    using thread = makeThread({ keyBytesMax: 2 ** 24 });
    const answers = Promise.withResolvers<Answer[]>();
    const batches: string[] = [];
    thread.threads.ask = (question) => {
      batches.push(JSON.stringify(question));
      return answers.promise;
    };
    const { who } = await thread.addClient({ redirect: 99 });
    const names = makeNames(240).map((name) => name.padEnd(16_000));
    for (const name of [...names, ...names]) {
      thread.tracking.rememberReads(who, [name]);
      thread.tracking.expectWrites(who, [name]);
      thread.tracking.sendTo(who);
    }
    answers.resolve([]);
    await nextTurn();
    expect(Math.max(...batches.map(({ length }) => length))).to.be.below(2 ** 20);
    expect(batches.join('').match(/name-\d+/g)).to.have.length(2 * names.length);
  });

  it('report no broken redirect after the client has ended that redirect', async () => {
    using thread = makeThread();
    const { who, messages } = await thread.addClient({ redirect: 99 });
    thread.tracking.expectWrites(who, 'many');
    thread.tracking.sendTo(who);
    thread.tracking.stop(who);
    await thread.tracking.start(who, defaultOptions);
    expect(await thread.awaitMessage(messages, 5)).to.equal('nothing');
    expect(who.client.tracking?.isRedirectBroken).to.equal(false);
  });

  it('are repeated after a wait only for its own prefixes', async () => {
    using thread = makeThread();
    await thread.addClient({ mode: 'broadcast', prefixes: ['x'] });
    const { who, messages } = await thread.addClient(victimOptions);
    const command = frame('XREAD', 'STREAMS', 'victim-1', 'x-2', '0', '0');
    thread.tracking.repeatMessages(who.client, command, -1);
    thread.tracking.sendTo(who);
    expect(messages.join('').match(/\w+-\d/g)).to.deep.equal(['victim-1']);
  });

  it('become a null when the thread is far behind the changes', async () => {
    using thread = makeThread({ stepsOfTurn: 1, turnMs: 100 });
    const victim = await thread.addClient(victimOptions);
    for (const name of [...makeNames(5000), 'victim']) thread.write(name);
    expect(await thread.awaitMessage(victim.messages, 50)).to.equal(dropAll);
    thread.write('victim-2');
    victim.messages.length = 0;
    expect(await thread.awaitMessage(victim.messages, 50)).to.include('victim-2');
  });

  it('become a null when the thread is far behind because it sends to many clients', async () => {
    using thread = makeThread({ stepsOfTurn: 10_000, turnMs: 100 });
    for (let count = 0; count < 1000; count++) {
      await thread.addClient({ mode: 'broadcast', prefixes: ['popular'] });
    }
    const victim = await thread.addClient(victimOptions);
    // Each slice of changes has a message for all other clients, which takes four turns.
    for (let slice = 0; slice < 20; slice++) {
      for (const name of ['popular', ...makeNames(511)]) thread.write(name);
    }
    thread.write('victim');
    expect(await thread.awaitMessage(victim.messages, 40)).to.equal(dropAll);
  });

  it('do not wait for clients that miss replies', async () => {
    using thread = makeThread({ stepsOfTurn: 10_000 });
    for (let count = 0; count < 3000; count++) {
      const { who } = await thread.addClient();
      Object.assign(who, { hasMissingReplies: true });
      thread.tracking.expectWrites(who, 'many');
    }
    const victim = await thread.addClient(victimOptions);
    thread.write('victim');
    expect(await thread.awaitMessage(victim.messages, 5)).to.include('victim');
  });

  it('keep their names under steady writes that the thread can follow', async () => {
    using thread = makeThread({ stepsOfTurn: 5, turnMs: 100 });
    const victim = await thread.addClient(victimOptions);
    thread.state.onTurn = () => {
      for (const name of makeNames(6)) thread.write(name);
      if (thread.state.turns < 50) return;
      thread.write('victim');
      thread.state.onTurn = () => {};
    };
    thread.state.onTurn();
    expect(await thread.awaitMessage(victim.messages, 200)).to.include('victim');
  });

  it('keep their names if hundreds of clients with BCAST get a burst of writes', async () => {
    using thread = makeThread({ stepsOfTurn: 10_000 });
    const clients = [];
    const options = { mode: 'broadcast', prefixes: ['name'] } as const;
    while (clients.length < 300) clients.push(await thread.addClient(options));
    const names = makeNames(500).map((name) => name.padEnd(30, '.'));
    for (const name of names) thread.write(name);
    await thread.awaitMessage([], 200);
    for (const { messages } of clients) {
      expect(messages).not.to.include(dropAll);
      expect(messages.join('').match(/name-\d+\.+/g)).to.deep.equal(names);
    }
  });

  it('become a null for a client that reads far more names than have memory', async () => {
    using thread = makeThread({ keyBytesMax: 10_000 });
    const { who, messages } = await thread.addClient();
    // So many names would use 25 MB before the thread forgets the first.
    for (let count = 0; count < 100; count++) thread.tracking.rememberReads(who, makeNames(1000));
    await thread.awaitMessage(messages, 2000);
    expect(thread.state.turns).to.be.below(100);
    messages.length = 0;
    thread.write(`name-${namesMade - 1}`);
    expect(await thread.awaitMessage(messages, 10)).to.include(`name-${namesMade - 1}`);
  });

  it('keep their names if many clients send pipelines of reads while the memory is full', async () => {
    using thread = makeThread({ stepsOfTurn: 10_000, keyBytesMax: 10_000 });
    const clients = [];
    while (clients.length < 50) clients.push(await thread.addClient());
    for (const { who } of clients) thread.tracking.rememberReads(who, makeNames(100));
    thread.write('other');
    await thread.awaitMessage([], 20);
    for (const { messages } of clients) expect(messages).not.to.deep.equal([]);
    expect(clients.flatMap(({ messages }) => messages)).not.to.include(dropAll);
  });

  it('become a null for a client that reads after the memory for names has shrunk', async () => {
    using thread = makeThread({ keyBytesMax: 2 ** 24 });
    const [earlier, { who, messages }] = [await thread.addClient(), await thread.addClient()];
    thread.tracking.rememberReads(earlier.who, makeNames(10_000));
    thread.state.keyBytesMax = 10_000;
    thread.tracking.rememberReads(who, ['victim']);
    thread.write('victim');
    expect(await thread.awaitMessage(messages, 500)).to.equal(dropAll);
  });

  it('do not pile up if another node reports long names faster than the thread checks them', async () => {
    using thread = makeThread({ stepsOfTurn: 0 });
    const victim = await thread.addClient(victimOptions);
    const name = Buffer.alloc(4 + 65_000, 'k');
    name.writeUInt32LE(65_000);
    const head = Buffer.from(`$${1 + 3 * name.length}\r\n\0`);
    const reply = Buffer.concat([head, name, name, name, Buffer.from('\r\n')]);
    thread.tracking.followNodes({
      otherNodes: () => ['other'],
      release: () => {},
      send: ({ onReplies }: ClientRequest) => setImmediate(() => onReplies(reply)),
    } as unknown as RequestRouter);
    Object.assign(victim.who, { isDirect: false });
    await thread.tracking.start(victim.who, { ...defaultOptions, ...victimOptions });
    for (let turn = 0; turn < 100; turn++) await nextTurn();
    expect(victim.messages).to.include(dropAll);
  });

  it('keep no long lists for clients that miss replies, and so remain names for others', async () => {
    using thread = makeThread({ keyBytesMax: 1000 });
    const victim = await thread.addClient(victimOptions);
    const stalled = [];
    while (stalled.length < 100) {
      const client = await thread.addClient();
      stalled.push(client);
      Object.assign(client.who, { hasMissingReplies: true });
      const names = makeNames(20).map((name) => name.padEnd(10_000));
      thread.tracking.rememberReads(client.who, names);
      await thread.awaitMessage([], 3);
    }
    thread.write('victim');
    expect(await thread.awaitMessage(victim.messages, 50)).to.include('victim');
    for (const { who } of stalled) {
      Object.assign(who, { hasMissingReplies: false });
      thread.tracking.sendTo(who);
    }
    const sent = stalled.map(({ messages }) => messages.join(''));
    expect(sent).not.to.include('');
    expect(sent.join('').length).to.be.below(8 * 2 ** 20);
  });
});
