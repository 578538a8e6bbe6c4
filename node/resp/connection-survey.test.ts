import { expect } from 'chai';
import { describe, it } from 'mocha';
import { answerQuestion, deliverRedirections, type SurveyContext } from './connection-survey.ts';
import type { RespConnection } from './resp-connection.ts';

/** Returns connections of a thread that has time for one of them in each turn. */
function makeThread(count: number) {
  const connections = new Map<number, RespConnection>();
  const addConnection = (): void => {
    const user = { name: 'app', isLoggedIn: true };
    const client = { id: connections.size + 1, protocol: 2, user };
    connections.set(client.id, { client, destroy: () => {} } as unknown as RespConnection);
  };
  while (connections.size < count) addConnection();
  const thread = { turns: 0, onTurn: (): void => {} };
  const nextTurn = async (): Promise<void> => {
    thread.turns++;
    thread.onTurn();
  };
  const context = {
    time: { isOver: true, isOverAfter: () => true, nextTurn },
    clock: { monotonicMs: () => 0 },
  };
  return { connections, addConnection, thread, context: context as unknown as SurveyContext };
}

describe('a survey of connections', () => {
  it('finds the targets of redirected invalidations without a search', async () => {
    const { connections, thread, context } = makeThread(1000);
    const redirections = [
      { target: 1001, user: 'app', messages: undefined },
      { target: 700, user: 'app', messages: undefined },
      { target: 700, user: 'other', messages: undefined },
    ];
    const { delivered } = await deliverRedirections(connections, redirections, context.time);
    expect(delivered).to.deep.equal([1]);
    expect(thread.turns).to.be.at.most(2);
  });

  it('ends although a client connects in each turn', async () => {
    const { connections, addConnection, thread, context } = makeThread(3);
    thread.onTurn = () => {
      if (thread.turns < 100) addConnection();
    };
    const { ids } = await answerQuestion(connections, { kind: 'kill', filter: {} }, context);
    expect(ids).to.deep.equal([1, 2, 3]);
  });
});
