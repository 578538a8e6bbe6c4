import { randomRuns } from '@r-db/proto/testing/random-runs.ts';
import * as fc from 'fast-check';
import { describe, it } from 'mocha';
import { sealPayload } from './testing/dump-payload.ts';
import {
  expectNoLeak,
  frame,
  type Harness,
  makeHarness,
  run,
  runBytes,
} from './testing/engine-harness.ts';

const nowMs = 1_800_000_000_000;

/** Returns the payloads of all types, without their footers. */
function makePayloads(): Buffer[] {
  const harness = makeHarness();
  const commands = [
    'SET string text',
    'RPUSH list a 1 70000 text',
    'SADD set a 1 70000 text',
    'ZADD sorted 1 a 2.5 b',
    'HSET hash a 1 b text',
    'HSETEX fields EX 100 FIELDS 2 a 1 b text',
    'XADD stream 1-1 a 1 b text',
    'XADD stream 2-1 c 70000',
    'XGROUP CREATE stream g 0',
    'XREADGROUP GROUP g alice COUNT 1 STREAMS stream >',
    'XGROUP CREATECONSUMER stream g bob',
  ];
  for (const command of commands) run(harness, command.split(' '), nowMs);
  return ['string', 'list', 'set', 'sorted', 'hash', 'fields', 'stream'].map((key) => {
    const reply = run(harness, ['DUMP', key], nowMs);
    return Buffer.from(reply.slice(reply.indexOf('\r\n') + 2, -12), 'latin1');
  });
}

/** Uses a restored value in all ways that depend on its form. Most of them have the wrong type. */
function useValue(harness: Harness): void {
  const commands = [
    'DUMP k',
    'HGETALL k',
    'HSETEX k EX 10 FIELDS 1 new 1',
    'XINFO STREAM k FULL',
    'XREADGROUP GROUP g alice COUNT 3 STREAMS k >',
    'XAUTOCLAIM k g alice 0 0',
    'XADD k * a b',
    'XTRIM k MAXLEN 1',
  ];
  for (const command of commands) run(harness, command.split(' '), nowMs);
}

const byte = fc.oneof(fc.constantFrom(0, 1, 0x7f, 0x80, 0x81, 0xc0, 0xc3, 0xf0, 0xff), fc.nat(255));
/** Replaces some bytes by others. */
const damage = fc.record({
  at: fc.nat(),
  removed: fc.nat(3),
  added: fc.oneof(
    fc.array(byte, { maxLength: 3 }),
    // A number of 64 bits.
    fc.array(byte, { minLength: 8, maxLength: 8 }).map((bytes) => [0x81, ...bytes]),
  ),
});

describe('damaged payloads with a valid checksum', function () {
  this.timeout(120_000);

  it('neither stop the engine nor leak memory', async () => {
    const damages = fc.array(damage, { minLength: 1, maxLength: 4 });
    const payload = fc.constantFrom(...makePayloads());
    const harness = makeHarness();
    await fc.assert(
      fc.property(payload, damages, (original, some) => {
        const bytes = [...original];
        for (const { at, removed, added } of some) {
          bytes.splice(at % (bytes.length + 1), removed, ...added);
        }
        const sealed = sealPayload(Buffer.from(bytes));
        const { text } = runBytes(harness, frame('RESTORE', 'k', '0', sealed, 'REPLACE'), nowMs);
        if (text === '+OK\r\n') useValue(harness);
      }),
      { numRuns: randomRuns(20_000) },
    );
    expectNoLeak(harness);
  });
});
