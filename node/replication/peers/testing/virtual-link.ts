/** Two ends of a connection on virtual time. Its kernel accepts all bytes, and the test decides when they arrive. */

import { incarnation } from '../../core/identity.ts';
import { limits } from '../limits.ts';
import { PeerConnection } from '../peer-connection.ts';
import type { MessageHandlers } from '../peer-frames.ts';
import { helloOf } from '../peer-hello.ts';
import { identityOf, key } from './test-peer.ts';

export const promiseMs = 1_000;
const ignore = (): void => {};

export interface LinkEnd {
  readonly connection: PeerConnection;
  /** Bytes of this end that the other one has not read yet. */
  readonly wire: Buffer[];
}

export class VirtualLink {
  nowMs = 0;
  readonly refusals: string[] = [];
  readonly sender: LinkEnd;
  readonly receiver: LinkEnd;

  /** `handlers` get the messages that arrive at the receiver. */
  constructor(handlers: Partial<MessageHandlers>, protocol: number = limits.protocol) {
    this.sender = this.#makeEnd({}, protocol);
    this.receiver = this.#makeEnd(handlers, protocol);
  }

  /** Lets a millisecond pass, in which up to so many bytes arrive in each direction. */
  transmit(bytes: number): void {
    this.nowMs++;
    for (const { connection, wire } of [this.sender, this.receiver]) {
      connection.flush();
      const to = connection === this.sender.connection ? this.receiver : this.sender;
      for (let left = bytes; left > 0 && wire.length > 0;) {
        const first = wire.shift() as Buffer;
        if (first.length > left) wire.unshift(first.subarray(left));
        to.connection.listener.received(first.subarray(0, left));
        left -= first.length;
      }
    }
  }

  transmitAll(bytesPerMs: number): void {
    do {
      this.transmit(bytesPerMs);
    } while (this.sender.wire.length + this.receiver.wire.length > 0);
  }

  #makeEnd(handlers: Partial<MessageHandlers>, protocol: number): LinkEnd {
    const wire: Buffer[] = [];
    const socket = {
      ...{ unsentBytes: 0, isPaused: false, destroyed: false },
      ...{ pause: ignore, resume: ignore, end: ignore, destroy: ignore },
      write: (bytes: Uint8Array) => wire.push(Buffer.from(bytes)) > 0,
    };
    const hello = { ...helloOf(identityOf('demo-1', 'a'), ''), protocol };
    const self = incarnation('demo-1/a');
    const connection = new PeerConnection({
      peer: { socket, hello, key, usesTls: false },
      isDialer: false,
      context: { self, write: () => new Uint8Array(0), read: () => undefined, freeBytes: () => 0 },
      nowMs: () => this.nowMs,
      promiseMs: () => promiseMs,
      handlersOf: () => ({
        ...{ heartbeat: ignore, heartbeatAnswer: ignore, message: ignore, leave: ignore },
        ...{ request: ignore, answer: ignore, publication: ignore, ...handlers },
      }),
      onClosed: ignore,
      onRefused: ({ message }) => this.refusals.push(message),
    });
    return { connection, wire };
  }
}
