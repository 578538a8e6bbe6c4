/**
 * All bounds of the engine. Each name contains the unit, and each comment the reason. Relations
 * between them are checked at import. `build.ts` passes the bounds to the assembly, so this is the
 * only place to change them.
 */
import { databases } from '@r-db/proto/limits.ts';

export const engineLimits = {
  /**
   * Number of data threads. Each has its own cache line for read sections, and a counter in each
   * shard.
   */
  threadsMax: 64,
  /** Number of shards in a cluster. A higher limit needs more fixed memory for control blocks. */
  shardsMax: 1024,
  /** Number of cells in the index. Each contains 16 slots, and a shard is a range of cells. */
  cellCount: 1024,
  /**
   * The largest arena with 32-bit addresses: their address space without its last page, so that every end address fits
   * into 32 bits. A larger arena uses the build with 64-bit addresses, which is slower.
   */
  narrowPagesMax: 65_535,
  /** The largest memory that Node.js allows: 16 GiB. References in records have just enough bits for it. */
  pagesMax: 262_144,
  pageBytes: 65_536,
  /**
   * Input of one call. This is twice the length of one read from a socket, so a remainder and a
   * read fit.
   */
  inputWindowBytes: 262_144,
  /** The most output of one read section. */
  outputWindowBytes: 262_144,
  /**
   * Room behind the output window, for copies in steps of 16 bytes and for the frame of a reply.
   */
  outputSlackBytes: 4096,
  /** Values up to this length are copied into the output window. Longer ones are pinned. */
  copiedValueBytesMax: 65_536,
  /**
   * Values up to this length are stored in their record. For a longer one, the record contains its
   * length, prefix and address.
   */
  inlineValueBytesMax: 255,
  /** The longest key. */
  keyBytesMax: 65_536,
  /**
   * How much longer than the longest value an argument can be. DUMP writes a header, and 8 bytes for each score. RESTORE
   * must accept the result.
   */
  payloadOverheadBytes: 524_288,
  /** Databases of SELECT. */
  databases,
  /**
   * Bits for the length of an argument. For a key, the next four bits contain its database
   * (assembly/memory/key-length.ts).
   */
  keyLengthBits: 27,
  /** Redis' limit for an inline command and for a header line. */
  lineBytesMax: 65_536,
  /** Redis' limit for the arguments of one command. */
  argumentsMax: 1_048_576,
  /**
   * How many arguments of a command JavaScript can read. With more, one call could make objects of
   * hundreds of megabytes.
   */
  calledArgumentsMax: 1024,
  /**
   * The most arguments of a command, including its name. A command can't be interrupted, so this
   * limits how long it blocks its thread and its shard. That is about 4 ms. Longer blocks would
   * delay heartbeats.
   */
  commandArgumentsMax: 8193,
  /**
   * The same for a transaction. With GET, SET, MSET and EXPIRE, it takes up to 25 ms. Smaller: RQ starts no delayed job any
   * more when many are due, because it moves 1,000 in one transaction, with 42 arguments or more for each.
   */
  transactionArgumentsMax: 65_536,
  /**
   * Processor time of a transaction after it has done the work of the longest command. More: heartbeats are late.
   * Less: RQ's transaction for 1,000 due jobs fails on slow machines, because it usually takes 20 to 30 ms.
   */
  overtimeMicrosecondsMax: 100_000,
  /** Work of each command in this overtime, in addition to its arguments. It is enough to change a value of some KiB. */
  overtimeCommandWorkMax: 32,
  /** The same for a script, with its arguments. BullMQ adds each job of a flow with about 150. */
  overtimeScriptWorkMax: 1024,
  /** Work between two readings of the clock, each of which is a system call. */
  overtimeCheckWork: 256,
  /**
   * Processor time of a transaction, however little work was counted. It only ends one with a command whose work is
   * underestimated. More: the leader loses its shards. Less: transactions with long values fail on slow machines.
   */
  transactionMicrosecondsMax: 400_000,
  /** Time between two readings of the processor time for that limit. Shorter transactions need none. */
  transactionCheckMs: 5,
  /**
   * Processor time after the first script of a transaction, however little work was counted. Less: ordinary
   * transactions fail on slow machines, or before the scripts are optimized.
   */
  transactionScriptMicrosecondsMax: 150_000,
  /**
   * Additional work for the scripts of a transaction, which takes up to 20 ms. Laravel adds each job of a batch with a
   * script, and all of them in one transaction. Without this, it could add fewer than 300 jobs.
   */
  transactionScriptWorkMax: 40_960,
  /**
   * Records that a script, or a transaction in overtime, can write. They are in one batch, and each needs 32 bytes and some time until the commit.
   * Smaller: BullMQ could not start 1,000 delayed jobs in one script, which writes up to 8,000 records.
   */
  scriptEntriesMax: 32_768,
  /** Operations of a batch that WebAssembly decodes. They take about 1 ms. JavaScript runs longer batches in slices. */
  encodedOperationsMax: 1024,
  /**
   * How many arguments and commands one call of `execute` processes, which takes about 1 ms. Then
   * JavaScript checks the clock.
   */
  callWorkMax: 2048,
  /**
   * A call begins no further command after this time, however little work was counted. Smaller: each interruption of the
   * thread divides a batch.
   */
  callMsMax: 10,
  /** Commands of the category `@fast` between two readings of that clock, and the arguments that each of them can have. */
  untimedCommandsMax: 8,
  untimedArgumentsMax: 8,
  /**
   * The sources of BITOP have at most this many times the length of the longest value, because a
   * command can't be interrupted.
   */
  bitSourcesMax: 2,
  /** An element of a collection, or a field with its value. Each change of its page copies it, in about 0.5 ms. */
  collectionBytesMax: 1_048_576,
  /**
   * A page of a large collection. A client reaches this by choosing fields with similar hashes. Longer pages
   * don't fit into batches, snapshots and backups. Smaller: hashes with many long values reach it by chance.
   */
  pageBytesMax: 16_777_216,
  /** A longer page can have so many elements that searches in it count as work (collections/crowded-pages.ts). */
  crowdedPageBytes: 4096,
  /** One walk through a page with a table of items takes about as long as this number of searches. */
  walkSearches: 8,
  /**
   * Elements of such pages that the searches of one command pass, in up to 100 ms. Smaller: HEXPIRE with 500 fields
   * fails while a client copies a hash with a million fields.
   */
  passedElementsMax: 4_194_304,
  /**
   * Pages that one command writes, in addition to the longest value. A short command can change many long pages, and
   * they are in one batch. It must exceed `balancedBytesMax` by a page.
   */
  rewrittenBytesMax: 50_331_648,
  /**
   * A collection with a few long elements has one page for this many bytes, up to this number of pages. Fewer pages:
   * a copy in the order of HSCAN reaches `pageBytesMax`. More: random elements take longer to find.
   */
  sparsePageBytes: 16_384,
  sparsePagesMax: 1024,
  /**
   * Entries and bytes of a segment of a stream. A command walks through a whole segment to find an entry. These are the
   * defaults of Redis (`stream-node-max-entries` and `stream-node-max-bytes`).
   */
  streamSegmentEntriesMax: 100,
  streamSegmentBytesMax: 4096,
  /**
   * In a long stream, so many long entries share a segment, within the next two limits. BullMQ keeps 10,000
   * entries, and adds up to 1,000 in one script. Fewer: their copies of the list of segments exceed the limit of a script.
   * More: each new entry copies more of the earlier ones.
   */
  streamSegmentEntriesMin: 16,
  /** No entry begins later in its segment. The number of the segment and this offset must fit into 32 bits together. */
  streamEntryOffsetBytesMax: 262_144,
  /** A segment with several long entries. All segments must stay below 4 GiB, because DUMP sizes its buffer by a 32-bit sum. */
  streamSharedSegmentBytesMax: 524_288,
  /**
   * Segments that end where Redis ends its nodes, so that `MAXLEN ~` trims short streams alike. They can be half empty.
   * More: a stream is full earlier.
   */
  streamExactSegmentsMax: 64,
  /**
   * Segments of a stream: 400,000 short entries or 65,000 long ones. A new entry copies a list of all segments, in about
   * 10 µs, and XTRIM removes them all in 4 ms.
   */
  streamSegmentsMax: 4096,
  /** Fields and values of an entry. The segments of a full stream must stay below 4 GiB, because DUMP relies on their sum. */
  streamEntryBytesMax: 1_024_000,
  /**
   * XREADGROUP leaves one of so many parts of the room for groups free, so that new consumers can claim pending entries.
   * That is enough for 500 names of 40 bytes.
   */
  consumerReserveParts: 32,
  /** Each group also leaves one of so many parts of the remaining room to the other groups. */
  groupReserveParts: 16,
  /** How often XREADGROUP stores that a consumer has asked for entries, if there are none. Each time is a write. */
  consumerSeenMilliseconds: 10_000,
  /**
   * IDs, fields and values of one reply with entries of streams, which take 3 to 5 ms. XREAD returns fewer entries then,
   * and XRANGE needs a COUNT.
   */
  streamReplyItemsMax: 65_536,
  /**
   * A hash or set up to this length is in the record of its key. With more, it has pages, so that a change copies only
   * a small part.
   */
  smallCollectionBytesMax: 1024,
  /**
   * A command that has written this much splits and joins no more pages. Otherwise a short HDEL could write all long values
   * of its hash again, in a batch that no follower accepts.
   */
  balancedBytesMax: 33_554_432,
  /** Average length of a page. Longer ones need slightly less memory, but each change copies and replicates them. */
  collectionPageBytes: 700,
  /** A list up to this length is in the record of its key. Then a push to a short queue writes only one record. */
  smallListBytesMax: 4096,
  /**
   * The same for a sorted set. Larger ones have a tree and pages for the members, so a change writes at least four
   * records.
   */
  smallSortedSetBytesMax: 3072,
  /** Length of a leaf in the tree of a list or sorted set. A push copies half of it on average. */
  treeLeafBytesMax: 1024,
  /** Length of an inner node. It has an entry of 8 bytes for each child, or of 16 bytes in a sorted set. */
  treeNodeBytesMax: 1024,
  /**
   * Members that one command removes from a sorted set. If fewer stay, it can remove any number. This takes up to 5 ms.
   */
  removedMembersMax: 32_768,
  /** Members that a long command changes before other clients of the thread get their turn. This takes up to 3 ms. */
  sliceMembers: 512,
  /** The same for commands that remove a range of a sorted set, because its members are together in some of the pages. */
  rangeSliceMembers: 1024,
  /** Changes of smaller collections run in one step. Their pages are in the caches of the processor, so this takes up to 4 ms. */
  slicedBytesMin: 524_288,
  /** The same for sorted sets. Each of their members takes several times as long, because it also has a place in a tree. */
  slicedSortedBytesMin: 65_536,
  /**
   * If a connection doesn't continue its long command for this time, the next writer undoes its slices. It usually continues
   * in the next event-loop turn, so this only happens if its thread is busy for so long.
   */
  holdMsMax: 100,
  /** If more elements of a list are removed together, the sweep removes their pages. This takes up to 1 ms here. */
  discardedElementsMax: 1024,
  /**
   * Elements of a list that a command compares with a value. With short elements, this takes 3 ms.
   */
  searchedElementsMax: 131_072,
  /**
   * Elements of a list or set that one command can return, and half as many of a hash or sorted set. This takes 3 to 5 ms,
   * in which the thread does nothing else.
   */
  listedElementsMax: 65_536,
  /** The length of all these elements. Copying them takes up to 4 ms. XREAD and its relatives end their reply here. */
  listedBytesMax: 16_777_216,
  /**
   * Pages of a hash or set that HGETALL, HKEYS, HVALS and SMEMBERS send, in several steps. At first, one step pins all of
   * them, in about 3 ms. A collection that has shrunk can have four times as many, and then takes that much longer.
   */
  readPagesMax: 16_384,
  /** Records that COPY makes of one collection. Each takes some microseconds, and COPY can't continue later. */
  copiedPagesMax: 4096,
  /** Members of all sets that SUNION and its relatives combine. This takes at most 4 ms. */
  setOperationElementsMax: 65_536,
  /** The same for ZUNION and its relatives, which also order their result. */
  scoreOperationElementsMax: 16_384,
  /** The length of these members together. Hashing them takes about 10 ms. */
  combinedBytesMax: 33_554_432,
  /** ZINTER and ZDIFF look up the members of a short source in long ones. Each look-up counts as this many members. */
  scoreLookupElements: 4,
  /** Consumer groups of all streams of one XREADGROUP. It searches and copies them in one step. */
  readGroupsBytesMax: 33_554_432,
  /** Members that GEOSEARCH and its relatives find in an area. With all details, this takes 5 ms. */
  placesFoundMax: 8192,
  /** Members that they compare with the area. Few of them are outside, unless very many are near its edge. */
  placesComparedMax: 32_768,
  /** Elements that SORT orders, and values that it returns. This takes about 3 ms. */
  sortedElementsMax: 8192,
  /** Values of other keys that SORT reads for its patterns. Each takes up to 1 µs, because it is far away in memory. */
  sortedLookupsMax: 2048,
  /** Texts that SORT compares or returns. Also its patterns, which it reads again for each element. */
  sortedBytesMax: 4_194_304,
  /** Work to parse the numbers of SORT, which takes about 8 ms. Only very long or huge numbers count. */
  sortedWorkMax: 16_384,
  /** HSCAN and its relatives return collections of up to this number of elements at once. */
  scannedElementsMin: 1000,
  /** Elements of a large collection that one call returns, and their length. This takes about 1 ms. */
  scannedElementsMax: 8192,
  scannedBytesMax: 1_048_576,
  /**
   * Steps of matching a pattern in HSCAN and its relatives, and in KEYS or SCAN of a transaction or script. A step
   * compares one byte, or skips up to 16 behind a star. All of them take about 10 ms.
   */
  elementMatchStepsMax: 4_000_000,
  /** Keys that KEYS can search in a transaction, which can't be interrupted. They include those of adjacent slots. */
  listedKeysMax: 16_384,
  /** The same in a script, which has more time. Dramatiq searches its whole database for each worker that has ended. */
  scriptListedKeysMax: 131_072,
  /** Random elements that can be requested with a negative number. With their values, this takes 4 ms. */
  randomElementsMax: 16_384,
  /**
   * The same for a hash or set that is too long to read all of it. Then each element needs several look-ups, in about
   * 2 µs.
   */
  randomLookupsMax: 1024,
  /** The reply with these elements. */
  randomReplyBytesMax: 4_194_304,
  /** Keys of PFCOUNT and PFMERGE. Each takes up to 3 µs. */
  hyperLogLogsMax: 1024,
  /** Longer HyperLogLogs become dense. This is the default of Redis (`hll-sparse-max-bytes`). */
  hyperLogLogSparseBytesMax: 3000,
  /** Keys of WATCH that a connection can store, with 12 bytes for each. */
  watchedBytesMax: 1_048_576,
  /** The replies of a transaction, which are collected until its last command has run. */
  transactionReplyBytesMax: 33_554_432,
  /** The reason in -EXECABORT must fit into `outputSlackBytes`, but the error of a script can have any length. */
  abortReasonBytesMax: 512,
  /**
   * Bytes that a transaction can write in addition to the longest value. They are in one batch, which each follower
   * receives as one frame.
   */
  transactionWrittenBytesMax: 33_554_432,
  /** Room for arguments that each thread always has. More arguments need an allocation. */
  argumentsInlineMax: 1024,
  /**
   * Writes of one publication. A long call publishes several times. A higher limit makes sections
   * longer, and replaced records occupy more memory.
   */
  batchEntriesMax: 4096,
  /** Batches in a row that can begin with a sweep. More: writes wait longer. Fewer: they can outrun expiry. */
  sweepBatchesMax: 3,
  /** Writes that a replay repeats at once. With more, it would take longer than a millisecond. */
  replayedEntriesMax: 4096,
  /** Writes that are sealed at once. Only long commands have more. This takes up to 3 ms. */
  sealedEntriesMax: 4096,
  /**
   * Attempts of compaction and of compression to lock a shard that is being written, before they skip it.
   * More: one busy shard delays the work in all others.
   */
  compactTriesMax: 32,
  compressTriesMax: 256,
  /**
   * How long the time of readers can stop for a key whose renewal is not committed yet (twin/renewals.ts).
   * Shorter: it ends before a silent follower is removed. Longer: other keys expire that much later in an outage.
   */
  renewalMsMax: 2_000,
  /**
   * Memory of replaced records that wait for a publication. At this limit, the call publishes at
   * once.
   */
  batchGarbageBytesMax: 1_048_576,
  /**
   * Length of the content of a gathered batch. The last call can exceed it by one publication.
   * Longer batches take longer to reach the followers, and need more memory in each shard. Shorter
   * ones need more rounds for the same writes.
   */
  batchContentBytesMax: 1_048_576,
  /** Length of the window through which batches and snapshots pass. The longest key must fit. */
  exchangeWindowBytes: 262_144,
  /**
   * Log entries contain only the changed bytes of a long value if it keeps at least this number of bytes. Such a
   * patch needs 18 bytes more, and followers must read the old value.
   */
  patchKeptBytesMin: 128,
  /** A patch can have edits if its changes are this far apart. Less: each change of a collection's page searches for them. */
  patchEditedBytesMin: 4096,
  /** Edits of one patch. They must fit into the exchange window. */
  patchEditsMax: 8192,
  /** The search for edits ends when further ones would cost this much more than they save. More: each new value takes longer. */
  patchEditsLossBytesMax: 256,
  /**
   * The highest format of log entries and snapshots that this version reads and writes
   * (assembly/twin/content-format.ts).
   */
  contentFormat: 3,
  /** Up to this length, a loop copies faster than a call that needs a view. */
  loopCopyBytesMax: 128,
  /** Values up to this length pass through the exchange window. Longer ones are copied directly. */
  exchangedValueBytesMax: 16_384,
  /**
   * A ninth of an arena's budget is reserved for work that must not fail. This includes removals,
   * shorter values, acknowledged log entries, logs and replays. Other writes are refused before
   * they reach this reserve. Compaction also uses it.
   */
  heapReserveParts: 9,
  /**
   * Size of the largest table, in groups of 16 slots. It has 1,008 slots, of which 882 can be used.
   */
  tableGroupsMax: 63,
  /**
   * The most leading bits of the hash that select a table. At this depth, full tables form chains.
   */
  directoryDepthMax: 20,
  /**
   * Steps of matching patterns in one call of `scan`, which take about 1 ms. The caller matches the
   * other keys itself.
   */
  scanMatchStepsMax: 500_000,
  /**
   * The product of the lengths of the values that LCS compares. This takes about 4 ms and 8 MiB. Redis
   * accepts twice as much.
   */
  lcsCellsMax: 67_108_864,
  /** Records that one slice of FLUSHALL removes, in about 0.5 ms. */
  clearedRecordsMax: 2048,
  /**
   * Names of changed keys that a thread keeps for clients with a cache, until the other threads have read them. A power of
   * two, and more than the longest key. Smaller: more clients lose their whole cache while many keys change. The memory is
   * used from the first such client on.
   */
  changedKeysBytes: 262_144,
  /**
   * Names of keys that a thread copies for simultaneous events of all its shards. Above it, the thread drops the events of
   * long names. Each page of expired fields and each write of a script repeats its key. Smaller: more such events are lost.
   */
  eventNamesBytesMax: 4_194_304,
  /** Names up to this length keep their events, so their memory can exceed `eventNamesBytesMax`. */
  shortEventNameBytesMax: 1024,
  /** Expired records that readers can report before the home thread's next sweep. */
  expiryRingEntries: 1024,
  /**
   * Marks of removed keys in each numbered database, with 8 bytes each. Smaller: more removals fail the WATCH of another,
   * absent key.
   */
  removalMarksOfDatabase: 4096,
  /** Length of the address (host:port) in a redirect. */
  redirectBytesMax: 264,
  /** Turns that a thread spins before it sleeps. They take about 10 µs. */
  spinTurns: 2000,
  /** How long a thread waits inside one call. A blocked event loop would delay heartbeats. */
  waitNanosecondsMax: 1_000_000,
} as const;

