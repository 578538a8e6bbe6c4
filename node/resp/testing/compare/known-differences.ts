/** The differences to Redis and Valkey that are intended. Each one is described in the documentation. */

interface KnownDifference {
  /** Why the replies differ. */
  readonly reason: string;
  /** The beginning of the reply of r_db. */
  readonly reply: string;
}

const differences: readonly KnownDifference[] = [
  { reason: 'shorter values', reply: '-ERR bit offset is not an integer or out of range' },
  { reason: 'not in transactions', reply: '-ERR Command not allowed inside a transaction' },
  { reason: 'each database has its own slots', reply: '-ERR databases have different slots' },
  { reason: 'not in scripts', reply: '-ERR This command is not allowed from script' },
];

/** Ranges of names have no defined result if the members have different scores. Redis then returns some of them. */
const undefinedRange = /^(BYLEX|Z\w*LEX\w*)$/i;

/** An index with more than 32 bits overflows in Redis, which then changes an element. */
const overflows = ([name = '', , index]: readonly string[]): boolean =>
  /^LSET$/i.test(name) && Math.abs(Number(index)) >= 2 ** 31;

/** Of places with equal distances, `COUNT` can keep any. Returns the keys in which such a search can have stored its result. */
function keysWithTies(words: readonly string[]): readonly string[] {
  const name = words.findIndex((word) => /^GEO(RADIUS|SEARCH)/i.test(word));
  if (name < 0 || !words.some((word) => /^COUNT$/i.test(word))) return [];
  const stores = (before: string) => /^(GEOSEARCHSTORE|STORE|STOREDIST)$/i.test(before);
  return words.filter((_, index) => stores(words[index - 1] ?? ''));
}

type Commands = readonly (readonly string[])[];

/** `commands`: those that the reply belongs to. `earlier`: the commands before them. */
export function isKnown(
  reply: string,
  { commands, earlier }: { readonly commands: Commands; readonly earlier: Commands },
): boolean {
  const tied = new Set(earlier.flatMap(keysWithTies));
  const isUndefined = (word: string) => undefinedRange.test(word) || tied.has(word);
  if (commands.some((words) => words.some(isUndefined) || overflows(words))) return true;
  // The reply of EXEC is a list in JSON.
  return differences.some(
    (known) => reply.startsWith(known.reply) || reply.includes(`"${known.reply}`),
  );
}
