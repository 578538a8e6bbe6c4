/**
 * The content of a shard's Lease.
 *
 * A missing in-sync set differs from an empty one. An empty set means that the shard has no data
 * and may start again empty. A missing annotation is an error.
 */
import {
  asFields,
  assertReadable,
  checkRaisable,
  type LeaseFields,
  type LeaseWrite,
  leaseRevision,
  microTime,
  readHolder,
  sameMember,
} from './lease-content.ts';
import {
  fail,
  formatMember,
  label,
  type Member,
  type Result,
  readInteger,
  readJson,
  readMember,
  readMembers,
  readNodeNames,
} from './lease-fields.ts';
import { annotationNames } from './lease-names.ts';
import { epochMax, refusalCharactersMax, shardsMax, slotCount } from './limits.ts';
import { parseRequestedMove, type RequestedMove } from './requested-move.ts';

/** How a shard last changed its leader without a hand-over. */
export interface LastFailover {
  /** The node that led before the failover. */
  readonly node: string;
  /** A word in CamelCase, such as LeaderLost. */
  readonly cause: string;
  /** When the new leader took over, in RFC 3339. */
  readonly time: string;
  readonly detectionMilliseconds: number;
  readonly promotionMilliseconds: number;
}

export interface ShardLeaseContent {
  /** Nodes that should hold a replica, preferred leader first. Never empty. */
  readonly assignment: readonly string[];
  /**
   * Incarnations that hold every committed write. If the set is empty, the shard may start again
   * empty.
   */
  readonly inSync: readonly Member[];
  /**
   * Former members that still hold every committed write; undefined if there are none. They return to the
   * set if all its members end.
   */
  readonly eligible?: readonly Member[] | undefined;
  /** Always a member of `inSync`. */
  readonly leader: Member | undefined;
  /** 0 before the first leader. */
  readonly epoch: number;
  /** Begins at 1. */
  readonly generation: number;
  /** Every update raises it. */
  readonly revision: number;
  readonly lastFailover: LastFailover | undefined;
  /** The first slot of a shard that was split off from another one. */
  readonly firstSlot?: number | undefined;
  /** The last slot of a shard that has split, or was split off. Only the operator changes it. */
  readonly lastSlot?: number | undefined;
  /** Only while the shard is planned: the shard that still has its slots. */
  readonly parent?: number | undefined;
  /** After the split: the epoch of the log entry that split this shard off. */
  readonly splitEpoch?: number | undefined;
  /**
   * All members of `inSync` have certainly ended, and the shard continues with the stored copy of
   * this incarnation. The next leader removes it.
   */
  readonly recoverFrom?: Member | undefined;
  /**
   * The move that a person has requested, until the operator has decided. `formatShardLease` leaves
   * it as it is.
   */
  readonly requestedMove?: RequestedMove | undefined;
  /** The last refused move with the reason. `formatShardLease` leaves it as it is. */
  readonly refusedMove?: string | undefined;
}

export function parseShardLease(lease: LeaseFields): Result<ShardLeaseContent> {
  const read = readContent(lease);
  if (!read.ok) return read;
  const { epoch, generation, revision } = read.content;
  return (
    checkRaisable('spec.leaseTransitions', epoch, epochMax) ??
    checkRaisable(label(annotationNames.generation), generation) ??
    checkRaisable(label(annotationNames.revision), revision) ??
    read
  );
}

function readContent(lease: LeaseFields): Result<ShardLeaseContent> {
  const assignment = readNodeNames(lease, annotationNames.assignment);
  if (!assignment.ok) return assignment;
  const inSync = readMembers(lease, annotationNames.inSync);
  if (!inSync.ok) return inSync;
  const eligible = readEligible(lease);
  if (!eligible.ok) return eligible;
  const generation = readInteger(lease, annotationNames.generation, {
    min: 1,
    max: Number.MAX_SAFE_INTEGER,
  });
  if (!generation.ok) return generation;
  const revision = leaseRevision(lease);
  if (!revision.ok) return revision;
  const lastFailover = readLastFailover(lease);
  if (!lastFailover.ok) return lastFailover;
  const firstSlot = readOptional(lease, annotationNames.firstSlot, slotCount - 1);
  if (!firstSlot.ok) return firstSlot;
  const lastSlot = readOptional(lease, annotationNames.lastSlot, slotCount - 1);
  if (!lastSlot.ok) return lastSlot;
  const parent = readOptional(lease, annotationNames.parent, shardsMax - 1);
  if (!parent.ok) return parent;
  const splitEpoch = readOptional(lease, annotationNames.splitEpoch, epochMax);
  if (!splitEpoch.ok) return splitEpoch;
  const recoverFrom = readStoredMember(lease);
  if (!recoverFrom.ok) return recoverFrom;
  const leader = readHolder(lease);
  if (!leader.ok) return leader;
  const epoch = lease.spec.leaseTransitions ?? 0;
  if (!Number.isInteger(epoch) || epoch < 0 || epoch > epochMax) {
    return fail('spec.leaseTransitions', epoch, `a whole number from 0 to ${epochMax}`);
  }
  const content: ShardLeaseContent = {
    assignment: assignment.content,
    inSync: inSync.content,
    leader: leader.content,
    epoch,
    generation: generation.content,
    revision: revision.content,
    lastFailover: lastFailover.content,
    ...(eligible.content.length === 0 ? {} : { eligible: eligible.content }),
    ...(firstSlot.content === undefined ? {} : { firstSlot: firstSlot.content }),
    ...(lastSlot.content === undefined ? {} : { lastSlot: lastSlot.content }),
    ...(parent.content === undefined ? {} : { parent: parent.content }),
    ...(splitEpoch.content === undefined ? {} : { splitEpoch: splitEpoch.content }),
    ...(recoverFrom.content === undefined ? {} : { recoverFrom: recoverFrom.content }),
    ...requestOf(lease),
  };
  return checkShard(content);
}

