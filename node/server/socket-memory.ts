/**
 * Keeps the kernel's buffers for clients within the memory limit (docs/adr/0024-socket-buffers-borrow-memory.md).
 * Each data thread sees the sockets of all threads. So all choose the same clients, and each disconnects its own.
 */

import type { Clock } from '../runtime/clock.ts';
import type { KernelQueues } from '../sockets/kernel-queues.ts';
import { type KernelQueue, sumBytes } from '../sockets/socket-table.ts';
import { socketMemoryLimits as limits } from './limits.ts';

export interface SocketMemoryOptions {
  readonly kernel: KernelQueues;
  readonly sockets: { resetsOnClose: boolean; disconnectSocket(inode: number): boolean };
  /** The memory limit minus the resident bytes of the process. */
  readonly freeBytes: () => number;
  readonly clock: Pick<Clock, 'monotonicMs'>;
  /** Called with the number of disconnected clients, and the bytes that all sockets had. */
  readonly onCutOff: (cutOff: { readonly clients: number; readonly bytes: number }) => void;
}

export class SocketMemory {
  readonly #options: SocketMemoryOptions;
  /** The part of the host's socket memory that belonged to no client of this node at the last scan. */
  #foreignBytes = 0;
  /** The excess that the last scan has left. Another scan would not remove it either. */
  #knownExcessBytes = 0;
  #nextScanMs = 0;

  constructor(options: SocketMemoryOptions) {
    this.#options = options;
  }

  /** Disconnects clients if their sockets use too much memory. Don't call this during the work of a connection. */
  checkSockets(): void {
    const { kernel, sockets, clock, freeBytes } = this.#options;
    const totalBytes = kernel.readTotalBytes();
    this.#foreignBytes = Math.min(this.#foreignBytes, totalBytes);
    // On a quiet host, this saves the measurement of the process.
    const isLittle = totalBytes <= limits.roomBytesMin * limits.resetShare;
    const spareBytes = isLittle ? 0 : freeBytes() * limits.roomShare;
    const roomBytes = Math.max(limits.roomBytesMin, spareBytes);
    if (totalBytes <= roomBytes * limits.resetShare) {
      sockets.resetsOnClose = false;
      this.#knownExcessBytes = 0;
      return;
    }
    const excessBytes = this.#estimateExcess({ totalBytes, roomBytes });
    this.#knownExcessBytes = Math.min(this.#knownExcessBytes, excessBytes);
    const hasGrown = excessBytes - this.#knownExcessBytes >= limits.scanGrowthBytes;
    if (hasGrown || clock.monotonicMs() >= this.#nextScanMs) {
      this.#scanSockets({ totalBytes, roomBytes });
    }
  }

  /** Returns how far the sockets have passed the next level that needs an action. */
  #estimateExcess({ totalBytes, roomBytes }: Measurement): number {
    const levelBytes = roomBytes * (this.#options.sockets.resetsOnClose ? 1 : limits.resetShare);
    return Math.max(0, totalBytes - this.#foreignBytes - levelBytes);
  }

  #scanSockets({ totalBytes, roomBytes }: Measurement): void {
    const { kernel, sockets, clock, onCutOff } = this.#options;
    const startMs = clock.monotonicMs();
    const queues = kernel.listQueues();
    const pauseMs = (clock.monotonicMs() - startMs) / limits.scanTimeShare;
    this.#nextScanMs = startMs + Math.min(Math.max(limits.scanMsMin, pauseMs), limits.scanMsMax);
    const bytes = sumBytes(queues);
    this.#foreignBytes = Math.max(0, totalBytes - bytes);
    sockets.resetsOnClose = bytes > roomBytes * limits.resetShare;
    let clients = 0;
    for (const { inode } of chooseSurplus(queues, roomBytes)) {
      if (sockets.disconnectSocket(inode)) clients++;
    }
    this.#knownExcessBytes = this.#estimateExcess({
      totalBytes: kernel.readTotalBytes(),
      roomBytes,
    });
    if (clients > 0) onCutOff({ clients, bytes });
  }
}

interface Measurement {
  readonly totalBytes: number;
  /** Memory that the sockets of clients can borrow. */
  readonly roomBytes: number;
}

/** Returns the connections that must end: first those that don't read, then those with the most bytes. */
function chooseSurplus(queues: readonly KernelQueue[], roomBytes: number): KernelQueue[] {
  const open = queues.filter(({ inode }) => inode !== 0);
  const openBytes = sumBytes(open);
  const ownerlessBytes = Math.min(sumBytes(queues) - openBytes, roomBytes * limits.ownerlessShare);
  let bytes = openBytes + ownerlessBytes;
  if (bytes <= roomBytes) return [];
  open.sort(
    (a, b) => Number(b.isStalled) - Number(a.isStalled) || b.bytes - a.bytes || a.inode - b.inode,
  );
  const surplus: KernelQueue[] = [];
  for (const queue of open) {
    if (bytes <= roomBytes * limits.keptShare) break;
    surplus.push(queue);
    bytes -= queue.bytes;
  }
  return surplus;
}
