import { expect } from 'chai';
import { describe, it } from 'mocha';
import { HandshakePace } from './handshake-pace.ts';
import { limits } from './limits.ts';

describe('the pace of handshakes', () => {
  it('serves other addresses first after a costly step, and forgets closed connections', async () => {
    let usedMs = 0;
    const pace = new HandshakePace(() => usedMs);
    const order: string[] = [];
    const closed = { address: 'stranger' };
    pace.addStep({ address: 'stranger' }, () => {
      usedMs += limits.handshakeStepMs + 10;
    });
    pace.addStep(closed, () => order.push('closed'));
    pace.addStep({ address: 'stranger' }, () => order.push('stranger'));
    pace.addStep({ address: 'other' }, () => {
      order.push('other');
      pace.dropStep(closed);
    });
    await new Promise<void>((resolve) => pace.addStep({ address: 'stranger' }, resolve));
    expect(order).to.deep.equal(['other', 'stranger']);
  });

  it('lets addresses take turns', async () => {
    const pace = new HandshakePace(() => 0);
    const order: string[] = [];
    for (const name of ['a1', 'a2', 'a3', 'b1', 'b2', 'c1']) {
      pace.addStep({ address: name.charAt(0) }, () => order.push(name));
    }
    await new Promise<void>((resolve) => pace.addStep({ address: 'a' }, resolve));
    expect(order).to.deep.equal(['a1', 'b1', 'c1', 'a2', 'b2', 'a3']);
  });

  it('forgets the step of a connection that closes before its turn', async () => {
    const pace = new HandshakePace(() => 0);
    const closed = { address: 'stranger' };
    let steps = 0;
    pace.addStep(closed, () => steps++);
    pace.dropStep(closed);
    await new Promise<void>((resolve) => pace.addStep({ address: 'other' }, resolve));
    expect(steps).to.equal(0);
  });
});
