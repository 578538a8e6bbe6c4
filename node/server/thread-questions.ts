/** Sends questions of one thread to all threads, and collects their answers. */

import type { Answer, Question } from '../resp/questions.ts';
import type { FromThread } from './thread-messages.ts';

export class ThreadQuestions {
  readonly #post: (message: FromThread) => void;
  readonly #waiting = new Map<number, (answers: readonly Answer[]) => void>();
  #number = 0;
  #last: Promise<unknown> = Promise.resolve();

  constructor(post: (message: FromThread) => void) {
    this.#post = post;
  }

  /**
   * Sends a question to all threads. Only one is sent at a time, because an answer describes every
   * connection, and many answers would fill the memory.
   *
   * Invalidations don't wait, because any client can fill this queue. `Redirects` sends only one batch at a time.
   */
  askThreads(question: Question): Promise<readonly Answer[]> {
    if (question.kind === 'invalidate') return this.#askNow(question);
    const answers = this.#last.then(() => this.#askNow(question));
    this.#last = answers.then(() => undefined);
    return answers;
  }

  #askNow(question: Question): Promise<readonly Answer[]> {
    const number = ++this.#number;
    return new Promise((resolve) => {
      this.#waiting.set(number, resolve);
      this.#post({ kind: 'question', number, question });
    });
  }

  receiveAnswers(number: number, answers: readonly Answer[]): void {
    this.#waiting.get(number)?.(answers);
    this.#waiting.delete(number);
  }
}
