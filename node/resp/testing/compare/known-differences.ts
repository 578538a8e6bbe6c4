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

/** The lowest index overflows in Redis, which then changes an element. */
const overflows = ([name = '', , index]: readonly string[]): boolean =>
  /^LSET$/i.test(name) && index === '-9223372036854775808';

/** `commands`: those that the reply belongs to. */
export function isKnown(reply: string, commands: readonly (readonly string[])[]): boolean {
  const isUndefined = commands.some((words) => words.some((word) => undefinedRange.test(word)));
  if (isUndefined || commands.some(overflows)) return true;
  return differences.some((difference) => reply.startsWith(difference.reply));
}
