/**
 * Splits commands whose keys are in several slots into one command for each slot, and merges the
 * replies. Each part is atomic, but the whole command is not.
 */
import { type CommandRow, commands } from '../../engine/redis-commands.ts';
import type { CommandReader } from './command-reader.ts';
import { encodeCommand } from './encode-command.ts';
import { errorOfWrite } from './partial-writes.ts';
import { isErrorReply, replyEnd } from './reply-end.ts';

/** The keys of a command that are in one slot. */
export interface SlotPart {
  readonly slot: number;
  readonly command: Uint8Array;
  /** Places of the keys among all keys of the command, from 0. */
  readonly places: readonly number[];
}

export interface SplitCommand {
  readonly parts: readonly SlotPart[];
  /** `replies`: one for each part, in their order. */
  readonly merge: Merge;
}

type Merge = (replies: readonly Uint8Array[], parts: readonly SlotPart[]) => Uint8Array;

/** The sum of all numbers, or the first error. */
export const addNumbers: Merge = (replies) => {
  let sum = 0;
  for (const reply of replies) {
    if (isErrorReply(reply)) return reply;
    sum += numberOf(reply);
  }
  return Buffer.from(`:${sum}\r\n`);
};

/** The lowest number, or the first error. */
export const lowestNumber: Merge = (replies) =>
  replies.find(isErrorReply) ?? Buffer.from(`:${Math.min(...replies.map(numberOf))}\r\n`);

/** The first error, or else the first reply. */
const firstError: Merge = (replies) => replies.find(isErrorReply) ?? (replies[0] as Uint8Array);

/** An array with the values in the order of the keys, or the first error. */
const orderValues: Merge = (replies, parts) => {
  const error = replies.find(isErrorReply);
  if (error !== undefined) return error;
  const values: Uint8Array[] = [];
  for (const [index, { places }] of parts.entries()) {
    const reply = replies[index] as Uint8Array;
    let at = reply.indexOf(0x0a) + 1;
    for (const place of places) {
      const end = replyEnd(reply, at);
      values[place] = reply.subarray(at, end);
      at = end;
    }
  }
  return Buffer.concat([Buffer.from(`*${values.length}\r\n`), ...values]);
};

/** By the tips of the command table, which Redis gives to cluster clients. */
const mergesByPolicy: Readonly<Record<string, Merge>> = {
  'response_policy:agg_sum': addNumbers,
  'response_policy:agg_min': lowestNumber,
  'response_policy:all_succeeded': firstError,
};

const merges: ReadonlyMap<string, Merge> = new Map([
  ...commands
    .filter(({ tips }) => tips.includes('request_policy:multi_shard'))
    .map(({ name, tips }) => {
      const policy = tips.find((tip) => tip in mergesByPolicy) ?? '';
      return [name, mergesByPolicy[policy] ?? orderValues] as const;
    }),
  // Redis gives no tip, because the command is no longer atomic.
  ['MSETNX', lowestNumber],
]);

/** Whether a command with so many arguments can have several parts. */
export const canSplit = ({ name, firstKey, step }: CommandRow, count: number): boolean =>
  count > firstKey + step && merges.has(name);

/**
 * Splits a command of database 0. Returns undefined if it is not split: all its keys are in one slot, or it
 * needs them in one. Then the leader of the first key decides.
 */
export function splitCommand(
  { name, flags, firstKey, step }: CommandRow,
  reader: CommandReader,
): SplitCommand | undefined {
  const merge = reader.count > firstKey + step ? merges.get(name) : undefined;
  // Without a first key, the positions depend on the arguments.
  if (merge === undefined || firstKey === 0) return undefined;
  const slots = new Map<number, number[]>();
  for (let index = firstKey; index < reader.count; index += step) {
    const slot = reader.slotOf(index, 0);
    const known = slots.get(slot);
    if (known === undefined) slots.set(slot, [index]);
    else known.push(index);
  }
  // An incomplete pair of a key and a value is an error, which any leader reports.
  if (slots.size === 1 || (reader.count - firstKey) % step !== 0) return undefined;
  const parts = [...slots].map(([slot, indexes]) => ({
    slot,
    command: encodeCommand([
      reader.argument(0),
      ...indexes.flatMap((index) =>
        Array.from({ length: step }, (_, offset) => reader.argument(index + offset)),
      ),
    ]),
    places: indexes.map((index) => (index - firstKey) / step),
  }));
  if (!flags.includes('write')) return { parts, merge };
  return { parts, merge: (replies) => errorOfWrite(replies) ?? merge(replies, parts) };
}

/** Returns the number of an integer reply. */
export function numberOf(reply: Uint8Array): number {
  return Number(Buffer.from(reply.subarray(1, reply.length - 2)).toString('latin1'));
}
