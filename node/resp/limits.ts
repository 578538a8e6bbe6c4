/**
 * The bounds of the input that RESP connections store. Each has its unit in its name and its reason
 * in its comment. `runtime/limits.ts` has the other bounds of serving clients.
 */
import { assertRelation } from '../runtime/limits.ts';

const kibibyte = 1024;
const mebibyte = 1024 * kibibyte;

export const inputLimits = {
  /**
   * An incomplete command up to this length is stored on the heap, a longer one in a buffer of the
   * arena.
   */
  heldLocalBytesMax: 16 * kibibyte,
  /** A long command gets room for its announced length only after this many bytes have arrived. */
  heldFirstBytes: mebibyte,
  /**
   * How often one chunk is divided to find the end of a long command. Fewer: options behind a long value make its
   * buffer grow further. More: a command with many arguments is read more often.
   */
  chunkCutsMax: 16,
  /** The kept beginning of a skipped command: enough for the first two lines and any command name. */
  skippedHeadBytes: 64,
  /**
   * How often the buffer of a long command grows only as far as it must. After that it doubles, if there is room. Fewer:
   * options behind a long value double it. More: a command with many arguments is copied more often.
   */
  heldExactGrowthsMax: 8,
  /**
   * If room is short, a client is disconnected after it has sent nothing of its command for this
   * time. Shorter: busy machines look silent.
   */
  senderSilenceMs: 1_000,
  /**
   * If room is short, a client is also disconnected if its command has taken this time and arrives
   * slower than the rate below.
   */
  senderPatienceMs: 5_000,
  senderBytesPerMsMin: 64,
  /**
   * Time between two searches for slow clients, because a search visits all connections.
   */
  senderSearchMs: 50,
  /**
   * An incomplete command that receives no bytes for this time has lost its client. Redis waits
   * forever.
   */
  begunSilenceMs: 30_000,
  /**
   * The maximal duration of an incomplete command, plus the time that a very slow network needs at
   * the rate below.
   */
  begunPatienceMs: 60_000,
  begunBytesPerMsMin: 16,
  /**
   * Buffer that a connection keeps for incomplete commands, so that a stream of small ones
   * allocates nothing.
   */
  heldKeptBytesMax: 512,
  /**
   * The part of the room for input that only complete commands can use, while they wait for their shard.
   * Smaller: more of them lose their connections.
   */
  wholeInputShare: 1 / 4,
  /** Beyond this part, input waits in the arena while commands are forwarded. Larger: they leave no room for incomplete ones. */
  forwardingInputShare: 1 / 4,
  /** Beyond this part, clients without a login can store only short input. Larger: they leave users less room. */
  strangerInputShare: 1 / 4,
  /** Open transactions get this part of the heap for input. Larger: the input that ends them has no room. */
  queuedHeapShare: 1 / 2,
  /** Transactions above `queuedShortBytes` get only this part, so that short ones still have room. */
  queuedLongHeapShare: 3 / 8,
  queuedShortBytes: 64 * kibibyte,
  /** The JavaScript objects of a queued command. Smaller: short commands exceed the memory limit. */
  queuedObjectBytes: 256,
  /** Share of the data budget for commands beyond that heap. Small, because EXEC copies them. */
  queuedArenaShare: 1 / 16,
  /** These commands share blocks of at least this length. Larger: fewer transactions fit. */
  queuedBlockBytes: 256 * kibibyte,
  /**
   * Share of the data budget for the waiting input of all threads: long commands, and short ones if the heap is
   * full. Small, because data comes first. One more command of each thread can grow beyond it, so that one always ends.
   */
  heldArenaShare: 1 / 8,
  /**
   * Chunks up to this length wait for the end of the turn, so that their cache misses overlap.
   * Longer chunks contain enough commands to overlap the misses among themselves.
   */
  intakeChunkBytesMax: 512,
  /**
   * Chunks that the intake collects in a turn. 50 connections send about 30. If there are more,
   * they run in several steps.
   */
  intakeChunksMax: 256,
  /**
   * Room for the stored bytes of a connection before the next chunk. Longer ones are copied together with the chunk.
   * Larger: each thread takes more from the data budget.
   */
  heldBeforeBytes: 64 * kibibyte,
  /** Buffer of the intake. Larger: each thread takes more from the data budget. */
  intakeBytes: 64 * kibibyte,
  /**
   * Input that a client can send behind a command that waits for elements, before the node stops to read from it. Smaller:
   * more closed connections are noticed late.
   */
  waitingInputBytesMax: 4 * kibibyte,
  /** The part of the room for incomplete commands that waiting clients keep if others find none. Smaller: more lose their connections. */
  waitingInputShare: 2 / 3,
  /** A connection reads ahead up to this length. One more read must fit into the engine's input window. */
  readAheadBytesMax: 192 * kibibyte,
  /** A read-ahead begins only behind commands of this total length. Shorter: ordinary clients pay for the checks of memory. */
  readAheadChunkBytesMin: 2 * kibibyte,
  /** A read-ahead ends when input has this part of its room in the arena. Larger: the last reads of many connections find none. */
  readAheadInputShare: 1 / 16,
  /** That input must also fit into this part of the heap, where it moves if the node fills up. Larger: connections end then. */
  readAheadHeapShare: 1 / 4,
  /** A read-ahead also ends at this part of the data budget. Larger: its buffers make a node refuse writes or evict keys. */
  readAheadBudgetShare: 3 / 4,
  /**
   * TLS connections of a thread whose input can begin to pile up while the process is full. Each keeps up to 150 KiB.
   * Fewer: a small pool of pipelining clients loses connections.
   */
  backlogsWhenFullMax: 64,
  /** Input is spooled after its client has read no reply for this time. Shorter: clients that do read take memory. */
  spoolAfterMs: 100,
  /** With its header, a block fits into 256 KiB. Larger: each slow reader takes more memory. */
  spoolBlockBytes: 255 * kibibyte,
  /** A spool reads only while it has this much room. A stream can join a whole read with shorter ones. */
  spoolReadBytes: 128 * kibibyte,
  /** Spools get this part of the free data budget. Larger: the writes of a pipeline find no memory. */
  spoolFreeShare: 1 / 2,
  /** They get at least this share of the budget, because a cache is always full. Larger: it evicts more keys. */
  spoolShareMin: 1 / 16,
  /** They get at most this share. Larger: clients that read nothing take more memory from data. */
  spoolShareMax: 1 / 4,
  /** How far they can exceed the budget. Larger: they take the whole reserve for the input of other clients. */
  spoolReserveShare: 1 / 64,
  /** Only one spool at a time grows beyond this part of the room. Larger: it can't end. */
  commonSpoolsShare: 1 / 2,
} as const;

assertRelation(
  inputLimits.heldKeptBytesMax <= inputLimits.heldLocalBytesMax,
  'a connection keeps at most as many bytes as it may store',
);
assertRelation(
  inputLimits.intakeChunkBytesMax <= inputLimits.intakeBytes,
  'the intake has room for the longest chunk that it accepts',
);
