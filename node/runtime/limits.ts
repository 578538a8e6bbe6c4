/**
 * The bounds of serving clients. Each has its unit in its name and its reason in its comment.
 * Assertions at the end check relations. `resp/limits.ts` has the bounds of stored input, and
 * `resp/any/limits.ts` those of forwarding.
 */

const kibibyte = 1024;
const mebibyte = 1024 * kibibyte;

export const serverLimits = {
  /**
   * Completed connections that wait in the kernel until the thread accepts them. Smaller: bursts of
   * clients see resets.
   */
  acceptBacklog: 4096,
  /**
   * Listening sockets of a thread on one port. A thread accepts one connection from each in an
   * event-loop turn. Fewer: clients that connect at the same time wait for more turns. More: such a
   * turn takes longer for the connected clients.
   */
  listenersOfThread: 16,
  /**
   * Time between two log lines about refused peers of the same kind, so that strangers can't fill
   * the log.
   */
  refusalLogMs: 10_000,
  /**
   * Bytes of log lines that clients can cause in each thread and period. The pipe to the reader of the log holds 64 KiB.
   * Each line counts its text and `clientLogLineBytes`.
   */
  clientLogBytesMax: 8192,
  clientLogLineBytes: 128,
  clientLogPeriodMs: 1000,
  /** Logged length of the reason that a peer gives. */
  refusalCharactersMax: 500,
  /**
   * A peer that disappeared without closing its connection is detected after this time. The value
   * is that of Redis.
   */
  keepAliveSeconds: 300,
  /** How long a command waits for room before it is refused. Longer: clients time out first. */
  roomPatienceMs: 10_000,
  /** A command that had allocated this much before it parked is too expensive to run at each change of its shard. */
  costlyRetryBytes: 1024 * 1024,
  /**
   * After this time, such a command runs again at the next change of its shard, because it may need less by now.
   * Shorter: a command that never fits keeps its thread busy.
   */
  costlyRetryMs: 1000,
  /** If room is short, a client can leave a reply in the arena unread for this time. Longer: removals of others get -OOM for longer. */
  readerSilenceMs: 1_000,
  /** From this part of the budget on, room in the arena is short. At 17/16, removals can't copy their pages. */
  shortArenaShare: 1 + 3 / 64,
  /**
   * The longest command has one value of maximal length, and this much for keys, framing or a
   * batch.
   */
  commandOverheadBytes: mebibyte,
  /**
   * Incomplete and waiting commands on the heap: their share of the memory limit, and the maximum
   * for each thread. Smaller: slow senders are disconnected earlier.
   */
  inputShare: 1 / 64,
  inputBytesMax: 64 * mebibyte,
  /** INFO shows the memory during commands of this length for so long. Shorter: a poll each second misses it. */
  recentPeakCommandBytes: mebibyte,
  recentPeakMs: 1_000,
  /** Replies that clients have not taken. Smaller: slow readers are cut off earlier. */
  outputShare: 1 / 32,
  outputBytesMax: 64 * mebibyte,
  /** With TLS, commands wait while this part of that memory is on its way to clients that read. Smaller: they wait more often. */
  flowingShare: 1 / 4,
  /** The same for commands that have waited already. Larger: their replies get readers cut off. */
  flowingWaitedShare: 1 / 2,
  /** Turns without progress until a reader counts as slow instead. Fewer: clients that read are cut off, because one write can take two turns. */
  flowingTurnsMax: 4,
  /**
   * Messages of publish/subscribe that wait for delivery: their share of the memory limit, and the maximum for each
   * thread. Smaller: publishers wait earlier, and messages of other nodes are lost earlier.
   */
  publicationShare: 1 / 256,
  publicationBytesMax: 32 * mebibyte,
  /**
   * Above this multiple of that memory, events are dropped, and commands wait behind a burst of messages.
   * Less: one long message delays all clients. More: the queues exceed their budget further.
   */
  overloadedQueueTimes: 2,
  /**
   * How long commands wait for the commit of such a burst. Less: bursts for several slow shards add up.
   * More: one stuck shard stops all clients of its thread for longer.
   */
  uncommittedPauseMs: 1000,
  /**
   * Subscriptions, as above. The names of keys that clients cache use what subscriptions leave. Smaller: clients can
   * subscribe to fewer channels, and lose cached values earlier.
   */
  subscriptionShare: 1 / 128,
  subscriptionBytesMax: 32 * mebibyte,
  /** V8 lets a heap grow to this multiple of its live objects before it collects old garbage. */
  heapGrowthMax: 4,
  /** Time between two looks whether the volume has everything, while a client waits with SAVE. */
  syncCheckMs: 10,
  /** Longest time-out of BLPOP and its relatives. The engine refuses longer ones, as Redis does. */
  timeoutBytesMax: 5119,
  /** Time between two looks for changed keys while clients cache some. A look takes about 1 µs. */
  changedKeysMs: 5,
  /**
   * How long a node waits for changed keys before it answers another node without any, and how many it returns at once.
   */
  changedKeysWaitMs: 500,
  changedKeysOfNode: 4096,
  /** Length of the names from other nodes that wait for their check. Above it, the clients drop their whole caches. */
  reportedChangesBytesMax: 1024 * kibibyte,
  /** After this time without a question, a node stops to record changed keys for another one. */
  changedKeysForgetMs: 10_000,
  /** Time until a node that gave no answer is asked for changed keys again. Clients cache values for this time only. */
  lostNodeMs: 1_000,
  /** Arguments of a command whose keys are tracked one by one. With more, they take too long. */
  trackedArgumentsMax: 1024,
  /** The length of these keys together. An open transaction keeps their names on the heap. */
  trackedNamesBytesMax: 256 * kibibyte,
  /** Memory of cached names above their bound, until the thread forgets the oldest. One read can add at most as much. */
  trackedExcessBytesMax: 512 * kibibyte,
  /** Extra memory that a read frees above that excess: about 500 names. Smaller: more searches for the oldest. */
  forgottenBytesSlice: 128 * kibibyte,
  /** The part of the memory for cached names that all open transactions can use. Larger: they displace more keys. */
  trackedQueuedShare: 1 / 2,
  /**
   * Longest channel, prefix or tracked key in a Map. The hash of a longer string is its length in V8.
   * So each search would compare all names of that length.
   */
  hashedNameBytesMax: 16_383,
  /** Prefixes of a client with CLIENT TRACKING BCAST. All of them are compared, which takes about 1 ms. */
  prefixesMax: 256,
  /** Changed keys that one message contains. With more, the client drops its whole cache. */
  unsentChangesMax: 1000,
  /** Memory of these keys for all clients of a thread. Smaller: clients that wait for replies drop their caches more often. */
  unsentChangesBytesMax: 4096 * kibibyte,
  /** Above this part of that memory, clients that wait for replies give up their names. Larger: less room for the others. */
  stalledChangesShare: 1 / 2,
  /** Changed keys of one client with REDIRECT that wait for the other threads. Their table has its own `unsentChangesBytesMax`. */
  redirectedChangesMax: 8192,
  /** Clients with REDIRECT in one batch for the other threads. Their targets can need as many writes: about 2 ms. */
  redirectBatchClientsMax: 200,
  /** Memory of the names in such a batch: about 2,700 short ones. Each thread gets a copy. Smaller: more dropped caches. */
  redirectBatchBytesMax: 256 * kibibyte,
  /** The thread sends the names when it has gathered so many. One slice for 100 clients with BCAST could fill all their memory. */
  gatheredChangesBytesMax: 1024 * kibibyte,
  /** Changed keys that are compared with the cached ones in one slice: about 0.2 ms. */
  changedKeysSlice: 512,
  /** How far a thread can be behind the changed keys. Then it skips them, and its clients drop their whole caches. */
  changesLateMs: 1000,
  /** gRPC connections. Smaller: fewer clients can connect. */
  grpcConnectionShare: 1 / 64,
  /** The memory for this number of them is enough for any node. The limit for RESP must not lock out `rdb` and backups. */
  grpcConnectionsMax: 10_000,
  /**
   * gRPC calls with their messages, for the whole node. Smaller: clients with long values are
   * refused earlier.
   */
  callShare: 1 / 32,
  callBytesMax: 256 * mebibyte,
  /**
   * Copies of a long gRPC message that are garbage at the same time, because decoding and encoding
   * copy it.
   */
  messageCopies: 2,
  /**
   * Memory of an idle RESP connection: its objects, three names, and its input buffer. Measured:
   * 4.6 KB without names, so this is a little too low. More: full clusters no longer fit after an upgrade.
   */
  connectionBytes: 4 * kibibyte,
  /** Memory of TLS for a connection. Measured: 62 KB, and up to 16 KiB of replies. */
  tlsConnectionBytes: 80 * kibibyte,
  /** Share of the memory limit for them, which can be less than RDB_CONNECTIONS_MAX needs. */
  tlsConnectionShare: 1 / 8,
  /** Memory of an idle gRPC connection, which is an HTTP/2 session in Node.js. Measured: 17 KB. */
  grpcConnectionBytes: 24 * kibibyte,
  /** Up to this length, a loop copies bytes faster than a call of `set`. */
  loopCopyBytesMax: 64,
  /**
   * Buffer for the replies of one event-loop turn. At least as large as the engine's output window.
   */
  outboxBytes: 512 * kibibyte,
  /**
   * Outbox buffers that unfinished writes to slow readers may keep. Beyond that, each reader's
   * replies are copied.
   */
  outboxesHeldMax: 8,
  /**
   * A long value is sent in pieces of this length. The progress shows whether a reader is slow or
   * has stopped.
   */
  longValuePieceBytes: 256 * kibibyte,
  /** A client that reads none of its waiting replies for this time is disconnected. */
  slowConsumerMs: 30_000,
  /** How long a connection waits after its last reply for the client to close its side. */
  lingerMs: 5_000,
  /** The same time while the node shuts down and has little time left. */
  drainLingerMs: 250,
  /**
   * While a node shuts down, it closes a connection after this time without a command, because its
   * client already uses the new leader. Shorter: a client that gets little processor time sends one
   * more command, which gets no reply.
   */
  drainQuietMs: 500,
  /**
   * For this time after its hand-overs, a node closes no connection. A client that sends a command
   * each second then gets a redirect. Otherwise that command can cross the close, and is lost.
   */
  drainRedirectMs: 1_200,
  /**
   * After this time, a node that shuts down closes all connections, once the newest one has had
   * `drainQuietMs` for its first command. Longer: fewer clients lose a command, but the pod ends later.
   */
  drainPatienceMs: 2_000,
  /**
   * For this time, a write is still repeated if its client has closed its side of the connection. Longer: it can
   * overwrite a newer write of a client with a short time-out. Shorter: a hand-over fails the commands of `nc`.
   */
  abandonedWriteMs: 100,
  /** After this time, a search ends if its client has closed its side. Shorter: `nc` loses more replies. Longer: other `KEYS` wait. */
  abandonedSearchMs: 3_000,
  /**
   * Sockets that get messages of publish/subscribe in one step, about 2 ms. Others wait for the next turn of the event
   * loop.
   */
  pushWritesMax: 200,
  /** Time between two checks whether other nodes have taken their messages. */
  slowNodesMs: 5,
  /** From this length on, all clients that get a message share its memory. Shorter messages are copied. */
  sharedPushBytesMin: 4 * kibibyte,
  /**
   * Messages that a client has not read. It is disconnected at the first limit, or if it exceeds the second one for the
   * time. The values are those of Redis.
   */
  unreadPushBytesMax: 32 * mebibyte,
  latePushBytesMax: 8 * mebibyte,
  latePushMs: 60_000,
  /**
   * What MONITOR shows of one command, and the length of its lines after which the commands run. Longer: each monitoring client
   * needs more memory.
   */
  monitoredCommandBytes: 16 * kibibyte,
  monitoredBytes: 64 * kibibyte,
  /** Steps of matching all patterns of subscribers with the channel of a message: about 1 ms. */
  publishMatchStepsMax: 500_000,
  /** Different patterns of the clients of a node. More: each new channel needs more time. */
  patternsMax: 10_000,
  /** Channels whose matching patterns a thread remembers, and the length of their names. */
  matchedChannelsKept: 1024,
  matchedChannelBytesMax: 256,
  /** Matching patterns of all these channels together: less than 1 MiB. Smaller: a thread matches more often. */
  matchedPatternsKept: 65_536,
  /** Time between checks for slow readers, slow senders and lingering connections. */
  tickMs: 250,
  /**
   * Connections above the maximum, until another thread closes as many strangers in its next tick.
   * More: they use more of the spare memory. Fewer: users get in more slowly.
   */
  borrowedPlacesMax: 32,
  /** Connections that one tick checks for clients that have gone. Each can need some system calls. */
  probedConnectionsMax: 256,
  /**
   * How long a command waits for its shard, in promise lengths. Shorter: clients see errors if a
   * node gets no processor time for a moment, or if the store takes a second during a hand-over.
   * Longer: clients of an isolated leader try another node later.
   */
  patiencePromises: 2,
  /**
   * The same for writes that wait for replicas. The leader itself refuses them after two promise
   * lengths and explains why. This bound is for a leader that fails to do so.
   */
  shortagePatiencePromises: 3,
  /**
   * The same in milliseconds while the leader still gets promises, or its own thread is stalled. It covers the
   * time until a slow disk counts as broken. Longer: clients time out first.
   */
  slowShardPatienceMs: 8_000,
  /**
   * A thread was stalled if it notices the end of a command's patience this late. Shorter: clients of an isolated
   * leader on a busy host try another node later.
   */
  parkedStallMs: 100,
  /** After this wait, a write requests a turn for its thread. Shorter: more batches wait, and throughput falls. */
  overtakenMs: 20,
  /**
   * Connections of one thread that wait for shards. Further commands get the error BUSY at once.
   */
  parkedMax: 4096,
  /** The copy of a waiting command up to this length is a part of `connectionBytes`, so it always has room. */
  waitingShortBytes: 512,
  /**
   * How often a thread checks the time-outs of clients that wait for elements. An arrival wakes the thread earlier. A check
   * takes about 1 µs.
   */
  elementCheckMs: 5,
  /** A command that waits for elements runs again after this time, because its shard can have another leader. */
  elementRetryMs: 500,
  /**
   * If its leader has no promises, such a command makes no attempt for this many promise lengths.
   * With `patiencePromises`, it then fails after the same time as on the port `any`.
   */
  elementPatiencePromises: 8,
  /**
   * How fast a thread repeats waiting commands above `waitingShortBytes`, and how many of their bytes at once. With short keys,
   * a KiB takes 20 to 70 µs. More: idle clients keep the thread busy. Less: they get their elements later.
   */
  longRetryBytesPerMs: 8 * kibibyte,
  longRetryBytesMax: 64 * kibibyte,
  /** The part of its key that a waiting client keeps, to find rivals. Keys with the same beginning cause needless attempts. */
  queueNameBytesMax: 128,
  /**
   * Total length of the arguments of a command in JavaScript, which copies and decodes them. Enough
   * for the longest key and a pattern.
   */
  calledBytesMax: 128 * kibibyte,
  /** The same for commands that work in slices. Only those for subscriptions can be longer. */
  longCallBytesMax: mebibyte,
  /** Longer commands for subscriptions use the memory for waiting commands. Each argument counts with its object. */
  uncountedNamesBytesMax: 8 * kibibyte,
  argumentObjectBytes: 100,
  /** Subscriptions that begin or end in one slice, and the length of their names: about 1 ms for patterns. */
  subscriptionsSlice: 64,
  subscriptionBytesSlice: 16 * kibibyte,
  /**
   * Longest name, library name or library version of a connection, because each connection stores
   * all three.
   */
  clientNameBytesMax: 256,
  /**
   * Time for all clients of a thread in one event-loop turn. Messages of other nodes and timers
   * follow. Larger: heartbeats are later. Smaller: long work takes more turns.
   */
  clientTurnMs: 3,
  /**
   * The part of that time that is reserved for work from earlier turns. Smaller: long work takes
   * longer beside busy clients.
   */
  laterTurnMs: 1,
  /** If other work takes longer in each turn, that part grows by as much. Smaller: ordinary turns become longer. */
  slowTurnMs: 10,
  /** It grows at most to this time. Larger: heartbeats are later. */
  laterTurnMsMax: 50,
  /**
   * After a single command of this length, all others wait for the next turn, because they can take as long. Shorter:
   * ordinary calls of the engine, which take about 1 ms, would end the turn.
   */
  longCommandMs: 2,
  /** A command that has waited this long for its shard is overdue. Shorter: ordinary load makes turns longer. */
  overdueMs: 250,
  /** Further time in a turn, in which the overdue commands of one protocol can begin. Larger: heartbeats are later. */
  overtimeMs: 20,
  /** Bytes of short commands and replies between two reads of the clock: about 0.2 ms of work. */
  clockBytes: 16 * kibibyte,
  /** Bytes of short commands that take as long as one unit of the engine's work: about 0.5 µs. */
  bytesOfWork: 32,
  /** Keys that one SCAN examines at most. A client that asks for more continues with the cursor. */
  scanKeysMax: 10_000,
  /** Keys that a SCAN examines in one slice: about 0.2 ms. */
  scanKeysSlice: 1024,
  /**
   * Longest pattern of SCAN, PSUBSCRIBE, CONFIG GET and COMMAND LIST. The time of a match grows with the
   * pattern length times the key length.
   */
  patternBytesMax: 16 * kibibyte,
  /**
   * Event-loop turns of one SCAN, which then returns the keys found so far. A pattern can take a
   * second for one long key.
   */
  scanTurnsMax: 16,
  /** Length of the reply to KEYS. Longer: a thread needs several times as much memory for it. */
  keysReplyBytesMax: 4 * mebibyte,
  /** A reply that the port `any` collects from all shards or nodes, such as KEYS and CLIENT LIST: as much as the longest value. */
  clusterReplyBytesMax: 16 * mebibyte,
  /** Commands that take this time are in the SLOWLOG. The value is that of Redis. */
  slowCommandMs: 10,
  /** Commands that the SLOWLOG of a thread keeps, each with up to 4 KiB. The value is that of Redis. */
  slowCommandsKept: 128,
  /** Delays that LATENCY HISTORY contains. The value is that of Redis. */
  delaysKept: 160,
  /** Total length of the keys in one reply to SCAN or GETKEYSINSLOT. */
  scanBytesMax: mebibyte,
  /** SCANs of a thread that can collect so much at the same time. Each can take 4 MiB with its objects. */
  fullScansMax: 4,
  /** Further SCANs return pages of about this length. Each connection can keep one between two slices. */
  shortScanBytes: 4 * kibibyte,
  /** Length of the reply to COMMAND INFO with names. All commands and subcommands fit once. */
  commandInfoBytesMax: 320 * kibibyte,
  /** Keys that one slice examines while it searches the keys of a slot: about 0.3 ms. */
  countKeysSlice: 512,
  /** Keys that GETKEYSINSLOT returns at most, because its reply is written as a whole. */
  slotKeysMax: 10_000,
  /** Time limit of a query to all threads (CLIENT LIST). */
  askMs: 2_000,
  /**
   * A timer that is later than this first waits until the sockets are read. Shorter: most timers of
   * a busy thread wait. Longer: a thread that got no processor time mistakes other nodes for silent
   * ones.
   */
  timerLateMs: 10,
  /**
   * Samples for the number of commands per second, one at each tick: they cover about two seconds.
   */
  rateSamples: 8,
  /** Interval of samples of the load that the operator reads: its figures are 15 s apart. */
  loadSampleMs: 5_000,
  /** Samples that are kept. The load is an average over at least 15 s. */
  loadSamples: 4,
  /** Resolution of the event-loop delay. Finer: idle threads wake up more often. */
  loopDelayResolutionMs: 20,
  /** Each reported event-loop delay covers this time. */
  loopDelayWindowMs: 5_000,
  /**
   * Combinations of verb and code in the histograms of requests to the LeaseStore and to the API
   * server.
   */
  requestLabelSetsMax: 64,
} as const;

