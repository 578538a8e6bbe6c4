/**
 * The bounds of forwarding commands on the port `any`. Each has its unit in its name and its reason
 * in its comment. `runtime/limits.ts` has the other bounds of serving clients.
 */

const kibibyte = 1024;
const mebibyte = 1024 * kibibyte;

export const forwardingLimits = {
  /**
   * Time after which a command on the port `any` is sent again, if its shard has no leader. Shorter:
   * a failover costs more work.
   */
  forwardRetryMs: 10,
  /** Interval of the search for forwarded requests without a client. Longer: such a write more often overwrites a newer one. */
  abandonedCheckMs: 10,
  /** Requests that are sent again at the same time: about 1 ms of work. */
  forwardRetriesMax: 500,
  /**
   * How long such a command is repeated, in promise lengths, and the shortest such time. A failover
   * takes about one promise length, and a second node can fail meanwhile. Longer: clients time out
   * first.
   */
  forwardPatiencePromises: 10,
  forwardPatienceMsMin: 5_000,
  /** INFO and SCRIPT LOAD wait for a shard for so many promises. Fewer: a failover changes their replies. More: new clients time out. */
  optionalShardPromises: 3,
  /** The same for a shard that has not answered since then. Fewer: a busy leader that has returned is left out. */
  unavailableShardPromises: 0.25,
  /**
   * PUBSUB and CLIENT LIST wait for a node until it has had no connection for so many promises. Fewer: a stall
   * hides living clients. More: a dead host delays these commands for longer.
   */
  missingNodePromises: 10,
  /** Then such a command fails, for example if a connection breaks again and again. It must outlast one missing node. */
  allNodesPromises: 20,
  /** Time between its attempts. Shorter: waiting clients cost more work. */
  allNodesRetryMs: 50,
  /**
   * Chunks of commands on the port `any` that a thread keeps for the next clients, and the parts that
   * such a chunk can have. Fewer: more work for the garbage collector.
   */
  anyChunksKept: 256,
  anyChunkPartsKept: 64,
  /** The part of the heap for input that commands have while they wait for replies. Larger: transactions leave no room for input. */
  forwardingHeapShare: 3 / 8,
  /** The part of that room for short commands of closed connections. Beyond it, short commands wait like long ones. */
  abandonedRoomShare: 1 / 4,
  /** A further part of the heap for input, for healthy shards during an outage. Larger: incomplete commands have no room. */
  reserveHeapShare: 1 / 16,
  /** The part of that reserve for INFO and SCRIPT LOAD. Larger: many new clients delay the commands for healthy shards. */
  startupReserveShare: 1 / 2,
  /** Arguments of such a command. More: each tick needs longer to check the waiting ones. */
  startupArgumentsMax: 64,
  /** A shard counts as unavailable once a command has waited for so many promises. More: healthy shards wait longer for the reserve. */
  stuckCommandPromises: 0.3,
  /** The same for all shards of a silent node. It must be between the interval of heartbeats and `stuckCommandPromises`. */
  silentNodePromises: 0.25,
  /** After this time, commands that still find no room are refused. Shorter: they don't outlast a failover. */
  forwardingRoomPatienceMs: 15_000,
  /**
   * How long a client can read nothing, while commands wait both for this room and for that of its reply. Shorter: steady
   * readers are disconnected, because the kernel reports progress in steps of over 1 MiB. Longer: more waiters are refused.
   */
  blockingReaderMs: 5_000,
  /** A command that keeps no more than this is a part of `connectionBytes`. So an outage of other shards doesn't delay it. */
  shortForwardedBytes: 1792,
  /** The JavaScript objects of a request, without promises. Smaller estimates let commands exceed the memory limit. */
  requestObjectBytes: kibibyte,
  /** The same for a question to a shard, with its promises. */
  questionObjectBytes: 3 * kibibyte,
  /** The same for a command of a chunk, or for a copied argument. */
  partObjectBytes: 160,
  /** What a part of a split command needs in addition. */
  splitObjectBytes: 320,
  /** The position of a key in such a part: one number in an array. */
  splitPlaceBytes: 8,
  /** Arguments of a search whose objects are a part of `connectionBytes`. SCAN with all options must fit. */
  uncountedArguments: 8,
  /** Memory of a chunk with several commands. More: it can exceed the bound of unsent replies, and its client is disconnected. */
  anyChunkBytesMax: mebibyte,
  /** Commands of one chunk. More: a chunk uses too many numbers of a session. */
  anyChunkCommandsMax: 512,
  /** Keys of one WATCH. More: it uses too many numbers of a session. */
  watchedAtOnceMax: 512,
  /**
   * Length of replies at which a leader answers a part of a request. Longer: a client that reads many
   * long values takes memory from others.
   */
  requestReplyBytes: mebibyte,
  /**
   * Replies that a node collects for one client of the port `any`, before the client can read them. Those
   * of the longest transaction must fit. More: a short MGET can take all memory of a node. Replies of
   * several requests can also fill the whole room for replies, if that is larger.
   */
  collectedReplyBytesMax: 36 * mebibyte,
  /** Share of the data budget for replies to writes that wait for room. Less: fewer workers can take long jobs at once. */
  keptRepliesShare: 1 / 4,
  /** How long replies wait for room at most. By then, the clients that had the room and read nothing are disconnected. */
  waitingRepliesMs: 60_000,
  /** The same for kept replies to writes. Shorter: a slow but steady reader makes the pops of others lose their elements. */
  keptRepliesMs: 900_000,
  /** How long replies that were requested again keep others from being requested. Longer: a frozen leader delays those of other nodes. */
  expectedRepliesMs: 1_000,
  /** Replies of unfinished requests from which a leader saves memory (unfinished-replies.ts). Fewer: short commands wait for long replies. */
  unfinishedReplyBytes: 8 * mebibyte,
  /**
   * Channels in one question for their subscribers, and the length of their names. Both stay well below
   * the limits of a command, because other nodes would reject the question.
   */
  countedChannelsMax: 2048,
  countedNameBytesMax: 64 * kibibyte,
  /** Replies above this part of their room count as long (reply-room.ts). Larger: fewer slow clients can delay all others. */
  longReplyShare: 1 / 8,
  /** Replies that never wait for room. A connection has more memory of its own. */
  shortReplyBytes: 1024,
  /**
   * Bytes that another node has not taken yet. From then on only urgent requests pass (peer-backlog.ts). More:
   * other commands wait longer behind them.
   */
  forwardUnsentBytesMax: 8 * mebibyte,
  /** The start of a request that shows whether it is urgent. The longest urgent name must fit. */
  urgentCommandBytes: 40,
  /**
   * With `transactions: PerSlot`, EXEC executes the transactions of so many slots at the same time. More: one client delays the
   * others.
   */
  slotTransactions: 32,
  /**
   * Elements that COPY of a long collection reads at once, and arguments with which it adds them: each takes about 1 ms.
   */
  copiedElements: 1000,
  copiedArgumentsMax: 1000,
  /**
   * Replies that COPY and MOVE keep between their steps without counting them. Shorter: versions of keys count, so a value that
   * needs all the room never gets it.
   */
  uncountedStepBytes: kibibyte,
  /** Keys of one step of a command with too many arguments. In database 0, each can become a command, so a step is like a full chunk. */
  stepKeys: 512,
  /** After this time, an unfinished copy of such a collection disappears, because its node has died. */
  unfinishedCopyMs: 60_000,
  /** MOVE assumes that the clock of a leader can be this far ahead. Less: an expiring key can look like a conflict. */
  leaderClockAheadMs: 1000,
  /** Waiting commands of other nodes whose keys a leader watches. Each needs up to 2 KiB, and each arrival checks all. */
  arrivalWatchesMax: 1024,
  /** How often a leader removes the watches of commands that their nodes have repeated anyway. */
  arrivalExpiryMs: 50,
  /** Buffer for the merged replies of a chunk. Longer replies get their own. */
  anyRepliesBytes: 64 * kibibyte,
} as const;
