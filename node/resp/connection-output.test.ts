import { expect } from 'chai';
import { describe, it } from 'mocha';
import { ConnectionOutput } from './connection-output.ts';
import { UnsentReplies } from './unsent-replies.ts';

describe('replies that wait for their commit', () => {
  it('release only the memory that they have got', () => {
    const unsent = new UnsentReplies({ bytesMax: 10 } as never);
    const socket = { destroy: () => {} };
    const output = new ConnectionOutput({ unsent } as never, socket as never, {} as never);
    output.holdReplies(1, 0);
    for (const length of [5, 99]) output.emit(Buffer.alloc(length), length);
    output.resolveBatch('committed');
    expect(unsent.bytes).to.equal(0);
  });
});
