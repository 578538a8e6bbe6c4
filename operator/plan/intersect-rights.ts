/** Finds the rights that a user has both before and after a change. Pure. */
import { accessLevels, type UserRights, userLimits } from '@r-db/proto/users.ts';

/** Omits key patterns that overlap only in part, so the result can allow less than both. */
export function intersectRights({
  before,
  after,
}: Readonly<Record<'before' | 'after', UserRights>>): UserRights {
  const database = after.database ?? before.database;
  if (database !== (before.database ?? database)) return { ...after, access: 'ReadOnly', keys: [] };
  const isRaised = accessLevels.indexOf(after.access) > accessLevels.indexOf(before.access);
  const keys = [...new Set([...after.keys, ...before.keys])].filter(
    (pattern) => coversPattern(before, pattern) && coversPattern(after, pattern),
  );
  return {
    name: after.name,
    access: isRaised ? before.access : after.access,
    keys: keys.toSorted().slice(0, userLimits.patternsMax),
    ...(database === undefined ? {} : { database }),
  };
}

const literalPrefix = /^[^?[\\*]*\*$/;

function coversPattern({ keys }: UserRights, pattern: string): boolean {
  return keys.some(
    (own) => own === pattern || (literalPrefix.test(own) && pattern.startsWith(own.slice(0, -1))),
  );
}
