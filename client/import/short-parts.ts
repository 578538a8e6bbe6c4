/**
 * Divides a part of a collection so that each piece fits into a command. A source can pack any number of
 * elements together, and compressed ones are much longer than in the file.
 */
import { partBytes, partElementsMax } from './limits.ts';
import type { ValuePart } from './rdb-values.ts';

export function* shortParts(part: ValuePart): Generator<ValuePart> {
  const { elements } = part;
  let start = 0;
  let bytes = 0;
  // An even position never separates a field from its value, or a member from its score.
  for (let end = 2; end < elements.length; end += 2) {
    bytes += (elements[end - 2]?.length ?? 0) + (elements[end - 1]?.length ?? 0);
    if (end - start < partElementsMax && bytes < partBytes) continue;
    yield sliceOf(part, { start, end });
    start = end;
    bytes = 0;
  }
  yield start === 0 ? part : sliceOf(part, { start, end: elements.length });
}

function sliceOf(
  { type, elements, fieldExpiries }: ValuePart,
  { start, end }: { readonly start: number; readonly end: number },
): ValuePart {
  const slice = { type, elements: elements.slice(start, end) };
  if (fieldExpiries === undefined) return slice;
  const expiries = [...fieldExpiries]
    .filter(([index]) => start <= index && index < end)
    .map(([index, timeMs]) => [index - start, timeMs] as const);
  return { ...slice, fieldExpiries: new Map(expiries) };
}
