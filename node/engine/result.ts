/** The result of the thread's last call. Each property reads a register in the arena. */
import { copyShared } from './copy-shared.ts';
import { type EngineExports, Register, registerCount } from './exports.ts';
import { engineLimits } from './limits.ts';
import type { ExecuteResult, ParkReason } from './types.ts';

/** Returns the length of an argument. If it is a key, the word also contains its database. */
export function lengthOf(word = 0): number {
  return word & (2 ** engineLimits.keyLengthBits - 1);
}

export class Result implements ExecuteResult {
  readonly #registers: Uint32Array;
  readonly #exports: EngineExports;
  readonly #thread: number;
  readonly #memory: WebAssembly.Memory;
  /** Where the call began. */
  start = 0;
  constructor(exports: EngineExports, memory: WebAssembly.Memory, thread: number) {
    this.#exports = exports;
    this.#memory = memory;
    this.#thread = thread;
    const address = exports.registersAddress(thread);
    this.#registers = new Uint32Array(memory.buffer, address, registerCount);
  }
  #register(index: number): number {
    return this.#registers[index] ?? 0;
  }
  get work(): number {
    return this.#register(Register.work);
  }
  get consumed(): number {
    return this.start + this.#register(Register.consumed);
  }
  get outputEnd(): number {
    return this.#register(Register.outputEnd);
  }
  get needed(): number {
    return this.#register(Register.needed);
  }
  get command(): number {
    return this.#register(Register.command) | 0;
  }
  get shard(): number {
    return this.#register(Register.shard);
  }
  get reason(): ParkReason {
    return this.#register(Register.reason) as ParkReason;
  }
  get address(): number {
    return this.#exports.valueAddress(this.#thread);
  }
  get length(): number {
    return this.#register(Register.length);
  }
  get offset(): number {
    return this.#register(Register.offset);
  }
  /** Publication counter of the parked shard, to wait on. */
  get seen(): number {
    return this.#register(Register.seen);
  }
  get draining(): boolean {
    return this.#register(Register.draining) === 1;
  }
  get commands(): number {
    return this.#register(Register.commands);
  }
  get publications(): number {
    return this.#register(Register.publications);
  }
  get isPacked(): boolean {
    return this.#exports.argumentCount(this.#thread) > engineLimits.commandArgumentsMax;
  }
  get argumentCount(): number {
    return this.isPacked ? 2 : this.#exports.argumentCount(this.#thread) >>> 0;
  }
  /** Returns the position of an argument in the arena. */
  #argumentAt(index: number): { from: number; length: number } {
    return {
      from: this.#exports.addressOfArgument(this.#thread, index),
      length: lengthOf(this.#exports.lengthOfArgument(this.#thread, index)),
    };
  }
  get argumentBytes(): number {
    let bytes = 0;
    for (let index = 0; index < this.argumentCount; index++) {
      bytes += this.#argumentAt(index).length;
    }
    return bytes;
  }
  copyArguments(): readonly Buffer[] {
    const memory = new Uint8Array(this.#memory.buffer);
    const copy = Buffer.allocUnsafeSlow(this.argumentBytes);
    const copies: Buffer[] = [];
    let at = 0;
    for (let index = 0; index < this.argumentCount; index++) {
      const { from, length } = this.#argumentAt(index);
      copyShared(memory, { to: copy, at, from, end: from + length });
      copies.push(copy.subarray(at, at + length));
      at += length;
    }
    return copies;
  }
  get arguments(): readonly Uint8Array[] {
    const count = Math.min(this.argumentCount, engineLimits.calledArgumentsMax);
    const views: Uint8Array[] = [];
    for (let index = 0; index < count; index++) {
      const { from, length } = this.#argumentAt(index);
      views.push(new Uint8Array(this.#memory.buffer, from, length));
    }
    return views;
  }
}
