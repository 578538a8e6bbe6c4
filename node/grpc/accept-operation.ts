/**
 * Converts operations of requests to operations of the engine. Checks each field, and names the one
 * that is wrong.
 */
import { Consistency, type RequestId } from '@r-db/proto/generated/rdb/v1/common.ts';
import type { OperationError } from '@r-db/proto/generated/rdb/v1/errors.ts';
import {
  SetCondition,
  type SetRequest,
  type TouchRequest,
  type Operation as WireOperation,
} from '@r-db/proto/generated/rdb/v1/key_value.ts';
import { unreachable } from '@r-db/proto/unreachable.ts';
import type { User } from '../access/user.ts';
import type { Operation } from '../engine/typed-operations.ts';
import { findRightsProblem } from './authorize.ts';
import { requestNumberMax, sessionBytes } from './limits.ts';
import { operationError } from './status.ts';
import { type KeyVersion, readVersion } from './tokens.ts';

export interface ReadOptions {
  readonly nowMs: number;
  readonly keyBytesMax: number;
  readonly valueBytesMax: number;
  readonly user: User;
}

/** An operation that the engine can run, or the reason why it can't. */
export type Accepted =
  | {
      readonly operation: Operation;
      /** The `if_version` of the request. Its generation must be that of the shard. */
      readonly ifVersion?: KeyVersion;
      /** True for reads that any replica can answer. */
      readonly anyReplica: boolean;
    }
  | { readonly error: OperationError };

export type RequestCase = NonNullable<WireOperation['request']>;

/** Defaults that a batch defines for its operations. */
export interface BatchDefaults {
  readonly consistency: Consistency;
}

export function acceptOperation(
  request: RequestCase | undefined,
  defaults: BatchDefaults,
  options: ReadOptions,
): Accepted {
  if (request === undefined) {
    return rejectField('request', 'one of get, set, delete, increment, append, touch');
  }
  const { key } = request.value;
  if (key.length > options.keyBytesMax) return tooLarge('key', key.length, options.keyBytesMax);
  const accepted = convertRequest(request, defaults, options);
  const writes = 'error' in accepted || isWrite(accepted.operation);
  const denied = findRightsProblem(options.user, { key, writes });
  return denied === undefined ? accepted : { error: denied };
}

/** A touch without an expiry only reads the expiry. */
export function isWrite(operation: Operation): boolean {
  if (operation.kind === 'touch') return operation.expireAtMs !== undefined;
  return operation.kind !== 'get';
}

function convertRequest(
  request: RequestCase,
  defaults: BatchDefaults,
  options: ReadOptions,
): Accepted {
  const { key } = request.value;
  if (request.$case !== 'get') {
    const problem = checkRequestId(request.value.requestId);
    if (problem !== undefined) return { error: problem };
  }
  switch (request.$case) {
    case 'get': {
      const { consistency } = request.value;
      const chosen = consistency === Consistency.UNSPECIFIED ? defaults.consistency : consistency;
      const anyReplica = chosen === Consistency.ANY_REPLICA;
      return { operation: { kind: 'get', key, anyReplica }, anyReplica };
    }
    case 'set':
      return acceptSet(request.value, options);
    case 'delete':
      return withVersion({ kind: 'delete', key }, request.value.ifVersion);
    case 'increment':
      return acceptWrite({ kind: 'increment', key, by: request.value.by ?? 1n });
    case 'append': {
      const { value } = request.value;
      if (value.length > options.valueBytesMax) {
        return tooLarge('value', value.length, options.valueBytesMax);
      }
      return acceptWrite({ kind: 'append', key, value });
    }
    case 'touch':
      return acceptTouch(request.value, options);
    default:
      return unreachable(request);
  }
}

/** Returns the bytes that count towards the limit of a batch. */
export function operationBytes(request: RequestCase | undefined): number {
  if (request === undefined) return 0;
  const value =
    request.$case === 'set' || request.$case === 'append' ? request.value.value.length : 0;
  return request.value.key.length + value;
}

/** Returns undefined if the ID is valid or missing. */
export function checkRequestId(id: RequestId | undefined): OperationError | undefined {
  if (id === undefined) return undefined;
  if (id.session.length !== sessionBytes) {
    return operationError(
      'INVALID',
      `request_id.session has ${id.session.length} bytes, not ${sessionBytes}`,
    );
  }
  if (id.number === 0n) {
    return operationError('INVALID', 'request_id.number counts from 1, and is 0');
  }
  if (id.number > requestNumberMax) {
    return operationError('INVALID', `request_id.number must be at most ${requestNumberMax}`);
  }
  if (id.answeredBelow > id.number) {
    return operationError('INVALID', 'request_id.answered_below is above request_id.number');
  }
  return undefined;
}

