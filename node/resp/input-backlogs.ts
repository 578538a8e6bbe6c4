/**
 * A TLS connection that can't run its commands keeps a whole read of decrypted input, which the memory budget doesn't
 * cover. So only a few more connections may do that once the process is full.
 */
import type { Socket } from 'node:net';
import { ConnectionsByAddress } from '../access/connections-by-address.ts';
import type { ThreadStatistics } from '../runtime/statistics.ts';
import { backlogEvent, destroyWithInput } from '../sockets/guard-tls.ts';
import { inputLimits } from './limits.ts';

export class InputBacklogs {
  readonly #statistics: Pick<ThreadStatistics, 'add'>;
  readonly #isProcessFull: () => boolean;
  /** The connections whose input has piled up while the process was full. */
  readonly #sockets = new ConnectionsByAddress<Socket>();
  /** The connection of the last measurement. Each of its records can emit the event, and one read has hundreds. */
  #measured: Socket | undefined;

  constructor(statistics: Pick<ThreadStatistics, 'add'>, isProcessFull: () => boolean) {
    this.#statistics = statistics;
    this.#isProcessFull = isProcessFull;
  }

  /** Has no effect for a connection without TLS. */
  watchSocket(socket: Socket): void {
    if (!('encrypted' in socket)) return;
    socket.on(backlogEvent, () => this.#addBacklog(socket));
    socket.on('close', () => this.#removeSocket(socket));
  }

  #removeSocket(socket: Socket): void {
    this.#sockets.delete(socket);
    if (this.#measured === socket) this.#measured = undefined;
  }

  /** The address with the most of these connections loses its oldest one. */
  #addBacklog(socket: Socket): void {
    const sockets = this.#sockets;
    if (socket === this.#measured || sockets.addressOf(socket) !== undefined) return;
    this.#measured = socket;
    if (!this.#isProcessFull()) return;
    sockets.add(socket, socket.remoteAddress ?? '');
    if (sockets.size <= inputLimits.backlogsWhenFullMax) return;
    const oldest = sockets.takeLeastWanted();
    // Its commands can have run meanwhile.
    if (oldest === undefined || oldest.readableLength === 0) return;
    this.#statistics.add('slowConsumers', 1);
    destroyWithInput(oldest);
  }
}