/** Upper bounds of the buckets of `rdb_kubernetes_request_duration_seconds`, seconds. */
export const requestBuckets: readonly number[] = [
  0.001, 0.0025, 0.005, 0.01, 0.025, 0.05, 0.1, 0.25, 0.5, 1, 2.5, 5, 10,
];

/** Upper bounds of the buckets of `rdb_command_duration_seconds`, seconds. */
export const durationBuckets: readonly number[] = [
  10e-6, 25e-6, 50e-6, 100e-6, 250e-6, 500e-6, 1e-3, 2.5e-3, 5e-3, 10e-3, 25e-3, 50e-3, 0.1, 0.25,
  0.5, 1, 2.5,
];

/** Throws when the module is loaded, if two bounds contradict each other. */
export function assertRelation(holds: boolean, what: string): void {
  if (!holds) throw new Error(`server limits: ${what}`);
}
assertRelation(
  serverLimits.tickMs * 4 <= Math.min(serverLimits.lingerMs, serverLimits.slowConsumerMs),
  'the tick is much shorter than the times that it measures',
);
assertRelation(
  serverLimits.longValuePieceBytes <= serverLimits.outboxBytes,
  'a piece of a long value is no larger than an outbox',
);
assertRelation(
  serverLimits.slowShardPatienceMs <= serverLimits.roomPatienceMs,
  'a command gets no more time after its wait for room, because it would retry without a pause',
);
