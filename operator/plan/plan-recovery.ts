/**
 * Decides how a shard continues whose whole in-sync set has ended, if its nodes store their data. Pure.
 *
 * - **All nodes of members have read their volumes:** the best copy of a member continues
 *   (rule: recover-outside-set). Without one, all data is lost, and `totalLoss` decides.
 * - **Some have not:** wait for them, because the best copy may be theirs. After some time, `Reset`
 *   takes the best known copy, and `Hold` waits for a person.
 * - **A member still tries to read its volume:** `Reset` doesn't start the shard empty.
 * - **A person accepts the loss:** the best copy that is known continues, even one outside the set.
 * - **Only a failing disk has the best copy:** the shard waits for that disk, until a person gives up that copy.
 * - **The Lease is older than a copy:** somebody has restored an old state of the API server. Its set
 *   proves nothing, so only the newest copy of all nodes can continue (rule: recover-by-old-lease).
 *   Any node can have it. So a shard waits for the volumes of all nodes if a member has no copy, or if the
 *   operator can't rule out a restore.
 */
import {
  chooseCopy,
  listCandidates,
  newestFirst,
  type StoredCopyName,
} from '@r-db/proto/choose-copy.ts';
import { memberText, type ShardLeaseContent, sameMember } from '@r-db/proto/leases.ts';
import { limits } from '../limits.ts';
import type { TotalLoss } from '../rdbcluster.ts';

export interface RecoveryInput {
  readonly content: Pick<
    ShardLeaseContent,
    'assignment' | 'inSync' | 'generation' | 'epoch' | 'recoverFrom'
  >;
  /** The stored copies of this shard, by node. Nodes that have not read their volume are missing. */
  readonly copies: ReadonlyMap<string, readonly StoredCopyName[]>;
  /** For how many milliseconds each other node has not reported its volume since the loss. */
  readonly silentMs?: ReadonlyMap<string, number>;
  /** The operator knows that nobody has set the Lease back. */
  readonly isLeaseCurrent: boolean;
  /** Nodes whose disks store nothing, so that they can't begin a generation. */
  readonly failingDisks?: readonly string[] | undefined;
  readonly totalLoss: TotalLoss;
  /** A person has accepted the loss of this shard. */
  readonly isAccepted: boolean;
  /** A person has given up the last writes of these members. `isAccepted` alone never gives up the best copy. */
  readonly givenUpWriters?: ReadonlySet<string>;
  /** Milliseconds for which the nodes of `unreadVolumes` have been missing. */
  readonly waitedMs: number;
  /** The silent nodes whose next attempt can still bring a copy, and that nobody has given up. */
  readonly retrying?: readonly string[];
}

export interface AwaitedVolumes {
  readonly nodes: readonly string[];
  /** Another node has a copy, which continues if a person accepts the loss. */
  readonly hasCopy: boolean;
  /** The length of the whole wait. */
  readonly waitMs: number;
  /** What happens if the volumes don't return. */
  readonly afterwards: Recovery['kind'];
  /** Set if the wait is over, but the attempts of these nodes extend it. */
  readonly retrying?: readonly string[];
}

export type Recovery =
  /** `missing`: nodes whose copies could have later writes. */
  | {
      readonly kind: 'recover';
      readonly copy: StoredCopyName;
      readonly missing: readonly string[];
      /** The disk of `copy` fails. This older copy continues if a person gives up `copy`. */
      readonly substitute?: StoredCopyName;
    }
  | { readonly kind: 'wait'; readonly forMs: number; readonly volumes?: AwaitedVolumes }
  /** A person must decide. `copy`: the one that continues if the person accepts the loss. */
  | {
      readonly kind: 'hold';
      readonly copy: StoredCopyName | undefined;
      readonly missing: readonly string[];
    }
  /** There is no copy, so the shard can only begin empty. */
  | { readonly kind: 'lost' };

export function planRecovery(input: RecoveryInput): Recovery {
  const recovery = planBestCopy(input);
  if (recovery.kind === 'lost') return awaitNextAttempt(input) ?? recovery;
  if (recovery.kind !== 'recover') return recovery;
  const { content, givenUpWriters } = input;
  const { copy, missing } = recovery;
  const isGivenUp = ({ member }: StoredCopyName) =>
    givenUpWriters?.has(memberText(member)) === true;
  const isUsable = (name: StoredCopyName) => !isGivenUp(name) && !isOnFailingDisk(input, name);
  // Members only lack the writes that were on the way to their disks. Other copies can be much older.
  const candidates = listCandidates(content, sortByPreference(input));
  if (isUsable(copy) || !candidates.includes(copy)) return recovery;
  const substitute = candidates.find(isUsable);
  if (substitute === undefined) return recovery;
  const isLoading = sameMember(content.recoverFrom, substitute.member);
  if (!isGivenUp(copy) && !isLoading) return { ...recovery, substitute };
  return { kind: 'recover', copy: substitute, missing: [...missing, copy.member.node] };
}

const isOnFailingDisk = ({ failingDisks }: RecoveryInput, { member }: StoredCopyName): boolean =>
  failingDisks?.includes(member.node) === true;

/** Once a copy outside the set was chosen, the set proves nothing, even if that copy is lost. */
const hasChosenOutsider = ({ inSync, recoverFrom }: RecoveryInput['content']): boolean =>
  recoverFrom !== undefined && !inSync.some((one) => sameMember(one, recoverFrom));

