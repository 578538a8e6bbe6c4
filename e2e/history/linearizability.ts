/**
 * Checks whether a history is linearizable, key by key. This is our own checker for fast tests.
 * Porcupine (`e2e/linearizability`) decides in the tests on Kubernetes.
 *
 * It is a depth-first search for an order of the operations that respects their times and the
 * model of the key (Wing and Gong). It remembers the visited places (Lowe).
 *
 * An operation of unknown outcome may take effect at any time after its start, or never. The
 * search tries these last. So it needs no backtracking for a history that is correct without them.
 * It tries a write only if the next operation can need its value. Otherwise the write can as well take
 * effect later, and all subsets of the writes of an outage would be tried.
 */

import { unreachable } from '@r-db/proto/unreachable.ts';
import { stepsMax } from './limits.ts';
import type { Operation } from './operation.ts';

export type Verdict = 'linearizable' | 'not linearizable' | 'not decided';

export interface Checked {
  readonly verdict: Verdict;
  readonly keys: number;
  readonly operations: number;
  /** One sentence for each key that is not linearizable or whose search took too long. */
  readonly faults: readonly string[];
}

/**
 * The value of a key: the text of a register, or the number of a counter. Null if the key does not
 * exist.
 */
type State = string | number | null;

/**
 * An operation with its times. It must be explained if its end is finite, and may be if its end is
 * Infinity.
 */
interface Timed {
  readonly operation: Operation;
  readonly startNs: number;
  readonly endNs: number;
}

/** Checks every key. Leaves out failed operations, so that an effect of one has no explanation. */
export function check(history: readonly Operation[], limit = stepsMax): Checked {
  const byKey = new Map<string, Operation[]>();
  for (const operation of history) {
    const { kind, outcome } = operation;
    if (outcome === 'failed' || (outcome === 'unknown' && kind === 'read')) continue;
    const known = byKey.get(operation.key);
    if (known === undefined) byKey.set(operation.key, [operation]);
    else known.push(operation);
  }
  const faults: string[] = [];
  let verdict: Verdict = 'linearizable';
  let operations = 0;
  for (const [key, ofKey] of byKey) {
    operations += ofKey.length;
    const fault = keyFault(ofKey, limit);
    if (fault === undefined) continue;
    faults.push(`${key}: ${fault.text}`);
    if (verdict !== 'not linearizable') verdict = fault.verdict;
  }
  return { verdict, keys: byKey.size, operations, faults };
}

interface Fault {
  readonly verdict: Verdict;
  readonly text: string;
}

/** A place in the search: the operations that are done, and the value after them. */
interface Place {
  /** All operations before this index are done. */
  readonly base: number;
  /** Indexes from `base` on that are also done, ascending. */
  readonly beyond: readonly number[];
  /** Operations of unknown outcome that took effect. */
  readonly used: readonly number[];
  readonly state: State;
}

function keyFault(operations: readonly Operation[], limit: number): Fault | undefined {
  const { must, may } = sortByStart(operations);
  const start: Place = { base: 0, beyond: [], used: [], state: null };
  const stack: Place[] = [start];
  const seen = new Set<string>();
  let furthest = start;
  for (let steps = 0; ; steps++) {
    const place = stack.pop();
    if (place === undefined) break;
    if (steps >= limit) {
      return { verdict: 'not decided', text: `no decision within ${limit} steps` };
    }
    if (place.base === must.length) return undefined;
    if (done(place) > done(furthest)) furthest = place;
    const name = `${place.base}|${place.beyond}|${place.used}|${place.state}`;
    if (seen.has(name)) continue;
    seen.add(name);
    stack.push(...nextPlaces(place, must, may));
  }
  return { verdict: 'not linearizable', text: describePlace(furthest, must) };
}

const done = ({ base, beyond }: Place): number => base + beyond.length;

