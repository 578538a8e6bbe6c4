/**
 * Generates the constants of the assembly from the tables of this folder. So limits, commands,
 * texts and codes each have one source.
 */

import { evictionPolicies } from '@r-db/proto/eviction-policies.ts';
import { keysBehindStreams } from './command-table/stream-keys.ts';
import { changeKinds, eventBits, eventModes, firstChangeKind } from './event-codes.ts';
import { engineLimits } from './limits.ts';
import { operationKinds, operationStatuses } from './operation-codes.ts';
import { commands } from './redis-commands.ts';
import { limitErrors, messagePlaces } from './reply-texts.ts';
import { addressOfWord, keyRingsAddress, sharedWords } from './shared-words.ts';
import { ParkReason, Stop } from './types.ts';

/**
 * Rules that a test build can break. They prove that the stress test notices each of these bugs.
 */
export const breakableRules = [
  /** Writers don't wait for the readers of the old side. */
  'SKIP_DRAIN',
  /** Writers swap the sides before they make their changes. */
  'SWAP_FIRST',
  /** Writers free replaced records before the swap. */
  'FREE_EARLY',
  /** Readers announce themselves after they have loaded the side. */
  'ANNOUNCE_LATE',
  /** The old side doesn't receive the changes of the batch. */
  'SKIP_REPLAY',
  /** Compaction frees old copies while readers can still see them. */
  'FREE_MOVED',
] as const;
/** Further rules, for shards with several copies. */
export const breakableReplicatedRules = [
  /** Readers see uncommitted writes. */
  'READ_GATHERED',
  /** Writers add to a batch that is in flight. */
  'JOIN_FROZEN',
  /** A rollback doesn't restore the hidden side. */
  'SKIP_ROLLBACK',
] as const;
const rules = [...breakableRules, ...breakableReplicatedRules] as const;
export type BreakableRule = (typeof rules)[number];

/**
 * A free word in the first page of an arena. It contains the number of the broken rule; 0 if none
 * is broken.
 */
const brokenRuleAddress = 4064;

/** Lets all threads of an arena break a rule from now on. The arena must use a breakable build. */
export function breakRule(memory: WebAssembly.Memory, rule: BreakableRule): void {
  new Uint32Array(memory.buffer, brokenRuleAddress, 1)[0] = rules.indexOf(rule) + 1;
}

/**
 * Changes the source of the assembly for a breakable build. Each use of a rule's constant then
 * reads the word above.
 */
export function breakableSource(text: string): string {
  return text.replaceAll(/\bBREAK_([A-Z_]+)\b(?! ?[,}])/g, (use, name) => {
    const rule = (rules as readonly string[]).indexOf(name);
    return rule < 0 ? use : `(load<u32>(${brokenRuleAddress}) == ${rule + 1})`;
  });
}

/** The differences between builds of the assembly. The released build has the default values. */
export interface BuildVariant {
  /** `breakRule` can break a rule. One build serves all rules, because compiling takes seconds. */
  readonly breakable?: boolean;
  /** Fills freed memory, so that a late reader can't find it unchanged by chance. */
  readonly poisonFreed?: boolean;
  /** Suspends readers from time to time while they use a record. */
  readonly pauseReaders?: boolean;
  /**
   * Lets a run of plain commands ask the gate again when it executes a SET. This is only for arenas
   * with one thread. With several threads, the answer can change in between.
   */
  readonly checkRuns?: boolean;
  /** Ends with an error if compaction continues at a place that is not the end of a run. */
  readonly checkHeap?: boolean;
  /** Compaction moves everything, all the time. */
  readonly compactEagerly?: boolean;
  /**
   * Learns a new dictionary in each round, from few values. Compresses all values up to 2 KiB, even if they
   * become longer.
   */
  readonly compressEagerly?: boolean;
  /** Other values of limits, for example a small directory or no inline values. */
  readonly limits?: Partial<Record<keyof typeof engineLimits, number>>;
}

export function upperSnake(name: string): string {
  return name.replace(/[A-Z]/g, '_$&').toUpperCase();
}

