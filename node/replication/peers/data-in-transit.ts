/**
 * Recognizes entries and parts of snapshots that are still on their way to one peer. The core
 * repeats them by a timer, and each copy would occupy a slow link for as long as the first one.
 */

import type { Epoch } from '../core/identity.ts';
import type { MessageBody } from '../core/replica-messages.ts';
import type { PeerOutput } from './peer-output.ts';

export type DataBody = Extract<MessageBody, { kind: 'entries' | 'snapshot-cut' }>;

export interface ShardData {
  readonly shard: number;
  readonly epoch: Epoch;
  readonly body: DataBody;
}

interface SentData {
  readonly bytes: number;
  readonly endOffset: number;
}

export class DataInTransit {
  readonly #output: PeerOutput;
  /** The delayed messages, the oldest first. `Peers` bounds their bytes. */
  readonly #sent = new Map<string, SentData>();
  #bytes = 0;

  constructor(output: PeerOutput) {
    this.#output = output;
  }

  get bytes(): number {
    this.#forgetArrived();
    return this.#bytes;
  }

  hasCopy(data: ShardData): boolean {
    this.#forgetArrived();
    return this.#sent.size > 0 && this.#sent.has(nameData(data));
  }

  /** Call this directly after the output has got a message that has no copy. */
  recordSent(data: ShardData, bytes: number): void {
    const { endOffset } = this.#output;
    if (!this.#output.isInTransit(endOffset)) return;
    this.#sent.set(nameData(data), { bytes, endOffset });
    this.#bytes += bytes;
  }

  #forgetArrived(): void {
    if (this.#sent.size === 0) return;
    for (const [name, { bytes, endOffset }] of this.#sent) {
      if (this.#output.isInTransit(endOffset)) return;
      this.#sent.delete(name);
      this.#bytes -= bytes;
    }
  }
}

const nameData = ({ shard, epoch, body }: ShardData): string =>
  body.kind === 'entries'
    ? `${shard} ${epoch} entries ${body.previous.sequence} ${body.entries.length}`
    : `${shard} ${epoch} snapshot ${body.snapshot} ${body.index}`;
