/** Every limit of the replication core, with its unit and its reason. */

import { assert } from './assert.ts';

export const limits = {
  /**
   * Milliseconds. The first wait after a failed request to the API server. Shorter: an overloaded
   * API server gets more load.
   */
  retryFirstMs: 100,
  /**
   * Milliseconds. The longest wait between attempts. Longer: the recovery after an outage is
   * delayed by that much.
   */
  retryMostMs: 5_000,
  /**
   * Milliseconds between reads of a Lease that no watch has reported yet. The same interval applies
   * to a node that shuts down and waits for others. A deletion can go unnoticed for that long.
   */
  recheckMs: 5_000,
  /**
   * After this many refusals in a row (401 or 403), a node that shuts down leaves its Leases as
   * they are. More than one, because an API server that has just started can lack the access rules.
   * Few, because a deleted cluster loses its access rights before its nodes end, and never gets
   * them back.
   */
  forbiddenAnswersMax: 3,
  /**
   * A node that shuts down assumes that its cluster was deleted after this many quorum reads in a
   * row without a Lease, `recheckMs` apart. More than one, because the operator needs seconds to
   * create a Lease again.
   */
  missingLeasesMax: 2,
  /** The part of a wait that is random, so that a thousand shards don't retry at the same time. */
  retryJitter: 0.5,
  /**
   * Milliseconds. The default length of a promise. The shards of a dead leader wait for that long.
   */
  promiseMs: 1_000,
  /**
   * Heartbeats in one promise. Fewer: one lost heartbeat stops reads. More: idle nodes send useless
   * messages.
   */
  heartbeatsPerPromise: 5,
  /** How many heartbeats keep their sending time. An answer to an older one gives no promise. */
  heartbeatsRemembered: 32,
  /**
   * The part of a promise that the leader subtracts, because its clock can run slower than the
   * follower's.
   */
  clockDriftMax: 0.05,
  /** Milliseconds that the leader also subtracts, because clocks advance in steps. */
  clockMarginMs: 10,
  /**
   * The part of a promise after which a silent follower is removed. That must happen before its own
   * promise ends, because it can campaign then.
   */
  silencePromises: 0.6,
  /**
   * The length of total silence, in promises, after which a leader with too few members for writes
   * removes the silent ones and serves reads alone. By then, those that live and reach the API
   * server have campaigned, even if they got no processor time. Shorter: an isolated leader removes
   * healthy followers, and nobody accepts writes until it is connected again. Longer: reads wait
   * longer after the loss of all other hosts.
   */
  isolationPromises: 4,
  /**
   * A set with fewer running members lists its former ones as eligible. More: a new leader can't serve reads
   * after the loss of one host, if writes need three copies. Fewer: the end of one process loses data.
   */
  membersWithoutEligible: 2,
  /**
   * How long a leader stays after its disk has failed. Shorter: it chooses a member whose disk hangs since the
   * same write, because nodes check their disks only every 500 ms. Longer: writes wait longer for a good disk.
   */
  abdicationMs: 750,
  /**
   * The part of a promise between the campaigns of two members with adjacent ranks. Longer: shards
   * wait if the first member can't reach the API server. Shorter: the second member asks the API
   * server, and campaigns if that is busy, before it learns that the first has won.
   */
  rankPromises: 0.25,
  /**
   * Additional milliseconds of this interval for each shard of the cluster, up to `lateRankPromises`. A node
   * that takes over hundreds of shards needs longer. Shorter: the second member then campaigns for
   * most of them in vain, and both are slower.
   */
  rankShardMs: 1,
  /**
   * The same interval if the API server answered only when the campaign was due. Shorter: an API
   * server that is slow after its return gets several campaigns for each shard, and the new leader
   * waits for the promises of the losers. Longer: the shard waits longer if the API server answers
   * the second member but not the first.
   */
  lateRankPromises: 0.75,
  /**
   * The part of a promise before its campaign at which a follower asks whether the API server
   * answers. More: a single late heartbeat costs a read. Less: a slow answer or a new connection
   * delays the campaign.
   */
  askAheadPromises: 0.15,
  /**
   * Milliseconds. A requested hand-over is refused if the API server has not answered by then.
   * Longer: the requester waits in vain. Shorter: hand-overs are refused on a slow API server
   * although they would succeed, and clients wait two promises for a failover instead.
   */
  handOverAskMs: 2_000,
  /**
   * How long writes wait while too few replicas are in sync, in promises. Then they are refused.
   * Shorter: clients see errors when a replica gets no processor time for a moment. Longer: clients
   * wait in vain when replicas are gone.
   */
  shortagePromises: 2,
  /**
   * How much longer a follower waits for a silent leader because it got no processor time itself,
   * in promises. More: shards of a lost host wait longer if the other hosts are always busy. Fewer:
   * followers replace healthy leaders.
   */
  stalledPromises: 2,
  /**
   * The part of a promise for which a commit waits for a replica that catches up. It must cover two of
   * its round trips. Longer: writes pause longer if that replica stalls.
   */
  pacePromises: 0.25,
  /** It waits for this many round trips of the slowest member if that is longer, but for one promise at most. */
  paceRoundTrips: 4,
  /** The wait during a shutdown, in promises. Shorter: writes outrun the copy on a slow link, and the shard can be lost. */
  shutdownPacePromises: 2,
  /** Promises without such waits after one was in vain. Fewer: a very slow replica delays more writes. */
  unpacedPromises: 5,
  /** The part of a promise for which a hand-over waits for the batch in flight. */
  handOverPromises: 0.5,
  /**
   * How long an old leader keeps its clients waiting for the successor, in promises. Shorter: a
   * busy successor sends them back. Longer: they wait in vain if the successor has just died. By
   * then other members campaign.
   */
  successorPromises: 1,
  /** The part of a promise after which an entry without acknowledgement is sent again. */
  resendPromises: 0.2,
  /** The longest such wait, in promises. The wait doubles while nothing is acknowledged. */
  resendPromisesMost: 4,
  /** The same for a part of a snapshot, which is large. Within a connection none is lost. */
  resendCutPromises: 1,
  /**
   * Milliseconds. Followers learn of a commit after this time at the latest, if no later batch
   * contains the commit index. Longer: they apply entries later, and a shard with few writes has
   * more to replicate again after a crash. Shorter: on a busy node, batches of one shard are a few
   * milliseconds apart, and each would cost two more messages.
   */
  commitHeldMs: 40,
  /**
   * Milliseconds for which a free Lease is reserved for each earlier node of the assignment.
   * Longer: shards of a new cluster are unavailable while one pod can't start. Shorter: other nodes
   * lead the shards of pods that start a little later.
   */
  freeWaitMs: 10_000,
  /**
   * Milliseconds for which the first node of the assignment must be in sync before it gets the
   * leadership back.
   */
  preferredAfterMs: 30_000,
  /** The default memory for applied entries that are kept for followers, in bytes. */
  logBytesMax: 4 * 1024 * 1024,
  /**
   * Sessions of a shard. Fewer: clients with rare writes lose their sessions. Each session uses 200
   * bytes plus its answers.
   */
  sessionsMax: 4_096,
  /**
   * Answers that are kept for each session. This is more than a client has in flight in one shard.
   */
  sessionResultsMax: 1_024,
  /**
   * The size of an answer that is kept, in bytes. Answers of writes are small. A client can't
   * request a larger one again.
   */
  sessionResultBytesMax: 16 * 1024,
  /**
   * How many sessions one entry can end, in addition to those that it begins. More: an entry takes
   * long after the limit was reduced.
   */
  sessionsEndedAtOnce: 256,
  /**
   * Bytes of all sessions of a shard with their answers. Above this, the session that wrote least
   * recently ends.
   */
  sessionBytesMax: 2 * 1024 * 1024,
  /** Part of these bytes for answers that wait for the next entry. More: that entry ends many sessions at once. */
  deferredAnswersShare: 0.25,
  /** Milliseconds by which a client's clock can be ahead when its session begins. */
  sessionAheadMaxMs: 600_000,
  /**
   * Sessions that begin later than this are early, and get only half of the places of a shard. More:
   * one client can keep all others from writing for this time.
   */
  sessionEarlyMs: 2_000,
  /** Bytes of a kept entry in addition to its content, including the unused rest of its segment. */
  entryBytesExtra: 24,
  /**
   * The content of an entry of at least this length is kept without a copy. A copy would double its
   * memory.
   */
  longEntryBytes: 64 * 1024,
  /**
   * Entries of the first segment of a history. Each further segment has twice as many. More: a
   * shard without writes reserves memory for them.
   */
  segmentEntriesFirst: 16,
  /**
   * Entries of a segment of the history. Larger: a shard with few writes reserves more unused
   * memory.
   */
  segmentEntries: 1_024,
  /** Bytes that a segment reserves for each of its entries. Longer entries fill it sooner. */
  segmentEntryBytes: 64,
  /**
   * Bytes of entries in one message, not counting its last entry. Otherwise frames would grow with
   * the lag of a follower.
   */
  messageBytesMax: 256 * 1024,
  /**
   * The same for the old values that their patches copy. More: a follower that lags refuses the message, or stalls
   * while it applies it. Less: a distant follower can't catch up with steady changes of a long value.
   */
  messageCopiedBytesMax: 32 * 1024 * 1024,
  /**
   * Refusals in a row after which a full replica outside the in-sync set gets a new snapshot. Fewer: other shards
   * have no time to make room. More: the replica catches up later.
   */
  snapshotRefusalsMax: 8,
} as const;

