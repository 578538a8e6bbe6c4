/**
 * The file of one shard in a backup: frames with the data, in the order in which the leader sent them.
 *
 *     kind (1 byte), length (4 bytes, little endian), content
 *
 * The first frame describes the data, and the last one is empty.
 */
import type { ReadShardResponse, ShardFormat } from '@r-db/proto/generated/rdb/v1/backup.ts';
import { BackupError } from './errors.ts';
import { frameBytesMax } from './limits.ts';

const kinds = ['format', 'entry', 'cut', 'end'] as const;
type Kind = (typeof kinds)[number];

export type Frame =
  | { readonly kind: 'format'; readonly format: ShardFormat }
  /** Writes of clients, which a part of the data before can lack. */
  | { readonly kind: 'entry'; readonly content: Buffer }
  /** The next part of the data. */
  | { readonly kind: 'cut'; readonly content: Buffer };

const headerBytes = 5;

/** Encodes the answers of `Backup.ReadShard`. */
export async function* encodeShard(
  parts: AsyncIterable<ReadShardResponse>,
): AsyncGenerator<Buffer> {
  for await (const { format, entries, cut } of parts) {
    if (format !== undefined) {
      const hashSeed = format.hashSeed.toString(16);
      yield* encodeFrame('format', Buffer.from(JSON.stringify({ ...format, hashSeed })));
    }
    for (const entry of entries) yield* encodeFrame('entry', entry);
    if (cut.length > 0) yield* encodeFrame('cut', cut);
  }
  yield* encodeFrame('end', new Uint8Array());
}

function* encodeFrame(kind: Kind, content: Uint8Array): Generator<Buffer> {
  const header = Buffer.allocUnsafe(headerBytes);
  header.writeUInt8(kinds.indexOf(kind), 0);
  header.writeUInt32LE(content.length, 1);
  yield header;
  if (content.length > 0) yield Buffer.from(content.buffer, content.byteOffset, content.length);
}

/** Yields the frames of a file. Throws BackupError if the file is damaged or has no end. */
export async function* decodeShard(chunks: AsyncIterable<Uint8Array>): AsyncGenerator<Frame> {
  let rest: Buffer = Buffer.alloc(0);
  let later: Uint8Array[] = [];
  let neededBytes = headerBytes;
  let laterBytes = 0;
  let isComplete = false;
  // Reads everything, so that the source can check its own end.
  for await (const chunk of chunks) {
    later.push(chunk);
    laterBytes += chunk.length;
    if (rest.length + laterBytes < neededBytes) continue;
    rest = Buffer.concat([rest, ...later]);
    later = [];
    laterBytes = 0;
    let at = 0;
    for (;;) {
      neededBytes = headerBytes;
      if (rest.length - at < neededBytes) break;
      const kind = kinds[rest.readUInt8(at)];
      const length = rest.readUInt32LE(at + 1);
      if (kind === undefined || length > frameBytesMax) throw new BackupError('it is damaged');
      neededBytes += length;
      if (rest.length - at < neededBytes) break;
      const content = rest.subarray(at + headerBytes, at + neededBytes);
      if (isComplete) throw new BackupError('it is damaged');
      if (kind === 'end') isComplete = true;
      else yield kind === 'format' ? { kind, format: parseFormat(content) } : { kind, content };
      at += neededBytes;
    }
    rest = rest.subarray(at);
  }
  if (!isComplete) throw new BackupError('its end is missing');
}

function parseFormat(content: Buffer): ShardFormat {
  const format = JSON.parse(content.toString()) as ShardFormat & { readonly hashSeed: string };
  return { ...format, hashSeed: BigInt(`0x${format.hashSeed}`) };
}
