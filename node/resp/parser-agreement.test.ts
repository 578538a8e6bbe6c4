/** The engine, the reader of the port `any` and `frameEnd` parse the same bytes. They must agree. */
import { expect } from 'chai';
import * as fc from 'fast-check';
import { describe, it } from 'mocha';
import { engineLimits } from '../engine/limits.ts';
import { frame, makeHarness, runBytes } from '../engine/testing/engine-harness.ts';
import { Stop } from '../engine/types.ts';
import { CommandReader } from './any/command-reader.ts';
import { readInline } from './any/inline-command.ts';
import { frameEnd } from './frame.ts';

/** Returns all texts in which one byte behind the first is added, removed or replaced. */
function* changeOneByte(text: string): Generator<string> {
  for (let at = 1; at < text.length; at++) {
    for (const byte of ['', ...'\r\n01-+$X']) {
      for (const removed of [0, 1]) yield text.slice(0, at) + byte + text.slice(at + removed);
    }
  }
}

describe('the parsers of commands', () => {
  const commands = [
    ['GET', ''],
    ['SET', 'k', 'v'.repeat(10)],
    ['SET', 'k', 'v'.repeat(100)],
    ['ECHO', 'v'],
    [],
  ];
  for (const words of commands) {
    it(`agree on each damaged frame of ${frame(...words).length} bytes`, () => {
      const harness = makeHarness();
      const reader = new CommandReader();
      for (const text of changeOneByte(frame(...words).toString())) {
        const bytes = Buffer.from(text);
        const end = frameEnd(bytes, 0, bytes.length);
        const answer = runBytes(harness, bytes.subarray(0, end < 0 ? undefined : end));
        const name = JSON.stringify(text);
        const isBroken = answer.stop === Stop.ProtocolError;
        if (!isBroken) expect(answer.consumed, name).to.equal(Math.max(0, end));
        const isExecuted = !isBroken && answer.consumed > 0 && !/^\*[-0]/.test(text);
        expect(reader.read(bytes, 0, bytes.length), name).to.equal(isExecuted);
        if (isExecuted) expect(reader.end, name).to.equal(end);
      }
    });
  }

  // Otherwise a user could run a command that the guard hasn't checked.
  it('agree on the words of any inline command', async () => {
    const harness = makeHarness();
    const byte = fc.integer({ min: 0, max: 255 }).filter((code) => code !== 0x0a);
    const part = fc.constantFrom(...' \0\t\r"\'\\xnab4F', '\\x', '\\x22');
    const text = fc.string({ unit: fc.oneof(part, part, byte.map(String.fromCharCode)) });
    const word = fc
      .tuple(fc.constantFrom('', '"', "'"), text)
      .map(([quote, inner]) => quote + inner + quote);
    const push = (command: Buffer): string | undefined => {
      runBytes(harness, frame('DEL', 'k'));
      if (runBytes(harness, command).stop === Stop.ProtocolError) return undefined;
      return runBytes(harness, frame('LRANGE', 'k', '0', '-1')).text;
    };
    await fc.assert(
      fc.property(fc.array(word, { maxLength: 3 }), (words) => {
        const line = Buffer.from(`RPUSH k ${words.join(' ')}\n`, 'latin1');
        const command = readInline(line, 0, line.length);
        expect(command && push(command)).to.equal(push(line));
      }),
      { numRuns: 20_000 },
    );
  }).timeout(30_000);

  it('agree on the longest line, and on escaped quotes', () => {
    const long = [0, 1].map((more) => 'GET a'.padEnd(engineLimits.lineBytesMax + more));
    for (const line of [...long, "GET 'a\\'", "GET 'a\\''", "GET 'a\\\\''", "GET 'a\\b'"]) {
      const bytes = Buffer.from(`${line}\n`);
      const isExecuted = runBytes(makeHarness(), bytes).text === '$-1\r\n';
      expect(readInline(bytes, 0, bytes.length) !== undefined, line.trim()).to.equal(isExecuted);
    }
  });
});
