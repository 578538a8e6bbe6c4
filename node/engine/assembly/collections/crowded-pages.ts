/**
 * A page usually has at most a few hundred elements. But a copy in the order of HSCAN, or a client that chooses names with
 * similar hashes, crowds many thousands into one. A search for each argument of a command would then take seconds.
 *
 * So a command either walks through such a page once for all its arguments, or it searches with `searchPageOf`.
 */
import { CROWDED_PAGE_BYTES, PASSED_ELEMENTS_MAX } from '../generated/constants';
import { REFUSED_SEARCHES, Thread } from '../arena-layout';
import { Target } from './collection-access';
import { selectPageOf } from './hash-pages';
import { countElements, findElement } from './page';

/** Selects the page of an item, and returns its element there, or 0. The caller must check `hasPassedTooMany` afterwards. */
export function searchPageOf(thread: Thread, target: Target, width: u32, item: usize, bytes: u32): usize {
  selectPageOf(target, item, bytes);
  return searchPage(thread, target, width, item, bytes);
}

/** Does the same in the selected page. */
export function searchPage(thread: Thread, target: Target, width: u32, item: usize, bytes: u32): usize {
  const found = findElement(target.page, target.end, width, item, bytes);
  if (target.end - target.page <= CROWDED_PAGE_BYTES) return found;
  const passed = countElements(target.page, found == 0 ? target.end : found, width);
  thread.passedElements += passed;
  thread.work += passed >> 5;
  return found;
}

/** Whether the searches of the current command must end. */
export function hasPassedTooMany(thread: Thread): bool {
  return thread.passedElements > PASSED_ELEMENTS_MAX;
}

/** Returns `hasPassedTooMany`. If that is true, the next `failOutOfMemory` replies with this reason. */
export function refusesSearches(thread: Thread): bool {
  if (hasPassedTooMany(thread)) thread.refusal = REFUSED_SEARCHES;
  return hasPassedTooMany(thread);
}
