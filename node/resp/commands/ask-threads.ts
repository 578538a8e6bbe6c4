import type { Answer, Question } from '../questions.ts';
import type { Call } from './command.ts';

/**
 * For commands whose reply would be false without the clients of one thread. If a thread answers too late,
 * replies with an error and returns undefined.
 */
export async function askEveryThread(
  { services, reply }: Pick<Call, 'services' | 'reply'>,
  question: Question,
): Promise<readonly Answer[] | undefined> {
  const answers = await services.ask(question);
  if (answers.length >= services.threads) return answers;
  reply.error('TRYAGAIN A thread of this node has not answered yet, but can still run the command');
  return undefined;
}
