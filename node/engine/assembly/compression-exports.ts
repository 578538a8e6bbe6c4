/** Functions that JavaScript calls for compression (compression/compress.ts). */
import { threadAt } from './arena-layout';
import { compressValues } from './compression/compress';
import { compression, packedLengths, packedValues as countPacked } from './compression/state';

export { awaitsCompression } from './compression/pace-loads';

/** Whether values are compressed. Values that are already compressed stay so until they are written. */
export function setCompression(enabled: bool): void {
  compression().enabled = enabled ? 1 : 0;
}
export function compressSlice(id: u32): bool {
  return compressValues(threadAt(id));
}
/** Number of compressed values. */
export function packedValues(): u32 {
  return countPacked();
}
/** Length of these values, as they were written and as they are stored. */
export function packedValueBytes(): f64 {
  return <f64>packedLengths(false);
}
export function packedStoredBytes(): f64 {
  return <f64>packedLengths(true);
}
