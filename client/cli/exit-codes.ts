/** Exit codes of `rdb`. `rdb --help` and docs/client.md list them. */
import { unreachable } from '@r-db/proto/unreachable.ts';
import { RdbError } from '../rdb-error.ts';

export const exitCodes = {
  ok: 0,
  failed: 1,
  usage: 2,
  notFound: 3,
  unreachable: 4,
  unknown: 5,
  interrupted: 130,
} as const;

export type ExitCode = (typeof exitCodes)[keyof typeof exitCodes];

export const exitMeanings: Readonly<Record<keyof typeof exitCodes, string>> = {
  ok: 'done',
  failed: 'the cluster rejected the command; standard error has the reason',
  usage: 'wrong arguments; nothing was sent',
  notFound: 'the key does not exist, or a condition did not hold',
  unreachable: 'no node could be reached, or no node leads the shard',
  unknown: 'the time ended, the connection broke, or a part failed; a write may have happened',
  interrupted: 'interrupted',
};

export function exitCodeOf(error: unknown): ExitCode {
  if (!(error instanceof RdbError)) return exitCodes.failed;
  switch (error.reason) {
    case 'UNAVAILABLE':
    case 'NO_LEADER':
      return exitCodes.unreachable;
    case 'OUTCOME_UNKNOWN':
    case 'DEADLINE_EXCEEDED':
    case 'SESSION_ENDED':
      return exitCodes.unknown;
    case 'NOT_LEADER':
    case 'NOT_ENOUGH_IN_SYNC':
    case 'SHARD_MOVING':
    case 'OUT_OF_MEMORY':
    case 'TOO_LARGE':
    case 'INVALID':
    case 'VERSION_MISMATCH':
    case 'NOT_AN_INTEGER':
    case 'WRONG_TYPE':
    case 'OVERFLOW':
    case 'UNAUTHENTICATED':
    case 'PERMISSION_DENIED':
    case 'CROSS_SLOT':
    case 'OVERLOADED':
    case 'GENERATION_CHANGED':
    case 'WATCH_GAP':
    case 'CLOSED':
    case 'UNIMPLEMENTED':
    case 'INTERNAL':
      return exitCodes.failed;
    default:
      return unreachable(error.reason);
  }
}
