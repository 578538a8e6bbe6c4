/** A row of the command table, and how the files of this folder describe it. */
import { type CommandArgument, parseUsage } from './command-usage.ts';
import { keysBehindStreams } from './stream-keys.ts';

export interface CommandRow {
  /** In upper case, with at most 20 letters. */
  readonly name: string;
  /** Number of arguments, including the name, as in Redis. A negative number is a minimum. */
  readonly arity: number;
  readonly flags: readonly CommandFlag[];
  readonly keys: readonly KeySpec[];
  /**
   * Position of the first key (0: none) and of the last one (negative: counted from the end), and
   * the distance between keys. Commands with the flag `movablekeys` can have further keys.
   */
  readonly firstKey: number;
  readonly lastKey: number;
  readonly step: number;
  /** Position of a key that decides which shard runs the command; 0: none. Or `keysBehindStreams`. */
  readonly routingKey: number;
  /**
   * Whether WebAssembly runs the command, or JavaScript after `Stop.Call`. `both`: WebAssembly runs the
   * subcommands with a key.
   */
  readonly runs: 'engine' | 'server' | 'both';
  readonly group: CommandGroup;
  readonly arguments: readonly CommandArgument[];
  readonly summary: string;
  /** What differs from Redis or surprises its users, for the documentation. */
  readonly note: string;
  readonly complexity: string;
  /** The version of Redis or Valkey that introduced the command. */
  readonly since: string;
  /** ACL categories with their `@`, in the order of Redis. */
  readonly categories: readonly string[];
  /** The subcommands that belong to the category `@admin`, too. */
  readonly adminSubcommands: readonly string[] | 'all';
  /**
   * Tips of Redis for clients: how they send a command without a key, or with keys in several
   * slots, and how they combine the replies.
   */
  readonly tips: readonly string[];
}

export type CommandGroup =
  | 'string'
  | 'bitmap'
  | 'hyperloglog'
  | 'hash'
  | 'set'
  | 'list'
  | 'sorted-set'
  | 'geo'
  | 'stream'
  | 'transactions'
  | 'scripting'
  | 'pubsub'
  | 'generic'
  | 'connection'
  | 'server'
  | 'cluster';

const commandFlags = [
  'write',
  'readonly',
  'denyoom',
  'fast',
  'admin',
  'pubsub',
  'blocking',
  'loading',
  'stale',
  'noscript',
  'no_auth',
  'allow_busy',
  'no_multi',
  'skip_monitor',
  'no_mandatory_keys',
  'movablekeys',
] as const;
export type CommandFlag = (typeof commandFlags)[number];

/** Where a command has keys, and what it does with them. */
export interface KeySpec {
  /** Position of the first key. If `counted`, of the argument with the number of keys. */
  readonly first: number;
  /** Position of the last key. A negative number is counted from the end. */
  readonly last: number;
  readonly step: number;
  readonly counted: boolean;
  /**
   * The key follows this word, which can be anywhere behind `first`. If `last` is negative, the keys are the first half of all
   * arguments behind the word.
   */
  readonly keyword: string | undefined;
  /** As in Redis, for example `RW access update`. */
  readonly flags: readonly string[];
}

/** The text of a row. Everything else is derived from it. */
export interface CommandText {
  /** Name and arguments in the notation of the Redis documentation. */
  readonly usage: string;
  readonly arity: number;
  /** Separated by spaces, like `keys` and `tips`. */
  readonly flags: string;
  /**
   * One text for each kind of key: its positions, then its flags. `1..-1/2 OW update`: every second
   * argument from the first to the last one. `count@1 …`: the first argument is the number of keys
   * behind it. `STORE@2 …`: the key follows this word, which can be anywhere from position 2 on. `STREAMS@1..-1 …`: half of
   * the arguments behind this word are keys.
   */
  readonly keys?: readonly string[];
  readonly runs?: 'server' | 'both';
  /** ACL categories. By default, they follow from the group and the flags. */
  readonly categories?: string;
  /** Subcommands in the category `@admin`, separated by spaces; `all`: every one except HELP. */
  readonly adminSubcommands?: string;
  readonly tips?: string;
  readonly since: string;
  readonly complexity: string;
  readonly summary: string;
  readonly note?: string;
}

