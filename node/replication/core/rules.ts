/**
 * The rules of replication that the simulation can break, one at a time, to show that it notices.
 *
 * A node never breaks one: only the simulation sets `broken`. Each name is the mistake that the
 * rule forbids, and the text is the rule. `docs/consensus.md` has a section for each.
 */

export const breakableRules = {
  'commit-by-majority': 'a batch commits when every member of maximal has acknowledged it',
  'shrink-early': 'a removal counts only once it is resolved, for commits and for promises',
  'shrink-early-commit': 'a removal counts for commits only once it is resolved',
  'shrink-early-promise': 'a removal counts for promises only once it is resolved',
  'commit-past-eligible': 'nothing commits while the Lease can list an eligible replica',
  'grow-late': 'an addition counts before its compare-and-set is sent',
  'grow-late-commit': 'an addition is needed for commits before its compare-and-set is sent',
  'grow-late-promise': 'an addition is needed for promises before its compare-and-set is sent',
  'grow-reread': 'a read of the same version does not resolve an addition',
  'campaign-reread': 'a read of the same version does not resolve a campaign',
  'hand-over-reread': 'a read of the same version does not resolve a hand-over',
  'grow-not-caught-up': 'only a replica that acknowledged the whole log joins the set',
  'grow-without-pending': 'a joining replica has also acknowledged the pending batch',
  'old-epoch-accepted': 'a follower refuses an epoch below the highest one that it has seen',
  'ack-without-sequence': 'an acknowledgement counts only for the sequence that it names',
  'ack-without-incarnation': 'an acknowledgement counts only for the incarnation that sent it',
  'names-not-incarnations': 'a restarted node is another incarnation',
  'promise-from-receipt': 'the leader counts a promise from the sending of its heartbeat',
  'promise-without-margin':
    'the leader subtracts 5 % and 10 ms from a promise, because clocks differ',
  'promise-of-suspended': 'promises from before a suspension of the host do not count',
  'read-unchecked': 'a read needs unexpired promises of all others in maximal',
  'write-unchecked': 'a write needs the same promises, because it can change nothing',
  'read-cached': 'promises are compared with the clock after the read began',
  'read-across-leaderships': 'a read ends with the leadership in which it began',
  'campaign-unexpired': 'a campaign waits until every promise given has run out',
  'campaign-promising': 'no promise is given while a campaign is unresolved',
  'campaign-outside-set': 'only a member of the in-sync set campaigns',
  'take-over-drops-pending': 'a new leader keeps its pending entries',
  'take-over-trusts-pending': 'a new leader replicates its pending entries again',
  'take-over-reads-early': 'a new leader serves no read before its inherited entries are committed',
  'take-over-without-entry': 'a new leader commits an entry of its own epoch before it serves',
  'commit-unreconciled': 'a commit index is applied only to entries reconciled in this epoch',
  'hand-over-serving': 'nothing is served while a hand-over is unresolved',
  'hand-over-outside-set': 'leadership is handed to a confirmed member only',
  'minimum-of-maximal': 'minInSyncReplicas is counted on minimal, not on maximal',
  'minimum-of-confirmed': 'minInSyncReplicas is counted without unresolved removals',
  'minimum-at-start-only': 'minInSyncReplicas must still hold when a batch commits',
  'fresh-without-promises': 'a leader reports its commit index only while it holds all promises',
  'split-unprepared': 'a leader splits its shard only after it has won the Lease of the new one',
  'prepare-after-split': 'nobody prepares a planned shard if the log contains the split',
  'planned-set-too-small': 'until the split, the set of the planned shard contains all members',
  'split-early': 'a new shard serves only after the split is committed',
  'split-ignored': 'after a split, the old shard no longer serves the slots that it gave away',
  'snapshot-without-range': 'a snapshot names the slots that the shard has given away',
  'range-from-old-leases':
    'after a total loss, a replica begins again only when the watch has reported that generation',
  'lease-recreated-by-some': 'a deleted Lease is created again only after every node has answered',
  'lease-anew-outside-set':
    'a Lease that is created again lists only members of the newest known set',
  'epoch-used-again': 'a Lease that is created again has an epoch above all earlier ones',
  'retry-executed-again': 'a repeated request gets its first answer',
  'old-cut-installed': 'a part of a snapshot is not installed after newer entries were applied',
  'snapshot-without-sessions': 'a snapshot contains the sessions and their answers',
  'snapshot-forgotten': 'a replica whose snapshot the leader has forgotten gets a new one',
  'commit-unstored': 'a leader with a volume commits only what its volume has',
  'ack-unstored': 'with `sync: Always`, a follower acknowledges only what its volume has',
  'shrink-unstored': 'a new leader removes nobody from the set before its volume has its whole log',
  'recover-same-generation': 'a stored copy follows only a leader of its own generation',
  'recover-outside-set': 'only the stored copy of a member of the last in-sync set continues',
} as const;

export type BreakableRule = keyof typeof breakableRules;

export const isBreakableRule = (text: string): text is BreakableRule =>
  Object.hasOwn(breakableRules, text);
