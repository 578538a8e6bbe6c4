/** The content of the frames that name a copy. */

import { generation, incarnation } from '../replication/core/identity.ts';
import type { StoredName } from '../replication/core/stored-copy.ts';
import { VolumeError } from './errors.ts';
import type { FrameHeader } from './log-frame.ts';

export const encodeNames = (names: readonly StoredName[]): Buffer =>
  Buffer.from(JSON.stringify(names));

/** Returns the names in a frame. Empty for frames that contain none. */
export function namesOf({ kind, position }: FrameHeader, content: Buffer): readonly StoredName[] {
  if (kind !== 'begin' && kind !== 'rewrite' && kind !== 'name' && kind !== 'join') return [];
  const parsed: unknown = JSON.parse(content.toString());
  if (!Array.isArray(parsed)) throw new VolumeError(`the frame at ${position} has no names`);
  return parsed.map((name: StoredName) => ({
    incarnation: incarnation(name.incarnation),
    generation: generation(name.generation),
    epoch: Number(name.epoch),
    sequence: Number(name.sequence),
  }));
}

export const encodeShards = (shards: readonly number[]): Buffer =>
  Buffer.from(JSON.stringify(shards));

/** Returns the shards that had a complete copy at this frame. Empty for frames without that list. */
export const listedShardsOf = ({ kind }: FrameHeader, content: Buffer): readonly number[] =>
  kind === 'synced' && content.length > 0 ? (JSON.parse(content.toString()) as number[]) : [];