const groupCategories: Readonly<Record<CommandGroup, string>> = {
  string: 'string',
  bitmap: 'bitmap',
  hyperloglog: 'hyperloglog',
  hash: 'hash',
  set: 'set',
  list: 'list',
  'sorted-set': 'sortedset',
  geo: 'geo',
  stream: 'stream',
  transactions: 'transaction',
  scripting: 'scripting',
  pubsub: 'pubsub',
  generic: 'keyspace',
  connection: 'connection',
  server: '',
  cluster: 'connection',
};

/** All ACL categories, in the order in which Redis lists them. */
export const aclCategories: readonly string[] = [
  ...['keyspace', 'read', 'write', 'set', 'sortedset', 'list', 'hash', 'string', 'bitmap'],
  ...['hyperloglog', 'geo', 'stream', 'pubsub', 'admin', 'fast', 'slow', 'blocking', 'dangerous'],
  ...['connection', 'transaction', 'scripting'],
];

/** Makes the rows of one group. Throws if a text is malformed, so that a test or a build notices. */
export function commandRows(
  group: CommandGroup,
  texts: readonly CommandText[],
): readonly CommandRow[] {
  return texts.map((text) => {
    const [name = '', ...usage] = text.usage.split(' ');
    const flags = splitWords(text.flags).map(commandFlag);
    const keys = (text.keys ?? []).map(parseKeySpec);
    return {
      name,
      arity: text.arity,
      flags,
      keys,
      ...keyPositions(keys),
      routingKey: routingKeyOf(keys),
      runs: text.runs ?? 'engine',
      group,
      arguments: parseUsage(usage.join(' ')),
      summary: text.summary,
      note: text.note ?? '',
      complexity: text.complexity,
      since: text.since,
      categories: categoriesOf(splitWords(text.categories ?? groupCategories[group]), flags),
      adminSubcommands:
        text.adminSubcommands === 'all' ? 'all' : splitWords(text.adminSubcommands ?? ''),
      tips: splitWords(text.tips ?? ''),
    };
  });
}

const splitWords = (text: string): string[] => text.split(' ').filter((word) => word !== '');

function commandFlag(word: string): CommandFlag {
  const flag = commandFlags.find((known) => known === word);
  if (flag === undefined) {
    throw new Error(`command table: there is no flag ${word}: use ${commandFlags.join(', ')}`);
  }
  return flag;
}

function parseKeySpec(text: string): KeySpec {
  const match = /^(?:(\w+)@)?(\d+)(?:\.\.(-?\d+))?(?:\/(\d+))? (.+)$/.exec(text);
  if (match === null) throw new Error(`command table: ${text} describes no key`);
  const [, word, first = '', last = first, step = '1', flags = ''] = match;
  return {
    first: Number(first),
    last: Number(last),
    step: Number(step),
    counted: word === 'count',
    keyword: word === 'count' ? undefined : word,
    flags: flags.split(' '),
  };
}

/** Summarises the keys at fixed positions in three numbers, as old clients expect them. */
function keyPositions(
  specs: readonly KeySpec[],
): Pick<CommandRow, 'firstKey' | 'lastKey' | 'step'> {
  const fixed = specs.filter(({ counted, keyword }) => !counted && keyword === undefined);
  if (fixed.length === 0) return { firstKey: 0, lastKey: 0, step: 0 };
  const lasts = fixed.map(({ last }) => last);
  return {
    firstKey: Math.min(...fixed.map(({ first }) => first)),
    lastKey: lasts.find((last) => last < 0) ?? Math.max(...lasts),
    step: fixed[0]?.step ?? 1,
  };
}

function routingKeyOf([spec]: readonly KeySpec[]): number {
  if (spec === undefined) return 0;
  if (spec.keyword !== undefined && spec.last < 0) return keysBehindStreams;
  return spec.counted ? spec.first + 1 : spec.first;
}

/** Adds the ACL categories that follow from the flags, by the rules of Redis. */
function categoriesOf(own: readonly string[], flags: readonly CommandFlag[]): string[] {
  const implied = new Set(own);
  if (flags.includes('write')) implied.add('write');
  if (flags.includes('readonly')) implied.add('read');
  if (flags.includes('blocking')) implied.add('blocking');
  if (flags.includes('admin')) implied.add('admin').add('dangerous');
  implied.add(flags.includes('fast') ? 'fast' : 'slow');
  return aclCategories.filter((category) => implied.has(category)).map((name) => `@${name}`);
}

/** Whether a command can write. Scripts can, although Redis doesn't mark them. */
export function canWrite({ flags, group, routingKey }: CommandRow): boolean {
  const isScript = group === 'scripting' && routingKey > 0;
  return flags.includes('write') || (isScript && !flags.includes('readonly'));
}
