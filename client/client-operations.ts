/**
 * Operations on keys as data: the arguments of `client.batch`, and the basis of `client.get` and
 * its siblings.
 */
import { Consistency } from '@r-db/proto/generated/rdb/v1/common.ts';
import {
  type OperationResult,
  SetCondition,
  type SetRequest,
  type TouchRequest,
  type Operation as WireOperation,
} from '@r-db/proto/generated/rdb/v1/key_value.ts';
import { checkOptions } from './check-options.ts';
import {
  type Bytes,
  copyIfSmall,
  toBytes,
  Value,
  versionToBytes,
  versionToText,
  wrongType,
} from './client-values.ts';
import { RdbError } from './rdb-error.ts';

export type RequestCase = NonNullable<WireOperation['request']>;
export type OutcomeCase = NonNullable<OperationResult['outcome']>;

/** An operation with a result of type `Result`. Create it with `op.get`, `op.set` and so on. */
export interface Operation<Result = unknown> {
  readonly request: RequestCase;
  /** Whether the operation only reads. Reads can always be sent again. */
  readonly reads: boolean;
  /** Whether any replica may answer, not only the leader. */
  readonly anyReplica?: boolean;
  /** Number of bytes of key and value. */
  readonly bytes: number;
  /** Converts the answer of the node. */
  readonly read: (outcome: OutcomeCase) => Result;
}

export interface ReadOptions {
  /**
   * `linearizable` (default): the leader answers with the latest value. `any-replica`: any replica
   * answers, even while the shard has no leader. The value can be old; `client.read` returns its
   * maximal age.
   */
  readonly consistency?: 'linearizable' | 'any-replica';
}

export interface ReadResult {
  /** The value of the key; undefined if the key does not exist. */
  readonly value: Value | undefined;
  /** Maximal age of the answer, in milliseconds. It is 0 for linearizable reads. */
  readonly stalenessMs: number;
}

/** Set at most one of these. */
export interface ExpiryOptions {
  /** Time until the key expires, in milliseconds; at least 1. */
  readonly expireAfterMs?: number;
  /** When the key expires, in milliseconds since the Unix epoch. */
  readonly expireAtMs?: number;
}

export interface SetOptions extends ExpiryOptions {
  /** Keeps the expiry that the key has. If no expiry option is set, the expiry is removed. */
  readonly keepExpiry?: boolean;
  /** Writes only if the condition holds. Otherwise `applied` is false in the result. */
  readonly condition?: 'if-absent' | 'if-present';
  /**
   * Writes only if the key has this version, otherwise rejects with VERSION_MISMATCH. Can't be
   * combined with `condition`.
   */
  readonly ifVersion?: string;
}

export interface DeleteOptions {
  /** Deletes only if the key has this version, otherwise rejects with VERSION_MISMATCH. */
  readonly ifVersion?: string;
}

export interface TouchOptions extends ExpiryOptions {
  /** Removes the expiry of the key. */
  readonly removeExpiry?: boolean;
}

export interface SetResult {
  /** False if the condition did not hold. Nothing was written in that case. */
  readonly applied: boolean;
  /** The new version of the key; undefined if nothing was written. */
  readonly version: string | undefined;
}

export interface TouchResult {
  /** When the key expires, in milliseconds since the Unix epoch; undefined if it never expires. */
  readonly expireAtMs: number | undefined;
  readonly version: string;
}

/** Creates operations for `client.batch`. */
export const op = { get, read, set, delete: remove, increment, append, touch } as const;

/** Throws RdbError INVALID unless `op` has created all operations. */
export function checkOperations(operations: readonly Operation[]): void {
  if (!Array.isArray(operations)) throw wrongType('a batch must be an array', operations);
  for (const [index, operation] of operations.entries()) {
    if (operation?.request !== undefined) continue;
    throw wrongType(`operation ${index} must come from op.get, op.set and so on`, operation);
  }
}

function get(key: Bytes, options: ReadOptions = {}): Operation<Value | undefined> {
  const operation = read(key, options);
  return { ...operation, read: (outcome) => operation.read(outcome).value };
}

function read(key: Bytes, options: ReadOptions = {}): Operation<ReadResult> {
  checkOptions('read', options);
  const bytes = toBytes(key);
  checkChoice('consistency', ['linearizable', 'any-replica'], options.consistency);
  const anyReplica = options.consistency === 'any-replica';
  const consistency = anyReplica ? Consistency.ANY_REPLICA : Consistency.UNSPECIFIED;
  return {
    request: { $case: 'get', value: { key: bytes, consistency } },
    reads: true,
    anyReplica,
    bytes: bytes.length,
    read: (outcome) => {
      const { found, value, version, expireAtMs, stalenessMs = 0 } = answerOf(outcome, 'get');
      if (!found) return { value: undefined, stalenessMs };
      return {
        value: new Value(copyIfSmall(value), versionToText(version), toNumber(expireAtMs)),
        stalenessMs,
      };
    },
  };
}

