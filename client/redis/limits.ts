/** Bounds of connections with the Redis protocol. */

const KiB = 1024;
const MiB = 1024 * KiB;

/** Commands without a reply on one connection. */
export const waitingRepliesMax = 4_096;
/** Bytes that the system has not accepted yet. Then the sender waits. */
export const unsentBytesMax = 1024 * KiB;
/** Commands are sent when they have this many bytes, or at the end of the event-loop turn. */
export const flushBytes = 64 * KiB;
/** A line of a reply, such as an error. Values have a length instead, and can be longer. */
export const lineBytesMax = 1024 * KiB;
/**
 * One reply, or one command of a source. By default, Redis accepts no longer command (`client-query-buffer-limit`).
 * Lower: a string of 512 MiB could end an import, instead of being reported as missing.
 */
export const replyBytesMax = 1024 * MiB;
/** Elements of all lists in one reply. Each one takes about 100 bytes of memory, even if it is empty. */
export const replyElementsMax = 8_000_000;
/** Time with open commands and without data, after which a connection fails. Shorter: a passing outage ends a long import. */
export const silenceMsDefault = 300_000;
/** Time between two checks for that. */
export const silenceCheckMs = 1_000;

/** Levels of lists in a reply. Each one takes room on the stack. */
export const listDepthMax = 1_000;
