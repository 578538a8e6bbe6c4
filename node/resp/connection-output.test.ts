import { expect } from 'chai';
import { describe, it } from 'mocha';
import { ConnectionOutput } from './connection-output.ts';
import { Outbox } from './outbox.ts';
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

describe('messages for a client that reads nothing', () => {
  const messages = Array.from({ length: 3000 }, (_, index) => `${index},`);

  function chokeClient() {
    const writes: Uint8Array[] = [];
    const socket = {
      unsentBytes: 0,
      write: (bytes: Uint8Array) => {
        writes.push(bytes);
        return false;
      },
      end: () => {},
    };
    const context = {
      outbox: new Outbox(),
      unsent: new UnsentReplies({ bytesMax: 2 ** 30 } as never),
      clock: { monotonicMs: () => 1 },
      statistics: { addOutputBytes: () => {} },
      pubsub: { removeClient: async () => {} },
    };
    const output = new ConnectionOutput(context as never, socket as never, {} as never);
    output.write(Buffer.from('reply'));
    writes.length = 0;
    const publish = (...parts: string[]): void => {
      output.push(parts.map((part) => Buffer.from(part)));
      context.outbox.flush();
    };
    return { output, writes, publish, unsent: context.unsent };
  }

  for (const event of ['onSent', 'endOutput'] as const) {
    it(`wait in few buffers of their own, and are complete after ${event}`, () => {
      const { output, writes, publish } = chokeClient();
      const long = ['head', 'x'.repeat(20_000), 'end'];
      for (const message of messages) publish(message);
      publish(...long);
      expect(writes.length).to.be.below(5);
      output[event]();
      // The pool of Node.js has 64 KiB, and 64 bytes to align them.
      for (const bytes of writes) expect(bytes.buffer.byteLength).to.be.at.most(2 ** 16 + 64);
      expect(String(Buffer.concat(writes))).to.equal([...messages, ...long].join(''));
    });
  }

  it('count with their objects while they wait for the end of a reply', () => {
    const { output, publish, unsent } = chokeClient();
    output.endPart(true);
    for (const message of messages) publish(message);
    expect(unsent.bytes).to.be.above(messages.length * 300);
  });
});
