/**
 * Lists, notifies or closes connections of one thread. Works in slices, because there may be tens of
 * thousands.
 */
import type { ClientTime } from '../runtime/client-time.ts';
import type { Clock } from '../runtime/clock.ts';
import type { Client } from './client-state.ts';
import { describeConnection } from './commands/client-list.ts';
import { switchMasterChannel } from './pubsub/sentinel-events.ts';
import { type Answer, matches, type Question, type Redirection } from './questions.ts';
import type { RespConnection } from './resp-connection.ts';
import { invalidationFrame } from './tracking/invalidations.ts';
import type { WaitingClients } from './waiting-clients.ts';

/** The cost of describing or closing one connection, expressed in bytes of commands. */
const bytesOfOne = 512;

export interface SurveyContext {
  readonly time: ClientTime;
  readonly clock: Clock;
  readonly waiting: WaitingClients;
}

export async function answerQuestion(
  connections: ReadonlyMap<number, RespConnection>,
  question: Extract<Question, { filter: unknown }>,
  { time, clock, waiting }: SurveyContext,
): Promise<Answer> {
  const { kind, filter } = question;
  const ids: number[] = [];
  let lines = '';
  // Clients can connect faster than the survey advances.
  for (const connection of connections.values().take(connections.size)) {
    if (time.isOverAfter(bytesOfOne)) {
      await time.nextTurn();
    }
    const nowMs = clock.monotonicMs();
    if (connection.isClosed || !matches(connection.client, filter, nowMs)) {
      continue;
    }
    if (kind === 'unblock') {
      const { waiting: who, endReplicaWait } = connection.client;
      if (endReplicaWait !== undefined) endReplicaWait(question.error);
      else if (who === undefined || !(await waiting.unblock(who, question.error))) continue;
    }
    ids.push(connection.client.id);
    if (kind === 'pause') {
      connection.client.isPaused = true;
      connection.client.updateGuard();
    } else if (kind === 'kill') {
      connection.destroy();
    } else if (kind === 'clients') {
      lines += `${describeConnection(connection, nowMs)}\n`;
    }
  }
  return { ids, lines };
}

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
