/**
 * Replies of MGET that are longer than the output window. One read section collects all values, so
 * they are from the same moment. Short values are copied, and long ones are pinned. Several calls
 * then send them. The command is consumed with the last piece.
 *
 * Large hashes and sets are sent in the same way. Their pieces are pages (collections/page-pieces.ts).
 *
 * The list of pieces: the header `Pieces`, then (reference to a blob, u32 length) for each. Blob 0 is a null.
 * A compressed value stays compressed until it is sent, because unpacking thousands of values takes
 * milliseconds. Its piece has the length `PACKED`, and contains a record without a key.
 */
import { CMD_MGET, COPIED_VALUE_BYTES_MAX, STOP_OUTPUT_FULL } from '../generated/constants';
import { sendPages } from '../collections/page-pieces';
import { argumentAt, argumentLength } from '../commands/names';
import { lookUp, PROCEED, replyPinned } from '../commands/command-access';
import { KIND_BUFFERS, textScratch, Thread } from '../arena-layout';
import { allocate, free } from '../memory/allocator';
import { copyBytes } from '../memory/bytes';
import { hashKey } from '../memory/hash';
import { toAddress, toReference } from '../memory/references';
import { mayUseReserve } from '../memory/runs';
import {
  blobOf,
  dropBlob,
  FORM_PACKED,
  FORM_POINTER,
  formOf,
  freeRecord,
  holdBlob,
  makeBuffer,
  valueBytes,
  valueLength,
} from '../twin/record';
import { copyPacked, packedLength } from '../twin/packed';
import { Side } from '../twin/table-directory';
import { Shard } from '../twin/shard';
import { Connection, connectionOf } from './parse';
import { writePacked } from './packed-reply';
import { replyNull, writeArrayHeader, writeBulk } from './write-reply';
import { isCollection } from '../twin/record-type';

@unmanaged
export class Pieces {
  count: u32;
  /** The next piece that is sent. */
  next: u32;
  command: i32;
  capacity: u32;
  // The following fields are only for pages.
  elements: u32;
  /** Where the next element begins in its page. */
  offset: u32;
  /** 1: it is the value of a field. */
  isValue: u32;
  /** 1: the header of the reply was sent. */
  isBegun: u32;
}

const HEADER_BYTES: u32 = 32;
const PACKED: u32 = 0xffffffff;

// @ts-ignore: decorator
@inline
export function pieceAt(pieces: Pieces, index: u32): usize {
  return changetype<usize>(pieces) + HEADER_BYTES + (<usize>index << 3);
}

/** Makes the list for the reply to the current command, with room for `capacity` pieces. Returns 0 without memory. */
export function makeList(thread: Thread, capacity: u32): Pieces {
  const bytes = HEADER_BYTES + (capacity << 3);
  const pieces = changetype<Pieces>(allocate(thread, bytes, KIND_BUFFERS, mayUseReserve(bytes)));
  if (changetype<usize>(pieces) == 0) return pieces;
  memory.fill(changetype<usize>(pieces), 0, HEADER_BYTES);
  pieces.command = thread.command;
  pieces.capacity = capacity;
  const connection = connectionOf(thread);
  connection.pieces = toReference(changetype<usize>(pieces));
  connection.piecesCommandBytes = <u32>(thread.next - thread.position);
  return pieces;
}

/** Adds a piece, which takes over a reference to the blob. */
export function addPiece(pieces: Pieces, blob: usize, bytes: u32): void {
  const piece = pieceAt(pieces, pieces.count++);
  store<u32>(piece, toReference(blob));
  store<u32>(piece, bytes, 4);
}

/**
 * Collects the values of all keys of the command. Returns false if there is no memory. Nothing is
 * pinned then.
 */
export function makePieces(thread: Thread, shard: Shard, side: Side): bool {
  const count = thread.argc - 1;
  const pieces = makeList(thread, count);
  if (changetype<usize>(pieces) == 0) return false;
  for (let index: u32 = 0; index < count; index++) {
    const key = argumentAt(thread, index + 1);
    const length = argumentLength(thread, index + 1);
    const record = lookUp(thread, shard, side, hashKey(key, length), key, length);
    if (record == 0 || isCollection(record)) {
      addPiece(pieces, 0, 0);
      continue;
    }
    const bytes = valueLength(record, textScratch(thread));
    let blob: usize;
    if (formOf(record) == FORM_POINTER) {
      blob = blobOf(record);
      holdBlob(blob);
    } else if (formOf(record) == FORM_PACKED) {
      const copy = copyPacked(thread, 0, 0, record, -1, mayUseReserve(bytes));
      if (copy == 0) {
        dropPieces(thread, connectionOf(thread));
        return false;
      }
      addPiece(pieces, copy, PACKED);
      continue;
    } else {
      blob = makeBuffer(thread, bytes);
      if (blob == 0) {
        dropPieces(thread, connectionOf(thread));
        return false;
      }
      copyBytes(blob, valueBytes(record, textScratch(thread)), bytes);
    }
    addPiece(pieces, blob, bytes);
  }
  return true;
}

/** Sends as many pieces as fit. Returns PROCEED if all are sent and the command is finished. */
export function sendPieces(thread: Thread): i32 {
  const pieces = changetype<Pieces>(toAddress(connectionOf(thread).pieces));
  if (pieces.command != CMD_MGET) return sendPages(thread, pieces);
  const count = pieces.count;
  if (pieces.next == 0) thread.out += writeArrayHeader(thread.out, count);
  for (let index = pieces.next; index < count; index++) {
    const piece = pieceAt(pieces, index);
    const blob = toAddress(load<u32>(piece));
    const isPacked = load<u32>(piece, 4) == PACKED;
    const length = isPacked ? packedLength(blob) : load<u32>(piece, 4);
    const copied = blob == 0 || length <= COPIED_VALUE_BYTES_MAX;
    if (thread.out + (copied ? length : 0) + 64 > thread.outLimit) {
      pieces.next = index;
      return STOP_OUTPUT_FULL;
    }
    if (!copied) {
      // JavaScript takes over this reference.
      pieces.next = index + 1;
      return replyPinned(thread, blob, length);
    }
    if (blob == 0) {
      replyNull(thread);
    } else if (isPacked) {
      thread.out += writePacked(thread.out, blob);
      freeRecord(thread, blob);
    } else {
      thread.out += writeBulk(thread.out, blob, length);
      dropBlob(thread, blob);
    }
  }
  endPieces(thread);
  return PROCEED;
}

/** Frees the list when all pieces are sent. */
export function endPieces(thread: Thread): void {
  const connection = connectionOf(thread);
  const pieces = changetype<Pieces>(toAddress(connection.pieces));
  connection.pieces = 0;
  free(thread, changetype<usize>(pieces), HEADER_BYTES + (pieces.capacity << 3), KIND_BUFFERS);
}

/**
 * Releases the pieces that were not sent. Called when the connection closes, or when the command
 * must run again.
 */
export function dropPieces(thread: Thread, connection: Connection): void {
  if (connection.pieces == 0) return;
  const pieces = changetype<Pieces>(toAddress(connection.pieces));
  connection.pieces = 0;
  for (let index = pieces.next; index < pieces.count; index++) {
    const piece = pieceAt(pieces, index);
    const blob = toAddress(load<u32>(piece));
    if (load<u32>(piece, 4) == PACKED) freeRecord(thread, blob);
    else if (blob != 0) dropBlob(thread, blob);
  }
  free(thread, changetype<usize>(pieces), HEADER_BYTES + (pieces.capacity << 3), KIND_BUFFERS);
}
