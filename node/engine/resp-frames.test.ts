import { randomRuns } from '@r-db/proto/testing/random-runs.ts';
import { expect } from 'chai';
import * as fc from 'fast-check';
import { describe, it } from 'mocha';
import { engineLimits } from './limits.ts';
import { frame, type Harness, makeHarness, runBytes } from './testing/engine-harness.ts';
import { command } from './testing/random-commands.ts';
import { Stop } from './types.ts';

/**
 * The replies to a stream up to the first protocol error, and the length of the incomplete rest.
 */
interface Replies {
  readonly text: string;
  readonly stop: Stop;
  readonly rest: number;
}

/** A property makes hundreds of arenas, and small ones are made faster. */
const small = { reservedBytes: 8 << 20, budgetBytes: 4 << 20 };
const large = { reservedBytes: 24 << 20, budgetBytes: 16 << 20 };

function whole(bytes: Uint8Array): Replies {
  const harness = makeHarness(small);
  const { text, stop, consumed } = runBytes(harness, bytes);
  return { text, stop, rest: stop === Stop.ProtocolError ? 0 : bytes.length - consumed };
}

/** Sends the same stream in pieces. Each piece is at least as long as the engine asked for. */
function inPieces(bytes: Uint8Array, cuts: readonly number[], options = small): Replies {
  const harness = makeHarness(options);
  const ends = [...new Set([...cuts.map((cut) => cut % (bytes.length + 1)), bytes.length])];
  ends.sort((a, b) => a - b);
  let text = '';
  let from = 0;
  let needed = 0;
  let stop: Stop = Stop.Done;
  for (const end of ends) {
    // The engine must do nothing with fewer bytes than it asked for.
    if (end - from < needed) continue;
    const answer = runBytes(harness, bytes.subarray(from, end));
    text += answer.text;
    stop = answer.stop;
    if (stop === Stop.ProtocolError) return { text, stop, rest: 0 };
    from += answer.consumed;
    needed = stop === Stop.Incomplete ? harness.engine.result.needed : 0;
    if (stop === Stop.Incomplete) expect(needed).to.be.greaterThan(end - from);
  }
  return { text, stop: from === bytes.length ? Stop.Done : stop, rest: bytes.length - from };
}

const cuts = fc.array(fc.nat(5000), { maxLength: 8 });

