/**
 * TLS passes only one piece of each connection to the kernel in a turn of the event loop. So replies pile up although
 * their clients read at once. Further commands must wait for them, or these clients would be cut off as slow readers.
 */
import { serverLimits } from '../runtime/limits.ts';

interface Output {
  readonly unsentBytes: number;
}

interface Flow {
  /** The replies keep all their memory until the last piece is sent. */
  readonly bytes: number;
  unsentBytes: number;
  /** Turns since the last progress. */
  idleTurns: number;
}

export class FlowingReplies {
  readonly #bytesMax: number;
  readonly #flows = new Map<Output, Flow>();
  #bytes = 0;

  /** `bytesMax`: the bound of all unsent replies of the thread. */
  constructor(bytesMax: number) {
    this.#bytesMax = bytesMax;
  }

  /** Whether a command must wait for a later turn. A command that has waited gets more room, so that it can't starve. */
  isCrowded(hasWaited: boolean): boolean {
    const { flowingShare, flowingWaitedShare } = serverLimits;
    return this.#bytes > this.#bytesMax * (hasWaited ? flowingWaitedShare : flowingShare);
  }

  /** Counts the unsent replies of a connection, until they are sent or its client stops reading. */
  addOutput(output: Output): void {
    if (this.#flows.size === 0) setImmediate(this.#reviewFlows);
    const bytes = output.unsentBytes;
    this.#bytes += bytes - (this.#flows.get(output)?.bytes ?? 0);
    this.#flows.set(output, { bytes, unsentBytes: bytes, idleTurns: 0 });
  }

  readonly #reviewFlows = (): void => {
    this.#bytes = 0;
    for (const [output, flow] of this.#flows) {
      const { unsentBytes } = output;
      flow.idleTurns = unsentBytes < flow.unsentBytes ? 0 : flow.idleTurns + 1;
      flow.unsentBytes = unsentBytes;
      const hasEnded = unsentBytes === 0 || flow.idleTurns > serverLimits.flowingTurnsMax;
      if (hasEnded) this.#flows.delete(output);
      else this.#bytes += flow.bytes;
    }
    if (this.#flows.size > 0) setImmediate(this.#reviewFlows);
  };
}
