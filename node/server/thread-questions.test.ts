import { setImmediate as nextTurn } from 'node:timers/promises';
import { expect } from 'chai';
import { describe, it } from 'mocha';
import type { Question } from '../resp/questions.ts';
import { ThreadQuestions } from './thread-questions.ts';

const survey: Question = { kind: 'clients', filter: {} };

function makeQuestions() {
  const posted: { readonly number: number; readonly kind: Question['kind'] }[] = [];
  const questions = new ThreadQuestions((message) => {
    if (message.kind !== 'question') return;
    posted.push({ number: message.number, kind: message.question.kind });
  });
  return { questions, posted };
}

describe('the questions of a thread', () => {
  it('are sent one at a time', async () => {
    const { questions, posted } = makeQuestions();
    for (let count = 0; count < 3; count++) void questions.askThreads(survey);
    await nextTurn();
    expect(posted).to.have.length(1);
    questions.receiveAnswers(posted[0]?.number ?? 0, []);
    await nextTurn();
    expect(posted).to.have.length(2);
  });

  it('do not delay redirected invalidations', async () => {
    const { questions, posted } = makeQuestions();
    for (let count = 0; count < 3; count++) void questions.askThreads(survey);
    await nextTurn();
    const answers = questions.askThreads({ kind: 'invalidate', redirections: [] });
    await nextTurn();
    expect(posted.map(({ kind }) => kind)).to.deep.equal(['clients', 'invalidate']);
    const answer = { ids: [], lines: '', delivered: [] };
    questions.receiveAnswers(posted[1]?.number ?? 0, [answer]);
    expect(await answers).to.deep.equal([answer]);
    await nextTurn();
    expect(posted).to.have.length(2);
  });
});
