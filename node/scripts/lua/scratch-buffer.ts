/**
 * One buffer for the bytes of the strings of a script. A script can pass a long string to a library
 * hundreds of times, and new buffers would only be freed after its end.
 */

/** The reference is weak, so a garbage collection between two scripts frees the buffer. */
let scratch: WeakRef<Buffer> | undefined;

/** Returns a buffer of this length with any content. The next call overwrites it. */
export function borrowScratch(bytes: number): Buffer {
  let buffer = scratch?.deref();
  if (buffer === undefined || buffer.length < bytes) {
    buffer = Buffer.allocUnsafeSlow(2 ** Math.ceil(Math.log2(bytes)));
    scratch = new WeakRef(buffer);
  }
  return buffer.subarray(0, bytes);
}
