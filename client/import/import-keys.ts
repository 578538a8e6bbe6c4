/** Writes the content of an RDB file, or of the same data from a live server, into a cluster. */
import { RdbError } from '../rdb-error.ts';
import { type ByteReader, FormatError } from './byte-reader.ts';
import type { ClusterWriter } from './cluster-writer.ts';
import type { DatabaseMap } from './database-map.ts';
import type { ExpiringKeys } from './expiring-keys.ts';
import type { RequireOwnKey } from './foreign-slots.ts';
import { type ImportReport, wrongDatabase } from './import-report.ts';
import { commandsOf } from './key-commands.ts';
import { nameOf } from './key-names.ts';
import { databases } from './limits.ts';
import { type RdbHandler, readRdb, UnsupportedDataError } from './rdb-file.ts';

export interface ImportKeysOptions {
  readonly writer: ClusterWriter;
  readonly report: ImportReport;
  readonly databaseMap: DatabaseMap;
  /** Keys of the cluster can have the same names, and are replaced. */
  readonly replaces: boolean;
  /** Names the data in errors. */
  readonly name: string;
  /** Gets the keys with an expiry, also those that have expired. */
  readonly expiring?: ExpiringKeys;
  readonly requireOwnKey?: RequireOwnKey;
}

/**
 * Resolves when the cluster has all keys. Rejects with INVALID if the data is damaged or unsupported,
 * with the position; the keys before it are in the cluster then.
 */
export async function importKeys(
  reader: ByteReader,
  { writer, report, databaseMap, replaces, name, expiring, requireOwnKey }: ImportKeysOptions,
): Promise<void> {
  let latest: Buffer | undefined;
  const handler: RdbHandler = {
    onPart: (part) => {
      const { database, key, expireAtMs } = part;
      requireOwnKey?.(key);
      expiring?.notePart(part);
      if (database >= databases) return undefined;
      const isFirst = key !== latest;
      // A key that expires meanwhile needs its other parts, because the last one can set the expiry.
      if (isFirst && expireAtMs !== undefined && expireAtMs <= Date.now()) return undefined;
      latest = key;
      return writer.write(database, key, commandsOf(part, replaces && isFirst));
    },
    onKey: ({ database, key, expireAtMs }) => {
      if (database >= databases) {
        report.addMissingKey(nameOf(database, key), wrongDatabase);
      } else if (expireAtMs !== undefined && expireAtMs <= Date.now()) report.expiredKeys++;
      else report.keys++;
    },
    onRefusedKey: ({ database, key }, reason) => {
      // The cluster can refuse an earlier part, too, and the key must only count once.
      report.keys++;
      report.refuseKey(key, reason, database);
      return writer.removeKey(database, key);
    },
    onRefusedData: (what) => report.addProblem(what),
  };
  try {
    await readRdb(reader, handler, databaseMap);
  } catch (error) {
    if (!(error instanceof FormatError)) throw error;
    await writer.settle();
    const problem = error instanceof UnsupportedDataError ? "can't be imported" : 'is damaged';
    throw new RdbError(
      'INVALID',
      `${name} ${problem} at byte ${reader.position}: ${error.message}. The ${report.keys} keys before are in the cluster`,
    );
  }
  await writer.settle();
}
