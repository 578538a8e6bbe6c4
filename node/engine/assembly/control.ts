/**
 * Control blocks. The home thread publishes in them who leads a shard and until when reads are
 * safe. All threads read them. gate.ts decides what follows for a command.
 *
 * A read loads the leadership counter, reads the data, compares the clock with `readUntil`, and
 * loads the counter again. The counter must be even and unchanged. Otherwise the command parks.
 *
 * The clock value is from the start of the call. This is correct, because all commands of the chunk
 * had arrived by then. So a read can be ordered at that moment, when no other leader could have
 * committed anything. And the data that it returns is never older than that.
 */
import { SHARDS_MAX } from './generated/constants';
import { REDIRECT_STRIDE, REDIRECTS } from './arena-layout';
import { AWAITED_CHANGE, AWAITED_MUTEX, wakeWaiting } from './twin/lock';
import {
  addressOfShard,
  EXISTS,
  ROLE_ELSEWHERE,
  ROLE_LEADER,
  Shard,
  shardAt,
} from './twin/shard';

/** A follower has no memory left, so commands that need memory are refused. */
export const REFUSES_MEMORY: u32 = 1;
/** Too few replicas are in sync, so all writes are refused. */
export const REFUSES_WRITES: u32 = 2;
/** A follower has also used up its reserve for bookkeeping (collections/bookkeeping.ts). */
export const REFUSES_RESERVE: u32 = 4;

// @ts-ignore: decorator
@inline
export function leadershipOf(shard: Shard): u32 {
  return atomic.load<u32>(addressOfShard(shard));
}

/** Monotonic time at which the promise to readers ends, in milliseconds. */
// @ts-ignore: decorator
@inline
export function readUntilOf(shard: Shard): f64 {
  return reinterpret<f64>(
    atomic.load<u64>(addressOfShard(shard) + offsetof<Shard>('readUntilMs')),
  );
}

/** Whether clients that accept stale data can read this copy of a shard that another node leads. */
export function isReplicaReadable(shard: Shard): bool {
  return (
    roleOf(shard) == ROLE_ELSEWHERE &&
    atomic.load<u32>(addressOfShard(shard) + offsetof<Shard>('replicaReadable')) != 0
  );
}

export function setReplicaReadable(shard: Shard, readable: bool): void {
  atomic.store<u32>(
    addressOfShard(shard) + offsetof<Shard>('replicaReadable'),
    readable && shard.exists == EXISTS ? 1 : 0,
  );
}

/** Commands that a leader refuses at once: bits of REFUSES_*. */
// @ts-ignore: decorator
@inline
export function refusesOf(shard: Shard): u32 {
  return atomic.load<u32>(addressOfShard(shard) + offsetof<Shard>('refuses'));
}

// @ts-ignore: decorator
@inline
export function mayWrite(shard: Shard): bool {
  return atomic.load<u32>(addressOfShard(shard) + offsetof<Shard>('writable')) != 0;
}

// @ts-ignore: decorator
@inline
export function roleOf(shard: Shard): u32 {
  return atomic.load<u32>(addressOfShard(shard) + offsetof<Shard>('role'));
}

function setReadUntil(shard: Shard, untilMs: f64): void {
  atomic.store<u64>(
    addressOfShard(shard) + offsetof<Shard>('readUntilMs'),
    reinterpret<u64>(untilMs),
  );
}

/**
 * Publishes the control block. Only the home thread of the shard calls this. For a readable copy of
 * a shard that another node leads, `readUntilMs` is how fresh the copy is.
 */
export function publishControl(
  id: u32,
  role: u32,
  epoch: f64,
  generation: f64,
  readUntilMs: f64,
  writable: u32,
  refuses: u32,
  replicaReadable: bool,
): void {
  const shard = shardAt(id);
  const base = addressOfShard(shard);
  const leading = (leadershipOf(shard) & 1) == 0;
  const same = leading && role == ROLE_LEADER && shard.epoch == epoch;
  if (!same) {
    // End the reads first, then the leadership. A read in progress notices one of the two.
    if (leading || role != ROLE_ELSEWHERE) setReadUntil(shard, 0);
    atomic.store<u32>(base + offsetof<Shard>('writable'), 0);
    if (leading) atomic.add<u32>(base, 1);
  }
  shard.epoch = epoch;
  shard.generation = generation;
  atomic.store<u32>(base + offsetof<Shard>('role'), role);
  atomic.store<u32>(base + offsetof<Shard>('refuses'), refuses);
  setReplicaReadable(shard, replicaReadable);
  if (role == ROLE_LEADER) {
    if (!same) atomic.add<u32>(base, 1);
    atomic.store<u32>(base + offsetof<Shard>('writable'), writable);
    setReadUntil(shard, readUntilMs);
  } else if (role == ROLE_ELSEWHERE) {
    setReadUntil(shard, replicaReadable ? readUntilMs : 0);
  }
  wakeWaiting(shard);
}

/**
 * Requests a wake-up at the next change of a shard, and returns the counter to wait on. `forMutex`:
 * the caller found the mutex held. Then its release also wakes the caller, even if nothing has
 * changed.
 */
export function awaitShard(shard: Shard, forMutex: bool): u32 {
  const base = addressOfShard(shard);
  const awaited = base + offsetof<Shard>('awaited');
  const seen = atomic.load<u32>(base + offsetof<Shard>('publication'));
  if (forMutex) atomic.store<u32>(awaited, AWAITED_MUTEX);
  else atomic.cmpxchg<u32>(awaited, 0, AWAITED_CHANGE);
  return seen;
}

// A redirect consists of a version, a length and the text. The version is odd during a write.
// @ts-ignore: decorator
@inline
export function redirectOf(shard: Shard): usize {
  const index = (addressOfShard(shard) - addressOfShard(shardAt(0))) >> 9;
  return REDIRECTS + index * REDIRECT_STRIDE;
}

/** Returns where the caller must copy the text. Then the caller calls `endRedirect`. */
export function beginRedirect(id: u32): f64 {
  const redirect = redirectOf(shardAt(id));
  atomic.add<u32>(redirect, 1);
  return <f64>(redirect + 8);
}

export function endRedirect(id: u32, length: u32): void {
  const redirect = redirectOf(shardAt(id));
  store<u32>(redirect, length, 4);
  atomic.add<u32>(redirect, 1);
}

/** Copies the text of the redirect and returns its length; 0 if no redirect is known. */
export function readRedirect(shard: Shard, to: usize): u32 {
  const redirect = redirectOf(shard);
  while (true) {
    const version = atomic.load<u32>(redirect);
    if (version & 1) continue;
    const length = min<u32>(load<u32>(redirect, 4), 264);
    memory.copy(to, redirect + 8, length);
    if (atomic.load<u32>(redirect) == version) return length;
  }
}

/** Initialises all control blocks: this node leads nothing. */
export function makeControlBlocks(): void {
  for (let id: u32 = 0; id < SHARDS_MAX; id++) {
    const shard = shardAt(id);
    shard.leadership = 1;
    shard.role = ROLE_ELSEWHERE;
  }
}
