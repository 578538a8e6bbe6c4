import type { ShardLeaseContent } from './leases.ts';

type LeasePosition = Pick<ShardLeaseContent, 'epoch' | 'revision'>;

/** Compares two states of a shard Lease. The epoch counts first, because a recreated Lease begins with a low revision. */
export function isLaterLease(left: LeasePosition, right: LeasePosition): boolean {
  return (left.epoch - right.epoch || left.revision - right.revision) > 0;
}