/**
 * Encodes the first eight letters of a word as a little-endian 64-bit number, as WebAssembly
 * compares them.
 */
export function letters(word: string): bigint {
  let number = 0n;
  for (let index = Math.min(word.length, 8) - 1; index >= 0; index--) {
    number = (number << 8n) | BigInt(word.charCodeAt(index));
  }
  return number;
}

/**
 * The letters by which the engine finds a command (assembly/commands/names.ts). Of more than 16 letters, these are the first
 * and the last eight. The last ones are inverted then, because no other name has such bytes.
 */
export function nameLetters(name: string): { low: bigint; high: bigint } {
  const isLong = name.length > 16;
  const high = isLong ? ~letters(name.slice(-8)) : letters(name.slice(8));
  return { low: letters(name), high: BigInt.asUintN(64, high) };
}

const optionWords = [
  ...['NX', 'XX', 'GT', 'LT', 'EX', 'PX', 'EXAT', 'PXAT', 'KEEPTTL', 'GET', 'IFEQ', 'PERSIST'],
  ...['IFNE', 'IFDEQ', 'IFDNE'],
  ...['BYINT', 'BYFLOAT', 'SATURATE', 'LBOUND', 'UBOUND', 'ENX'],
  ...['BIT', 'BYTE', 'AND', 'OR', 'XOR', 'NOT'],
  ...['SET', 'INCRBY', 'OVERFLOW', 'WRAP', 'SAT', 'FAIL'],
  ...['DB', 'REPLACE', 'LEN', 'IDX', 'MINMATCHLEN', 'WITHMATCHLEN', 'ABSTTL', 'IDLETIME', 'FREQ'],
  ...['MATCH', 'COUNT', 'NOVALUES', 'WITHVALUES', 'FIELDS', 'FNX', 'FXX'],
  ...['LEFT', 'RIGHT', 'BEFORE', 'AFTER', 'RANK', 'MAXLEN'],
  ...['BY', 'LIMIT', 'STORE', 'ASC', 'DESC', 'ALPHA', 'ENCODING', 'REFCOUNT', 'USAGE', 'SAMPLES'],
  ...['VERSION', 'WATCHED'],
  ...['STREAMS', 'BLOCK', 'GROUP', 'NOACK', 'MINID', 'NOMKSTREAM', 'ENTRIESADDED', 'MAXDELETEDID'],
  ...['CREATE', 'SETID', 'DESTROY', 'CREATECONSUMER', 'DELCONSUMER', 'MKSTREAM', 'ENTRIESREAD'],
  ...[
    'STREAM',
    'GROUPS',
    'CONSUMERS',
    'FULL',
    'IDLE',
    'TIME',
    'RETRYCOUNT',
    'FORCE',
    'JUSTID',
    'LASTID',
  ],
  ...['KEEPREF', 'DELREF', 'ACKED', 'IDS'],
  ...['WEIGHTS', 'AGGREGATE'],
  ...['TYPE', 'STRING', 'LIST', 'HASH', 'ZSET'],
  ...[
    'CH',
    'INCR',
    'BYSCORE',
    'BYLEX',
    'REV',
    'WITHSCORE',
    'WITHSCORES',
    'NOSCORES',
    'MIN',
    'MAX',
    'SUM',
  ],
  ...['FROMMEMBER', 'FROMLONLAT', 'BYRADIUS', 'BYBOX', 'ANY', 'STOREDIST'],
  ...['WITHCOORD', 'WITHDIST', 'WITHHASH', 'M', 'KM', 'FT', 'MI'],
];

/** Where the command names begin, behind the messages: a list with the offset of each name (u16), and the names. */
export function commandNamesOffset(): number {
  return messagePlaces().reduce((end, place) => Math.max(end, place.offset + place.text.length), 0);
}

/**
 * The places of the command names in the text area, in the order of the commands. One byte with the length of the name
 * precedes its letters.
 */
export function commandNamePlaces(): readonly { offset: number; name: string }[] {
  let next = commandNamesOffset() + commands.length * 2;
  return commands.map(({ name }) => {
    const offset = next;
    next += 1 + name.length;
    return { offset, name };
  });
}

