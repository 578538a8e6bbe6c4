/**
 * Reads values in the format of RDB files, which the payloads of DUMP have, too. All encodings of a
 * type have the same result: the elements of the value, in parts of bounded length.
 */
import { type ByteReader, FormatError } from './byte-reader.ts';
import { redisHashes, valkeyHashes } from './expiring-fields.ts';
import { partBytes, partElementsMax } from './limits.ts';
import { readIntegerSet, readListpack, readZiplist, readZipmap } from './packed-elements.ts';
import { skipModuleValue } from './rdb-modules.ts';
import { readStream, streamVersions } from './rdb-streams.ts';
import { readElement, readLength, readLongString, skippedElement } from './rdb-strings.ts';
import { shortParts } from './short-parts.ts';
import type { StreamState } from './stream-state.ts';

export type ValueType = 'string' | 'list' | 'set' | 'hash' | 'sorted set' | 'stream';

/** A part of a value. Its elements are complete: a field is in the same part as its value. */
export interface ValuePart {
  readonly type: ValueType;
  /**
   * The members of a set; fields and values of a hash, by turns; members and scores of a sorted set.
   * A string has one element, and a short stream has its payload for RESTORE.
   */
  readonly elements: readonly Buffer[];
  /**
   * A long stream has a part for each entry, whose elements are its ID, fields and values.
   * The last part has the state of the stream.
   */
  readonly piece?: 'entry' | StreamState;
  /** Unix times in milliseconds at which fields of a hash expire, by their position in `elements`. */
  readonly fieldExpiries?: ReadonlyMap<number, number>;
}

/** The end of the reason for each value of a module. */
export const ownedByModule = 'owns their type';

/** A value that r_db can't store. `reason` explains that for several keys. */
export interface RefusedValue {
  readonly reason: string;
}

export type EmitPart = (part: ValuePart) => Promise<void> | void;

function scoreText(score: number): Buffer {
  return Buffer.from(String(score).replace('Infinity', 'inf'), 'latin1');
}

/** How to read an element of a type, or several that are packed in one string. */
interface Encoding {
  readonly type: ValueType;
  readonly read: (reader: ByteReader, elements: Buffer[]) => Promise<void>;
  /** The value is one packed string, without the number of its elements. */
  readonly isPacked?: true;
}

const text: Encoding['read'] = async (reader, elements) => {
  elements.push(await readElement(reader));
};

const pair: Encoding['read'] = async (reader, elements) => {
  elements.push(await readElement(reader), await readElement(reader));
};

const scored: Encoding['read'] = async (reader, elements) => {
  const member = await readElement(reader);
  elements.push(member, scoreText((await reader.read(8)).readDoubleLE()));
};

/** Before Redis 4, scores are texts with their length. Three lengths are special numbers. */
const scoredAsText: Encoding['read'] = async (reader, elements) => {
  const member = await readElement(reader);
  const length = (await reader.read(1)).readUInt8();
  if (length === 253) throw new FormatError('a score is not a number');
  if (length === 254) elements.push(member, scoreText(Number.POSITIVE_INFINITY));
  else if (length === 255) elements.push(member, scoreText(Number.NEGATIVE_INFINITY));
  else elements.push(member, await reader.read(length));
};

const packed =
  (unpack: (packed: Buffer) => Buffer[]): Encoding['read'] =>
  async (reader, elements) => {
    const pack = await readElement(reader);
    for (const element of pack === skippedElement ? [pack] : unpack(pack)) elements.push(element);
  };

/** A node of a long list contains a single element (1) or a listpack (2). */
const listNode: Encoding['read'] = async (reader, elements) => {
  const container = await readLength(reader);
  await (container === 1 ? text : packed(readListpack))(reader, elements);
};

const encodings: Readonly<Record<number, Encoding>> = {
  1: { type: 'list', read: text },
  2: { type: 'set', read: text },
  3: { type: 'sorted set', read: scoredAsText },
  4: { type: 'hash', read: pair },
  5: { type: 'sorted set', read: scored },
  9: { type: 'hash', read: packed(readZipmap), isPacked: true },
  10: { type: 'list', read: packed(readZiplist), isPacked: true },
  11: { type: 'set', read: packed(readIntegerSet), isPacked: true },
  12: { type: 'sorted set', read: packed(readZiplist), isPacked: true },
  13: { type: 'hash', read: packed(readZiplist), isPacked: true },
  14: { type: 'list', read: packed(readZiplist) },
  16: { type: 'hash', read: packed(readListpack), isPacked: true },
  17: { type: 'sorted set', read: packed(readListpack), isPacked: true },
  18: { type: 'list', read: listNode },
  20: { type: 'set', read: packed(readListpack), isPacked: true },
};

/**
 * Reads a value and emits its parts in their order. `isValkey`: the file is from Valkey 9 or later,
 * whose newer types have other numbers than those of Redis. Throws FormatError.
 */
export async function readValue(
  reader: ByteReader,
  { rdbType, isValkey }: { readonly rdbType: number; readonly isValkey: boolean },
  emit: EmitPart,
): Promise<RefusedValue | undefined> {
  if (rdbType === 0) {
    const value = await readLongString(reader);
    if (typeof value === 'number') return { reason: 'a string is longer than 64 MiB' };
    await emit({ type: 'string', elements: [value] });
    return undefined;
  }
  let refused: RefusedValue | undefined;
  const emitShort: EmitPart = async (part) => {
    if (part.elements.includes(skippedElement)) {
      refused = { reason: 'an element is longer than 64 MiB' };
    }
    // Faults of older versions of Redis have left collections without elements.
    if (refused !== undefined || part.elements.length === 0) return;
    for (const short of shortParts(part)) await emit(short);
  };
  const encoding = encodings[rdbType];
  if (encoding !== undefined) {
    await readCollection(reader, encoding, emitShort);
    return refused;
  }
  const readHash = (isValkey ? valkeyHashes : redisHashes)[rdbType];
  if (readHash !== undefined) await readHash(reader, emitShort);
  else if (rdbType in streamVersions) {
    return await readStream(reader, rdbType, emit);
  } else if (rdbType === 7) {
    return { reason: `the module ${await skipModuleValue(reader)} ${ownedByModule}` };
  } else {
    throw new FormatError(`a value has the type ${rdbType}, which this version doesn't know`);
  }
  return refused;
}

async function readCollection(
  reader: ByteReader,
  { type, read, isPacked }: Encoding,
  emit: EmitPart,
): Promise<void> {
  let elements: Buffer[] = [];
  let start = reader.position;
  for (let left = isPacked === true ? 1 : await readLength(reader); left > 0; left--) {
    await read(reader, elements);
    const isLong = elements.length >= partElementsMax || reader.position - start >= partBytes;
    if (left > 1 && !isLong) continue;
    await emit({ type, elements });
    elements = [];
    start = reader.position;
  }
}
