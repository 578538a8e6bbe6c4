/** Bounds of the connections between nodes. Each name contains its unit. */

const kibibyte = 1024;
const mebibyte = 1024 * kibibyte;

export const limits = {
  /** Version of the protocol between nodes, and the lowest version that this node supports. */
  protocol: 3,
  protocolMin: 1,
  /** Nodes with a lower version don't know that shards can split. */
  splitsSinceProtocol: 2,
  /** Nodes with a lower version know neither pieces nor receipts. */
  flowControlSinceProtocol: 3,
  /** Nodes with a lower version can only cancel forwarded reads. */
  cancelledWritesSinceProtocol: 3,
  /**
   * The window has the bytes that a peer reads in this share of a promise. More: heartbeats wait
   * longer. Less: it stays at its minimum if a round trip takes longer.
   */
  windowPromises: 0.1,
  /** Bounds of the window. A higher minimum needs a faster link, and a higher maximum a steadier one. */
  windowBytesMin: 128 * kibibyte,
  windowBytesMax: 2 * mebibyte,
  /** Longest piece of the backlog. Shorter: more system calls. */
  pieceBytesMax: 256 * kibibyte,
  /** A node sends a receipt after so many bytes. It is part of the protocol. */
  receiptBytes: 64 * kibibyte,
  /** First sizes of the buffers for the short messages of a turn. Few connections need the second one. */
  directWriterBytes: 64 * kibibyte,
  delayedWriterBytes: 4 * kibibyte,
  /** Such a buffer is replaced if it has grown by more than this factor. */
  writerGrowthKept: 16,
  /** First size of the buffer for everything in a single frame except its long bytes. */
  frameHeadBytes: 64,
  /**
   * Longest frame: an entry with the longest value (64 MiB) and the rest of its batch. Longer
   * frames break the protocol.
   */
  frameBytesMax: 160 * mebibyte,
  /**
   * Size at which a frame ends and a new one begins. So the receiver can process the first one
   * while the next one arrives.
   */
  frameBytesGoal: mebibyte,
  /**
   * Entries and parts of snapshots from this length on are sent without a copy. Lower: more system
   * calls.
   */
  insertedBytesMin: 64 * kibibyte,
  /**
   * Entries of a frame up to this length share one copy of the frame. It lives as long as the last
   * of them.
   */
  sharedFrameBytesMax: 64 * kibibyte,
  /**
   * Entries for several peers are encoded once, in a buffer of this size. A longer message gets a
   * frame of its own, and the connections of all peers share its memory.
   */
  encodedBytesKept: 64 * kibibyte,
  /** Memory of TLS for a connection, as for clients. */
  tlsBytes: 80 * kibibyte,
  /**
   * Buffer for incomplete frames that is kept for the next one. It holds a part of a snapshot with
   * its envelope.
   */
  frameRoomBytesKept: 512 * kibibyte,
  /**
   * Longest frame of an introduction, including its length. Names and proofs need about half of it.
   */
  helloBytesMax: kibibyte,
  /**
   * Connections whose other side has not proven the key. If there is one more, `Strangers` closes
   * one of them.
   */
  strangersMax: 256,
  /** Milliseconds within which an unknown sender must introduce itself. */
  helloMs: 5_000,
  /** How long a node that ends waits until its peers have read everything. Longer: a hung peer delays a restart more. */
  lastMessagesMs: 3_000,
  /**
   * Unsent bytes for one peer. Entries and parts of snapshots are skipped much earlier
   * (`PeersOptions.unsentBytesMax`). A connection that still exceeds this limit is closed, and a
   * new one is opened.
   */
  unsentBytesMax: 256 * mebibyte,
  /**
   * Milliseconds between two attempts to reach a node. The time doubles from the first value to the
   * second.
   */
  dialFirstMs: 20,
  dialMostMs: 500,
  /**
   * Milliseconds without a connection to a node that broke the protocol. After the first time there
   * is no delay, because a damaged packet can be the cause. The delay then doubles from the first
   * value to the second. After the third value without a violation, it starts again.
   */
  brokenFirstMs: 100,
  brokenMostMs: 10_000,
  brokenForgottenMs: 60_000,
  /**
   * The node with the higher name waits this share of a promise before it dials. So usually only
   * one side dials.
   */
  secondDialerPromises: 0.1,
  /**
   * A connection is replaced after this many promises without a byte. A peer sends five heartbeats
   * per promise.
   */
  silencePromises: 1,
  /** Time limit for a new connection, in promises. */
  connectPromises: 1,
} as const;

function relation(holds: boolean, what: string): void {
  if (!holds) throw new Error(`limits of peers: ${what}`);
}
relation(limits.frameBytesGoal < limits.frameBytesMax, 'a frame of the size aimed at is too long');
relation(limits.unsentBytesMax > limits.frameBytesMax, 'the longest frame can never be sent');
relation(limits.receiptBytes < limits.windowBytesMin, 'a full window causes no receipt');
relation(limits.dialFirstMs <= limits.dialMostMs, 'the first wait exceeds the longest');
relation(limits.protocolMin <= limits.protocol, 'the lowest version is above the present one');
