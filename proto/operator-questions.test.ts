import { expect } from 'chai';
import * as fc from 'fast-check';
import { describe, it } from 'mocha';
import { acceptQuestion, askQuestion, type Question } from './operator-questions.ts';

const [key, other] = [Buffer.alloc(32, 'k'), Buffer.alloc(32, 'o')];
const question: Question = { path: '/replicas', clusterId: 'b7a1', node: 'demo-0' };
const body = Buffer.from('what it holds');

describe('questions of the operator', () => {
  it('are answered by a node with one of their keys', () => {
    for (const keys of [[key], [other, key], [key, other]]) {
      const asked = askQuestion(keys, question);
      const sign = acceptQuestion([key], asked.header, question);
      expect(asked.isAnsweredBy(sign?.(body), body)).to.equal(true);
    }
  });

  it('are not answered for another node, cluster, page or key, nor without a proof', async () => {
    const { header } = askQuestion([key], question);
    for (const different of [{ path: '/figures' }, { clusterId: 'c' }, { node: 'demo-1' }]) {
      expect(acceptQuestion([key], header, { ...question, ...different })).to.equal(undefined);
    }
    expect(acceptQuestion([other], header, question)).to.equal(undefined);
    expect(acceptQuestion([], header, question)).to.equal(undefined);
    const [nonce = ''] = header.split(' ');
    for (const bad of [undefined, '', nonce, `${nonce} `, `${header} x`, header.slice(2)]) {
      expect(acceptQuestion([key], bad, question)).to.equal(undefined);
    }
    await fc.assert(
      fc.property(fc.string(), (text) => acceptQuestion([key], text, question) === undefined),
    );
  });

  it('reject an answer that was changed, belongs to another question, or has another key', () => {
    const asked = askQuestion([key], question);
    const proof = acceptQuestion([key], asked.header, question)?.(body);
    expect(asked.isAnsweredBy(proof, Buffer.from('what it holdz'))).to.equal(false);
    expect(askQuestion([key], question).isAnsweredBy(proof, body)).to.equal(false);
    expect(askQuestion([other], question).isAnsweredBy(proof, body)).to.equal(false);
    for (const bad of [undefined, '', asked.header, asked.header.split(' ')[1]]) {
      expect(asked.isAnsweredBy(bad, body)).to.equal(false);
    }
  });
});
