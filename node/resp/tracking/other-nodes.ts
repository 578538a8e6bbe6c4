/**
 * Reads the keys that other nodes change, for clients on the port `any`: their keys can be on every node. Each node is
 * asked all the time, and answers when it has changed keys. The first answer of a node is always that any key can have
 * changed, also after a lost answer.
 */
import { randomUUID } from 'node:crypto';
import { setTimeout as wait } from 'node:timers/promises';
import type { ChangedKeyList } from '../../engine/changed-keys.ts';
import { serverLimits } from '../../runtime/limits.ts';
import { callNode } from '../any/call-node.ts';
import type { RequestRouter } from '../any/request-router.ts';
import { unpackList } from './changed-keys-command.ts';

export interface OtherNodesOptions {
  readonly router: RequestRouter;
  readonly onChanges: (list: ChangedKeyList) => void;
}

export class OtherNodes {
  readonly #options: OtherNodesOptions;
  /** The nodes that are asked now. The promise resolves at their first answer. */
  readonly #asked = new Map<string, Promise<void>>();
  #isOpen = false;

  constructor(options: OtherNodesOptions) {
    this.#options = options;
  }

  /** Begins to ask all nodes. Resolves when they have answered, or after some time. */
  async open(): Promise<void> {
    this.#isOpen = true;
    this.findNodes();
    const answers = Promise.all(this.#asked.values());
    await Promise.race([answers, wait(serverLimits.askMs, undefined, { ref: false })]);
  }

  close(): void {
    this.#isOpen = false;
  }

  /** Begins to ask nodes that are new. Call it from time to time. */
  findNodes(): void {
    if (!this.#isOpen) return;
    for (const node of this.#options.router.otherNodes()) {
      if (this.#asked.has(node)) continue;
      const { promise, resolve } = Promise.withResolvers<void>();
      this.#asked.set(node, promise);
      void this.#follow(node, resolve).finally(() => this.#asked.delete(node));
    }
  }

  async #follow(node: string, onAnswer: () => void): Promise<void> {
    let id = randomUUID();
    const { router, onChanges } = this.#options;
    for (let number = 1; this.#isOpen && router.otherNodes().includes(node); number++) {
      const list = unpackList(await this.#ask(node, ['CHANGEDKEYS', id, String(number)]));
      onChanges(list ?? { keys: [], isIncomplete: true });
      onAnswer();
      if (list !== undefined) continue;
      // The node is gone, or has an older build. It can still put later keys into the lost answer.
      id = randomUUID();
      await wait(serverLimits.lostNodeMs, undefined, { ref: false });
    }
    // Nobody reports the changes of this node since its last answer.
    if (this.#isOpen) onChanges({ keys: [], isIncomplete: true });
    onAnswer();
  }

  #ask(node: string, words: readonly string[]): Promise<Uint8Array> {
    const { router } = this.#options;
    return callNode({ router, node, isGone: () => !this.#isOpen }, words);
  }
}
