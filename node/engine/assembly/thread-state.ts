/**
 * The private state of a thread. Only this thread writes it. Others read its statistics without a
 * lock.
 */
@unmanaged
export class Thread {
  id: u32;
  /** 1 while the thread is inside a read section. */
  inside: u32;
  /** Head of the list of shards whose mutex this thread holds. */
  held: usize;
  heldGarbage: u32;
  heldEntries: u32;
  /** Memory of the new records with long values that wait for a publication. */
  heldNewBytes: u32;
  /** The access bits of new records, and those that a read doesn't change (eviction/access-bits.ts). */
  accessClock: u32;
  accessMark: u32;
  accessRandom: u32;
  nowMs: i64;
  /** The time of the call while a read has an earlier `nowMs`; otherwise 0 (twin/renewals.ts). */
  callNowMs: i64;
  monotonicMs: f64;

  // State of the current call.
  connection: usize;
  database: u32;
  base: usize;
  position: usize;
  end: usize;
  out: usize;
  outLimit: usize;
  /** Arguments of the current command (ARGUMENT_BYTES). */
  argv: usize;
  argc: u32;
  argvCapacity: u32;
  next: usize;
  /** The shard for which this call has already requested a wake-up. */
  armed: usize;
  /** A second result of many functions. After a call, a long value that JavaScript sends. */
  address: usize;
  /** Where the call continues after a rollback. */
  committedPosition: usize;
  committedOut: usize;
  committedCommands: u32;
  committedPublications: u32;

  // Registers that JavaScript reads (`Register` in exports.ts).
  /** Arguments and commands that this call has executed. A call stops at a maximum. */
  work: u32;
  /** Bytes that the call has consumed. */
  consumed: u32;
  outputEnd: u32;
  needed: u32;
  command: i32;
  shard: u32;
  reason: u32;
  length: u32;
  /** Publication counter of the shard when it was found busy. */
  seen: u32;
  /** 1: the parked command waits for readers of the old side, not for the mutex. */
  draining: u32;
  /** Commands that the call consumed, including those that JavaScript executes. */
  commands: u32;
  /** Where the reply begins in the long value at `address`. */
  offset: u32;
  /** Messages that PUBLISH has passed to JavaScript in this call, without those of undone commands. */
  publications: u32;

  // State of the current command.
  slot: u32;
  leadership: u32;
  shardAddress: usize;
  /** The record that `beginRead` has found, or 0. */
  record: usize;
  errors: u32;
  /** 1: EXEC runs the queue of the connection (transactions/run-transaction.ts). */
  transaction: u32;
  /** The side of the shard that a transaction reads. */
  side: u32;
  /** 1: EXEC is finished, but its writes are not published yet. */
  executed: u32;
  /** A second result of some functions, in addition to the returned status. */
  number: i64;

  expired: u32;
  /** Fields of hashes that were removed because they had expired. */
  expiredFields: u32;
  evicted: u32;
  /** A counter for test builds. */
  pauses: u32;
  scanCursor: u64;
  recordBytes: i64;
  indexBytes: i64;
  bufferBytes: i64;
  /**
   * Sum of words that were loaded only to bring them into the cache. Without a use, the compiler
   * would remove the loads.
   */
  touched: u32;
  /**
   * Number of unresolved batches that the replies of this call depend on. `gatheredList` contains
   * them.
   */
  gathered: u32;
  /** 1: reads of replicated shards must see the uncommitted writes of this connection. */
  readsOwnWrites: u32;
  /** 1: no client waits for these writes, because a sweep makes them. */
  isSweeping: u32;

  // State of the exchange window (twin/effects.ts). JavaScript reads the fields from here to
  // `waitingHigh`, in this order.
  /** End of the data in the window. */
  exchangeEnd: u32;
  /** Number of entries in its list of long values. */
  exchangeLong: u32;
  /** The first log entry that is not written yet, and the number of all entries. */
  sealNext: u32;
  sealEntries: u32;
  sealBytes: u32;
  sealBatch: u32;
  sealCommands: u32;
  waitingLow: u32;
  waitingHigh: u32;
  /** Number of effects that were written or applied. */
  effects: u32;
  /** Where JavaScript must write the rest of a long value (0: nowhere), and the length of that rest. */
  fill: usize;
  fillBytes: u32;
  /** Bytes that a patch keeps at both ends, its log entry, its edits, and the bytes that all patches keep (twin/patch.ts). */
  keptStart: u32;
  keptEnd: u32;
  patchedEntry: usize;
  patchEdits: u32;
  keptBytes: u32;
  /** 1: the copy to which this thread applies entries lacks keys of later cuts. */
  isPartial: u32;
  /** Why a record of the current command was refused although there is memory: a REFUSED_… constant, or 0. */
  refusal: u32;
  /** 1: the current script or queued command has exceeded a limit that Redis doesn't have. */
  exceedsLimit: u32;
  exchangeCursor: u64;
  /** Calls of `compact` that had nothing to do. */
  rests: u32;
  /** 1 while this thread makes copies for compaction. */
  copies: u32;
  moved: u32;
  movedBytes: u32;
  /** 1: the command can remove a part of its range, and continue later (resp/slices.ts). */
  dividesRange: u32;
  /** The rank where the rest of a divided range begins, and its number of members. 0: the range isn't divided. */
  rangeFrom: u32;
  rangeLeft: u32;

  // State of the current script (scripts/run-script.ts).
  /** 1: the script belongs to a transaction. */
  scriptIsQueued: u32;
  /** The slot of all its keys, or -1. */
  scriptSlot: i32;
  /** Its shard, or 0. */
  scriptShard: usize;
  scriptLeadership: u32;
  /** 1: it can write. */
  scriptWrites: u32;
  /** The state of the shard's log before the script. */
  scriptEntries: u32;
  scriptSequence: u64;
  /** `work` before the script, and its short work: the arguments of its commands, and at its end the steps of Lua. */
  scriptWork: u32;
  /** Its work that keeps memory until the commit. A unit is about 4 KiB. */
  scriptKeptWork: u32;
  /** The bytes that it has written. */
  scriptBytes: u64;
  /** The number of publications before the script. */
  scriptPublications: u32;
  scriptOut: usize;
  scriptOutLimit: usize;
  scriptBuffer: usize;
  /** The last record that SETBIT made in the current script or transaction, or 0. Undoing them also removes it. */
  ownBitmap: usize;
  /** The side of a cell from which the current command reads the pages of large collections. */
  pageSide: usize;
  /** A change that the current command doesn't describe, for its event (CHANGE_…); 0: the command describes it. */
  changeKind: i32;
  /** `heldNewBytes` before the current script. */
  scriptNewBytes: u32;
  /** 1: the call has written to a shard without other replicas, so no rollback undoes all of its writes. */
  hasFinalWrites: u32;
  /** 1: RESTORE had no memory to unpack or check its payload. */
  lacksBuffer: u32;
  /** The most `takenBytes` at a refused allocation of the current command (memory/allocator.ts). */
  takenAtRefusal: i64;
  /** The `undoneUnits` of the last command that parked for memory. */
  parkedUnits: u32;
  /** Elements of crowded pages that the searches of the current command have passed (collections/crowded-pages.ts). */
  passedElements: u32;
  /** When the current call began. `monotonicMs` can be earlier, because the calls for several connections share it. */
  beganMs: f64;
  /** Commands since the last reading of that clock (resp/call-clock.ts). */
  untimedCommands: u32;
}
