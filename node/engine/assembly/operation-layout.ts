/**
 * Typed operations and their results have a fixed binary form:
 *
 *   operation: u8 kind, u8 flags, u16 0, u32 key length, u32 value length, u32 source,
 *              i64 expiry (ms), u64 version wanted, i64 by; then key, then value; padded to 8
 *   result:    u8 status, u8 flags, u8 reason, u8 0, u32 shard, u64 version, i64 number, i64 expiry,
 *              u32 value length, u32 pinned (0: the value follows, padded to 8)
 */

export const OPERATION_BYTES: u32 = 40;
export const RESULT_BYTES: u32 = 40;
export const HAS_EXPIRY: u8 = 1;
export const KEEP_EXPIRY: u8 = 2;
export const IF_ABSENT: u8 = 4;
export const IF_PRESENT: u8 = 8;
export const IF_VERSION: u8 = 16;
export const NO_EXPIRY: u8 = 32;
export const ANY_REPLICA: u8 = 64;

export const RESULT_VALUE: u8 = 1;
export const RESULT_NUMBER: u8 = 2;
export const RESULT_EXPIRY: u8 = 4;
export const RESULT_VERSION: u8 = 8;

@unmanaged
export class Operation {
  kind: u8;
  flags: u8;
  reserved: u16;
  keyLength: u32;
  valueLength: u32;
  /** Where the operation begins in its request, if WebAssembly has decoded it. */
  source: u32;
  expiryMs: i64;
  version: u64;
  by: i64;
}

@unmanaged
export class Result {
  status: u8;
  flags: u8;
  reason: u8;
  reserved: u8;
  shard: u32;
  version: u64;
  /** For a parked operation: the publication counter to wait on. */
  number: i64;
  expiryMs: i64;
  valueLength: u32;
  /** Reference to a long value that is pinned, or 0. */
  pinned: u32;
}

// @ts-ignore: decorator
@inline
export function padded(bytes: u32): u32 {
  return (bytes + 7) & ~7;
}

/** Clears the 40 bytes before the key of an operation, or before the value of a result. */
// @ts-ignore: decorator
@inline
export function clearHead(at: usize): void {
  v128.store(at, i64x2(0, 0));
  v128.store(at, i64x2(0, 0), 16);
  store<u64>(at, 0, 32);
}