describe('frames of the Redis protocol', function () {
  // Only a hanging test needs longer, also on a busy machine.
  this.timeout(120_000);

  it('have the same replies, however they are split', async () => {
    await fc.assert(
      fc.property(fc.array(command, { maxLength: 20 }), cuts, (commands, places) => {
        const bytes = Buffer.concat(commands.map((words) => frame(...words)));
        expect(inPieces(bytes, places)).to.deep.equal(whole(bytes));
      }),
      { numRuns: randomRuns(120) },
    );
  });

  it('can contain any bytes and any damage, however they are split', async () => {
    const alphabet = fc.constantFrom(...'*$+-:\r\n0129 "\'\\xGETSadkey'.split(''));
    const noise = fc.oneof(
      fc.uint8Array({ maxLength: 200 }),
      fc.array(alphabet, { maxLength: 200 }).map((letters) => Buffer.from(letters.join(''))),
    );
    const damage = fc.array(fc.tuple(fc.nat(4000), fc.nat(255)), { maxLength: 4 });
    const damaged = fc
      .tuple(fc.array(command, { minLength: 1, maxLength: 8 }), damage)
      .map(([commands, changes]) => {
        const bytes = Buffer.concat(commands.map((words) => frame(...words)));
        for (const [at, byte] of changes) bytes[at % bytes.length] = byte;
        return bytes;
      });
    await fc.assert(
      fc.property(fc.oneof(noise, damaged), cuts, (bytes, places) => {
        expect(inPieces(bytes, places)).to.deep.equal(whole(bytes));
      }),
      { numRuns: randomRuns(800) },
    );
  });

  const harness = (): Harness => makeHarness(large);
  const broken: [name: string, bytes: string, error: string][] = [
    ['a count that is no number', '*x\r\n', 'invalid multibulk length'],
    ['a count above the limit', '*1048577\r\n', 'invalid multibulk length'],
    ['a length that is no number', '*1\r\n$x\r\n', 'invalid bulk length'],
    ['a negative length', '*1\r\n$-1\r\n', 'invalid bulk length'],
    ['a length above the limit', '*1\r\n$99999999\r\n', 'invalid bulk length'],
    ['another type than a bulk string', '*1\r\n:1\r\n', "expected '$', got ':'"],
    ['quotes that do not end', 'get "a\r\n', 'unbalanced quotes in request'],
    ['an endless inline command', 'a'.repeat(70_000), 'too big inline request'],
    ['an endless count', `*${'1'.repeat(70_000)}`, 'too big mbulk count string'],
    ['an endless length', `*1\r\n$${'1'.repeat(70_000)}`, 'too big bulk count string'],
  ];
  for (const [name, bytes, error] of broken) {
    it(`refuses ${name}`, () => {
      const { text, stop } = runBytes(harness(), Buffer.from(bytes));
      expect(stop).to.equal(Stop.ProtocolError);
      expect(text).to.equal(`-ERR Protocol error: ${error}\r\n`);
    });
  }

  it('skips empty lines and frames', () => {
    expect(runBytes(harness(), Buffer.from('\r\n*0\r\n*-1\r\n\nPING\r\n')).text).to.equal(
      '+PONG\r\n',
    );
  });

  it('reads inline commands with quotes and escapes', () => {
    const { text } = runBytes(
      harness(),
      Buffer.from('echo "a\\x41\\n\\"b"\r\necho \'c\\\'d\'\r\n'),
    );
    expect(text).to.equal(`$5\r\naA\n"b\r\n$3\r\nc'd\r\n`);
  });

  it('requests all bytes of a long value at once', () => {
    const made = harness();
    const bytes = frame('SET', 'k', 'v'.repeat(100_000));
    const { stop } = runBytes(made, bytes.subarray(0, 50));
    expect(stop).to.equal(Stop.Incomplete);
    expect(made.engine.result.needed).to.equal(bytes.length);
  });

  it('rejects a command with too many arguments, and continues behind it', () => {
    const most = engineLimits.commandArgumentsMax - 1;
    const error = `-ERR a command may have at most ${most} arguments: send several\r\n`;
    const words = (count: number) => Array.from({ length: count }, () => 'k');
    const bytes = Buffer.concat([
      frame('EXISTS', ...words(most)),
      frame('EXISTS', ...words(most + 1)),
      frame('FOO', ...words(20_000)),
      Buffer.from(`exists${' k'.repeat(most + 1)}\r\n`),
      frame('PING'),
    ]);
    const expected = `:0\r\n${error}${error}${error}+PONG\r\n`;
    const parts = [50_000, 60_000, 120_000, 200_000, 230_000];
    for (const cutAt of [[], ...parts.map((at) => [at]), parts]) {
      // The stream is longer than one window. So each call continues where the last one ended, as
      // in the server.
      expect(inPieces(bytes, cutAt, large).text, String(cutAt)).to.equal(expected);
    }
  });

  it('parses thousands of arguments that arrive in small pieces in linear time', () => {
    const made = harness();
    const words = ['MSET'];
    for (let index = 0; index < 4000; index++) words.push(`{t}${index}`, `${index}`);
    const bytes = frame(...words);
    const start = process.threadCpuUsage().user;
    for (let end = 1; end < bytes.length; end += 7) {
      expect(runBytes(made, bytes.subarray(0, end)).consumed).to.equal(0);
    }
    expect(runBytes(made, bytes).text).to.equal('+OK\r\n');
    // Parsing everything again for each piece would take tens of seconds.
    expect(process.threadCpuUsage().user - start).to.be.lessThan(5_000_000);
  });
});
