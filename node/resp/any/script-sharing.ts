/**
 * Gives each script that clients run by its SHA-1 to all other nodes. A client on the port `any` keeps its connection
 * when another node becomes the leader, so it expects that the database still knows its scripts. In a transaction or a
 * pipeline, most libraries can't send the source again after NOSCRIPT.
 */
import { type Incarnation, nodeOf } from '../../replication/core/identity.ts';
import { serverLimits } from '../../runtime/limits.ts';
import type { ScriptCache } from '../../scripts/script-cache.ts';
import { callNode } from './call-node.ts';
import type { RequestRouter } from './request-router.ts';

export interface ScriptSharingOptions {
  readonly router: Pick<RequestRouter, 'connected' | 'send' | 'release'>;
  readonly scripts: Pick<ScriptCache, 'wanted' | 'findSource'>;
  readonly monotonicMs: () => number;
}

/** The scripts that a node has, as far as this one knows. */
interface Receiver {
  readonly known: Set<string>;
  /** It didn't answer, so it gets nothing until this time. */
  silentUntilMs: number;
}

export class ScriptSharing {
  readonly #options: ScriptSharingOptions;
  readonly #receivers = new Map<Incarnation, Receiver>();

  constructor(options: ScriptSharingOptions) {
    this.#options = options;
  }

  /** Sends what other nodes lack. Call it from time to time, because a node can be new. */
  share(): void {
    const { router, scripts, monotonicMs } = this.#options;
    const { connected } = router;
    const { wanted } = scripts;
    for (const node of this.#receivers.keys()) {
      if (!connected.includes(node)) this.#receivers.delete(node);
    }
    for (const node of connected) {
      const receiver = this.#receivers.get(node) ?? { known: new Set(), silentUntilMs: 0 };
      this.#receivers.set(node, receiver);
      const { known } = receiver;
      if (monotonicMs() < receiver.silentUntilMs) continue;
      // The scripts were dropped here.
      for (const sha of known) if (!wanted.has(sha)) known.delete(sha);
      if (known.size === wanted.size) continue;
      const missing = [...wanted].filter((sha) => !known.has(sha));
      for (const sha of missing) known.add(sha);
      void this.#send(node, missing).then((isKnown) => {
        if (isKnown) return;
        receiver.silentUntilMs = monotonicMs() + serverLimits.lostNodeMs;
        for (const sha of missing) known.delete(sha);
      });
    }
  }

  /** Returns false if the node doesn't answer, or has an older build. */
  async #send(node: Incarnation, list: readonly string[]): Promise<boolean> {
    const { scripts } = this.#options;
    const reply = await this.#ask(node, ['EXISTS', ...list]);
    // `*2`, `:1`, `:0`
    const [, ...exists] = Buffer.from(reply).toString('latin1').trimEnd().split('\r\n');
    if (exists.length !== list.length) return false;
    for (const [index, sha] of list.entries()) {
      const source = exists[index] === ':0' ? scripts.findSource(sha) : undefined;
      if (source === undefined) continue;
      const loaded = await this.#ask(node, ['LOAD', Buffer.from(source, 'latin1')]);
      // ERR rejects the script itself, so another attempt would not help.
      if (!/^(\$|-ERR )/.test(Buffer.from(loaded).toString('latin1'))) return false;
    }
    return true;
  }

  #ask(node: Incarnation, words: readonly (string | Uint8Array)[]): Promise<Uint8Array> {
    const { router } = this.#options;
    return callNode({ router, node: nodeOf(node) }, ['SCRIPT', ...words]);
  }
}
