/**
 * Random elements of large hashes and sets. A command that wants many of them walks through all, and chooses among them.
 * Otherwise it finds each element alone: at a random place, and then at a random position in the page there.
 */
import { LISTED_BYTES_MAX, RANDOM_REPLY_BYTES_MAX } from '../generated/constants';
import { Thread } from '../arena-layout';
import { canList, countListWork, elementsOf, Target } from './collection-access';
import { countValueWork } from '../commands/command-access';
import { nextRandom } from '../eviction/access-bits';
import { canExpire, countGone, isGone } from './field-expiry';
import { PLACES_END, placesOfPage, selectFirst, selectNext } from './hash-pages';
import { addEntry, ItemTable, makeTable } from './item-table';
import { countElements, elementAt, elementEnd, itemEnd } from './page';
import { collectionAt } from './page-records';
import { isChosen, randomBelow, randomElement } from './random-elements';

/** Pages with more than this multiple of the average number of elements practically don't occur. */
const DENSITY_MAX: u64 = 3;
/** How many expired fields a search meets before it gives up. */
const TRIES_MAX: u32 = 64;
/** A walk passes so many elements in the time in which a search finds one. */
const ELEMENTS_OF_SEARCH: u64 = 128;

/**
 * Whether a command uses `chooseInPages`, instead of choosing while it writes its reply. Only a walk knows how many fields
 * have expired.
 */
export function choosesInPages(target: Target, width: u32, wanted: u64): bool {
  if (!canList(target, width)) return true;
  return target.collection != 0 && !canExpire(target) && wanted <= <u64>elementsOf(target, width) / ELEMENTS_OF_SEARCH;
}

/** Whether searches for this number of elements would read more pages than a walk. */
export function hasFewElements(target: Target, width: u32, wanted: u64): bool {
  return <u64>elementsOf(target, width) <= wanted * DENSITY_MAX;
}

/** Whether the reply with chosen elements is too long. A collection that can be read at once has no such limit. */
export function isLongChoice(target: Target, width: u32, bytes: u64): bool {
  return bytes > RANDOM_REPLY_BYTES_MAX && !canList(target, width);
}

/**
 * Returns a random element. All have the same probability, because a position in a page counts only if there is an
 * element. On average, this reads about four pages.
 */
export function randomInPages(thread: Thread, target: Target, width: u32): usize {
  const state = collectionAt(target.collection);
  while (true) {
    const place = nextRandom(thread) ^ (<u32>thread.nowMs * 0x9e3779b1);
    selectFirst(target, place);
    const elements = countElements(target.page, target.end, width);
    const places = placesOfPage(target.number, state.nextPage);
    const positions = <u32>((<u64>state.elements * places * DENSITY_MAX) / PLACES_END) + <u32>DENSITY_MAX;
    const position = randomBelow(thread, max(positions, elements));
    if (position < elements) return elementAt(target.page, width, position);
  }
}

/**
 * Returns a random element that hasn't expired. Returns 0 if a very large hash has practically none. The sweep then removes
 * the others soon.
 */
export function randomLive(thread: Thread, target: Target, width: u32): usize {
  if (!canExpire(target)) return randomElement(thread, target, width);
  for (let tries: u32 = 0; tries < TRIES_MAX; tries++) {
    const element = randomInPages(thread, target, width);
    if (!isGone(thread, itemEnd(element))) return element;
  }
  const live = canList(target, width) ? elementsOf(target, width) - countGone(thread, target) : 0;
  if (live == 0) return 0;
  countListWork(thread, target);
  let left = randomBelow(thread, live);
  selectFirst(target);
  do {
    for (let at = <usize>target.page; at < target.end; at = elementEnd(at, width)) {
      if (!isGone(thread, itemEnd(at)) && left-- == 0) return at;
    }
  } while (selectNext(target));
  return 0;
}

/**
 * Returns a table with `wanted` different random elements, or 0 if there is no memory. It has fewer if the collection has
 * fewer, if most of them have expired, or if they are a long choice already (`isLongChoice`).
 */
export function chooseInPages(thread: Thread, target: Target, width: u32, wanted: u32): ItemTable {
  const table = makeTable(thread, wanted);
  if (changetype<usize>(table) == 0) return table;
  thread.work += wanted;
  if (hasFewElements(target, width, wanted)) chooseByWalk(thread, target, width, wanted, table);
  else chooseBySearch(thread, target, width, wanted, table);
  return table;
}

function chooseBySearch(thread: Thread, target: Target, width: u32, wanted: u32, table: ItemTable): void {
  // Up to a third of the searches find an element again (`hasFewElements`).
  let left = 2 * wanted + TRIES_MAX;
  let bytes: u32 = 0;
  while (table.count < wanted && bytes <= LISTED_BYTES_MAX) {
    const element = randomLive(thread, target, width);
    if (element == 0 || (canExpire(target) && left-- == 0)) break;
    bytes += addElement(thread, table, element);
  }
}

function chooseByWalk(thread: Thread, target: Target, width: u32, wanted: u32, table: ItemTable): void {
  const gone = countGone(thread, target);
  let left = elementsOf(target, width) - gone;
  const count = min(wanted, left);
  let bytes: u32 = 0;
  selectFirst(target);
  do {
    for (let at = <usize>target.page; at < target.end; at = elementEnd(at, width)) {
      if (table.count == count || bytes > LISTED_BYTES_MAX) return;
      if (gone != 0 && isGone(thread, itemEnd(at))) continue;
      if (isChosen(thread, count - table.count, left--)) bytes += addElement(thread, table, at);
    }
  } while (selectNext(target));
}

/** Returns the length of the element's first item, or 0 if the table has it already. */
function addElement(thread: Thread, table: ItemTable, element: usize): u32 {
  const bytes = <u32>(itemEnd(element) - element);
  const count = table.count;
  countValueWork(thread, bytes);
  addEntry(table, element, bytes);
  return table.count == count ? 0 : bytes;
}
