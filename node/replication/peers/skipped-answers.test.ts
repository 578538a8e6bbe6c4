import { expect } from 'chai';
import { describe, it } from 'mocha';
import { limits } from './limits.ts';
import { VirtualLink } from './testing/virtual-link.ts';

for (const protocol of [limits.flowControlSinceProtocol - 1, limits.protocol]) {
  describe(`a long answer without memory, in version ${protocol} of the protocol`, () => {
    for (const chunkBytes of [1_001, 65_536, 700_000]) {
      it(`is skipped, and later frames arrive whole (chunks of ${chunkBytes} bytes)`, () => {
        const contents = [3e6, 3e6, 10, 3e6].map((bytes, index) => Buffer.alloc(bytes, index));
        const whole: number[] = [];
        const link = new VirtualLink(
          {
            keepsAnswer: ({ number, missingBytes }) => number !== 2 || missingBytes > 1e6,
            answer: (number, { replies }) => {
              if (contents[number - 1]?.equals(replies)) whole.push(number);
            },
          },
          protocol,
        );
        for (const [index, replies] of contents.entries()) {
          link.sender.connection.answerRequest(index + 1, { outcome: 'executed', replies });
        }
        link.transmitAll(chunkBytes);
        expect(whole).to.deep.equal([1, 3, 4]);
      });
    }
  });
}