/** Stops the process at import if a relation doesn't hold. */
function assertRelation(holds: boolean, what: string): void {
  if (!holds) throw new Error(`engine limits: ${what}`);
}
const limits = engineLimits;
assertRelation(limits.tableGroupsMax * 16 <= 1024, 'a table has at most 1,024 slots');
assertRelation(
  limits.copiedValueBytesMax + 64 <= limits.outputWindowBytes,
  'a copied value fits into an empty output window',
);
assertRelation(limits.inlineValueBytesMax <= 255, 'the length of an inline value is one byte');
assertRelation(
  limits.lineBytesMax <= limits.inputWindowBytes,
  'a whole header line fits into the input window',
);
// A cursor is the leading 52 bits of a hash. It must contain the depth and the 32 bits that select
// the group.
assertRelation(limits.directoryDepthMax + 32 <= 52, 'a scan cursor has at most 52 bits');
assertRelation(
  limits.exchangedValueBytesMax + 12 * limits.patchEditsMax + 65_536 + 4096 <=
    limits.exchangeWindowBytes,
  'the longest key, all edits of a patch and a value that is not long fit into the exchange window',
);
assertRelation(limits.patchKeptBytesMin >= 18, 'a patch is not longer than the value');
assertRelation(limits.waitNanosecondsMax <= 1_000_000, 'a thread waits at most 1 ms');
