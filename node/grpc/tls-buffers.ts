/**
 * TLS keeps a buffer of its longest write until the connection ends, and HTTP/2 writes all unsent answers at once.
 * These buffers borrow spare memory. If it gets short, the connections with the longest ones must end.
 */
import type { SpareMemory } from '../runtime/spare-memory.ts';
import { retiredBufferBytesMin, retiredConnectionMs } from './limits.ts';

export interface SecureConnection {
  /** Asks the client to use a new connection for further calls. */
  retire(): void;
  destroy(): void;
}

interface Usage {
  unsentBytes: number;
  /** Estimated length of the buffer: the maximum of `unsentBytes`. It is too high if the client has a small window. */
  bufferBytes: number;
  retiredMs?: number;
}

export class TlsBuffers {
  readonly #spare: Pick<SpareMemory, 'canGrow'>;
  readonly #connections = new Map<SecureConnection, Usage>();

  constructor(spare: Pick<SpareMemory, 'canGrow'>) {
    this.#spare = spare;
  }

  /** Returns a function to call with each change of the connection's unsent bytes. */
  addConnection(connection: SecureConnection): (bytes: number) => void {
    const usage: Usage = { unsentBytes: 0, bufferBytes: 0 };
    this.#connections.set(connection, usage);
    return (bytes) => {
      usage.unsentBytes += bytes;
      usage.bufferBytes = Math.max(usage.bufferBytes, usage.unsentBytes);
    };
  }

  removeConnection(connection: SecureConnection): void {
    this.#connections.delete(connection);
  }

  /** The server calls this regularly. The buffers must leave twice their size free, because data can grow meanwhile. */
  reclaimMemory(nowMs: number): void {
    const staying: [SecureConnection, Usage][] = [];
    let bytes = 0;
    for (const [connection, usage] of this.#connections) {
      if (usage.retiredMs === undefined) {
        staying.push([connection, usage]);
        bytes += usage.bufferBytes;
      } else if (nowMs - usage.retiredMs >= retiredConnectionMs) connection.destroy();
    }
    staying.sort(([, left], [, right]) => right.bufferBytes - left.bufferBytes);
    for (const [connection, usage] of staying) {
      if (usage.bufferBytes < retiredBufferBytesMin) return;
      if (this.#spare.canGrow({ bytes, missingBytes: 0, isRead: true })) return;
      bytes -= usage.bufferBytes;
      usage.retiredMs = nowMs;
      connection.retire();
    }
  }
}