function acceptSet(request: SetRequest, options: ReadOptions): Accepted {
  const { key, value, ifVersion } = request;
  if (value.length > options.valueBytesMax) {
    return tooLarge('value', value.length, options.valueBytesMax);
  }
  const expireAtMs =
    request.expiry?.$case === 'keepExpiry'
      ? keepExpiry(request.expiry.value)
      : readExpiry(request.expiry, options);
  if (typeof expireAtMs === 'object') return expireAtMs;
  const operation: Operation & { kind: 'set' } = {
    kind: 'set',
    key,
    value,
    ...(expireAtMs === undefined ? {} : { expireAtMs }),
  };
  if (request.condition === SetCondition.UNSPECIFIED) {
    if (ifVersion === undefined) return acceptWrite(operation);
    // In the engine, absent keys have versions too, and an expired key keeps its last one.
    return withVersion({ ...operation, condition: 'if-present' }, ifVersion);
  }
  if (ifVersion !== undefined) return rejectField('condition', 'unset where if_version is given');
  if (request.condition === SetCondition.IF_ABSENT) {
    return acceptWrite({ ...operation, condition: 'if-absent' });
  }
  if (request.condition === SetCondition.IF_PRESENT) {
    return acceptWrite({ ...operation, condition: 'if-present' });
  }
  return rejectField('condition', 'IF_ABSENT or IF_PRESENT');
}

function acceptTouch(request: TouchRequest, options: ReadOptions): Accepted {
  const { key } = request;
  if (request.expiry === undefined) return acceptWrite({ kind: 'touch', key });
  if (request.expiry.$case === 'removeExpiry') {
    return acceptWrite(
      request.expiry.value ? { kind: 'touch', key, expireAtMs: null } : { kind: 'touch', key },
    );
  }
  const expireAtMs = readExpiry(request.expiry, options);
  if (typeof expireAtMs === 'object') return expireAtMs;
  return acceptWrite(
    expireAtMs === undefined ? { kind: 'touch', key } : { kind: 'touch', key, expireAtMs },
  );
}

type Expiry = { readonly $case: 'expireAfterMs' | 'expireAtMs'; readonly value: bigint };

function readExpiry(
  given: Expiry | undefined,
  { nowMs }: ReadOptions,
): number | undefined | Accepted {
  if (given === undefined) return undefined;
  const atMs = given.$case === 'expireAfterMs' ? BigInt(nowMs) + given.value : given.value;
  if (given.$case === 'expireAfterMs' && given.value < 1n) {
    return rejectField('expire_after_ms', 'at least 1');
  }
  if (given.value < 1n) {
    return rejectField('expire_at_ms', 'at least 1, in milliseconds since the Unix epoch');
  }
  if (atMs > BigInt(Number.MAX_SAFE_INTEGER)) {
    return rejectField(toSnakeCase(given.$case), 'before the year 287396');
  }
  return Number(atMs);
}

function keepExpiry(kept: boolean): 'keep' | undefined {
  return kept ? 'keep' : undefined;
}

function withVersion(
  operation: Operation & { kind: 'set' | 'delete' },
  bytes: Uint8Array | undefined,
): Accepted {
  if (bytes === undefined) return acceptWrite(operation);
  const ifVersion = readVersion(bytes);
  if (ifVersion === undefined) return rejectField('if_version', 'a version as an answer gave it');
  return {
    operation: { ...operation, ifVersion: ifVersion.version },
    ifVersion,
    anyReplica: false,
  };
}

function acceptWrite(operation: Operation): Accepted {
  return { operation, anyReplica: false };
}

function rejectField(field: string, right: string): Accepted {
  return { error: operationError('INVALID', `${field} must be ${right}`) };
}

function tooLarge(what: string, bytes: number, bytesMax: number): Accepted {
  return {
    error: operationError(
      'TOO_LARGE',
      `the ${what} has ${bytes} bytes; at most ${bytesMax} are allowed`,
    ),
  };
}

function toSnakeCase(name: string): string {
  return name.replace(/[A-Z]/g, (letter) => `_${letter.toLowerCase()}`);
}
