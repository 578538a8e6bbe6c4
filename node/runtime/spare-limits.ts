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
