/**
 * Sends the invalidations of clients with REDIRECT to their targets, which can belong to any thread. Only one question is
 * on its way, with the messages of many clients. The other changes wait in `UnsentChanges`, which bounds their memory.
 */
import { serverLimits } from '../../runtime/limits.ts';
import type { Subscriber } from '../pubsub/subscriptions.ts';
import type { Redirection } from '../questions.ts';
import type { Services } from '../resp-context.ts';
import { brokenRedirectFrame } from './invalidations.ts';

export interface RedirectsOptions extends Pick<Services, 'ask'> {
  /** Takes the unsent changes of a client. Undefined: it has none that can be sent now. */
  takeRedirection(who: Subscriber): Redirection | undefined;
}

export class Redirects {
  readonly #options: RedirectsOptions;
  /** In the order of their turns. */
  readonly #waiting = new Set<Subscriber>();
  #isSending = false;

  constructor(options: RedirectsOptions) {
    this.#options = options;
  }

  /** Whether further messages must wait. */
  get isSending(): boolean {
    return this.#isSending;
  }

  /** Sends the changes of this client now, or when its turn comes. */
  addClient(who: Subscriber): void {
    this.#waiting.add(who);
    if (!this.#isSending) void this.#sendBatches();
  }

  deleteClient(who: Subscriber): void {
    this.#waiting.delete(who);
  }

  async #sendBatches(): Promise<void> {
    this.#isSending = true;
    try {
      for (let batch = this.#takeBatch(); batch.size > 0; batch = this.#takeBatch()) {
        const redirections = [...batch.values()];
        const answers = await this.#options.ask({ kind: 'invalidate', redirections });
        const delivered = new Set(answers.flatMap((answer) => answer.delivered ?? []));
        for (const [index, [who, { target }]] of [...batch].entries()) {
          const { tracking, protocol } = who.client;
          if (tracking === undefined) continue;
          tracking.isRedirectBroken = !delivered.has(index);
          if (tracking.isRedirectBroken && protocol === 3) who.push(brokenRedirectFrame(target));
        }
      }
    } finally {
      this.#isSending = false;
    }
  }

  /** Each thread gets a copy of a batch, so it has few clients and names. */
  #takeBatch(): Map<Subscriber, Redirection> {
    const { pushWritesMax, unsentChangesMax } = serverLimits;
    const batch = new Map<Subscriber, Redirection>();
    let names = 0;
    for (const who of this.#waiting) {
      if (batch.size >= pushWritesMax || names >= unsentChangesMax) break;
      this.#waiting.delete(who);
      const redirection = this.#options.takeRedirection(who);
      if (redirection === undefined) continue;
      batch.set(who, redirection);
      for (const keys of redirection.messages ?? []) names += keys.length;
    }
    return batch;
  }
}
