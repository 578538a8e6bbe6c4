/**
 * An incomplete command that has no room in memory. It waits until other commands release some. If
 * that takes too long, or if data uses the whole memory, the rest of the command is skipped and its
 * client gets an error. The connection then continues with the next command, unless that can depend on this one.
 */

import { serverLimits } from '../runtime/limits.ts';
import { CommandSkipper } from './command-skipper.ts';
import type { HeldInput } from './held-input.ts';
import type { InputAllowance } from './input-allowance.ts';

const errors = {
  memory: "OOM command not allowed when used memory > 'maxmemory'.",
  room: 'BUSY too many long commands are being received, try again later',
} as const;

export interface RoomlessOptions {
  readonly allowance: InputAllowance;
  readonly held: HeldInput;
  /** Input after the bytes that are already held. The command copies it. */
  readonly bytes: Uint8Array;
  readonly nowMs: number;
}

export class RoomlessCommand {
  readonly #allowance: InputAllowance;
  readonly #held: HeldInput;
  readonly #untilMs: number;
  /** Bytes that wait for room; undefined: the command is being skipped. */
  #waiting: Uint8Array | undefined;
  #skipper: CommandSkipper | undefined;
  #error: string = errors.room;
  /** Input after the command, if the command ended within the bytes that had no room. */
  #behind: Uint8Array | undefined;

  /**
   * Returns undefined if the command can neither wait nor be skipped. Then the connection must
   * close.
   */
  static begin(options: RoomlessOptions): RoomlessCommand | undefined {
    const { held, bytes } = options;
    const first = held.length > 0 ? held.view(0, 1)[0] : bytes[0];
    return CommandSkipper.canSkip(first) ? new RoomlessCommand(options) : undefined;
  }

  private constructor({ allowance, held, bytes, nowMs }: RoomlessOptions) {
    this.#allowance = allowance;
    this.#held = held;
    this.#untilMs = nowMs + serverLimits.roomPatienceMs;
    this.#waitOrPassOver(bytes);
  }

  /** Whether more bytes of the command must arrive, which are discarded. */
  get isSkipping(): boolean {
    return !this.waits && this.#behind === undefined;
  }

  /** Whether the command waits for room. */
  get waits(): boolean {
    return this.#waiting !== undefined;
  }

  /**
   * Input after the command, if the command is already over. Undefined: it is not over, or it waits
   * for room.
   */
  get behind(): Uint8Array | undefined {
    return this.#behind;
  }

  /** Whether the next commands must not run, now that this one is skipped. */
  get endsConnection(): boolean {
    return this.#skipper?.isIndependent === false;
  }

  /** The error that the client gets when the command is over. */
  get error(): string {
    return this.#error;
  }

  /**
   * Tries again to store the bytes. Returns true if they are stored; then this object has done its
   * work.
   */
  retry(nowMs: number, needed: number): boolean {
    const bytes = this.#waiting;
    if (bytes === undefined) return false;
    const isHeld = this.#held.append(bytes, needed);
    if (!isHeld && !this.#held.memoryIsFull && nowMs < this.#untilMs) return false;
    this.free();
    if (!isHeld) this.#passOver(bytes);
    return isHeld;
  }

  /**
   * Returns the input after the command if these bytes end its skipping. Bytes can also arrive while the
   * connection doesn't read, because it divides chunks. They are kept then.
   */
  receiveBytes(bytes: Uint8Array): Uint8Array | undefined {
    const kept = this.#waiting ?? this.#behind;
    if (kept === undefined) return this.#skip(bytes);
    const joined = Buffer.concat([kept, bytes]);
    if (this.waits) this.#waitOrPassOver(joined);
    else this.#behind = joined;
    return undefined;
  }

  #skip(bytes: Uint8Array): Uint8Array | undefined {
    const skipped = this.#skipper?.skip(bytes);
    return skipped?.isOver === true ? bytes.subarray(skipped.length) : undefined;
  }

  free(): void {
    if (this.#waiting !== undefined) this.#allowance.giveBack('heap', this.#waiting.length);
    this.#waiting = undefined;
  }

  #waitOrPassOver(bytes: Uint8Array): void {
    this.free();
    const canWait = !this.#held.memoryIsFull && this.#allowance.takeBytes('heap', bytes.length);
    if (canWait) this.#waiting = new Uint8Array(bytes);
    else this.#passOver(bytes);
  }

  #passOver(bytes: Uint8Array): void {
    if (this.#held.memoryIsFull) this.#error = errors.memory;
    this.#skipper = new CommandSkipper();
    this.#skipper.skip(this.#held.view(0, this.#held.length));
    this.#held.free();
    const behind = this.#skip(bytes);
    // The bytes may be in a window that the next connection overwrites.
    if (behind !== undefined) this.#behind = new Uint8Array(behind);
  }
}
