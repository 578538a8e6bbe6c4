/** The bounds of borrowing memory (spare-memory.ts). Each has its unit in its name and its reason in its comment. */

const mebibyte = 2 ** 20;

export const spareLimits = {
  /** Longer replies to a request need spare memory. Shorter: ordinary pipelines pay for measuring it. */
  borrowingReplyBytes: 2 * mebibyte,
  /** Copies of long replies that a node makes without a further check: their record and their answer, or two merged answers. */
  replyCopies: 2,
  /**
   * If memory is short, such a growth justifies another garbage collection. So a process with less free memory counts as full.
   * Less: collections take longer than the copies.
   */
  garbageBytesMin: 32 * mebibyte,
  /** Share of the time for garbage collections without such growth. More: waiting reads delay all other commands. */
  collectionTimeShare: 1 / 10,
  /**
   * If the heap has shrunk to this share of its largest size, a collection also returns its empty pages. That takes three
   * times as long. More: ordinary garbage causes such pauses. Less: long reads are refused after a flood of calls.
   */
  shrunkenHeapShare: 2 / 5,
  /** Time between two looks of a data thread at its own size. Longer: commands leave more garbage in between. */
  garbageCheckMs: 50,
  /** Growth of a thread's objects and buffers until it checks the reserve. Less: the young generation alone causes checks. */
  threadGrowthBytes: 12 * mebibyte,
  /** Memory that reads must leave. The copies of the longest replies of the port `any` must fit. */
  reserveBytes: 72 * mebibyte,
} as const;

/** The bounds of the kernel's buffers for clients (socket-memory.ts). */
export const socketMemoryLimits = {
  /** Their room, as a share of the free memory. More: long replies can use up the rest before the next check. */
  roomShare: 1 / 2,
  /** The smallest room, which fits into the reserve. Less: fifty writers of long values lose connections to a full node. */
  roomBytesMin: 64 * mebibyte,
  /** Above this share of the room, connections end with a reset. More: closed sockets keep memory that nothing can free. */
  resetShare: 1 / 4,
  /** Sockets that the node can't close count up to this share. More: they let the node disconnect every other client. */
  ownerlessShare: 1 / 2,
  /** The share of a full room that stays after the node has disconnected clients. More: the next scan follows at once. */
  keptShare: 3 / 4,
  /** Time between two looks at the host's socket memory. Longer: input and gRPC answers exceed the room by more. */
  checkMs: 50,
  /** Growth beyond a level that causes a scan of all sockets. Less: the traffic of other pods causes more scans. */
  scanGrowthBytes: 4 * mebibyte,
  /** Share of the time for scans without such growth. They notice if the sockets of other pods have shrunk. */
  scanTimeShare: 1 / 200,
  /** The shortest and the longest time between these scans. */
  scanMsMin: 1000,
  scanMsMax: 10_000,
} as const;
