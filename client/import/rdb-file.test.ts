/** Reads RDB files that real servers have written (`testing/record-rdb-file.ts`). */
import { readFileSync } from 'node:fs';
import { join } from 'node:path';
import { expect } from 'chai';
import { describe, it } from 'mocha';
import { ByteReader, FormatError } from './byte-reader.ts';
import { readRdb } from './rdb-file.ts';
import { servers } from './testing/sample-data.ts';

const readFile = (server: string): Buffer =>
  readFileSync(join(import.meta.dirname, 'testing', `${server}.rdb`));

async function* inChunks(data: Buffer, bytes: number): AsyncGenerator<Buffer> {
  for (let at = 0; at < data.length; at += bytes) yield data.subarray(at, at + bytes);
}

/** Returns the values of all keys as texts, and the reasons of the refused ones. */
async function readAll(data: Buffer, chunkBytes = 65_536): Promise<Map<string, string>> {
  const found = new Map<string, string>();
  const name = (database: number, key: Buffer) => `${database}:${key.toString('latin1')}`;
  await readRdb(new ByteReader(inChunks(data, chunkBytes)), {
    onPart: ({ database, key, type, elements, fieldExpiries }) => {
      const known = found.get(name(database, key)) ?? type;
      const more = elements.map((element) => element.toString('latin1')).join();
      found.set(
        name(database, key),
        `${known} ${more}${JSON.stringify([...(fieldExpiries ?? [])])}`,
      );
    },
    onKey: ({ database, key, expireAtMs }) => {
      const value = found.get(name(database, key));
      found.set(name(database, key), `${value} ${expireAtMs}`);
    },
    onRefusedKey: ({ key }, reason) => void found.set(key.toString(), reason),
    onRefusedData: (what) => found.set(what, ''),
  });
  return found;
}

describe('RDB files', () => {
  it('have the same keys, whichever server has written them', async () => {
    const [first, ...others] = await Promise.all(
      servers.map((server) => readAll(readFile(server))),
    );
    const keys = (found: Map<string, string> | undefined): string[] =>
      [...(found?.keys() ?? [])].filter((name) => !name.includes('functions')).sort();
    expect(keys(first)).to.have.length.above(25);
    for (const found of others) expect(keys(found)).to.deep.equal(keys(first));
  });

  it('contain fields with their own expiry', async () => {
    for (const server of ['redis-7.4', 'redis-8.8', 'valkey-9.1']) {
      const found = await readAll(readFile(server));
      expect(found.get('0:hash:expiring'), server).to.match(/\[\[\d,4102444800000\]\] undefined$/);
      const long = found.get('0:hash:expiring:long');
      expect(long, server).to.contain('4102444800000]').and.contain('4102444800010]');
    }
  });

  it('lack the collections without elements, so that no report counts them', async () => {
    const emptySet = '\x02\x01s\x00';
    const emptyString = '\x00\x01e\x00';
    const data = Buffer.from(`REDIS0004${emptySet}${emptyString}\xff`, 'latin1');
    expect([...(await readAll(data)).keys()]).to.deep.equal(['0:e']);
  });

  it('can arrive in chunks of any length', async () => {
    const data = readFile('redis-8.8');
    const expected = await readAll(data);
    for (const bytes of [1, 1_000]) {
      expect(await readAll(data, bytes)).to.deep.equal(expected);
    }
  });

  it('are reported as cut off at each position', async () => {
    const data = readFile('valkey-9.1');
    for (let end = 0; end < data.length; end += end < 1_500 ? 29 : 4_999) {
      const failure = await readAll(data.subarray(0, end)).catch((error: unknown) => error);
      expect(failure).to.be.instanceOf(FormatError);
      expect(String(failure)).to.contain(`ends at byte ${end},`);
    }
  });

  it('are reported as damaged if one byte is wrong', async () => {
    const data = readFile('redis-6.2');
    for (let at = 0; at < data.length; at += at < 1_500 ? 23 : 4_999) {
      const damaged = Buffer.from(data);
      damaged[at] = (damaged[at] ?? 0) ^ 0x41;
      const failure = await readAll(damaged).catch((error: unknown) => error);
      expect(failure, `byte ${at}`).to.be.instanceOf(FormatError);
    }
  });
});
