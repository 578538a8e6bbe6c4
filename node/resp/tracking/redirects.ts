/**
 * Sends the invalidations of clients with REDIRECT to their targets, which can belong to any thread. Only one question is
 * on its way, with the messages of many clients. The other changes wait in `UnsentChanges`, which bounds their memory.
 */
import { serverLimits } from '../../runtime/limits.ts';
import type { Subscriber } from '../pubsub/subscriptions.ts';
import type { Redirection } from '../questions.ts';
import type { Services } from '../resp-context.ts';
import { brokenRedirectFrame, invalidationFrame, listMessages } from './invalidations.ts';
import { type Changes, UnsentChanges } from './unsent-changes.ts';

export class Redirects {
  readonly #ask: Services['ask'];
  readonly #waiting = new UnsentChanges<Subscriber>(serverLimits.redirectedChangesMax);
  #isSending = false;

  constructor(ask: Services['ask']) {
    this.#ask = ask;
  }

  /** Sends the changes now, or when the client's turn comes. Call this only when the client has all its replies. */
  addChanges(who: Subscriber, changes: Changes): void {
    this.#waiting.addChanges(who, changes);
    if (!this.#isSending) void this.#sendBatches();
  }

  deleteClient(who: Subscriber): void {
    this.#waiting.takeChanges(who);
  }

  async #sendBatches(): Promise<void> {
    this.#isSending = true;
    try {
      for (let batch = this.#takeBatch(); batch.size > 0; batch = this.#takeBatch()) {
        const redirections = [...batch.values()];
        const answers = await this.#ask({ kind: 'invalidate', redirections });
        const delivered = new Set(answers.flatMap((answer) => answer.delivered ?? []));
        for (const [index, [who, { target }]] of [...batch].entries()) {
          const { tracking, protocol } = who.client;
          if (tracking?.options.redirect !== target) continue;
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
    const { redirectBatchClientsMax, redirectBatchNamesMax } = serverLimits;
    const batch = new Map<Subscriber, Redirection>();
    let names = 0;
    for (const who of this.#waiting.listClients()) {
      if (batch.size >= redirectBatchClientsMax || names >= redirectBatchNamesMax) break;
      const changes = this.#waiting.takeChanges(who) ?? 'all';
      const { tracking, user } = who.client;
      if (tracking === undefined) continue;
      const messages = listMessages(changes, tracking.options);
      const target = tracking.options.redirect;
      if (target === 0) {
        // The client has ended its redirect meanwhile, and kept its cache.
        if (who.client.protocol === 3) who.push(invalidationFrame(messages, 3));
        continue;
      }
      batch.set(who, { target, user: user.name, messages });
      names += changes === 'all' ? 0 : changes.size;
    }
    return batch;
  }
}
