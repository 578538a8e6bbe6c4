/** Checks a Redis Cluster before an import changes anything. Simulated servers are the source. */
import { expect } from 'chai';
import { describe, it } from 'mocha';
import { findMasters } from './import-server.ts';
import { FakeSource } from './testing/fake-source.ts';

const bulk = (text: string): string => `$${text.length}\r\n${text}\r\n`;
const portOf = ({ url }: FakeSource): number => Number(new URL(url).port);
const options = { timeoutMs: 10_000, signal: new AbortController().signal };

/** Returns the reply of the second master to a command, or undefined for its usual reply. */
type Answer = (command: string, slots: (lastOfFirst: number) => string) => string | undefined;

/** Asks the first of two masters, which has the slots up to 99. Returns the error, if there is one. */
async function findError(answerOfSecond: Answer): Promise<string | undefined> {
  const range = (slots: readonly number[], master: FakeSource, id: string): string =>
    `*3\r\n:${slots.join('\r\n:')}\r\n*3\r\n${bulk('')}:${portOf(master)}\r\n${bulk(id)}`;
  const slots = (last: number): string =>
    `*2\r\n${range([0, last], first, 'first')}${range([last + 1, 199], second, 'second')}`;
  const start = (answer: Answer): Promise<FakeSource> =>
    FakeSource.start({
      ...{ file: Buffer.alloc(0), commands: [] },
      answer: (words) =>
        answer(words.join(' '), slots) ??
        { cluster: bulk('cluster_enabled:1'), SLOTS: slots(99) }[words[1] ?? ''],
    });
  await using first = await start(() => undefined);
  await using second = await start(answerOfSecond);
  const address = { host: '127.0.0.1', port: portOf(first) };
  return await findMasters(address, options).then(() => undefined, String);
}

describe('the check of a Redis Cluster before an import', () => {
  for (const [command, reply, message] of [
    ['INFO cluster', 'cluster_enabled:0', "doesn't lead to exactly one master"],
    ['CLUSTER NODES', 'second :0@0 myself,master [7-<-first]', 'is moving the slot 7'],
    ['CLUSTER INFO', 'cluster_slots_fail:100', 'slots without a working master'],
    ['CLUSTER INFO', 'cluster_slots_assigned:8192', 'has 8192 slots without a working master'],
  ] as const) {
    it(`advises no flush after "${message}", because nothing has changed`, async () => {
      const error = await findError((asked) => (asked === command ? bulk(reply) : undefined));
      expect(error)
        .to.contain(message)
        .and.to.match(/import again$/);
    });
  }

  it('refuses slots that no cluster can have', async () => {
    for (const last of [-5, 4e9]) {
      const error = await findError((asked, slots) =>
        asked === 'CLUSTER SLOTS' ? slots(last) : undefined,
      );
      expect(error).to.contain(`names the invalid slots 0-${last}`);
    }
  });

  it('refuses masters that name different owners of a slot', async () => {
    expect(await findError(() => undefined)).to.equal(undefined);
    const error = await findError((asked, slots) =>
      asked === 'CLUSTER SLOTS' ? slots(98) : undefined,
    );
    expect(error).to.contain('have moved to another master').and.to.not.contain('--flush');
  });

  for (const database of [0, 2]) {
    it(`finds keys in a slot of another master in database ${database}`, async () => {
      const withKeysIn = (slot: number): Answer => {
        let selected = 'SELECT 0';
        return (asked) => {
          if (asked.startsWith('SELECT')) selected = asked;
          if (asked === 'INFO keyspace') return bulk('db0:keys=5\r\ndb2:keys=5\r\n');
          if (!asked.startsWith('CLUSTER COUNTKEYSINSLOT')) return undefined;
          return selected === `SELECT ${database}` && asked.endsWith(` ${slot}`)
            ? ':3\r\n'
            : ':0\r\n';
        };
      };
      expect(await findError(withKeysIn(100))).to.equal(undefined);
      expect(await findError(withKeysIn(99)))
        .to.contain(`has keys of database ${database} in the slot 99 of another master`)
        .and.to.match(/import again$/);
    });
  }

  it('counts no keys if the source is r_db', async () => {
    const answers: Readonly<Record<string, string>> = {
      'INFO r_db': bulk('rdb_version:0.1.0'),
      'CLUSTER COUNTKEYSINSLOT 7': ':1\r\n',
    };
    expect(await findError((asked) => answers[asked])).to.equal(undefined);
  });

  it('asks a master only once if it refuses to count keys', async () => {
    let refusals = 0;
    const error = await findError((asked) => {
      if (!asked.startsWith('CLUSTER COUNTKEYSINSLOT')) return undefined;
      refusals++;
      return '-NOPERM no\r\n';
    });
    expect({ error, refusals }).to.deep.equal({ error: undefined, refusals: 1 });
  });
});
