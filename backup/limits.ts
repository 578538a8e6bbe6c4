/** Bounds of backups. */
import { engineLimits } from '@r-db/node/engine/limits.ts';

const MiB = 1024 * 1024;

/** Longest part of a shard: a batch of writes, whose last command can exceed the limit of a batch. */
export const frameBytesMax = 512 * MiB;

/**
 * Address space for one shard while it is restored: as much as the largest node has. Only the part that is
 * used needs memory.
 */
export const engineBytesMax = engineLimits.pagesMax * engineLimits.pageBytes;
/** Keys, and bytes of keys and values, that are read from the engine at once. */
export const scanKeys = 512;
export const scanBytes = MiB;

/** Shards that are read at the same time. More: more load for the nodes at once. */
export const shardsAtOnce = 4;
/**
 * How often a shard is read or restored if its leader changes or clients write too fast, and the first delay. Together,
 * the delays are longer than a failover.
 */
export const attemptsMax = 10;
export const retryMs = 500;
/** How long a backup waits while another one reads a shard. */
export const turnMsMax = 3_600_000;

/** The manifest has about 220 bytes for each of up to 1,024 shards. */
export const manifestBytesMax = MiB;

/** An incomplete backup can still be in progress for this time. Then nobody deletes its files. */
export const incompleteMs = 86_400_000;
/** Time for an interrupted backup to delete its files. Longer: a silent store delays the end of the program. */
export const discardMs = 3_000;

/** The longest payload that `RESTORE` accepts by default. `DUMP` can exceed it, because integers become texts. */
export const payloadBytesMax = engineLimits.listedBytesMax + engineLimits.payloadOverheadBytes;
/** Elements of a long collection in one command. Each can have 1 MiB. */
export const elementsAtOnce = 512;
/** Entries of a stream that are read at once. Each can have 1 MiB. */
export const streamEntriesAtOnce = 64;
/** Records that are freed at once between two shards. */
export const dropRecords = 65_536;

/** Time to connect to a node. */
export const connectMs = 10_000;

/** Parts of a long object in S3: at least 5 MiB, and at most 10,000. Each shard in progress has one in memory. */
export const s3PartBytes = 16 * MiB;
/** A list in S3. A thousand backups of 256 shards fit. More: an endless list takes more memory before it fails. */
export const s3ListObjectsMax = 500_000;
export const s3ListBytesMax = 256 * MiB;
/** Characters of a store's own message that an error repeats. */
export const s3MessageCharactersMax = 500;
/** How often a request is sent while the store fails, and the time for each attempt. */
export const s3AttemptsMax = 6;
export const s3TimeoutMs = 300_000;

/** The shortest time between two lines of progress in the log. */
export const progressEveryMs = 10_000;
