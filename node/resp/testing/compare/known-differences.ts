/** The differences to Redis and Valkey that are intended. Each one is described in the documentation. */

interface KnownDifference {
  /** Why the replies differ. */
  readonly reason: string;
  /** The beginning of the reply of r_db. */
  readonly reply: string;
}

const undone = '-EXECABORT Transaction discarded because of: ERR';

const differences: readonly KnownDifference[] = [
  { reason: 'shorter values', reply: '-ERR bit offset is not an integer or out of range' },
  { reason: 'not in transactions', reply: '-ERR Command not allowed inside a transaction' },
  { reason: 'each database has its own slots', reply: '-ERR databases have different slots' },
  { reason: 'not in scripts', reply: '-ERR This command is not allowed from script' },
  { reason: 'limits undo transactions', reply: `${undone} bit offset is not` },
  { reason: 'limits undo transactions', reply: `${undone} string exceeds maximum` },
  { reason: 'limits undo transactions', reply: `${undone} databases have different slots` },
];

/** Ranges of names have no defined result if the members have different scores. Redis then returns some of them. */
const undefinedRange = /^(BYLEX|Z\w*LEX\w*)$/i;

/** An index with more than 32 bits overflows in Redis, which then changes an element. */
const overflows = ([name = '', , index]: readonly string[]): boolean =>
  /^LSET$/i.test(name) && Math.abs(Number(index)) >= 2 ** 31;

/** `commands`: those that the reply belongs to. Places with equal distances are handled in `tied-places.ts`. */
export function isKnown(reply: string, commands: readonly (readonly string[])[]): boolean {
  const isUndefined = (word: string) => undefinedRange.test(word);
  if (commands.some((words) => words.some(isUndefined) || overflows(words))) return true;
  // The reply of EXEC is a list in JSON.
  return differences.some(
    (known) => reply.startsWith(known.reply) || reply.includes(`"${known.reply}`),
  );
}
