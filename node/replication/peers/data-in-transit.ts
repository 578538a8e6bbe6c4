/**
 * Recognizes entries and parts of snapshots that are still on their way to one peer. The core
 * repeats them by a timer, and each copy would occupy a slow link for as long as the first one.
 */

import type { Epoch } from '../core/identity.ts';
import type { MessageBody } from '../core/replica-messages.ts';
import type { PeerOutput } from './peer-output.ts';

export type DataBody = Extract<MessageBody, { kind: 'entries' | 'snapshot-cut' }>;

interface SentData {
  readonly name: string;
  readonly endOffset: number;
}

export class DataInTransit {
  readonly #output: PeerOutput;
  /** The last delayed message of each kind, by shard. */
  readonly #sent = {
    entries: new Map<number, SentData>(),
    'snapshot-cut': new Map<number, SentData>(),
  };

  constructor(output: PeerOutput) {
    this.#output = output;
  }

  /** Call this directly after the output has got the message. */
  recordSent(shard: number, epoch: Epoch, body: DataBody): void {
    const { endOffset } = this.#output;
    if (!this.#output.isInTransit(endOffset)) return;
    this.#sent[body.kind].set(shard, { name: nameData(epoch, body), endOffset });
  }

  hasCopy(shard: number, epoch: Epoch, body: DataBody): boolean {
    const sent = this.#sent[body.kind].get(shard);
    if (sent === undefined || !this.#output.isInTransit(sent.endOffset)) return false;
    return sent.name === nameData(epoch, body);
  }
}

const nameData = (epoch: Epoch, body: DataBody): string =>
  body.kind === 'entries'
    ? `${epoch} ${body.previous.sequence} ${body.entries.length}`
    : `${epoch} ${body.snapshot} ${body.index}`;
