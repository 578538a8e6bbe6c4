/** Streams in RDB files become payloads of RESTORE, which keeps their whole state. Long ones are read entry by entry. */
import type { ByteReader } from './byte-reader.ts';
import { Crc64 } from './crc64.ts';
import { streamFieldBytesMax, streamGroupsBytesMax, wholeStreamBytesMax } from './limits.ts';
import { entriesOfNode, formatId, idBytes, type StreamNode } from './rdb-stream-entries.ts';
import { readElement, readInteger, readLength, readString, skippedElement } from './rdb-strings.ts';
import type { EmitPart, RefusedValue } from './rdb-values.ts';
import type { GroupState, PendingEntry, StreamState } from './stream-state.ts';

/** The types of streams in RDB files. From Redis 5, 7.0, 7.2, 8.6 and 8.8 on, each contains more. */
export const streamVersions: Readonly<Record<number, number>> = {
  15: 1,
  19: 2,
  21: 3,
  26: 4,
  27: 5,
};

const timeBytes = 8;
/** The newest type of Redis 7.2 and Valkey, and the version of its format. */
const commonType = 21;
const formatVersion = 11;

/**
 * Reads a stream and emits its parts. Newer streams also have IDs that prevent duplicates. They are left out, because
 * only Redis knows them.
 */
export async function readStream(
  reader: ByteReader,
  rdbType: number,
  emit: EmitPart,
): Promise<RefusedValue | undefined> {
  const version = streamVersions[rdbType] ?? 0;
  let reason: string | undefined;
  reader.startRecording();
  const isLong = await readNodes(reader, async (entry) => {
    if (entry.elements.some((one) => one === skippedElement || one.length > streamFieldBytesMax)) {
      reason = 'an entry of a stream is longer than 1 MiB';
    }
    if (reason === undefined) await emit(entry);
  });
  const head = await readHead(reader, version);
  const count = await readLength(reader);
  const recorded = [reader.endRecording()];
  const groups: GroupState[] = [];
  const keepUntil = reader.position + streamGroupsBytesMax;
  for (let left = count; left > 0; left--) {
    reader.startRecording();
    const group = await readGroup(reader, { version, keepUntil });
    const bytes = reader.endRecording();
    const released = version < 5 ? 0 : await readLength(reader);
    await reader.skip(idBytes * released);
    if (released > 0) reason = 'a stream has entries that XNACK has released';
    if (reader.position > keepUntil) reason = 'the groups of a stream are longer than 1 MiB';
    if (reason !== undefined) continue;
    groups.push(group);
    recorded.push(bytes);
  }
  if (version >= 4) await skipProducers(reader);
  if (reason !== undefined) return { reason };
  if (isLong) await emit({ type: 'stream', elements: [], piece: { ...head, groups } });
  else {
    const value = Buffer.concat(recorded.filter((part) => part !== undefined));
    await emit({ type: 'stream', elements: [makePayload(Math.min(rdbType, commonType), value)] });
  }
  return undefined;
}

/** Returns a payload of RESTORE: the type, the value, the version of the format, and a checksum. */
function makePayload(rdbType: number, value: Buffer): Buffer {
  const payload = Buffer.allocUnsafe(value.length + 11);
  payload[0] = rdbType;
  value.copy(payload, 1);
  payload.writeUInt16LE(formatVersion, value.length + 1);
  const crc = new Crc64();
  crc.update(payload.subarray(0, value.length + 3));
  payload.writeBigUInt64LE(crc.value, value.length + 3);
  return payload;
}

/** Returns whether the stream is too long for RESTORE. Then it has ended the recording, and emitted all entries. */
async function readNodes(reader: ByteReader, emit: EmitPart): Promise<boolean> {
  const waiting: StreamNode[] = [];
  let bytes = 0;
  for (let left = await readLength(reader); left > 0; left--) {
    const node = { base: await readString(reader), pack: await readElement(reader) };
    if (node.pack === skippedElement) {
      await emit({ type: 'stream', elements: [skippedElement], piece: 'entry' });
      continue;
    }
    // Without copies, each node would keep another version of the growing recording in memory.
    waiting.push({ base: Buffer.from(node.base), pack: Buffer.from(node.pack) });
    if (bytes <= wholeStreamBytesMax) bytes += measureNode(node);
    if (bytes <= wholeStreamBytesMax) continue;
    reader.endRecording();
    for (const one of waiting.splice(0)) {
      for (const elements of entriesOfNode(one)) {
        await emit({ type: 'stream', elements, piece: 'entry' });
      }
    }
  }
  return bytes > wholeStreamBytesMax;
}

/** Estimates the room that RESTORE needs. In the cluster, each entry contains the names of its fields. */
function measureNode(node: StreamNode): number {
  let bytes = 0;
  for (const entry of entriesOfNode(node)) {
    for (const element of entry) bytes += element.length + 1;
  }
  return Math.max(bytes, idBytes + node.pack.length);
}

async function readHead(reader: ByteReader, version: number): Promise<Omit<StreamState, 'groups'>> {
  const length = await readInteger(reader);
  const lastId = await readId(reader);
  if (version === 1) return { length, lastId, deletedId: '0-0', added: length };
  // The first ID follows from the entries.
  await readId(reader);
  return { length, lastId, deletedId: await readId(reader), added: await readInteger(reader) };
}

/** The result is incomplete if the group ends behind the position `keepUntil`. */
async function readGroup(
  reader: ByteReader,
  { version, keepUntil }: { readonly version: number; readonly keepUntil: number },
): Promise<GroupState> {
  const name = await readString(reader);
  const lastId = await readId(reader);
  const read = version === 1 ? -1n : await readInteger(reader);
  const delivered = new Map<string, Omit<PendingEntry, 'consumer'>>();
  for (let left = await readLength(reader); left > 0; left--) {
    const id = await readRawId(reader);
    const deliveredAtMs = (await reader.read(timeBytes)).readBigInt64LE();
    const deliveries = await readInteger(reader);
    if (reader.position <= keepUntil) delivered.set(id, { id, deliveredAtMs, deliveries });
  }
  const consumers: Buffer[] = [];
  const pending: PendingEntry[] = [];
  for (let left = await readLength(reader); left > 0; left--) {
    const consumer = await readString(reader);
    if (reader.position <= keepUntil) consumers.push(consumer);
    await reader.skip(version >= 3 ? 2 * timeBytes : timeBytes);
    for (let own = await readLength(reader); own > 0; own--) {
      const entry = delivered.get(await readRawId(reader));
      if (entry !== undefined && reader.position <= keepUntil) pending.push({ ...entry, consumer });
    }
  }
  return { name, lastId, read, consumers, pending };
}

async function readId(reader: ByteReader): Promise<string> {
  return formatId(await readInteger(reader), await readInteger(reader));
}

async function readRawId(reader: ByteReader): Promise<string> {
  const id = await reader.read(idBytes);
  return formatId(id.readBigInt64BE(0), id.readBigInt64BE(8));
}

async function skipProducers(reader: ByteReader): Promise<void> {
  await skipNumbers(reader, 2);
  for (let producers = await readLength(reader); producers > 0; producers--) {
    await readString(reader);
    for (let left = await readLength(reader); left > 0; left--) {
      await readString(reader);
      await skipNumbers(reader, 2);
    }
  }
  await skipNumbers(reader, 2);
}

async function skipNumbers(reader: ByteReader, count: number): Promise<void> {
  for (let left = count; left > 0; left--) await readLength(reader);
}
