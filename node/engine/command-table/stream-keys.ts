/** Finds the keys of XREAD and XREADGROUP, whose position depends on their options. */

/** The position of keys that follow the word STREAMS, in the command table. No command has so many words in front of a key. */
export const keysBehindStreams = 255;

/** Number of values behind each option. */
const optionValues: ReadonlyMap<string, number> = new Map([
  ['BLOCK', 1],
  ['COUNT', 1],
  ['GROUP', 2],
  ['NOACK', 0],
]);

function optionOf(argument: Uint8Array): string {
  return argument.length > 7 ? '' : Buffer.from(argument).toString('latin1').toUpperCase();
}

/**
 * Returns the position of the first key, or 0 if there is none. As many IDs as keys follow it, so a single word is no key.
 * `count`: the number of arguments, including the name.
 */
export function firstStream(count: number, argument: (index: number) => Uint8Array): number {
  for (let index = 1; index + 2 < count; index++) {
    const option = optionOf(argument(index));
    if (option === 'STREAMS') return index + 1;
    const values = optionValues.get(option);
    if (values === undefined) return 0;
    index += values;
  }
  return 0;
}

/** Returns the argument of BLOCK in milliseconds. Undefined: the command doesn't wait. */
export function blockMilliseconds(
  count: number,
  argument: (index: number) => Uint8Array,
): string | undefined {
  const end = firstStream(count, argument);
  let found: string | undefined;
  for (let index = 1; index < end - 1; index++) {
    const option = optionOf(argument(index));
    const value = argument(index + 1);
    if (option === 'BLOCK') found = Buffer.from(value.subarray(0, 32)).toString('latin1');
    index += optionValues.get(option) ?? 0;
  }
  return found;
}
