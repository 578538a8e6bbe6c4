/**
 * Bounds the memory of all gRPC calls of a node together. It counts headers, requests that are
 * incomplete or in progress, and answers that clients haven't read. grpc-js only bounds single
 * messages, and a node has thousands of calls.
 *
 * Without room, calls that wait for their client are cut off, those with the longest silence first.
 * If there are none, new messages are refused.
 */

import { serverLimits } from '../runtime/limits.ts';
import type { SpareMemory } from '../runtime/spare-memory.ts';
import {
  callBytes,
  callBytesPerMsMin,
  callQuietMs,
  callSearchMs,
  clientPatienceMs,
  measuredCalls,
} from './limits.ts';

/** What `CallMemory` needs from a call. */
export interface Cuttable {
  /** Returns how long it can now wait for its client while there is room. Default: `clientPatienceMs`. */
  patienceMs?(): number | undefined;
  /** True if the client hasn't finished its request or hasn't read its answer. */
  waitsForClient(): boolean;
  /** Ends the call at once and frees its memory. */
  cutOff(): void;
}

export interface CallMemoryOptions {
  readonly bytesMax: number;
  readonly monotonicMs: () => number;
  /** Called for each call that was cut off. */
  readonly onCutOff?: () => void;
  /** The unused memory of the process, for the copies of long values. Undefined: it has no limit. */
  readonly spare?: Pick<SpareMemory, 'canGrow' | 'keepReserve' | 'prepareCopy'> | undefined;
}

export class CallMemory {
  readonly #options: CallMemoryOptions;
  readonly #calls = new Set<CallShare>();
  #bytes = 0;
  #readBytes = 0;
  #streams = 0;
  /** The garbage of ended and refused calls has no share, so the memory of the process is measured, too. */
  #isProcessFull = false;
  #searchAgainMs = 0;

  constructor(options: CallMemoryOptions) {
    this.#options = options;
  }

  get bytes(): number {
    return this.#bytes;
  }

  get bytesMax(): number {
    return this.#options.bytesMax;
  }

  /** It can be negative. */
  get freeBytes(): number {
    return this.bytesMax - this.#bytes - this.#readBytes;
  }

  /** False: no value should be read now, because the answer would have no room. */
  get hasRoom(): boolean {
    return this.freeBytes >= 0;
  }

  /** Whether the process has memory to encode a value of `countRead`. The counted bytes miss the garbage of ended calls. */
  canEncode(bytes: number): boolean {
    // This value and the others of this turn are not encoded yet. Their copies must leave the reserve free.
    const missingBytes = serverLimits.messageCopies * this.#readBytes;
    return this.#options.spare?.canGrow({ bytes, missingBytes, isRead: true }) ?? true;
  }

  /**
   * Counts values that were copied for answers. They count here until `releaseRead`, even if the
   * answers take long.
   */
  countRead(bytes: number): void {
    this.#readBytes += bytes;
    this.#options.spare?.prepareCopy(serverLimits.messageCopies * bytes);
  }

  /**
   * Releases bytes of `countRead`. The answers are sent in this turn of the event loop, and then
   * count with their calls.
   */
  releaseRead(bytes: number): void {
    if (bytes === 0) return;
    setImmediate(() => {
      this.#readBytes -= bytes;
    });
  }