function set(key: Bytes, value: Bytes, options: SetOptions = {}): Operation<SetResult> {
  checkOptions('set', options);
  const { condition, ifVersion, keepExpiry } = options;
  const expiry: SetRequest['expiry'] = keepExpiry
    ? requireOneExpiry([{ $case: 'keepExpiry', value: true }, expiryOf(options)])
    : expiryOf(options);
  return createWrite(
    {
      $case: 'set',
      value: {
        key: toBytes(key),
        value: toBytes(value),
        expiry,
        condition: conditionOf(condition),
        ...(ifVersion === undefined ? {} : { ifVersion: versionToBytes(ifVersion) }),
        requestId: undefined,
      },
    },
    (outcome) => {
      const { applied, version } = answerOf(outcome, 'set');
      return { applied, version: applied ? versionToText(version) : undefined };
    },
  );
}

function remove(key: Bytes, options: DeleteOptions = {}): Operation<boolean> {
  checkOptions('delete', options);
  const { ifVersion } = options;
  const condition = ifVersion === undefined ? {} : { ifVersion: versionToBytes(ifVersion) };
  const value = { key: toBytes(key), ...condition, requestId: undefined };
  return createWrite({ $case: 'delete', value }, (outcome) => answerOf(outcome, 'delete').deleted);
}

function increment(key: Bytes, by: bigint | number = 1n): Operation<bigint> {
  if (typeof by !== 'number' && typeof by !== 'bigint') {
    throw wrongType('by must be a number or a bigint', by);
  }
  if (typeof by === 'number' && !Number.isSafeInteger(by)) {
    throw new RdbError('INVALID', `by must be an integer, and is ${by}`);
  }
  if (BigInt.asIntN(64, BigInt(by)) !== BigInt(by)) {
    throw new RdbError('INVALID', `by must fit 64 bits, and is ${by}`);
  }
  const value = { key: toBytes(key), by: BigInt(by), requestId: undefined };
  return createWrite(
    { $case: 'increment', value },
    (outcome) => answerOf(outcome, 'increment').value,
  );
}

function append(key: Bytes, value: Bytes): Operation<number> {
  const request = { key: toBytes(key), value: toBytes(value), requestId: undefined };
  return createWrite({ $case: 'append', value: request }, (outcome) =>
    Number(answerOf(outcome, 'append').length),
  );
}

function touch(key: Bytes, options: TouchOptions = {}): Operation<TouchResult | undefined> {
  checkOptions('touch', options);
  const expiry: TouchRequest['expiry'] = options.removeExpiry
    ? requireOneExpiry([{ $case: 'removeExpiry', value: true }, expiryOf(options)])
    : expiryOf(options);
  const value = { key: toBytes(key), expiry, requestId: undefined };
  const operation = createWrite({ $case: 'touch', value }, (outcome) => {
    const { found, expireAtMs, version } = answerOf(outcome, 'touch');
    return found
      ? { expireAtMs: toNumber(expireAtMs), version: versionToText(version) }
      : undefined;
  });
  return { ...operation, reads: expiry === undefined };
}

function createWrite<Result>(
  request: RequestCase,
  read: Operation<Result>['read'],
): Operation<Result> {
  const value = 'value' in request.value ? request.value.value.length : 0;
  return { request, reads: false, bytes: request.value.key.length + value, read };
}

function conditionOf(condition: SetOptions['condition']): SetCondition {
  checkChoice('condition', ['if-absent', 'if-present'], condition);
  if (condition === undefined) return SetCondition.UNSPECIFIED;
  return condition === 'if-absent' ? SetCondition.IF_ABSENT : SetCondition.IF_PRESENT;
}

function checkChoice(name: string, choices: readonly string[], given: string | undefined): void {
  if (given === undefined || choices.includes(given)) return;
  throw new RdbError('INVALID', `${name} must be ${choices.join(' or ')}, and is ${given}`);
}

type Expiry =
  | { readonly $case: 'expireAfterMs'; readonly value: bigint }
  | { readonly $case: 'expireAtMs'; readonly value: bigint };

function expiryOf({ expireAfterMs, expireAtMs }: ExpiryOptions): Expiry | undefined {
  const given: Expiry[] = [];
  if (expireAfterMs !== undefined) {
    given.push({ $case: 'expireAfterMs', value: toWholeMs({ expireAfterMs }) });
  }
  if (expireAtMs !== undefined) {
    given.push({ $case: 'expireAtMs', value: toWholeMs({ expireAtMs }) });
  }
  return requireOneExpiry(given);
}

function requireOneExpiry<E>(given: readonly (E | undefined)[]): E | undefined {
  const chosen = given.filter((one) => one !== undefined);
  if (chosen.length <= 1) return chosen[0];
  throw new RdbError(
    'INVALID',
    'at most one of expireAfterMs, expireAtMs, keepExpiry, removeExpiry may be given',
  );
}

function toWholeMs(named: Readonly<Record<string, number>>): bigint {
  const [name, ms] = Object.entries(named)[0] ?? ['', 0];
  if (!Number.isSafeInteger(ms) || ms < 1) {
    throw new RdbError(
      'INVALID',
      `${name} must be a whole number of milliseconds, at least 1, and is ${ms}`,
    );
  }
  return BigInt(ms);
}

function toNumber(ms: bigint | undefined): number | undefined {
  return ms === undefined ? undefined : Number(ms);
}

type Answers = { [One in OutcomeCase as One['$case']]: One['value'] };

function answerOf<C extends keyof Answers>(
  { $case: given, value }: OutcomeCase,
  $case: C,
): Answers[C] {
  if (given !== $case) throw new RdbError('INTERNAL', `a node answered a ${$case} with a ${given}`);
  return value as Answers[C];
}
