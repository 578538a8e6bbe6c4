/**
 * Keeps replies to writes in the arena while the heap has no room for them. A leader can't repeat a long reply, and it can
 * contain the only copy of removed elements. Their removal has freed about as much of the arena.
 */
import type { Engine } from '../../engine/types.ts';
import { forwardingLimits } from './limits.ts';

export class KeptReplies {
  readonly #engine: Engine;
  #bytes = 0;

  constructor(engine: Engine) {
    this.#engine = engine;
  }

  /** Returns a copy that is valid until `freeReplies`. Undefined: there is no memory. */
  keepReplies(replies: Uint8Array): Uint8Array | undefined {
    const engine = this.#engine;
    const { budgetBytes, threads } = engine.arena.options;
    const bytesMax = (budgetBytes * forwardingLimits.keptRepliesShare) / threads;
    if (this.#bytes + replies.length > bytesMax) return undefined;
    const address = engine.allocateBuffer(replies.length);
    if (address === 0) return undefined;
    const kept = engine.view(address, replies.length);
    kept.set(replies);
    this.#bytes += kept.length;
    return kept;
  }

  freeReplies(kept: Uint8Array): void {
    this.#engine.freeBuffer(kept.byteOffset);
    this.#bytes -= kept.length;
  }
}
