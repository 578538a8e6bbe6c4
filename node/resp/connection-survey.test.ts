import { expect } from 'chai';
import { describe, it } from 'mocha';
import { answerQuestion, type SurveyContext } from './connection-survey.ts';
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
  it('ends although a client connects in each turn', async () => {
    const { connections, addConnection, thread, context } = makeThread(3);
    thread.onTurn = () => {
      if (thread.turns < 100) addConnection();
    };
    const { ids } = await answerQuestion(connections, { kind: 'kill', filter: {} }, context);
    expect(ids).to.deep.equal([1, 2, 3]);
  });
});