/** Returns the places after one more operation. The search tries the last one first. */
function nextPlaces(place: Place, must: readonly Timed[], may: readonly Timed[]): Place[] {
  const candidates: number[] = [];
  let firstEndNs = Number.POSITIVE_INFINITY;
  const beyond = new Set(place.beyond);
  for (let index = place.base; index < must.length; index++) {
    const one = must[index];
    if (one === undefined || one.startNs > firstEndNs) break;
    if (beyond.has(index)) continue;
    candidates.push(index);
    firstEndNs = Math.min(firstEndNs, one.endNs);
  }
  const next: Place[] = [];
  const unknown = unknownCandidates(place, may, firstEndNs);
  const unexplained = [
    ...candidates.map((index) => must[index]?.operation),
    ...unknown.map((index) => may[index]?.operation),
  ].filter((operation) => !canTakeEffect(place.state, operation));
  for (const index of unknown) {
    const state = applyOperation(place.state, may[index]?.operation);
    // An operation without an effect can be left out.
    if (state === undefined || state === place.state) continue;
    const isCounter = typeof state === 'number';
    if (!isCounter && !unexplained.some((operation) => canTakeEffect(state, operation))) continue;
    next.push({ ...place, used: [...place.used, index].sort((a, b) => a - b), state });
  }
  for (const index of candidates.reverse()) {
    if ((must[index]?.startNs ?? 0) > firstEndNs) continue;
    const state = applyOperation(place.state, must[index]?.operation);
    if (state !== undefined) next.push(advancePlace(place, index, state));
  }
  return next;
}

/** A compare-and-set of unknown outcome is possible in each state, but matters only if it applies. */
function canTakeEffect(state: State, operation: Operation | undefined): boolean {
  const isUnknownSwap = operation?.kind === 'compare-and-set' && operation.outcome === 'unknown';
  return isUnknownSwap
    ? state === operation.expected
    : applyOperation(state, operation) !== undefined;
}

function unknownCandidates(place: Place, may: readonly Timed[], firstEndNs: number): number[] {
  const unused = may.flatMap((one, index) =>
    one.startNs <= firstEndNs && !place.used.includes(index) ? [index] : [],
  );
  // All increments of unknown outcome are equal. If the first explains nothing, a later one can't
  // either.
  return may[0]?.operation.kind === 'increment' ? unused.slice(0, 1) : unused;
}

function advancePlace(place: Place, index: number, state: State): Place {
  let { base } = place;
  const beyond = new Set([...place.beyond, index]);
  while (beyond.delete(base)) base++;
  return { base, beyond: [...beyond].sort((a, b) => a - b), used: place.used, state };
}

/**
 * Returns the value after an operation, or undefined if the operation is impossible for `state`.
 */
function applyOperation(state: State, operation: Operation | undefined): State | undefined {
  if (operation === undefined) return undefined;
  const { kind, outcome, result, value = '', expected } = operation;
  switch (kind) {
    case 'read':
      return (state === null ? null : String(state)) === result ? state : undefined;
    case 'write':
      return value;
    case 'increment': {
      const sum = Number(state ?? 0) + 1;
      return outcome === 'unknown' || String(sum) === result ? sum : undefined;
    }
    case 'compare-and-set': {
      const holds = state === expected;
      if (outcome === 'ok' && holds !== result) return undefined;
      return holds ? value : state;
    }
    default:
      return unreachable(kind);
  }
}

function sortByStart(operations: readonly Operation[]): { must: Timed[]; may: Timed[] } {
  // Relative times, which a double holds exactly for 104 days.
  const zero = operations.reduce(
    (least, { startNs }) => {
      const startsAt = BigInt(startNs);
      return startsAt < least ? startsAt : least;
    },
    BigInt(operations[0]?.startNs ?? 0),
  );
  const all = operations
    .map((operation) => ({
      operation,
      startNs: Number(BigInt(operation.startNs) - zero),
      endNs:
        operation.outcome === 'unknown'
          ? Number.POSITIVE_INFINITY
          : Number(BigInt(operation.endNs) - zero),
    }))
    .sort((a, b) => a.startNs - b.startNs);
  return {
    must: all.filter(({ endNs }) => endNs !== Number.POSITIVE_INFINITY),
    may: all.filter(({ endNs }) => endNs === Number.POSITIVE_INFINITY),
  };
}

function describePlace(place: Place, must: readonly Timed[]): string {
  const stuck = must
    .slice(place.base)
    .filter((_, offset) => !place.beyond.includes(place.base + offset))
    .reduce<Timed | undefined>(
      (first, one) => (first === undefined || one.endNs < first.endNs ? one : first),
      undefined,
    );
  const { process, kind, value, expected, result } = stuck?.operation ?? {};
  const what = [kind, expected, value].filter((word) => word !== undefined).join(' ');
  const ms = ((stuck?.startNs ?? 0) / 1e6).toFixed(1);
  return (
    `nothing explains "${what}" -> ${JSON.stringify(result ?? null)} of ${process}, begun at ${ms} ms, ` +
    `after ${done(place)} operations that lead to ${JSON.stringify(place.state)}`
  );
}
