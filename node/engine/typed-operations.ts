/** Operations on single keys with typed arguments and results. The gRPC services use them. */
import type { ParkReason } from './types.ts';

export type Operation =
  /** `anyReplica`: whether a readable copy of a shard that another node leads can answer. */
  | { readonly kind: 'get'; readonly key: Uint8Array; readonly anyReplica?: boolean }
  | {
      readonly kind: 'set';
      readonly key: Uint8Array;
      readonly value: Uint8Array;
      /** Absolute milliseconds. Undefined means no expiry, and 'keep' the current one. */
      readonly expireAtMs?: number | 'keep';
      readonly condition?: 'if-absent' | 'if-present';
      readonly ifVersion?: bigint;
    }
  | { readonly kind: 'delete'; readonly key: Uint8Array; readonly ifVersion?: bigint }
  | { readonly kind: 'increment'; readonly key: Uint8Array; readonly by: bigint }
  | { readonly kind: 'append'; readonly key: Uint8Array; readonly value: Uint8Array }
  /** Sets the expiry (absolute milliseconds), removes it (null) or reads it (undefined). */
  | { readonly kind: 'touch'; readonly key: Uint8Array; readonly expireAtMs?: number | null };

/** What the engine must know about the earlier operations of the same request. */
export interface OperationOptions {
  /** The first value is always included in the results. Others are included while all together have at most so many bytes. */
  readonly valueBytesMax?: number;
  /** Earlier writes can be uncommitted, and reads must see them. Such reads park while the shard's batch is in flight. */
  readonly readsOwnWrites?: boolean;
}

export type OperationStatus =
  | 'ok'
  | 'not-found'
  | 'condition-failed'
  | 'version-mismatch'
  | 'not-an-integer'
  /** The key contains a collection, and the operation needs a string. */
  | 'wrong-type'
  | 'overflow'
  | 'out-of-memory'
  | 'too-large'
  | 'not-leader'
  | 'park'
  /** The operation is a write, but too few replicas are in sync. */
  | 'not-enough-in-sync';

export interface OperationResult {
  readonly status: OperationStatus;
  readonly shard: number;
  readonly value?: Uint8Array;
  /** Length of a value that was omitted, because the earlier values were too long. */
  readonly leftOutBytes?: number;
  /** Version of the key after the operation. This is the sequence of its last write. */
  readonly version?: bigint;
  /** The new number after `increment`, the new length after `append`. */
  readonly number?: bigint;
  readonly expireAtMs?: bigint;
  readonly reason?: ParkReason;
}