assert(limits.retryFirstMs <= limits.retryMostMs, 'the first wait exceeds the longest');
assert(limits.forbiddenAnswersMax >= 2, 'one refusal may pass');
assert(limits.missingLeasesMax >= 2, 'the operator has no time to create a Lease again');
assert(
  limits.retryFirstMs * 2 ** limits.forbiddenAnswersMax <= 2_000,
  'a shut-out node ends in seconds',
);
assert(limits.retryJitter >= 0 && limits.retryJitter < 1, 'jitter is a part of the wait');
assert(limits.heartbeatsRemembered > limits.heartbeatsPerPromise, 'a live promise is forgotten');
assert(limits.askAheadPromises < limits.rankPromises, 'all members of a set ask the store');
assert(
  limits.askAheadPromises < 1 / limits.heartbeatsPerPromise,
  'a follower asks for a campaign between two heartbeats',
);
assert(
  2 / limits.heartbeatsPerPromise < limits.silencePromises,
  'a follower is removed for one lost heartbeat',
);
assert(limits.silencePromises < 1 - limits.clockDriftMax, 'removal must come before a campaign');
assert(limits.segmentEntriesFirst <= limits.segmentEntries, 'the first segment is too long');
assert(
  limits.isolationPromises >
    limits.silencePromises + 1 + limits.stalledPromises + limits.rankPromises,
  'a leader that is cut off keeps what others would campaign for',
);
assert(
  limits.commitHeldMs * limits.heartbeatsPerPromise < limits.promiseMs / 2,
  'a heartbeat can contain a commit index that the follower lacks',
);
assert(limits.sessionsMax * 200 < limits.sessionBytesMax, 'sessions without answers do not fit');
assert(limits.sessionResultBytesMax * 16 < limits.sessionBytesMax, 'few answers fill all');
assert(limits.handOverAskMs >= limits.promiseMs * 2, 'refused where clients would have waited');
assert(limits.handOverPromises < limits.silencePromises, 'a hand-over outlasts its target');
