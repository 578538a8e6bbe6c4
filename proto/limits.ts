/** Bounds of the data in this package. Each name has the unit, and each comment the reason. */

/**
 * Slots of a cluster. The Redis Cluster protocol fixes this number, so that any of its clients can
 * route.
 */
export const slotCount = 16_384;

/**
 * Cells of a cluster. A shard is a range of cells. More cells would need more memory in each node.
 * With fewer, the shards of a cluster would differ more in size.
 */
export const cellCount = 1_024;

/** Databases of the Redis protocol, as many as in Redis by default. */
export const databases = 16;

/** A shard begins at a multiple of this. */
export const slotsPerCell = slotCount / cellCount;

/**
 * Shards of a cluster. More would make lists of Leases slow without a benefit, because a node needs
 * only a few.
 */
export const shardsMax = 1_024;

/** Shards of a cluster that names no number. They divide evenly among 2, 3, 4, 6 and 12 nodes. */
export const shardsDefault = 12;

/**
 * Copies of a shard. An assignment can have one node more, because a move adds a node before it
 * removes another.
 */
export const replicationFactorMax = 5;
export const assignmentNodesMax = replicationFactorMax + 1;

/**
 * Incarnations in an in-sync set. It can contain old incarnations of restarted nodes together with
 * the new ones, until the removal of the old ones is confirmed.
 */
export const inSyncIncarnationsMax = 2 * assignmentNodesMax;

/**
 * Reported names of a stored copy, the newest ones. A copy gets another name whenever a process
 * continues with it, and the Lease can only name one of the last processes.
 */
export const storedNamesMax = 8;

/**
 * A node's answer about its replicas. Each replica has an object with up to 16 fields, and two lists.
 * Each stored name is an object with 4 fields. One more replica leaves room for the fields of the node.
 */
export const replicasJsonBound = {
  containersMax: (shardsMax + 1) * (3 + storedNamesMax),
  entriesMax: (shardsMax + 1) * (1 + 16 + inSyncIncarnationsMax + storedNamesMax * (1 + 4)),
} as const;

/** A node's figures. Each shard has an object with 4 fields, and a later version can add more. */
export const figuresJsonBound = {
  containersMax: shardsMax + 16,
  entriesMax: shardsMax * 16,
} as const;

/** Characters of a node's name. It is a DNS label, like the names of StatefulSet pods. */
export const nodeNameCharactersMax = 63;

/** Addresses of one port of a node: two each of IPv4, IPv6 and DNS. */
export const addressesOfAPortMax = 6;

/**
 * Characters of an annotation that r_db reads. Kubernetes allows 256 KiB for all annotations of an
 * object.
 */
export const annotationCharactersMax = 16_384;

/** An amount in the figures of a node. Larger ones could add up to Infinity, which a counter of metrics refuses. */
export const figureMax = 2 ** 53;

/** leaseTransitions is an int32 in Kubernetes. At one change a second this lasts 68 years. */
export const epochMax = 2_147_483_647;

/**
 * If shards of one node get new leaders within this time, that is one failover. In milliseconds.
 */
export const failoverGapMs = 30_000;

/** Characters of the reason why the operator has refused a move. */
export const refusalCharactersMax = 512;

/** Failovers in a status. Metrics have the older ones. */
export const failoversShownMax = 10;

/**
 * Keys in `RDB_PEER_KEY`. A rotation needs two. The third allows a rotation to begin before the
 * last one has ended.
 */
export const peerKeysMax = 3;

/**
 * Numbers of a session, counted from its oldest unanswered write. A shard keeps 1024 answers of a
 * session, then forgets the lowest quarter. With at most three quarters in use, it never forgets an
 * answer that a retry may need.
 */
export const sessionNumbersMax = 768;
/**
 * Sessions that give out new numbers. This is more than one session for every batch in flight at
 * three nodes.
 */
export const sessionsMax = 64;
/**
 * Offsets for the start time of new sessions. If nodes reject new sessions as ended, their clocks
 * differ from this one: nodes reject a session that starts before the sessions that they have
 * forgotten, or more than ten minutes in the future. The client then tries these offsets one after
 * the other.
 */
export const sessionOffsetsMs: readonly number[] = [
  ...[0, 1_000, 8_000, 64_000, 512_000],
  ...[-3_600_000, -24 * 3_600_000, -365 * 24 * 3_600_000],
];
