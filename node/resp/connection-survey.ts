/**
 * Lists or closes connections of one thread. Works in slices, because there may be tens of
 * thousands.
 */
import type { ClientTime } from '../runtime/client-time.ts';
import type { Clock } from '../runtime/clock.ts';
import { describeConnection } from './commands/client-list.ts';
import { type Answer, matches, type Question } from './questions.ts';
import type { RespConnection } from './resp-connection.ts';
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