  /** Call this for each stream of HTTP/2. Those that never become calls leave garbage, too. */
  countStream(): void {
    if (++this.#streams % measuredCalls !== 0) return;
    this.#isProcessFull = this.#options.spare?.keepReserve() === false;
  }

  /** Registers a new call. Returns undefined if there is no room for it. */
  openCall(headerBytes: number, call: Cuttable): CallShare | undefined {
    if (this.#isProcessFull && this.#calls.size >= measuredCalls) return undefined;
    const share = new CallShare(this, call);
    this.#calls.add(share);
    if (share.reserve(callBytes + headerBytes)) return share;
    share.close();
    return undefined;
  }

  /**
   * Cuts off calls that have waited too long for their clients. The server calls this regularly.
   */
  cutOffLate(): void {
    const nowMs = this.#options.monotonicMs();
    for (const one of this.#calls) {
      if (nowMs - one.lastActiveMs > one.patienceMs && one.waitsForClient) this.#cutOff(one);
    }
  }

  /**
   * Called by a share that needs room. Returns false if there is none, even after other calls were
   * cut off.
   */
  makeRoom(bytes: number, forWhom: CallShare): boolean {
    const { bytesMax, monotonicMs } = this.#options;
    if (this.#bytes + bytes <= bytesMax) return true;
    const nowMs = monotonicMs();
    if (nowMs < this.#searchAgainMs) return false;
    const quiet = [...this.#calls]
      // Calls with little memory stay: they wait for good reasons, as health checks and watches do.
      .filter((one) => one !== forWhom && one.bytes >= 4 * callBytes)
      .filter((one) => nowMs - one.lastActiveMs >= callQuietMs && one.waitsForClient)
      .sort((left, right) => left.lastActiveMs - right.lastActiveMs);
    for (const one of quiet) {
      if (this.#bytes + bytes <= bytesMax) break;
      this.#cutOff(one);
    }
    const isRoom = this.#bytes + bytes <= bytesMax;
    if (!isRoom) this.#searchAgainMs = nowMs + callSearchMs;
    return isRoom;
  }

  /** Called when the bytes of a share or of the decoded batches change. */
  countBytes(bytes: number): void {
    this.#bytes += bytes;
  }

  nowMs(): number {
    return this.#options.monotonicMs();
  }

  removeCall(share: CallShare): void {
    this.#calls.delete(share);
  }

  #cutOff(call: CallShare): void {
    call.cutOff();
    this.#options.onCutOff?.();
  }
}

/** The memory of one call. */
export class CallShare {
  readonly #memory: CallMemory;
  readonly #call: Cuttable;
  #bytes = 0;
  #lastActiveMs: number;
  #closed = false;
  /** The open call, and each piece of work that needs its request. */
  #holders = 1;

  constructor(memory: CallMemory, call: Cuttable) {
    this.#memory = memory;
    this.#call = call;
    this.#lastActiveMs = memory.nowMs();
  }

  get bytes(): number {
    return this.#bytes;
  }

  /** When the client last sent or read anything, in monotonic milliseconds. */
  get lastActiveMs(): number {
    return this.#lastActiveMs;
  }

  get patienceMs(): number {
    return (this.#call.patienceMs?.() ?? clientPatienceMs) + this.#bytes / callBytesPerMsMin;
  }

  get waitsForClient(): boolean {
    return this.#call.waitsForClient();
  }

  /** Reserves bytes. Returns false if there is no room; then nothing is counted. */
  reserve(bytes: number): boolean {
    if (!this.#memory.makeRoom(bytes, this)) return false;
    this.addBytes(bytes);
    return true;
  }

  /** Counts bytes even if there is no room. */
  addBytes(bytes: number): void {
    if (this.#closed) return;
    this.#lastActiveMs = this.#memory.nowMs();
    this.#bytes += bytes;
    this.#memory.countBytes(bytes);
  }

  release(bytes: number): void {
    this.addBytes(-Math.min(bytes, this.#bytes));
  }

  /** The bytes count even after `close`, until the returned function is called once. */
  holdBytes(): () => void {
    if (this.#holders++ === 0) this.#memory.countBytes(this.#bytes);
    return () => this.#removeHolder();
  }

  #removeHolder(): void {
    if (--this.#holders === 0) this.#memory.countBytes(-this.#bytes);
  }

  cutOff(): void {
    this.close();
    this.#call.cutOff();
  }

  /** Called when the call has ended. */
  close(): void {
    if (this.#closed) return;
    this.#closed = true;
    this.#removeHolder();
    this.#memory.removeCall(this);
  }
}
