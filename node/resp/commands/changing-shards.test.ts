/** Commands for many keys on the port `direct`, while a shard starts, moves or splits. */
import { expect } from 'chai';
import { describe, it } from 'mocha';
import { serverLimits } from '../../runtime/limits.ts';
import { runCommand, withClient } from '../../server/testing/expect-replies.ts';

type Served = Parameters<Parameters<typeof withClient>[0]>[1];

/** The slot of the key `a`. */
const slot = 15495;

/** The only shard has the key `a`. Returns the reply as text. */
async function replyTo(
  line: string,
  prepare: (served: Served) => void,
  database = 0,
): Promise<string> {
  let reply = '';
  await withClient(
    async (client, served) => {
      await runCommand(client, 'SELECT', `${database}`);
      await runCommand(client, 'SET', 'a', '1');
      prepare(served);
      reply = String(await runCommand(client, ...line.split(' ')));
    },
    { shards: 1 },
  );
  return reply;
}

/** The first slice finds its shard busy, and `change` happens during the wait. */
const duringScan =
  (change: (served: Served) => void) =>
  (served: Served): void => {
    const { engine } = served;
    const scan = engine.scan.bind(engine);
    engine.scan = (...given) => {
      engine.scan = scan;
      return { ...scan(...given), status: 'park' };
    };
    engine.waitForShard = async () => change(served);
  };

/** As in a real split, the new shard gets the key before it serves. */
function splitShard({ engine, lead }: Served): void {
  expect(engine.splitShard(0, 1, 1)).to.equal(true);
  engine.publish(1, { role: 'starting' });
  engine.waitForShard = async () => lead(1, true);
}

describe('a command for many keys of a node', () => {
  for (const [line, reply] of [
    ['KEYS *', 'a'],
    ['SCAN 0', '0,a'],
    ['RANDOMKEY', 'a'],
    [`CLUSTER COUNTKEYSINSLOT ${slot}`, '1'],
    [`CLUSTER GETKEYSINSLOT ${slot} 5`, 'a'],
  ] as const) {
    it(`${line} follows a split`, async () => {
      expect(await replyTo(line, duringScan(splitShard))).to.equal(reply);
    });

    it(`${line} fails if its shard moves meanwhile`, async () => {
      const move = duringScan(({ lead }) => lead(0, false));
      expect(await replyTo(line, move)).to.match(/^Error: TRYAGAIN/);
    });
  }

  for (const [line, queue] of [
    ['KEYS *', 'keyLists'],
    ['SCAN 0 MATCH a*', 'slowScans'],
  ] as const) {
    it(`${line} fails if its shard moves while it waits for other reads`, async () => {
      const prepare = ({ engine, lead, services: { reads } }: Served): void => {
        // Only such a SCAN waits.
        while (reads.fullScans.size < serverLimits.fullScansMax) reads.fullScans.add({});
        const entry = { key: Buffer.alloc(65_000, 'a'), type: 'string', undecided: true } as const;
        const scan = engine.scan.bind(engine);
        engine.scan = (...given) => ({ ...scan(...given), entries: [entry] });
        reads[queue].run = (task) => {
          lead(0, false);
          return task();
        };
      };
      expect(await replyTo(line, prepare)).to.match(/^Error: TRYAGAIN/);
    });
  }

  for (const [isLed, reply] of [
    [true, /^a$/],
    [false, /^Error: TRYAGAIN/],
  ] as const) {
    it(`KEYS notices a split during its wait, whose new shard ${isLed ? 'stays' : 'moves'}`, async () => {
      const prepare = (served: Served): void => {
        served.services.reads.keyLists.run = (task) => {
          splitShard(served);
          served.lead(1, isLed);
          return task();
        };
      };
      expect(await replyTo('KEYS *', prepare)).to.match(reply);
    });
  }

  it('DBSIZE waits for a shard that starts', async () => {
    expect(await replyTo('DBSIZE', splitShard)).to.equal('1');
  });

  for (const database of [0, 6]) {
    it(`DBSIZE follows a split while it waits in database ${database}`, async () => {
      const prepare = (served: Served): void => {
        served.engine.publish(0, { role: 'starting' });
        served.engine.waitForShard = async () => {
          served.lead(0, true);
          splitShard(served);
        };
      };
      expect(await replyTo('DBSIZE', prepare, database)).to.equal('1');
    });
  }

  for (const command of ['FLUSHALL', 'FLUSHDB']) {
    it(`${command} waits for a shard that starts`, () =>
      withClient(
        async (client, served) => {
          await runCommand(client, 'SET', 'a', '1');
          splitShard(served);
          expect(await runCommand(client, command)).to.equal('OK');
          served.lead(1, true);
          expect(await runCommand(client, 'EXISTS', 'a')).to.equal(0);
        },
        { shards: 1 },
      ));
  }

  it('RANDOMKEY asks another shard if all keys of one have expired', () =>
    withClient(
      async (client, { services: { clock } }) => {
        await runCommand(client, 'SET', 'a', '1');
        for (let key = 0; key < 50; key++) {
          await runCommand(client, 'SETEX', `{b}${key}`, '60', '1');
        }
        const { nowMs } = clock;
        clock.nowMs = () => nowMs() + 61_000;
        try {
          for (let run = 0; run < 5; run++) {
            expect(await runCommand(client, 'RANDOMKEY')).to.equal('a');
          }
        } finally {
          clock.nowMs = nowMs;
        }
      },
      { shards: 2 },
    ));
});
