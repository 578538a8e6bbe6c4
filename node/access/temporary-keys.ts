/** The names of keys that hold an unfinished copy of another key. */
import { randomUUID } from 'node:crypto';

const tag = '{aaaaa';
const mark = Buffer.from('}r_db-copy:');

/** Returns an unused name. The caller can change the five letters of its hash tag. */
export function createTemporaryKey(): Buffer {
  return Buffer.from(`${tag}${mark}${randomUUID()}`);
}

export function isTemporaryKey(key: Uint8Array): boolean {
  return key[tag.length] === mark[0] && mark.every((byte, at) => key[tag.length + at] === byte);
}
