/**
 * Stores one command that waits for elements: on the heap while it has room, and otherwise in the arena.
 * Like an open transaction, it can keep its memory for ever, so both share their bounds.
 */

import { messages } from '../../engine/reply-texts.ts';
import { serverLimits } from '../../runtime/limits.ts';
import { copyChunks } from '../../sockets/compact-chunks.ts';
import type { InputAllowance, Place } from '../input-allowance.ts';

const nothing = new Uint8Array(0);
const noRoom =
  '-BUSY the memory for commands that wait is full: try again later, or name fewer or shorter keys\r\n';

export class WaitingMemory {
  readonly #allowance: InputAllowance;
  #command: Uint8Array = nothing;
  /** Undefined: the allowance doesn't count the command. */
  #place: Place | undefined;

  constructor(allowance: InputAllowance) {
    this.#allowance = allowance;
  }

  /** Valid until the next change. */
  get command(): Uint8Array {
    return this.#command;
  }

  /** Frees the last command, and copies this one. Returns the reply for the client if there is no room. */
  storeCommand(command: Uint8Array): string | undefined {
    this.free();
    const allowance = this.#allowance;
    const { length } = command;
    const isShort = length <= serverLimits.waitingShortBytes;
    if (isShort || allowance.takeQueued('heap', length)) {
      this.#place = isShort ? undefined : 'heap';
      this.#command = copyChunks([command]);
      return undefined;
    }
    if (!allowance.takeQueued('arena', length)) return noRoom;
    const address = allowance.engine.allocateBuffer(length);
    if (address === 0) {
      allowance.releaseQueued('arena', length);
      return messages.OUT_OF_MEMORY;
    }
    this.#place = 'arena';
    this.#command = allowance.engine.view(address, length);
    this.#command.set(command);
    return undefined;
  }

  free(): void {
    const place = this.#place;
    const { byteOffset, length } = this.#command;
    this.#place = undefined;
    this.#command = nothing;
    if (place === 'arena') this.#allowance.engine.freeBuffer(byteOffset);
    if (place !== undefined) this.#allowance.releaseQueued(place, length);
  }
}
