import { setImmediate as nextTurn } from 'node:timers/promises';
import { expect } from 'chai';
import { describe, it } from 'mocha';
import { DatabaseMap } from './database-map.ts';
import { ExpiringKeys } from './expiring-keys.ts';
import { ImportReport } from './import-report.ts';
import { StreamWriter } from './stream-writer.ts';
import { fakeCluster } from './testing/fake-cluster.ts';

/**
 * Applies batches, in which commas separate the commands. Their positions count from 1.
 * The source has no keys at position 4, so a copy only consists of DEL.
 */
async function applyBatches(...batches: readonly string[]) {
  const sent: string[] = [];
  let [offset, questions, questionsPeak] = [0, 0, 0];
  const stream = new StreamWriter({
    cluster: fakeCluster((words, onReply) => {
      sent.push(words.join(' '));
      onReply('OK');
    }),
    source: {
      callWords: async (words) => {
        if (words[0] !== 'COMMAND') return ['OK', null, -2, 'master_repl_offset:4'];
        questionsPeak = Math.max(questionsPeak, ++questions);
        await nextTurn();
        questions--;
        return [Buffer.from(String(words[3]))];
      },
    },
    report: new ImportReport(),
    databaseMap: new DatabaseMap(),
    expiring: new ExpiringKeys(),
    replaces: false,
    valueBytesMax: 1024,
  });
  for (const batch of batches) {
    const commands = batch.split(', ').map((command) => ({
      offset: ++offset,
      words: command.split(' ').map((word) => Buffer.from(word)),
    }));
    await stream.apply(commands);
    expect(stream.applied).to.equal(offset);
  }
  return { sent: sent.join(', '), questionsPeak };
}

describe('an import of a source that writes to several databases', () => {
  it('selects each database once in a batch, and continues in that of the source', async () => {
    const { sent } = await applyBatches(
      'INCR a, SELECT 1, INCR b, SELECT 0, INCR c, SELECT 1, INCR d, SELECT 0, INCR e',
      'INCR f',
    );
    expect(sent).to.equal('INCR a, INCR c, INCR e, SELECT 1, INCR b, INCR d, SELECT 0, INCR f');
  });

  it('sends nothing for messages and the frames of transactions', async () => {
    const { sent } = await applyBatches('SELECT 1, PUBLISH a b, SELECT 0, MULTI, INCR a, EXEC');
    expect(sent).to.equal('INCR a');
  });

  it('moves no command across a flush', async () => {
    for (const flush of ['FLUSHALL', 'FLUSHDB']) {
      const batch = `INCR a, SELECT 1, INCR b, SELECT 2, ${flush}, SELECT 0, INCR c`;
      expect((await applyBatches(batch)).sent).to.equal(batch);
    }
  });

  it('selects each database once for the copies of a batch', async () => {
    const { sent } = await applyBatches('MOVE a 1, MOVE b 1, COPY x c DB 1');
    expect(sent).to.equal('DEL a, DEL b, SELECT 1, DEL a, DEL b, DEL c');
  });

  it('runs no command on a key that has come from another database', async () => {
    const { sent } = await applyBatches('INCR x, SELECT 1, MOVE a 0, SELECT 0, RENAME a {a}b');
    expect(sent).to.equal('INCR x, SELECT 1, DEL a, SELECT 0, DEL a, DEL {a}b');
  });

  it('leaves out only the commands that a copy contains', async () => {
    const { sent } = await applyBatches(
      'MOVE a 1',
      'INCR a, SELECT 1, INCR a, DECR a, SELECT 0, DECR a',
    );
    expect(sent).to.equal('DEL a, SELECT 1, DEL a, SELECT 0, DECR a, SELECT 1, DECR a');
  });

  it('asks the source for the keys of all commands of a batch at once', async () => {
    expect(await applyBatches('PFCOUNT a, INCR a, SELECT 1, PFCOUNT b')).to.deep.equal({
      sent: 'DEL a, SELECT 1, DEL b',
      questionsPeak: 2,
    });
  });
});
