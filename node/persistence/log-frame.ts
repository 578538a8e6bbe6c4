/**
 * The frames of the log on a volume. All numbers are little endian.
 *
 *     marker (4), checksum of the rest of the header (4), length of the content (4), checksum of the
 *     content (4), shard (4), kind (4), epoch (8), sequence (8), applied (8), synced (8), position (8),
 *     content
 *
 * `position` is the number of bytes in the log before this frame, in all files together. So a frame
 * can't be mistaken for another one, not even in a copied file.
 *
 * The marker and the checksum of the header depend on a secret salt. Otherwise a client could store
 * valid headers in a value, and a torn write of that value would look like damage (rule: damage-cut-off).
 */

import { crc32 } from 'node:zlib';

export const frameKinds = [
  /** A log entry of a shard. It replaces stored entries with the same or a higher sequence. */
  'entry',
  /** A new, empty copy begins. Its content is the name of the copy. */
  'begin',
  /** The current copy is written again, to free older files. The content contains all its names. */
  'rewrite',
  /** A part of the data, as the engine has cut it. */
  'cut',
  /** The copy is complete. The content is the table of sessions. */
  'end',
  /** A loaded copy gets a further name. Its log continues at another position. */
  'name',
  /** This node has dropped its copy. */
  'drop',
  /** Reports how far the log is synced. Its content can list the shards with a complete copy. */
  'synced',
  /** As `name`, for a follower: the log of the copy continues. */
  'join',
  /** The duplicate of the shard's copy is complete, and replaces it. */
  'moved',
] as const;
export type FrameKind = (typeof frameKinds)[number];

export interface FrameFields {
  readonly kind: FrameKind;
  readonly shard: number;
  /** The position of the entry. For `begin` and `rewrite`: the last entry of the copy. */
  readonly epoch: number;
  readonly sequence: number;
  /** All entries of the shard up to this sequence are committed. */
  readonly applied: number;
}

export interface FrameHeader extends FrameFields {
  readonly length: number;
  readonly checksum: number;
  /** The log was synced up to this position when the frame was written. */
  readonly synced: number;
  readonly position: number;
}

/** The frames of a duplicate have the number of their shard plus this (idle-copies.ts). */
export const duplicateOffset = 2 ** 24;

export const headerBytes = 64;
export const saltBytes = 8;

export interface LogSalt {
  /** The first 4 bytes of each frame. */
  readonly marker: Buffer;
  /** The value with which the checksum of a header starts. */
  readonly firstChecksum: number;
}

/** `bytes` has the length `saltBytes`. */
export const saltOf = (bytes: Buffer): LogSalt => ({
  marker: bytes.subarray(0, 4),
  firstChecksum: bytes.readUInt32LE(4),
});

/** All volumes in the first format have this salt. */
export const publicSalt: LogSalt = { marker: Buffer.from('rdb1'), firstChecksum: 0 };

const checksumAt = (bytes: Buffer, at: number, { firstChecksum }: LogSalt): number =>
  crc32(bytes.subarray(at + 8, at + headerBytes), firstChecksum);

export function writeHeader(into: Buffer, at: number, header: FrameHeader, salt: LogSalt): void {
  salt.marker.copy(into, at);
  into.writeUInt32LE(header.length, at + 8);
  into.writeUInt32LE(header.checksum, at + 12);
  into.writeUInt32LE(header.shard, at + 16);
  into.writeUInt32LE(frameKinds.indexOf(header.kind), at + 20);
  into.writeDoubleLE(header.epoch, at + 24);
  into.writeDoubleLE(header.sequence, at + 32);
  into.writeDoubleLE(header.applied, at + 40);
  into.writeDoubleLE(header.synced, at + 48);
  into.writeDoubleLE(header.position, at + 56);
  into.writeUInt32LE(checksumAt(into, at, salt), at + 4);
}

/** Returns the header at `at`; undefined if there is no valid one for this position of the log. */
export function readHeader(
  from: Buffer,
  at: number,
  { position, salt }: { readonly position: number; readonly salt: LogSalt },
): FrameHeader | undefined {
  if (from.length < at + headerBytes || from.compare(salt.marker, 0, 4, at, at + 4) !== 0) {
    return undefined;
  }
  if (from.readUInt32LE(at + 4) !== checksumAt(from, at, salt)) return undefined;
  const kind = frameKinds[from.readUInt32LE(at + 20)];
  if (kind === undefined || from.readDoubleLE(at + 56) !== position) return undefined;
  return {
    kind,
    length: from.readUInt32LE(at + 8),
    checksum: from.readUInt32LE(at + 12),
    shard: from.readUInt32LE(at + 16),
    epoch: from.readDoubleLE(at + 24),
    sequence: from.readDoubleLE(at + 32),
    applied: from.readDoubleLE(at + 40),
    synced: from.readDoubleLE(at + 48),
    position,
  };
}
