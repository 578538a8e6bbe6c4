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
    const waiting = this.#waiting;
    const batch = new Map<Subscriber, Redirection>();
    let roomBytes: number = serverLimits.redirectBatchBytesMax;
    for (const who of waiting.listClients()) {
      if (batch.size >= serverLimits.redirectBatchClientsMax || roomBytes <= 0) break;
      const { tracking, user, protocol } = who.client;
      if (tracking === undefined) continue;
      const { options } = tracking;
      if (options.redirect === 0) {
        // The client has ended its redirect meanwhile, and kept its cache.
        const messages = listMessages(waiting.takeChanges(who) ?? 'all', options);
        if (protocol === 3) who.push(invalidationFrame(messages, 3));
        continue;
      }
      const bytesBefore = waiting.bytes;
      const messages = listMessages(waiting.takeOldestChanges(who, roomBytes) ?? 'all', options);
      roomBytes -= bytesBefore - waiting.bytes;
      batch.set(who, { target: options.redirect, user: user.name, messages });
    }
    return batch;
  }
}
