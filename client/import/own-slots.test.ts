/** Scans a master of a cluster whose slots can leave it for a moment. A simulated server is the source. */
import { expect } from 'chai';
import { describe, it } from 'mocha';
import type { ClusterWriter } from './cluster-writer.ts';
import { DatabaseMap } from './database-map.ts';
import { ImportReport } from './import-report.ts';
import { importMasters } from './import-server.ts';
import { FakeSource } from './testing/fake-source.ts';

const bulk = (text: string): string => `$${text.length}\r\n${text}\r\n`;

/** The master has the slots 0 to 99, but `slotsMeanwhile` during its second page. Returns the error. */
async function scanWith(slotsMeanwhile: string): Promise<string | undefined> {
  let pages = 0;
  const answer = ([name, word]: readonly string[]): string | undefined => {
    if (name === 'SCAN') return `*2\r\n${bulk(String(++pages % 3))}*0\r\n`;
    const slots = pages === 2 ? slotsMeanwhile : '0-99';
    return word === 'NODES'
      ? bulk(`id :0@0 myself,master - 0 0 1 connected ${slots}\n`)
      : undefined;
  };
  await using source = await FakeSource.start({
    ...{ file: Buffer.alloc(0), commands: [], refusesReplicas: true, answer },
  });
  const writer = {
    settle: async () => undefined,
    evictions: { countNewEvictions: async () => 0 },
  } as unknown as ClusterWriter;
  const slots = [{ firstSlot: 0, lastSlot: 99 }];
  const master = { host: '127.0.0.1', port: Number(new URL(source.url).port), slots };
  return await importMasters([master], {
    ...{ writer, report: new ImportReport(), databaseMap: new DatabaseMap(), replaces: false },
    ...{ timeoutMs: 10_000, signal: new AbortController().signal, cutOver: Promise.resolve() },
  }).then(() => undefined, String);
}

describe('a scan of a master', () => {
  for (const slots of ['0-49', '0-6 8-99', '100-199', '']) {
    it(`fails if it only has the slots "${slots}" for a moment`, async () => {
      expect(String(await scanWith(slots))).to.contain('has lost slots during the copy');
    });
  }

  it('continues while the master has all of its slots', async () => {
    for (const slots of ['0-99', '0-49 50 51-99', '0-199']) {
      expect(await scanWith(slots)).to.equal(undefined);
    }
  });
});