function planBestCopy(input: RecoveryInput): Recovery {
  const { content, totalLoss, isAccepted, waitedMs } = input;
  const reported = sortByPreference(input);
  const chosen = reported.findLast(({ member }) => sameMember(content.recoverFrom, member));
  // A choice raises the epoch, so a restored Lease then looks current. Its set can still name older copies.
  const names = reported.filter((name) => chosen === undefined || newestFirst(name, chosen) <= 0);
  const newest = names.toSorted(newestFirst)[0];
  const isOutdated =
    newest !== undefined &&
    (newest.epoch > content.epoch || (chosen === undefined && hasChosenOutsider(content)));
  const best = isOutdated ? undefined : chooseCopy(content, names);
  const missing = unreadVolumes(input);
  const copy = best ?? newest;
  const waitMs = best !== undefined || isAccepted ? limits.copiesMs : limits.volumesMs;
  // A person can have accepted the loss only in order to continue with the copy of a node that is silent now.
  if (isAccepted && copy === undefined) {
    const wait = awaitSilentNodes(input, limits.volumesMs);
    if (wait !== undefined) return wait;
  }
  if (missing.length > 0 && waitedMs < waitMs) {
    const afterwards = predictAfterWaits(input);
    const volumes = { nodes: missing, hasCopy: copy !== undefined, waitMs, afterwards };
    return { kind: 'wait', forMs: waitMs - waitedMs, volumes };
  }
  // A node can read its volume for any time, so a person must be able to end this wait.
  const needsConfirmation = !input.isLeaseCurrent && !isAccepted;
  // The Lease can be a restored one, and the shard can have moved since. Only the volume of its new node shows that.
  const canBeRestored = best === undefined || hasMemberWithoutCopy(input) || needsConfirmation;
  if (canBeRestored && chosen === undefined) {
    const wait = awaitSilentNodes(input, waitMs);
    if (wait !== undefined) return wait;
  }
  if (copy === undefined) {
    return missing.length === 0 || isAccepted || totalLoss === 'Reset'
      ? { kind: 'lost' }
      : { kind: 'hold', copy, missing };
  }
  const isCertain = best !== undefined && missing.length === 0;
  // The Lease already names this copy or one that is no better. A person has accepted that, or it was certain then.
  const isChosen = chosen !== undefined;
  if (isCertain || isAccepted || isChosen) return { kind: 'recover', copy, missing };
  if (totalLoss === 'Hold') return { kind: 'hold', copy, missing };
  return best === undefined && !isOutdated ? { kind: 'lost' } : { kind: 'recover', copy, missing };
}

/** Such a member has lost its volume, or was released after the time of this Lease. */
const hasMemberWithoutCopy = ({ content, copies }: RecoveryInput): boolean =>
  content.inSync.some(({ node }) => copies.get(node)?.length === 0);

const predictAfterWaits = (input: RecoveryInput): Recovery['kind'] =>
  planBestCopy({ ...input, silentMs: new Map(), waitedMs: Infinity }).kind;

/** Returns undefined if all nodes have reported their volumes, or have been silent for `waitMs`. */
function awaitSilentNodes(input: RecoveryInput, waitMs: number): Recovery | undefined {
  const silent = [...(input.silentMs ?? [])].filter(([, forMs]) => forMs < waitMs);
  if (silent.length === 0) return undefined;
  const nodes = [...new Set([...unreadVolumes(input), ...silent.map(([node]) => node)])];
  const hasCopy = sortByPreference(input).length > 0;
  const afterwards = predictAfterWaits(input);
  const forMs = waitMs - Math.min(...silent.map(([, forMs]) => forMs));
  return { kind: 'wait', forMs, volumes: { nodes, hasCopy, waitMs, afterwards } };
}

/** A node doesn't read during a long back-off, but its next attempt can still bring the only copy. */
function awaitNextAttempt(input: RecoveryInput): Recovery | undefined {
  const unread = unreadVolumes(input);
  // The shard can have moved to any node since the time of a restored Lease.
  const mayHaveCopy = (node: string) => !input.isLeaseCurrent || unread.includes(node);
  const retrying = input.retrying?.filter(mayHaveCopy) ?? [];
  if (retrying.length === 0 || input.totalLoss === 'Hold') return undefined;
  const volumes: AwaitedVolumes = {
    nodes: [...new Set([...unread, ...retrying])],
    hasCopy: sortByPreference(input).length > 0,
    waitMs: limits.volumesMs,
    afterwards: 'lost',
    retrying,
  };
  return { kind: 'wait', forMs: limits.copiesAgainMs, volumes };
}

/**
 * This order decides among equal copies, which are usual. The chosen copy comes first, because each new
 * choice begins the loading again. The preferred leader comes next, so that all nodes share the work.
 * Copies on failing disks follow all others.
 */
function sortByPreference(input: RecoveryInput): StoredCopyName[] {
  const { content, copies } = input;
  const rankOf = ({ member }: StoredCopyName): number => {
    if (sameMember(content.recoverFrom, member)) return 0;
    return member.node === content.assignment[0] ? 1 : 2;
  };
  const isFailing = (name: StoredCopyName) => isOnFailingDisk(input, name);
  const names = [...copies.values()].flat().sort((left, right) => rankOf(left) - rankOf(right));
  return [...names.filter((name) => !isFailing(name)), ...names.filter(isFailing)];
}

/** Returns the nodes of members, and of the chosen copy, that have not read their volumes since the loss. */
export function unreadVolumes({
  content,
  copies,
}: Pick<RecoveryInput, 'content' | 'copies'>): string[] {
  const nodes = [...content.inSync, content.recoverFrom].flatMap((member) => member?.node ?? []);
  return [...new Set(nodes)].filter((node) => !copies.has(node));
}
