/** Reads an RDB file, or the same data from a live server. */
import { type ByteReader, FormatError } from './byte-reader.ts';
import { DatabaseMap } from './database-map.ts';
import { skipModuleData } from './rdb-modules.ts';
import { readLength, readLongString, readString } from './rdb-strings.ts';
import { readValue, type ValuePart } from './rdb-values.ts';

export interface RdbKey {
  readonly database: number;
  readonly key: Buffer;
  /** Unix time in milliseconds; undefined if the key never expires. */
  readonly expireAtMs: bigint | undefined;
}

/** A part of a key's value. Long collections have several parts, all with the same object as `key`. */
export interface KeyPart extends ValuePart, RdbKey {}

export interface RdbHandler {
  onPart(part: KeyPart): Promise<void> | void;
  /** Called after the last part of a key. A collection without elements has neither call. */
  onKey(key: RdbKey): void;
  /** Called for a key that r_db can't store, possibly after some parts. `reason` has the form "a string is longer than 64 MiB". */
  onRefusedKey(key: RdbKey, reason: string): Promise<void> | void;
  /** Called for data outside of keys that r_db can't store, such as functions. */
  onRefusedData(what: string): void;
}

const opcodes = {
  /** Redis uses the same number for the metadata that a module attaches to a key. */
  slotImport: 243,
  slotInfo: 244,
  function: 245,
  moduleData: 247,
  idleTime: 248,
  frequency: 249,
  information: 250,
  sizes: 251,
  expiryMs: 252,
  expirySeconds: 253,
  database: 254,
  end: 255,
} as const;

const headerBytes = 9;
/** The oldest version with a checksum. */
const checksumVersion = 5;
/** Versions from this one on belong to Valkey. */
const valkeyVersion = 80;
/** The oldest version of Redis that can have metadata of keys. */
const keyMetadataVersion = 13;

/** The data follows its format, but the import can't continue behind this position. */
export class UnsupportedDataError extends FormatError {}

/** The problem of each library, because r_db has no functions. */
export const functionLibrary = 'a library of functions (FCALL)';

/** The problem of an append-only file, which only begins with the format of RDB files. */
export const laterWrites =
  'the writes behind the snapshot of an append-only file: run SAVE, and import dump.rdb with --flush';

/**
 * Reads everything up to the checksum. The handler gets the cluster's numbers of the databases.
 * Throws FormatError if the data is damaged, ends early, or is unsupported.
 */
export async function readRdb(
  reader: ByteReader,
  handler: RdbHandler,
  databaseMap = new DatabaseMap(),
): Promise<void> {
  reader.restartChecksum();
  const version = await versionOf(reader);
  await reader.skip(headerBytes);
  const isValkey = version >= valkeyVersion;
  let database = databaseMap.toCluster(0);
  let expireAtMs: bigint | undefined;
  for (;;) {
    if (!reader.has(1)) await reader.need(1);
    const code = reader.byte();
    switch (code) {
      case opcodes.end:
        if (version >= checksumVersion) await compareChecksum(reader);
        return;
      case opcodes.database:
        database = databaseMap.toCluster(await readLength(reader));
        break;
      case opcodes.expiryMs:
        expireAtMs = (await reader.read(8)).readBigInt64LE();
        break;
      case opcodes.expirySeconds:
        expireAtMs = BigInt((await reader.read(4)).readInt32LE()) * 1000n;
        break;
      case opcodes.sizes:
        await skipNumbers(reader, 2);
        break;
      case opcodes.slotInfo:
        await skipNumbers(reader, 3);
        break;
      case opcodes.information: {
        const property = `${await readLongString(reader)}=${await readLongString(reader)}`;
        if (property === 'aof-base=1') handler.onRefusedData(laterWrites);
        break;
      }
      case opcodes.idleTime:
        await readLength(reader);
        break;
      case opcodes.frequency:
        await reader.skip(1);
        break;
      case opcodes.function:
        await readLongString(reader);
        handler.onRefusedData(functionLibrary);
        break;
      case opcodes.moduleData:
        handler.onRefusedData(`data of the module ${await skipModuleData(reader)}`);
        break;
      case opcodes.slotImport:
        throw explainSharedOpcode(version);
      default: {
        const key = await readString(reader);
        const common = { database, key, expireAtMs };
        let hasParts = false;
        const refused = await readValue(reader, { rdbType: code, isValkey }, (part) => {
          hasParts = true;
          return handler.onPart({ ...part, ...common });
        });
        if (refused !== undefined) await handler.onRefusedKey(common, refused.reason);
        else if (hasParts) handler.onKey(common);
        expireAtMs = undefined;
      }
    }
  }
}

/** Valkey and Redis give `opcodes.slotImport` different meanings, and the import supports neither. */
function explainSharedOpcode(version: number): FormatError {
  if (version >= valkeyVersion) {
    return new UnsupportedDataError(
      'the server was receiving slots from another one. Import a new snapshot after the move has ended',
    );
  }
  return version >= keyMetadataVersion
    ? new UnsupportedDataError("a key has metadata of a module, which r_db can't read")
    : new FormatError(`version ${version} of the format has no type ${opcodes.slotImport}`);
}

/** Whether data follows the checksum. `redis-cli --rdb -` leaves an end mark there, which is no data. */
export async function hasFurtherData(reader: ByteReader): Promise<boolean> {
  let rest = '';
  for await (const chunk of reader.remaining()) {
    rest += chunk.toString('latin1');
    if (!/^[0-9a-f]{0,40}$/.test(rest)) return true;
  }
  return false;
}

/** Returns the version in the header, and reads nothing. Throws FormatError if this is no RDB file. */
export async function versionOf(reader: ByteReader): Promise<number> {
  const header = (await reader.peek(headerBytes)).toString('latin1');
  const [, digits] = /^(?:REDIS|VALKEY)(\d{3,4})$/.exec(header) ?? [];
  if (digits !== undefined) return Number(digits);
  throw new FormatError('this is no RDB file: it must begin with REDIS or VALKEY');
}

async function skipNumbers(reader: ByteReader, count: number): Promise<void> {
  for (let left = count; left > 0; left--) await readLength(reader);
}

/** The checksum is 0 if the server was configured to omit it. */
async function compareChecksum(reader: ByteReader): Promise<void> {
  const found = reader.checksum();
  const expected = (await reader.read(8)).readBigUInt64LE();
  if (expected !== 0n && expected !== found) {
    throw new FormatError('the checksum is wrong, so the data is damaged at an unknown position');
  }
}
