/**
 * Stores the commands of one transaction: on the heap while it has room, and otherwise in blocks of the arena.
 * It never waits for room, because transactions that wait with their memory would wait for each other.
 */

import { messages } from '../../engine/reply-texts.ts';
import { copyChunks } from '../../sockets/compact-chunks.ts';
import type { InputAllowance } from '../input-allowance.ts';
import { inputLimits } from '../limits.ts';

const nothing = new Uint8Array(0);
const noRoom =
  '-BUSY the memory for open transactions is full: try again later, or send a pipeline without MULTI\r\n';

/** Includes the command's objects on the heap. A block leaves these bytes empty, only to count them. */
const bytesOf = ({ length }: Uint8Array): number => length + inputLimits.queuedObjectBytes;

export class TransactionMemory {
  readonly #allowance: InputAllowance;
  readonly #blocks: Uint8Array[] = [];
  /** The unused end of a block. */
  #room: Uint8Array = nothing;
  #heapBytes = 0;

  constructor(allowance: InputAllowance) {
    this.#allowance = allowance;
  }

  /** Returns a copy that is valid until `free`, or the error for the client. */
  storeCommand(command: Uint8Array): Uint8Array | string {
    const bytes = bytesOf(command);
    const fits = bytes <= this.#room.length;
    if (!fits && this.#allowance.takeQueued('heap', bytes)) return this.#copyToHeap(command);
    const room = fits ? this.#room : this.#addBlock(bytes);
    if (typeof room === 'string') {
      // The reserve comes last. Otherwise the first commands of long transactions would fill it.
      const isShort =
        this.#blocks.length === 0 && this.#heapBytes + bytes <= inputLimits.queuedShortBytes;
      const hasRoom = isShort && this.#allowance.takeQueued('heap', bytes, true);
      return hasRoom ? this.#copyToHeap(command) : room;
    }
    room.set(command);
    if (fits || room.length - bytes > this.#room.length) this.#room = room.subarray(bytes);
    return room.subarray(0, command.length);
  }

  #copyToHeap(command: Uint8Array): Uint8Array {
    this.#heapBytes += bytesOf(command);
    return copyChunks([command]);
  }

  #addBlock(commandBytes: number): Uint8Array | string {
    const { engine } = this.#allowance;
    // The next commands often have the same length.
    const bytes = Math.ceil(inputLimits.queuedBlockBytes / commandBytes) * commandBytes;
    if (!this.#allowance.takeQueued('arena', bytes)) return noRoom;
    const address = engine.allocateBuffer(bytes);
    if (address === 0) {
      this.#allowance.releaseQueued('arena', bytes);
      return messages.OUT_OF_MEMORY;
    }
    const block = engine.view(address, bytes);
    this.#blocks.push(block);
    return block;
  }

  free(): void {
    for (const { byteOffset, length } of this.#blocks.splice(0)) {
      this.#allowance.engine.freeBuffer(byteOffset);
      this.#allowance.releaseQueued('arena', length);
    }
    this.#allowance.releaseQueued('heap', this.#heapBytes);
    this.#heapBytes = 0;
    this.#room = nothing;
  }
}
