/** Code that the contents of node Leases and shard Leases share. */
import {
  type Fields,
  fail,
  formatMember,
  type Member,
  type Result,
  readInteger,
  readMember,
} from './lease-fields.ts';
import { annotationNames } from './lease-names.ts';

/** The fields of a Lease that this package reads. A `Lease` of @r-db/leases has this type. */
export type LeaseFields = Fields;

/** The fields of a Lease to write. It can be passed as a `LeaseChange` of @r-db/leases. */
export interface LeaseWrite {
  readonly annotations: Readonly<Record<string, string | null>>;
  readonly spec: {
    readonly holderIdentity: string;
    readonly leaseTransitions?: number;
    readonly acquireTime?: string;
    readonly renewTime?: string;
    readonly leaseDurationSeconds?: number;
  };
}

/** Formats a member as `demo-0/0123456789abcdef`. */
export function memberText(member: Member): string {
  return formatMember(member);
}

export function sameMember(left: Member | undefined, right: Member | undefined): boolean {
  return left?.node === right?.node && left?.incarnation === right?.incarnation;
}

/** Converts milliseconds since 1970 to Kubernetes' MicroTime: RFC 3339 in UTC with six digits. */
export function microTime(timeMs: number): string {
  const micros = Math.floor((timeMs - Math.floor(timeMs)) * 1000);
  const iso = new Date(Math.floor(timeMs)).toISOString();
  return `${iso.slice(0, -1)}${String(micros).padStart(3, '0')}Z`;
}

/** Reads the revision of a Lease of either kind; 0 if it has none. */
export function leaseRevision(lease: LeaseFields): Result<number> {
  if (lease.annotations[annotationNames.revision] === undefined) return { ok: true, content: 0 };
  return readInteger(lease, annotationNames.revision, { min: 0, max: Number.MAX_SAFE_INTEGER });
}

/**
 * Rejects a counter at its maximum. An update can still write that value, so each reader of a Lease can always
 * format the next one.
 */
export function checkRaisable(
  field: string,
  value: number,
  max = Number.MAX_SAFE_INTEGER,
): Result<never> | undefined {
  return value < max ? undefined : fail(field, value, 'lower, so that an update can raise it');
}

export function readHolder(lease: LeaseFields): Result<Member | undefined> {
  const text = lease.spec.holderIdentity;
  if (text === undefined || text === null || text === '') return { ok: true, content: undefined };
  return readMember('spec.holderIdentity', text);
}

export function asFields(write: LeaseWrite): LeaseFields {
  const annotations: Record<string, string> = {};
  for (const [name, value] of Object.entries(write.annotations)) {
    if (value !== null) annotations[name] = value;
  }
  return { annotations, spec: write.spec };
}

export function assertReadable(result: Result<unknown>): void {
  if (!result.ok) throw new Error(`this Lease content is not readable: ${result.error.message}`);
}
