/**
 * The format of log entries and snapshots has a number, because nodes of several versions are connected during an
 * upgrade. Each node sends the others the highest number that it can read.
 *
 *   0   strings in database 0
 *   1   also collections, other databases, and patches
 *   2   also fields of hashes that expire
 *   3   also patches with edits
 *
 * A leader stores nothing that another node of the cluster can't read. Once a format is used, older nodes can't
 * join any more. If older nodes can't read a new kind of record or effect, add a number.
 */
import { CONTENT_FORMAT } from '../generated/constants';
import { header, REFUSED_FORMAT, Thread } from '../arena-layout';
import { isExpiringHead } from '../collections/expire-pages';
import { isInDatabase } from './record';
import { isCollection } from './record-type';

export const FORMAT_OF_PATCHES: u32 = 1;
export const FORMAT_OF_EDITS: u32 = 3;

// @ts-ignore: decorator
@inline
export function formatOfRecord(record: usize): u32 {
  if (isCollection(record)) return isExpiringHead(record) ? 2 : 1;
  return isInDatabase(record) ? 1 : 0;
}

/** Sets the lowest format that all nodes can read. */
export function limitFormat(format: u32): void {
  header().missingFormats = CONTENT_FORMAT - min(format, CONTENT_FORMAT);
}

/** Whether all nodes can read a format. If so, the caller uses it. */
export function useFormat(format: u32): bool {
  const arena = header();
  if (format + arena.missingFormats > CONTENT_FORMAT) return false;
  noteFormat(format);
  return true;
}

export function noteFormat(format: u32): void {
  const arena = header();
  if (arena.usedFormat < format) arena.usedFormat = format;
}

/** Whether a command can store this record. If not, the thread notes the reason for the reply. */
// @ts-ignore: decorator
@inline
export function admitFormat(thread: Thread, record: usize): bool {
  const format = formatOfRecord(record);
  if (format == 0 || useFormat(format)) return true;
  thread.refusal = REFUSED_FORMAT;
  return false;
}
