/** The content of the first entry of a new leader (rule: take-over-without-entry). */
import { crc32 } from 'node:zlib';
import { encodeVersion } from '../engine/content.ts';

const content = encodeVersion(0n);

export const emptyBatch = { content, checksum: crc32(content) } as const;
