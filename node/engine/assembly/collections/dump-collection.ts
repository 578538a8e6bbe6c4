/** Writes collections in the format of RDB files, for DUMP: a type, the number of elements, and their items. */
import { LISTED_BYTES_MAX } from '../generated/constants';
import { Thread } from '../arena-layout';
import { writeLength, writeString } from '../commands/rdb-strings';
import { streamBytesMax, writeStream } from '../streams/dump-stream';
import { TYPE_HASH, TYPE_SET, TYPE_SORTED_SET, TYPE_STREAM, typeOf } from '../twin/record-type';
import { Side } from '../twin/table-directory';
import { canList, elementsOf, measureItems, setPage, Target, targetOf } from './collection-access';
import { resolveItem } from './far-items';
import { canExpire, countGone } from './field-expiry';
import { selectFirst, selectNext } from './hash-pages';
import { itemEnd, scoreOfItem, textLength, textOf, widthOf } from './page';
import { RDB_HASH, RDB_LIST, RDB_SET, RDB_SORTED_SET } from './restore-collection';
import { writeExpiringFields } from './restore-fields';

/** An integer of 9 bytes becomes a text of up to 21. */
const GROWTH_MAX: u32 = 3;

/** The most bytes that `writeCollection` writes; 0: the collection is too long. Call it first, because it opens the collection. */
export function collectionBytesMax(thread: Thread, record: usize, side: Side): u32 {
  const target = targetOf(thread);
  thread.pageSide = changetype<usize>(side);
  setPage(thread, target, record);
  if (!canList(target, widthOf(typeOf(record)))) return 0;
  if (typeOf(record) == TYPE_STREAM) return streamBytesMax(target);
  // The stored length can't size a buffer: it is an estimate for lists, and wraps at 4 GiB.
  const bytes = target.collection == 0 ? <u32>(target.end - target.page) : measureItems(target);
  return bytes > LISTED_BYTES_MAX ? 0 : bytes * GROWTH_MAX + 32;
}

function rdbOf(type: u32): u32 {
  if (type == TYPE_HASH) return RDB_HASH;
  if (type == TYPE_SORTED_SET) return RDB_SORTED_SET;
  return type == TYPE_SET ? RDB_SET : RDB_LIST;
}

/** Writes the payload without its footer, and returns its end; 0: there is no memory. Can use up to 24 bytes behind it. */
export function writeCollection(thread: Thread, to: usize, record: usize): usize {
  const type = typeOf(record);
  const target = targetOf(thread);
  if (type == TYPE_STREAM) return writeStream(thread, to, target);
  if (canExpire(target)) {
    const live = elementsOf(target, 2) - countGone(thread, target);
    return writeExpiringFields(thread, to, target, live);
  }
  store<u8>(to, <u8>rdbOf(type));
  let out = to + 1;
  out += writeLength(out, elementsOf(target, widthOf(type)));
  selectFirst(target);
  do {
    out = writeItems(out, target, type);
  } while (selectNext(target));
  return out;
}

function writeItems(to: usize, target: Target, type: u32): usize {
  let out = to;
  for (let at = target.page; at < target.end; at = itemEnd(at)) {
    // The text of an integer is written behind the place of the string.
    const scratch = out + 24;
    const item = resolveItem(target.collection, at);
    const length = textLength(item, scratch);
    out = writeString(out, textOf(item, scratch), length);
    if (type != TYPE_SORTED_SET) continue;
    at = itemEnd(at);
    store<f64>(out, scoreOfItem(at));
    out += 8;
  }
  return out;
}
