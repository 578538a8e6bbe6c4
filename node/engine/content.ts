/**
 * Checks the binary form of batches and of cuts of snapshots (assembly/twin/effects.ts), without an
 * engine. A replica that stores a content promises to apply it later. So it must refuse an invalid
 * content at once. The engine checks it again.
 */
import { engineLimits } from './limits.ts';
import { valueTypes } from './value-types.ts';

const forms = {
  batch: { number: 1, headerBytes: 16 },
  cut: { number: 2, headerBytes: 40 },
} as const;

const effectBytes = 10;
const kind = { mask: 3, put: 0, patch: 3 } as const;
const flag = { expires: 4, integer: 8, edits: 8 } as const;
/** Bits of the type of the value, the highest type, the mark of a large collection, and the type of its pages. */
const type = { shift: 4, max: valueTypes.length - 1, large: 8, page: 7 } as const;

/** Version before, length of the new value, position, and number of removed bytes. */
const patchHeaderBytes = 18;
/** An edit consists of its position and its new bytes. */
const edit = { bytes: 12, newBytes: 8 } as const;
const kibibyte = 1024;

/** The header of a batch contains the kept bytes in KiB. */
export const roundKept = (bytes: number): number => Math.ceil(bytes / kibibyte) * kibibyte;

/**
 * Returns how many bytes of old values the patches of a batch keep, in whole KiB. A follower needs memory for
 * them, in addition to the length of the batch.
 */
export function keptBytesOf(content: Uint8Array): number {
  return (wordAt(content, 0) >>> 8) * kibibyte;
}

/** Returns what is wrong with a content, or undefined if an engine accepts it. */
export function problemOfContent(bytes: Uint8Array, form: keyof typeof forms): string | undefined {
  const { number, headerBytes } = forms[form];
  if (bytes.length < headerBytes) return `${bytes.length} bytes are too few`;
  const found = form === 'batch' ? bytes[0] : wordAt(bytes, 0);
  if (found !== number) return `its form is ${found}, not ${number}`;
  let effects = 0;
  const patches = { keptBytes: 0 };
  let at: number = headerBytes;
  while (at < bytes.length) {
    const length = effectAt(bytes, at, patches);
    if (length === 0) return problemAt(bytes, at);
    at += length;
    effects++;
  }
  const { keptBytes } = patches;
  if (roundKept(keptBytes) !== keptBytesOf(bytes)) {
    return `its patches keep ${keptBytes} bytes, but its header names others`;
  }
  const expected = wordAt(bytes, 4);
  return effects === expected
    ? undefined
    : `it has ${effects} effects, but its header names ${expected}`;
}

/** Returns the highest version of a key in a batch, or in the shard when a cut was taken. */
export const highestVersionOf = (content: Uint8Array): bigint =>
  new DataView(content.buffer, content.byteOffset, content.length).getBigUint64(8, true);

/** Returns a batch without effects. A copy that applies it gives only higher versions from then on. */
export function encodeVersion(version: bigint): Uint8Array {
  const content = new Uint8Array(forms.batch.headerBytes);
  content[0] = forms.batch.number;
  new DataView(content.buffer).setBigUint64(8, version, true);
  return content;
}

/** The first byte of an effect shows whether a newer version made it. */
function problemAt(bytes: Uint8Array, at: number): string {
  return isKnownType((bytes[at] ?? 0) >> type.shift)
    ? `it is damaged at byte ${at}`
    : `it has an unknown kind of effect at byte ${at}, probably from a newer version of r_db`;
}

/**
 * Returns the length of the effect at `start`; 0 if it is invalid or incomplete. Adds the kept bytes of a patch
 * to `patches`.
 */
function effectAt(bytes: Uint8Array, start: number, patches: { keptBytes: number }): number {
  const head = bytes[start] ?? 0;
  const what = head & kind.mask;
  const hasExpiry = (head & flag.expires) !== 0;
  let keyBytes = bytes[start + 1] ?? 0;
  let valueBytes = (bytes[start + 2] ?? 0) | ((bytes[start + 3] ?? 0) << 8);
  let at = start + effectBytes;
  // An expiry is never negative.
  if (hasExpiry && (bytes[at + 7] ?? 0) > 127) return 0;
  if (hasExpiry) at += 8;
  if (keyBytes === 255) {
    const length = wordAt(bytes, at);
    if (length / keyLengths >= engineLimits.databases && length !== internalLength) return 0;
    keyBytes = length % keyLengths;
    at += 4;
  }
  if (valueBytes === 65_535) {
    valueBytes = wordAt(bytes, at);
    at += 4;
  }
  const end = at + keyBytes + valueBytes;
  if (!isKnownType(head >> type.shift) || end > bytes.length) return 0;
  if (keyBytes > engineLimits.keyBytesMax) return 0;
  const isString = head >> type.shift === 0;
  if (what === kind.patch) {
    const editsBytes = (head & flag.edits) === 0 ? 0 : measureEdits(bytes, end - valueBytes);
    const keptBytes = keptByPatch(bytes, end - valueBytes, valueBytes - editsBytes);
    patches.keptBytes += keptBytes;
    return keptBytes === 0 ? 0 : end - start;
  }
  const isInteger = (head & flag.integer) !== 0;
  if (what !== kind.put) return isString && valueBytes === 0 ? end - start : 0;
  if (isInteger && !isString) return 0;
  return isInteger && !integerLengths.has(valueBytes) ? 0 : end - start;
}

/** Returns the length of the edits of the patch at `at`, with their number; Infinity if they are invalid. */
function measureEdits(bytes: Uint8Array, at: number): number {
  const edits = wordAt(bytes, at + patchHeaderBytes);
  if (edits === 0 || edits > engineLimits.patchEditsMax) return Infinity;
  const lastPosition = wordAt(bytes, at + 10) - edit.newBytes;
  for (let index = 0; index < edits; index++) {
    if (wordAt(bytes, at + patchHeaderBytes + 4 + index * edit.bytes) > lastPosition) {
      return Infinity;
    }
  }
  return 4 + edits * edit.bytes;
}

/** Returns how many bytes of the old value a patch keeps; 0 if it is invalid. `length`: without its edits. */
function keptByPatch(bytes: Uint8Array, at: number, length: number): number {
  const added = length - patchHeaderBytes;
  const valueBytes = wordAt(bytes, at + 6);
  const isValid = added >= 0 && wordAt(bytes, at + 10) + added <= valueBytes;
  return isValid && valueBytes > engineLimits.inlineValueBytesMax ? valueBytes - added : 0;
}

/** The database of a key is above the bits for its length. */
const keyLengths = 2 ** engineLimits.keyLengthBits;

/** The length of the keys of internal records (assembly/memory/key-length.ts). */
const internalLength = 31 * keyLengths + 12;

function isKnownType(word: number): boolean {
  return word === type.page || (word % type.large <= type.max && word !== type.large);
}

const integerLengths: ReadonlySet<number> = new Set([1, 2, 4, 8]);

/** Reads a little-endian word. Missing bytes count as 0. */
function wordAt(bytes: Uint8Array, at: number): number {
  const high = ((bytes[at + 3] ?? 0) << 8) | (bytes[at + 2] ?? 0);
  return ((high << 16) | ((bytes[at + 1] ?? 0) << 8) | (bytes[at] ?? 0)) >>> 0;
}
