/** Builds conditions with the semantics of metav1.Condition, and formats their messages. */
import { reasons } from './condition-reasons.ts';
import { limits } from './limits.ts';
import type { Condition } from './rdbcluster.ts';
import type { Reason } from './reason.ts';

/** The current state of a condition, without the times that `updateConditions` adds. */
export interface NewCondition {
  readonly type: string;
  readonly status: boolean;
  readonly reason: string;
  readonly message: string;
}

type Table = Readonly<Record<string, Readonly<Record<string, Reason>>>>;

/**
 * Returns a function that makes the conditions of one kind of object, with the reasons in this table. The
 * default message is the meaning of the reason.
 */
export function conditionMaker<T extends Table>(table: T) {
  return <K extends keyof T & string>(
    type: K,
    reason: keyof T[K] & string,
    message = '',
  ): NewCondition => {
    const row = table[type]?.[reason];
    if (row === undefined) throw new Error(`no reason ${reason} of condition ${type}`);
    return { type, status: row.status, reason, message: shorten(message || row.meaning) };
  };
}

/** Makes a condition of an RDbCluster. */
export const newCondition = conditionMaker(reasons);

/**
 * Returns the new conditions. `lastTransitionTime` changes only with the status. `generation` is
 * the one of the judged spec.
 */
export function updateConditions(
  before: readonly Condition[],
  findings: readonly NewCondition[],
  { generation, nowMs }: { readonly generation: number; readonly nowMs: number },
): Condition[] {
  return findings.map(({ type, status, reason, message }) => {
    const old = before.find((condition) => condition.type === type);
    const text = status ? 'True' : 'False';
    const same = old?.status === text;
    return {
      type,
      status: text,
      observedGeneration: generation,
      lastTransitionTime: same ? old.lastTransitionTime : timeText(nowMs),
      reason,
      message,
    };
  });
}

/** RFC 3339 in whole seconds, the format of metav1.Time. */
export function timeText(timeMs: number): string {
  return new Date(timeMs).toISOString().replace(/\.\d{3}Z$/, 'Z');
}

/** Lists the first names, and how many more there are. */
export function namesText(names: readonly (string | number)[]): string {
  // Several phases can find the same fault.
  const distinct = [...new Set(names)];
  const shown = distinct.slice(0, limits.namesInMessageMax).join(', ');
  const more = distinct.length - limits.namesInMessageMax;
  return more > 0 ? `${shown} and ${more} more` : shown;
}

/** Lists the first texts, each on its own line, because a text can end with a command. */
export function linesText(texts: readonly string[]): string {
  const shown = texts.slice(0, limits.namesInMessageMax).join('\n');
  const more = texts.length - limits.namesInMessageMax;
  return more > 0 ? `${shown}\nand ${more} more` : shown;
}

/**
 * Formats shards as ranges: `0-20,22`. The annotation rdb.dev/accept-data-loss accepts the same
 * format.
 */
export function rangesText(numbers: readonly number[]): string {
  const sorted = [...numbers].sort((left, right) => left - right);
  const ranges: [number, number][] = [];
  for (const number of sorted) {
    const last = ranges.at(-1);
    if (last !== undefined && number === last[1] + 1) last[1] = number;
    else ranges.push([number, number]);
  }
  return ranges.map(([from, to]) => (from === to ? `${from}` : `${from}-${to}`)).join(',');
}

function shorten(message: string): string {
  const max = limits.messageCharactersMax;
  return message.length <= max ? message : `${message.slice(0, max - 1)}…`;
}