/** Formats the content. Throws if it is invalid, which is a bug in the caller. */
export function formatShardLease(content: ShardLeaseContent, nowMs: number): LeaseWrite {
  const { leader, lastFailover } = content;
  const write: LeaseWrite = {
    annotations: {
      [annotationNames.assignment]: content.assignment.join(','),
      [annotationNames.inSync]: content.inSync.map(formatMember).join(','),
      [annotationNames.eligible]: content.eligible?.map(formatMember).join(',') ?? null,
      [annotationNames.generation]: String(content.generation),
      [annotationNames.revision]: String(content.revision),
      [annotationNames.lastFailover]:
        lastFailover === undefined ? null : JSON.stringify(lastFailover),
      [annotationNames.firstSlot]: formatOptional(content.firstSlot),
      [annotationNames.lastSlot]: formatOptional(content.lastSlot),
      [annotationNames.parent]: formatOptional(content.parent),
      [annotationNames.splitEpoch]: formatOptional(content.splitEpoch),
      [annotationNames.recoverFrom]:
        content.recoverFrom === undefined ? null : formatMember(content.recoverFrom),
    },
    spec: {
      holderIdentity: leader === undefined ? '' : formatMember(leader),
      leaseTransitions: content.epoch,
      acquireTime: microTime(nowMs),
      renewTime: microTime(nowMs),
    },
  };
  assertReadable(readContent(asFields(write)));
  return write;
}

/** The incarnations whose copies the shard counts on: the members and the eligible replicas. */
export const listHolders = ({
  inSync,
  eligible = [],
}: Pick<ShardLeaseContent, 'inSync' | 'eligible'>): Member[] => [...inSync, ...eligible];

/**
 * Returns the next content of a Lease whose members have all certainly ended: the eligible replicas are
 * members again, and can campaign. The ended members stay, because their volumes can be needed.
 */
export function reinstateEligible(content: ShardLeaseContent): ShardLeaseContent {
  const { eligible = [], inSync, ...rest } = content;
  const returning = eligible.filter((one) => !inSync.some((member) => sameMember(member, one)));
  const revision = content.revision + 1;
  return { ...rest, inSync: [...inSync, ...returning], leader: undefined, revision };
}

/** An invalid request has no effect, and must not make the Lease invalid. */
function requestOf({
  annotations,
}: LeaseFields): Pick<ShardLeaseContent, 'requestedMove' | 'refusedMove'> {
  const requestedMove = parseRequestedMove(annotations[annotationNames.requestedMove]);
  const refusal: unknown = annotations[annotationNames.refusedMove];
  const isText = typeof refusal === 'string' && refusal.length <= refusalCharactersMax;
  return { ...(requestedMove && { requestedMove }), ...(isText && { refusedMove: refusal }) };
}

function checkShard(content: ShardLeaseContent): Result<ShardLeaseContent> {
  const { leader, epoch, inSync } = content;
  if (leader !== undefined && !inSync.some((member) => sameMember(member, leader))) {
    const text = formatMember(leader);
    return fail('spec.holderIdentity', text, `an incarnation of the in-sync set, or empty`);
  }
  if (leader !== undefined && epoch === 0) {
    return fail('spec.leaseTransitions', epoch, 'at least 1, since the Lease has a holder');
  }
  return { ok: true, content };
}

const formatOptional = (value: number | undefined): string | null =>
  value === undefined ? null : String(value);

function readOptional(lease: LeaseFields, name: string, max: number): Result<number | undefined> {
  if (lease.annotations[name] === undefined) return { ok: true, content: undefined };
  return readInteger(lease, name, { min: 0, max });
}

function readEligible(lease: LeaseFields): Result<readonly Member[]> {
  if (lease.annotations[annotationNames.eligible] === undefined) return { ok: true, content: [] };
  return readMembers(lease, annotationNames.eligible);
}

function readStoredMember({ annotations }: LeaseFields): Result<Member | undefined> {
  const text = annotations[annotationNames.recoverFrom];
  if (text === undefined) return { ok: true, content: undefined };
  return readMember(label(annotationNames.recoverFrom), text);
}

function readLastFailover(lease: LeaseFields): Result<LastFailover | undefined> {
  const name = annotationNames.lastFailover;
  const json = readJson(lease, name);
  if (!json.ok || json.content === undefined) return json as Result<undefined>;
  const { node, cause, time, detectionMilliseconds, promotionMilliseconds } = json.content;
  if (
    typeof node === 'string' &&
    typeof cause === 'string' &&
    /^[A-Z][A-Za-z0-9]{0,63}$/.test(cause) &&
    typeof time === 'string' &&
    !Number.isNaN(Date.parse(time)) &&
    isMilliseconds(detectionMilliseconds) &&
    isMilliseconds(promotionMilliseconds)
  ) {
    const content = { node, cause, time, detectionMilliseconds, promotionMilliseconds };
    return { ok: true, content };
  }
  return fail(
    label(name),
    lease.annotations[name],
    'JSON {node, cause, time, detectionMilliseconds, promotionMilliseconds}',
  );
}

function isMilliseconds(value: unknown): value is number {
  return typeof value === 'number' && Number.isFinite(value) && value >= 0;
}
