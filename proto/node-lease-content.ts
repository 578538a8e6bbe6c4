/** The content of a node's Lease. */
import {
  asFields,
  assertReadable,
  checkRaisable,
  type LeaseFields,
  type LeaseWrite,
  leaseRevision,
  microTime,
  readHolder,
} from './lease-content.ts';
import {
  fail,
  formatMember,
  label,
  type Member,
  type NodeAddressLists,
  type Result,
  readAddresses,
  readText,
  readTime,
} from './lease-fields.ts';
import { annotationNames, nodeLeaseDurationSeconds } from './lease-names.ts';

/**
 * Returns the earlier starts of a node that have certainly ended, latest first, and the last one if it
 * has shut down. `formatNodeLease` leaves this annotation as it is.
 */
export function endedIncarnations({ annotations }: LeaseFields): readonly string[] {
  const text: unknown = annotations[annotationNames.ended];
  const listed = typeof text === 'string' ? text.split(',') : [];
  return listed.filter((incarnation) => /^[0-9a-f]{16}$/.test(incarnation));
}

export interface NodeLeaseContent {
  /** The running incarnation; undefined before the first start. */
  readonly member: Member | undefined;
  /** Always defined if `member` is. */
  readonly addresses: NodeAddressLists | undefined;
  readonly podUid: string | undefined;
  readonly version: string | undefined;
  /** The operator writes zone and host. */
  readonly zone: string | undefined;
  readonly host: string | undefined;
  /** Milliseconds since 1970 on the clock of the node. */
  readonly renewTimeMs: number | undefined;
  readonly revision: number;
}

export function parseNodeLease(lease: LeaseFields): Result<NodeLeaseContent> {
  const read = readContent(lease);
  if (!read.ok) return read;
  return checkRaisable(label(annotationNames.revision), read.content.revision) ?? read;
}

function readContent(lease: LeaseFields): Result<NodeLeaseContent> {
  const member = readHolder(lease);
  if (!member.ok) return member;
  const addresses = readAddresses(lease, annotationNames.addresses);
  if (!addresses.ok) return addresses;
  const revision = leaseRevision(lease);
  if (!revision.ok) return revision;
  const renewTimeMs = readTime('spec.renewTime', lease.spec.renewTime);
  if (!renewTimeMs.ok) return renewTimeMs;
  const texts: (string | undefined)[] = [];
  for (const name of [
    annotationNames.podUid,
    annotationNames.version,
    annotationNames.zone,
    annotationNames.host,
  ] as const) {
    const text = readText(lease, name);
    if (!text.ok) return text;
    texts.push(text.content);
  }
  if (member.content !== undefined && addresses.content === undefined) {
    return fail(label(annotationNames.addresses), undefined, 'there, since the Lease has a holder');
  }
  const [podUid, version, zone, host] = texts;
  return {
    ok: true,
    content: {
      member: member.content,
      addresses: addresses.content,
      podUid,
      version,
      zone,
      host,
      renewTimeMs: renewTimeMs.content,
      revision: revision.content,
    },
  };
}

/** Formats the content. Throws if it is invalid, which is a bug in the caller. */
export function formatNodeLease(content: NodeLeaseContent): LeaseWrite {
  const { member, addresses, renewTimeMs } = content;
  const write: LeaseWrite = {
    annotations: {
      [annotationNames.addresses]: addresses === undefined ? null : JSON.stringify(addresses),
      [annotationNames.podUid]: content.podUid ?? null,
      [annotationNames.version]: content.version ?? null,
      [annotationNames.zone]: content.zone ?? null,
      [annotationNames.host]: content.host ?? null,
      [annotationNames.revision]: String(content.revision),
    },
    spec: {
      holderIdentity: member === undefined ? '' : formatMember(member),
      leaseDurationSeconds: nodeLeaseDurationSeconds,
      ...(renewTimeMs === undefined ? {} : { renewTime: microTime(renewTimeMs) }),
    },
  };
  assertReadable(readContent(asFields(write)));
  return write;
}
