/**
 * The messages that PUBLISH and SPUBLISH leave behind. The commands of a call can be undone and run again. So the
 * messages are kept until the call has ended, and the caller sends them when its writes are committed.
 */
import { copyOfShared } from './copy-shared.ts';
import { type EngineExports, Register } from './exports.ts';

/** A message for the subscribers of a channel. Its bytes never change. */
export interface Publication {
  /** One character for each byte. */
  readonly channel: string;
  readonly message: Uint8Array;
  /** By SPUBLISH: for subscribers of shard channels. */
  readonly isSharded: boolean;
  /**
   * Only for an event of a key: whether this node leads the key, or another one. Clients on the port `direct` get only the
   * events of their node.
   */
  readonly eventOf?: 'this-node' | 'other-node';
}

/**
 * Returns the number of subscribers on this node, and for the port `any` also those that other nodes have reported.
 * -1: a part of the patterns could not be matched in time, so the message is refused.
 */
export type CountReceivers = (channel: string, isSharded: boolean) => number;

/** An engine that can publish. */
export interface PublishingEngine {
  readonly keptMessages: KeptMessages;
  /** Whether a part of a reply was sent, and the next call continues it. No message may come in between. */
  isInReply(connection: number): boolean;
}

const nothing: readonly Publication[] = [];

export class KeptMessages {
  countReceivers: CountReceivers = () => 0;
  /** `countReceivers` adds its work here, in the unit of `callWorkMax`. */
  work = 0;
  readonly #exports: EngineExports;
  readonly #thread: number;
  readonly #bytes: Buffer;
  readonly #count: Uint32Array;
  #kept: Publication[] = [];

  constructor(exports: EngineExports, memory: WebAssembly.Memory, thread: number) {
    this.#exports = exports;
    this.#thread = thread;
    this.#bytes = Buffer.from(memory.buffer);
    const registers = exports.registersAddress(thread);
    this.#count = new Uint32Array(memory.buffer, registers + Register.publications * 4, 1);
  }

  /**
   * Keeps the message of the current command. The engine calls this. `index`: how many messages before it are still
   * valid. Returns what `keepMessage` in assembly/env.ts returns.
   */
  keepMessage(index: number, isSharded: boolean): number {
    const exports = this.#exports;
    const thread = this.#thread;
    const at = exports.addressOfArgument(thread, 1);
    const channel = this.#bytes.toString('latin1', at, at + exports.lengthOfArgument(thread, 1));
    this.work = 0;
    const receivers = this.countReceivers(channel, isSharded);
    if (receivers < 0) return -1 - Math.floor(this.work);
    this.#kept.length = index;
    const from = exports.addressOfArgument(thread, 2);
    const message = copyOfShared(this.#bytes, from, from + exports.lengthOfArgument(thread, 2));
    this.#kept.push({ channel, message, isSharded });
    return receivers + Math.floor(this.work) * 2 ** 32;
  }

  /** Returns the messages of the last call of `execute`, once. */
  takeMessages(): readonly Publication[] {
    const count = this.#count[0] as number;
    if (count === 0) return nothing;
    const kept = this.#kept;
    this.#kept = [];
    this.#count[0] = 0;
    kept.length = count;
    return kept;
  }
}
