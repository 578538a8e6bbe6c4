/** Room for input can end at any moment. Each command must still get its own reply, and keep all its bytes. */
import { randomRuns } from '@r-db/proto/testing/random-runs.ts';
import { expect } from 'chai';
import * as fc from 'fast-check';
import { afterEach, describe, it } from 'mocha';
import { encode, RawClient } from '../server/testing/raw-client.ts';
import { serveAny } from '../server/testing/serve-any.ts';
import { serveResp } from '../server/testing/serve-resp.ts';
import { InputAllowance } from './input-allowance.ts';

const { takeBytes } = InputAllowance.prototype;

const valueLength = fc.constantFrom(1, 20_000, 70_000, 200_000, 250_000, 300_000);
const pipelines = fc.array(fc.array(valueLength, { maxLength: 3 }), { minLength: 3, maxLength: 8 });
const refusals = fc.array(fc.constantFrom(true, false, false), { minLength: 20 });

/** A command without values waits, so that the connection stops reading. */
function makeCommand(lengths: readonly number[]) {
  if (lengths.length === 0) return { words: ['BLPOP', 'list', '0.002'], reply: '*-1' };
  return {
    words: ['MSET', ...lengths.flatMap((length) => ['k', 'v'.repeat(length)])],
    reply: '+OK',
  };
}

async function expectAllReplies(port: number, { canWait }: { readonly canWait: boolean }) {
  const property = fc.property(pipelines, refusals, async (pipeline, refused) => {
    const commands = pipeline.map(makeCommand);
    const choices = refused.values();
    // A whole command without room closes its connection, so it always gets room here.
    InputAllowance.prototype.takeBytes = function (place, bytes, isWhole) {
      const isRefused = !isWhole && (place === 'arena' ? choices.next().value : !canWait);
      return !isRefused && takeBytes.call(this, place, bytes, isWhole);
    };
    await using client = await RawClient.connect(port);
    client.send(Buffer.concat(commands.map(({ words }) => encode(words))));
    const skipped = '-BUSY too many long commands are being received, try again later';
    for (const { reply } of commands) {
      expect((await client.line()).trimEnd()).to.be.oneOf(canWait ? [reply] : [reply, skipped]);
    }
    await client.expect(['PING'], '+PONG\r\n');
  });
  await fc.assert(property, {
    numRuns: randomRuns(40),
    plugins: [fc.timeout(10_000)],
    endOnFailure: true,
  });
}

describe('a pipeline whose long commands find no room', function () {
  this.timeout(120_000);
  afterEach(() => {
    InputAllowance.prototype.takeBytes = takeBytes;
  });

  for (const canWait of [true, false]) {
    const outcome = canWait ? 'they wait' : 'they are skipped';

    it(`gets all replies on the port direct if ${outcome}`, async () => {
      await using served = await serveResp();
      await expectAllReplies(served.port, { canWait });
    });

    it(`gets all replies on the port any if ${outcome}`, async () => {
      await using served = await serveAny(1);
      await expectAllReplies(served.ports[0] ?? 0, { canWait });
    });
  }
});
