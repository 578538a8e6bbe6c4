/** Models node/agent/readiness.ts, which only the tests of this package can import. A test compares both. */
import { type Member, type ShardLeaseContent, sameMember } from '@r-db/proto/leases.ts';

/** True if a new process stays unready because of this shard. */
export function delaysReadiness(
  lease: ShardLeaseContent | undefined,
  { self, minInSyncReplicas }: { readonly self: Member; readonly minInSyncReplicas: number },
): boolean {
  const { assignment = [], inSync = [], leader } = lease ?? {};
  if (!assignment.includes(self.node)) return false;
  if (leader?.node === self.node && !sameMember(leader, self)) return false;
  const isInSync = inSync.some((member) => sameMember(member, self));
  return !isInSync || inSync.length < Math.min(minInSyncReplicas, assignment.length);
}
