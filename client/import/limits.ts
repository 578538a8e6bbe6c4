/** Bounds of imports. */

const MiB = 1024 * 1024;

/** Longer strings are reported and skipped. No cluster can store them. */
export const stringBytesMax = 64 * MiB;
/** The longest value of a cluster, if the user has no right to read this setting. */
export const defaultValueBytesMax = 16 * MiB;
/** A node closes the connection if a word or a command exceeds the longest value by more than this. */
export const wordOverheadBytes = MiB / 2;
export const commandOverheadBytes = MiB;
/** The protocol adds at most so many bytes to a word. */
export const wordFrameBytes = 16;
/** Refused keys whose names an import remembers. Further ones stay in its report, even if they are corrected. */
export const missingKeysMax = 100_000;
/** Refused keys that a report lists. More would hide its other lines. */
export const shownKeysMax = 100;
/** Time between two copies of refused keys that have changed. They are long, so each copy delays the source. */
export const missingRetryMs = 30_000;
/** The highest expiry of a key that a cluster accepts, as Unix time. */
export const expireAtMsMax = 2n ** 63n - 1n;
/** The highest counter of a stream that commands accept. */
export const streamCounterMax = 2n ** 63n - 1n;
/** A stream with more bytes is written entry by entry. `RESTORE` has room for 16 MiB, including lengths and groups. */
export const wholeStreamBytesMax = 14 * MiB;
/** No cluster stores a longer field or value of a stream, and a much longer one would close the connection. */
export const streamFieldBytesMax = MiB;
/** The consumer groups of a stream in a file. No cluster can store longer ones, so they are skipped. */
export const streamGroupsBytesMax = 2 * MiB;
/** A long collection is written in parts with about so many bytes and elements. */
export const partBytes = 256 * 1024;
export const partElementsMax = 1_000;
/** The cluster refuses a command with more words. Then its keys are copied instead. */
export const commandWordsMax = 8_193;
/** Connections to each node. Several of them use several of its threads. */
export const connectionsPerNode = 2;
/** Time between two lines about the progress. */
export const progressMs = 5_000;
/** These lines show only so much of a key. */
export const shownKeyBytes = 1_024;
/** Time between two looks for the order to take over. */
export const cutOverPollMs = 500;
/** Different problems that an import remembers, each with the number of keys. */
export const problemsMax = 100;
/** Number of databases of a cluster. */
export const databases = 16;
/** The line before the copy of a live source. It has a length, an end mark or an error. */
export const startLineBytesMax = 1_024;
/** Time between two messages to a live source. It disconnects replicas after 60 s of silence. */
export const acknowledgeMs = 1_000;
/** Delay before the next attempt to connect to a source again, and the number of attempts. */
export const reconnectMs = 500;
export const reconnectsMax = 120;
/** Time between two measurements of the distance from a live source. */
export const offsetPollMs = 500;
/** Commands that are received while the cluster applies earlier ones. Fewer: an import keeps up with fewer writes. */
export const readAheadBytes = 1024 * 1024;
/** The cluster can take over when it lacks at most so many bytes of commands. */
export const lagBytesMax = 1024 * 1024;
/** It also can with a lag of this time that no longer shrinks. Longer: writes of applications pause longer. */
export const steadyLagMsMax = 10_000;
/** Time without writes at the source from the take-over on. Meanwhile, all clients must change. */
export const pauseMs = 600_000;
/** Time for attempts to renew or end this pause. Longer: Kubernetes kills the pod of a deleted import before its message. */
export const endPauseMs = 15_000;
/** A silent server fails the cut-over after this time. Longer: it blocks writes for longer. Shorter: a failover can fail it. */
export const cutOverSilenceMs = 30_000;
/** Longest wait for a script at the source. */
export const busyMsMax = pauseMs / 2;
/** Names under which Sentinels know a source. There is usually one. */
export const sentinelNamesMax = 16;
/** Keys that are compared in each database. */
export const samplesPerDatabase = 200;
/** Of larger values, only the sizes are compared. All samples are in memory at once, with about 100 bytes for each element. */
export const comparedElementsMax = 500;
export const comparedBytesMax = 64 * 1024;
/** The keys come from so many random positions of SCAN. */
export const samplePositions = 20;
/** Keys that expire earlier are not compared. It is longer than the difference between two clocks. */
export const comparedLifetimeMs = 10_000;
/** Keys that are read together, such as a page of SCAN. Their values are in memory at once. */
export const scannedKeys = 100;
/** A key is copied again if it expires so soon after a command. This covers differences of clocks. */
export const expiryMarginMs = 1_000;
/** Size of a filter of keys. With 5 million keys, it also contains 1 % of all others. */
export const keyFilterBytes = 8 * MiB;
/** Copied keys that an import remembers for each master. It copies others again at their next command. */
export const rememberedKeysMax = 100_000;

/** How often an import looks for the first node of a cluster that has just started. */
export const nodesPollMs = 50;

/** Time until the leaders of all shards must answer, and between two questions. It covers several failovers. */
export const leadersWaitMs = 60_000;
export const leadersPollMs = 200;

/** A silent connection to the page of the progress is closed after this time. The operator asks at once. */
export const progressConnectionMs = 5_000;

/** Bytes after which a writer asks whether compression is behind. Higher: a nearly full node evicts or refuses more. */
export const compressionCheckBytes = 512 * 1024;
/** Time until it asks again while it waits. */
export const compressionPollMs = 20;
