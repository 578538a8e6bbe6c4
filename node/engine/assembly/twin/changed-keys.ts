/**
 * The names of changed keys, for clients that cache values (CLIENT TRACKING). JavaScript reads them in
 * `changed-keys.ts`.
 *
 * Each thread writes the keys of its publications into its own ring, so no lock is needed. Nothing is written while
 * nobody listens. A name is written after the change has become visible. So a client
 * that has read the old value gets the name.
 *
 *    listeners of committed writes, listeners of writes to copies    in shared-words.ts
 *    a KeyRing for each thread                                        at KEY_RINGS
 *
 *    entry of a ring    u32 length of the key, key, up to 3 unused bytes. JUMP: continue at the start of the ring
 */
import {
  CHANGED_KEYS_BYTES,
  KEY_RINGS,
  SHARED_COMMITTED_LISTENERS,
  SHARED_COPY_LISTENERS,
  THREADS_MAX,
} from '../generated/constants';
import { KIND_BUFFERS, Thread, UNIT_BITS } from '../arena-layout';
import { allocate } from '../memory/allocator';
import { copyBytes } from '../memory/bytes';
import { keyBytesOf } from '../memory/key-length';
import { keyLength, keyOf } from './record';
import { isInternalRecord } from './record-type';
import { Shard } from './shard';
import { entryAt, recordAfter, recordBefore } from './twin';

const KEY_RING_STRIDE: usize = 16;
const JUMP: u32 = 0xffffffff;

@unmanaged
class KeyRing {
  /** Number of the ring's first unit of 4 KiB. 0: the thread has written no keys yet. */
  unit: u32;
  /** Counts the bytes that were written. They can wrap. `begun` rises before a key is written, `end` afterwards. */
  begun: u32;
  end: u32;
  /** How many times there was no memory for the ring. */
  lost: u32;
}

export function changedKeysLayoutHolds(): bool {
  return KEY_RINGS + (<usize>THREADS_MAX + 1) * KEY_RING_STRIDE <= 4064;
}

/** Whether anybody listens to committed writes. */
// @ts-ignore: decorator
@inline
export function hasKeyListeners(): bool {
  return atomic.load<u32>(SHARED_COMMITTED_LISTENERS) != 0;
}

/** Whether anybody listens to writes that this node applies to its copies. */
// @ts-ignore: decorator
@inline
export function hasCopyListeners(): bool {
  return atomic.load<u32>(SHARED_COPY_LISTENERS) != 0;
}

/** Reports the keys of a log that has just become visible. The caller holds the mutex. */
export function reportChangedKeys(thread: Thread, shard: Shard): void {
  const ring = changetype<KeyRing>(KEY_RINGS + <usize>thread.id * KEY_RING_STRIDE);
  const base = changetype<usize>(ring);
  if (ring.unit == 0) {
    const address = allocate(thread, CHANGED_KEYS_BYTES, KIND_BUFFERS, false);
    if (address == 0) {
      atomic.add<u32>(base + offsetof<KeyRing>('lost'), 1);
      return;
    }
    atomic.store<u32>(base + offsetof<KeyRing>('unit'), <u32>(address >> UNIT_BITS));
  }
  let at = ring.end;
  for (let index: u32 = 0; index < shard.logEntries; index++) {
    const entry = entryAt(shard, index);
    const after = recordAfter(entry);
    const record = after != 0 ? after : recordBefore(entry);
    if (isInternalRecord(record)) continue;
    const length = keyBytesOf(keyLength(record));
    const bytes = (length + 7) & ~3;
    const start = at & (CHANGED_KEYS_BYTES - 1);
    const skipped = start + bytes > CHANGED_KEYS_BYTES ? CHANGED_KEYS_BYTES - start : 0;
    atomic.store<u32>(base + offsetof<KeyRing>('begun'), at + skipped + bytes);
    if (skipped != 0) store<u32>((<usize>ring.unit << UNIT_BITS) + start, JUMP);
    at += skipped;
    const to = (<usize>ring.unit << UNIT_BITS) + (at & (CHANGED_KEYS_BYTES - 1));
    store<u32>(to, length);
    copyBytes(to + 4, keyOf(record), length);
    at += bytes;
  }
  atomic.store<u32>(base + offsetof<KeyRing>('end'), at);
}
