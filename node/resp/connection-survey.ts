/**
 * Lists or closes connections of one thread. Works in slices, because there may be tens of
 * thousands.
 */
import type { ClientTime } from '../runtime/client-time.ts';
import type { Clock } from '../runtime/clock.ts';
import type { Client } from './client-state.ts';
import { describeConnection } from './commands/client-list.ts';
import { switchMasterChannel } from './pubsub/sentinel-events.ts';
import { type Answer, matches, type Question } from './questions.ts';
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
  for (const connection of listCandidates(connections, filter.ids)) {
    if (time.isOverAfter(bytesOfOne)) {
      await time.nextTurn();
    }
    const nowMs = clock.monotonicMs();
    if (connection.isClosed || !matches(connection.client, filter, nowMs)) {
      continue;
    }
    if (kind === 'invalidate' && !acceptsInvalidations(connection.client)) continue;
    if (kind === 'unblock') {
      const { waiting: who, endReplicaWait } = connection.client;
      if (endReplicaWait !== undefined) endReplicaWait(question.error);
      else if (who === undefined || !(await waiting.unblock(who, question.error))) continue;
    }
    ids.push(connection.client.id);
    if (kind === 'pause') {
      connection.client.isPaused = true;
      connection.client.updateGuard();
    } else if (kind === 'invalidate') {
      const { protocol, isListening } = connection.client;
      const gets = protocol === 3 || isListening;
      if (gets) connection.subscriber.push(invalidationFrame(question.messages, protocol));
    } else if (kind === 'kill') {
      connection.destroy();
    } else if (kind === 'clients') {
      lines += `${describeConnection(connection, nowMs)}\n`;
    }
  }
  return { ids, lines };
}

/** Returns the connections that can match. They are bounded, because clients can connect faster than the survey advances. */
function listCandidates(
  connections: ReadonlyMap<number, RespConnection>,
  ids: readonly number[] | undefined,
): Iterable<RespConnection> {
  if (ids?.length !== 1) return connections.values().take(connections.size);
  // Each redirected invalidation names one client, so a search would need quadratic time.
  return ids.flatMap((id) => connections.get(id) ?? []);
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