/** Returns the source of the module `generated/constants`. */
export function constantsSource(variant: BuildVariant = {}): string {
  const lines = ['// Made by build.ts: do not edit.'];
  const constant = (name: string, type: string, value: number | bigint | boolean): void => {
    lines.push(`export const ${name}: ${type} = ${value};`);
  };
  const limits = { ...engineLimits, ...variant.limits };
  for (const [name, value] of Object.entries(limits)) {
    const type = name === 'waitNanosecondsMax' ? 'i64' : 'u32';
    constant(upperSnake(name), type, value);
  }
  for (const [name, value] of Object.entries(Stop)) {
    constant(`STOP${upperSnake(name)}`, 'i32', value);
  }
  for (const [name, value] of Object.entries(ParkReason)) {
    constant(`PARK${upperSnake(name)}`, 'u8', value);
  }
  constant('COMMANDS', 'u32', commands.length);
  commands.forEach((command, index) => {
    constant(`CMD_${command.name}`, 'i32', index);
  });
  changeKinds.forEach((kind, index) => {
    constant(`CHANGE_${kind}`, 'i32', firstChangeKind + index);
  });
  for (const [name, value] of Object.entries(eventBits)) {
    constant(`EVENT_${upperSnake(name)}`, 'u32', value);
  }
  for (const [name, value] of Object.entries(eventModes)) {
    constant(`EVENTS_${upperSnake(name)}`, 'u32', value);
  }
  for (const name of sharedWords) {
    constant(`SHARED_${upperSnake(name)}`, 'usize', addressOfWord(name));
  }
  constant('KEY_RINGS', 'usize', keyRingsAddress);
  constant('KEYS_BEHIND_STREAMS', 'u32', keysBehindStreams);
  constant('NAME_GET', 'u64', letters('GET'));
  constant('NAME_SET', 'u64', letters('SET'));
  for (const word of optionWords) {
    constant(`WORD_${word}`, 'u64', letters(word));
    if (word.length > 8) constant(`WORD_${word}_END`, 'u64', letters(word.slice(8)));
  }
  for (const { name, offset, text } of messagePlaces()) {
    constant(`MESSAGE_${name}`, 'u32', offset);
    constant(`MESSAGE_${name}_LENGTH`, 'u32', text.length);
  }
  constant('LIMIT_ERRORS_END', 'u32', Object.values(limitErrors).join('').length);
  constant('CMD_NAMES_OFFSET', 'u32', commandNamesOffset());
  const { offset = 0, name = '' } = commandNamePlaces().at(-1) ?? {};
  constant('TEXT_BYTES', 'u32', offset + 1 + name.length);
  evictionPolicies.forEach((policy, index) => {
    constant(`POLICY_${policy.toUpperCase()}`, 'u32', index);
  });
  operationKinds.forEach((kind, index) => {
    constant(`OP_${kind.toUpperCase()}`, 'u8', index);
  });
  operationStatuses.forEach((status, index) => {
    constant(`STATUS_${status.toUpperCase().replaceAll('-', '_')}`, 'i32', index);
  });
  for (const rule of rules) constant(`BREAK_${rule}`, 'bool', false);
  constant('POISON_FREED', 'bool', variant.poisonFreed === true);
  constant('CHECK_RUNS', 'bool', variant.checkRuns === true);
  constant('CHECK_HEAP', 'bool', variant.checkHeap === true);
  constant('PAUSE_READERS', 'bool', variant.pauseReaders === true);
  constant('COMPACT_EAGERLY', 'bool', variant.compactEagerly === true);
  constant('COMPRESS_EAGERLY', 'bool', variant.compressEagerly === true);
  return `${lines.join('\n')}\n${fastCommandsSource()}`;
}

/** A function that returns whether a command has the ACL category `@fast`. */
function fastCommandsSource(): string {
  const fast = commands.filter(({ categories }) => categories.includes('@fast'));
  const cases = fast.map(({ name }) => `case CMD_${name}:`).join(' ');
  const body = `switch (command) { ${cases} return true; default: return false; }`;
  return `export function isFastCommand(command: i32): bool { ${body} }\n`;
}
