/**
 * Replies with all elements of a large hash or set. One read section pins all pages, so they are from the same moment.
 * Several calls then send them (resp/pieces.ts), and the collection can change in the meantime.
 */
import {
  CMD_HGETALL,
  CMD_HKEYS,
  CMD_HVALS,
  CMD_SMEMBERS,
  COPIED_VALUE_BYTES_MAX,
  INLINE_VALUE_BYTES_MAX,
  MESSAGE_LONG_READ,
  MESSAGE_LONG_READ_LENGTH,
  READ_PAGES_MAX,
  STOP_LONG_VALUE,
  STOP_OUTPUT_FULL,
} from '../generated/constants';
import { numberScratch, outputWindow, Thread } from '../arena-layout';
import { fail, failOutOfMemory, parkRead, PROCEED } from '../commands/command-access';
import { mayAnswer } from '../gate';
import { copyBytes } from '../memory/bytes';
import { connectionOf } from '../resp/parse';
import { addPiece, dropPieces, endPieces, makeList, Pieces, pieceAt } from '../resp/pieces';
import { writeBulk, writeBulkHeader } from '../resp/write-reply';
import { dropBlob, holdBlob, makeBuffer } from '../twin/record';
import { Shard } from '../twin/shard';
import { Target } from './collection-access';
import { replyArrayHeader, replyMapHeader, replySetHeader } from './collection-reply';
import { copyLive, countGone, hasGone, liveBytes } from './field-expiry';
import { JOIN_PARTS, pagesFor, selectFirst, selectNext } from './hash-pages';
import { itemEnd, textLength, textOf } from './page';
import { collectionAt } from './page-records';
import { toAddress } from '../memory/references';

/** The reply has at most this multiple of the length of the pages. */
const GROWTH_MAX: u32 = 6;

/** Whether the elements of a collection must be sent in pieces. Others fit into the output window. */
export function needsPieces(thread: Thread, target: Target): bool {
  if (target.collection == 0 || thread.transaction != 0) return false;
  const bytes = <u64>collectionAt(target.collection).bytes * GROWTH_MAX;
  return bytes > thread.outLimit - outputWindow(thread);
}

/** Ends a command that `beginCollectionRead` has begun, with a reply in pieces. */
export function replyInPieces(thread: Thread, target: Target): i32 {
  if (thread.out != outputWindow(thread)) return STOP_OUTPUT_FULL;
  const state = collectionAt(target.collection);
  // A collection that has shrunk has more pages than it needs. The limit must not depend on its past.
  if (pagesFor(state.bytes, state.elements) > READ_PAGES_MAX || state.nextPage > READ_PAGES_MAX * JOIN_PARTS) {
    return fail(thread, MESSAGE_LONG_READ, MESSAGE_LONG_READ_LENGTH);
  }
  thread.work += state.nextPage;
  const shard = changetype<Shard>(thread.shardAddress);
  const pieces = makeList(thread, state.nextPage);
  if (changetype<usize>(pieces) == 0) return failOutOfMemory(thread);
  pieces.elements = state.elements - countGone(thread, target);
  selectFirst(target);
  do {
    const isWhole = !hasGone(thread, target);
    const bytes = isWhole ? <u32>(target.end - target.page) : liveBytes(thread, target);
    if (bytes == 0) continue;
    let blob = target.page;
    if (isWhole && bytes > INLINE_VALUE_BYTES_MAX) {
      holdBlob(blob);
    } else {
      blob = makeBuffer(thread, bytes);
      if (blob == 0) {
        dropPieces(thread, connectionOf(thread));
        return failOutOfMemory(thread);
      }
      if (isWhole) copyBytes(blob, target.page, bytes);
      else copyLive(thread, target, blob);
    }
    addPiece(pieces, blob, bytes);
  } while (selectNext(target));
  if (mayAnswer(thread, shard)) return PROCEED;
  dropPieces(thread, connectionOf(thread));
  return parkRead(thread, shard);
}

function replyHeader(thread: Thread, pieces: Pieces): void {
  if (pieces.command == CMD_HGETALL) replyMapHeader(thread, pieces.elements);
  else if (pieces.command == CMD_SMEMBERS) replySetHeader(thread, pieces.elements);
  else replyArrayHeader(thread, pieces.elements);
}

/** Sends as many elements as fit. Returns PROCEED after the last one. */
export function sendPages(thread: Thread, pieces: Pieces): i32 {
  const scratch = numberScratch(thread);
  if (!pieces.isBegun) replyHeader(thread, pieces);
  pieces.isBegun = 1;
  for (; pieces.next < pieces.count; pieces.next++) {
    const piece = pieceAt(pieces, pieces.next);
    const blob = toAddress(load<u32>(piece));
    const end = blob + load<u32>(piece, 4);
    let at = blob + pieces.offset;
    while (at < end) {
      const next = itemEnd(at);
      const isValue = pieces.isValue;
      if (pieces.command == (isValue ? CMD_HKEYS : CMD_HVALS)) {
        at = next;
        pieces.isValue = isValue ^ 1;
        continue;
      }
      const length = textLength(at, scratch);
      const isCopied = length <= COPIED_VALUE_BYTES_MAX;
      pieces.offset = <u32>(at - blob);
      if (thread.out + (isCopied ? length : 0) + 64 > thread.outLimit) return STOP_OUTPUT_FULL;
      if (pieces.command != CMD_SMEMBERS) pieces.isValue = isValue ^ 1;
      if (!isCopied) {
        pieces.offset = <u32>(next - blob);
        return replyPart(thread, blob, textOf(at, scratch), length);
      }
      thread.out += writeBulk(thread.out, textOf(at, scratch), length);
      at = next;
    }
    pieces.offset = 0;
    dropBlob(thread, blob);
  }
  endPieces(thread);
  return PROCEED;
}

/** Passes a part of a blob to JavaScript, with a reference to the blob. */
function replyPart(thread: Thread, blob: usize, text: usize, length: u32): i32 {
  holdBlob(blob);
  thread.out += writeBulkHeader(thread.out, length);
  thread.address = blob;
  thread.length = length;
  thread.offset = <u32>(text - blob);
  return STOP_LONG_VALUE;
}
