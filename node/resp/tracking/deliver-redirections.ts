/** Receives the batches that `Redirects` of any thread sends. */
import type { ClientTime } from '../../runtime/client-time.ts';
import type { Client } from '../client-state.ts';
import { switchMasterChannel } from '../pubsub/sentinel-events.ts';
import type { Answer, Redirection } from '../questions.ts';
import type { RespConnection } from '../resp-connection.ts';
import { invalidationFrame } from './invalidations.ts';

/** Sends redirected invalidations to those of their targets that belong to this thread. */
export async function deliverRedirections(
  connections: ReadonlyMap<number, RespConnection>,
  redirections: readonly Redirection[],
  time: ClientTime,
): Promise<Answer> {
  const delivered: number[] = [];
  for (const [index, { target, user, messages }] of redirections.entries()) {
    if (!connections.has(target)) continue;
    if (time.isOver) await time.nextTurn();
    const connection = connections.get(target);
    if (connection === undefined || connection.isClosed) continue;
    const { client, subscriber } = connection;
    if (client.user.name !== user || !acceptsInvalidations(client)) continue;
    delivered.push(index);
    const { protocol, isListening } = client;
    if (protocol === 3 || isListening) subscriber.push(invalidationFrame(messages, protocol));
  }
  return { ids: [], lines: '', delivered };
}

/**
 * After QUIT, a connection lingers until the client closes it, but it gets no more messages.
 * A client of Sentinel can mistake any message for a new address, and send its password there.
 * The check of the login also excludes all clients of the port `sentinel`.
 */
function acceptsInvalidations({ quits, user, subscriptions }: Client): boolean {
  return (
    !quits && user.isLoggedIn && subscriptions?.names.channel.has(switchMasterChannel) !== true
  );
}
