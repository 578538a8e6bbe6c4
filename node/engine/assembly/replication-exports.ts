/**
 * Functions that JavaScript calls to replicate shards: it gathers, seals and commits batches, and copies shards.
 */
import { exchangeWindow, GATHERED_MAX, gatheredList, header, Thread, threadAt } from './arena-layout';
import { hasSpace } from './memory/runs';
import { cutShard } from './cut';
import {
  applyPiece,
  applyWhole,
  beginApply,
  endApply,
  giveUpApply,
  noteRemovals,
} from './twin/apply';
import { limitFormat } from './twin/content-format';
import { continueEncoding, resumeEncoding } from './twin/effects';
import { commitFrozen, setShardReplicated, rollbackGathered, sealGathered } from './twin/gather';
import { shardAt } from './twin/shard';

/** Begins a new report. All batches that the next calls touch are reported together. */
export function beginReport(id: u32): void {
  const thread = threadAt(id);
  thread.gathered = 0;
  thread.hasFinalWrites = 0;
  thread.readsOwnWrites = 0;
}
/** Lets the calls of this report see uncommitted writes, as if it had begun with one. */
export function readOwnWrites(id: u32): void {
  threadAt(id).readsOwnWrites = 1;
}
export function gatheredCount(id: u32): u32 {
  return threadAt(id).gathered;
}
export function hasFinalWrites(id: u32): u32 {
  return threadAt(id).hasFinalWrites;
}
export function gatheredAddress(id: u32): f64 {
  return <f64>gatheredList(threadAt(id));
}
export function gatheredMax(): u32 {
  return GATHERED_MAX;
}
export function setReplicated(id: u32, shard: u32, replicated: bool): bool {
  return setShardReplicated(threadAt(id), shardAt(shard), replicated);
}
export function seal(id: u32, shard: u32): i32 {
  return sealGathered(threadAt(id), shardAt(shard));
}
export function commit(id: u32, shard: u32): bool {
  return commitFrozen(threadAt(id), shardAt(shard));
}
export function rollback(id: u32, shard: u32): bool {
  return rollbackGathered(threadAt(id), shardAt(shard));
}
export function batchOf(shard: u32): u32 {
  return shardAt(shard).batch;
}
export function exchangeAddress(id: u32): f64 {
  return <f64>exchangeWindow(threadAt(id));
}
/**
 * Address of the first register of an exchange. The registers have the same order as in `Thread`.
 */
export function exchangeRegisters(id: u32): f64 {
  return <f64>(changetype<usize>(threadAt(id)) + offsetof<Thread>('exchangeEnd'));
}
/** Writes the next effects of a sealed batch to the window. */
export function encode(id: u32, shard: u32): void {
  continueEncoding(threadAt(id), shardAt(shard));
}
export function resumeSeal(id: u32, shard: u32, batch: u32, next: u32): bool {
  return resumeEncoding(threadAt(id), shardAt(shard), batch, next);
}
/**
 * Applies a content that fits into the window. One call is faster than `applyBegin`, `apply` and
 * `applyEnd`.
 */
export function applyContent(id: u32, shard: u32, length: u32, isPartial: bool): i32 {
  return applyWhole(threadAt(id), shardAt(shard), length, isPartial);
}
/** Whether the address space has room for this number of bytes, beyond the budget. */
export function hasSpaceFor(bytes: f64): bool {
  return hasSpace(bytes);
}
export function applyBegin(id: u32, shard: u32, isPartial: bool): i32 {
  return beginApply(threadAt(id), shardAt(shard), isPartial);
}
export function apply(id: u32, shard: u32, length: u32, behind: u32, must: bool): i32 {
  return applyPiece(threadAt(id), shardAt(shard), length, behind, must);
}
export function fillAddress(id: u32): f64 {
  return <f64>threadAt(id).fill;
}
export function fillBytes(id: u32): u32 {
  return threadAt(id).fillBytes;
}
/** Number of effects that a thread has applied. It can wrap, so only differences are meaningful. */
export function effectsOf(id: u32): u32 {
  return threadAt(id).effects;
}
/** Bytes that the patches since `applyBegin` keep of old values. */
export function keptBytes(id: u32): u32 {
  return threadAt(id).keptBytes;
}
export function limitContentFormat(format: u32): void {
  limitFormat(format);
}
export function usedContentFormat(): u32 {
  return header().usedFormat;
}
export function removals(shard: u32, first: u64, last: u64, sequence: u64): void {
  noteRemovals(shardAt(shard), first, last, sequence);
}
export function applyEnd(id: u32, shard: u32, sequence: u64): void {
  endApply(threadAt(id), shardAt(shard), sequence);
}
export function applyGiveUp(id: u32, shard: u32): void {
  giveUpApply(threadAt(id), shardAt(shard));
}
export function cut(id: u32, shard: u32, cursor: u64, bytesMax: u32): bool {
  return cutShard(threadAt(id), shardAt(shard), cursor, bytesMax);
}
export function cutCursor(id: u32): u64 {
  return threadAt(id).exchangeCursor;
}
