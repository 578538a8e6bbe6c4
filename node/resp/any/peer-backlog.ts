/** Decides which requests wait while a connection between two nodes has many unsent bytes. */
import type { RequestConnection } from '../../replication/peers/forwarded-messages.ts';
import { forwardingLimits } from './limits.ts';

/**
 * A later attempt of these commands would count other subscribers, leave caches stale, or reorder pauses.
 * Their replies are short, except for CHANGEDKEYS, of which each node sends one at a time.
 */
const urgentCommand =
  /^\*\d+\r\n\$\d+\r\n(COUNTRECEIVERS|CHANGEDKEYS|EVENTTYPES|CLIENT\r\n\$\d\r\n(UN)?PAUSE)\r\n/i;

/** Both the sender and the receiver of a request check their own end of the connection. */
export function mustAwaitBacklog(connection: RequestConnection, commands: Uint8Array): boolean {
  if (connection.unsentBytes <= forwardingLimits.forwardUnsentBytesMax) return false;
  const start = Buffer.from(commands.subarray(0, forwardingLimits.urgentCommandBytes));
  return !urgentCommand.test(start.toString('latin1'));
}
