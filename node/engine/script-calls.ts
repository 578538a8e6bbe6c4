/**
 * What a script needs from the engine: its arguments, the commands that it calls, and its reply. The engine calls a
 * `ScriptHost` for EVAL and its relatives, and this object is only valid during that call.
 *
 * assembly/scripts/run-script.ts contains the other half.
 */
import type { EngineExports } from './exports.ts';
import { lengthOf } from './result.ts';

/** Runs the scripts of one thread. */
export interface ScriptHost {
  /**
   * Runs the script of the current command. `command`: its row in the command table. `protocol`: the RESP version
   * of the reply. Must not throw.
   */
  runScript(command: number, protocol: 2 | 3): number;
  /** Returns the processor time of this thread, divided by RDB_SCRIPT_LIMIT_FACTOR. It limits long transactions. */
  readonly readCpuMicroseconds: () => number;
}

/** What `runScript` returns instead of a length. */
export const ScriptResult = {
  /** `begin` has written an error. */
  Replied: -1,
  Parks: -2,
  /** The script must run again, because the leadership has changed. */
  Repeats: -3,
  OutputFull: -4,
  /** The reply is in a buffer of its own. */
  LongReply: -5,
} as const;

/** The result of a command of a script. The reply is at `replyAddress` only after `Done` and `Failed`. */
export const CallResult = {
  Done: 0,
  Unknown: 1,
  WrongArity: 2,
  Forbidden: 3,
  /** The caller must execute the command. */
  InJavaScript: 4,
  /** Undo the script, and begin it again with `writes`. */
  Writes: 5,
  /** Undo the script, and begin it again with the slot `foundSlot`. */
  FindsSlot: 6,
  OtherSlot: 7,
  Parks: 8,
  Repeats: 9,
  OutputFull: 10,
  NoMemory: 11,
  TooLong: 12,
  Failed: 100,
} as const;
export type CallResult = (typeof CallResult)[keyof typeof CallResult];

/**
 * Length of a command. Its longest strings are the arguments of the script and those that it makes, so only a command
 * that repeats a string can be longer.
 */
const commandBytesMax = 8 * 2 ** 20;
/** Commands up to this length use a buffer that exists already. */
const sharedBytes = 16 * 1024;
/** Up to this length, a loop copies faster than a call of a built-in function. */
const loopMax = 24;
/** The engine reads strings in steps of this length. */
const stepBytes = 16;

function lengthOfWords(words: readonly string[]): number {
  let length = 0;
  for (const word of words) length += word.length + stepBytes;
  return length;
}

export class ScriptCalls {
  readonly #exports: EngineExports;
  readonly #thread: number;
  /** The whole arena. */
  readonly bytes: Buffer;
  /** How much the last command did, in the unit of `callWorkMax`. */
  lastWork = 0;
  /** Arena address of the buffer for short commands; 0: there is none yet. */
  #buffer = 0;
  /** Where the reply of the script begins. */
  #start = 0;

  constructor(exports: EngineExports, memory: WebAssembly.Memory, thread: number) {
    this.#exports = exports;
    this.#thread = thread;
    this.bytes = Buffer.from(memory.buffer);
  }

  /** Number of arguments of the current command, including its name. */
  get argumentCount(): number {
    return this.#exports.argumentCount(this.#thread) >>> 0;
  }

  /**
   * Returns the arguments behind the name as texts, with one character for each byte. Undefined: they have more than
   * `bytesMax` bytes.
   */
  readArguments(bytesMax: number): string[] | undefined {
    const exports = this.#exports;
    const thread = this.#thread;
    const count = this.argumentCount;
    const texts: string[] = [];
    let bytes = 0;
    for (let index = 1; index < count; index++) {
      const at = exports.addressOfArgument(thread, index);
      const length = lengthOf(exports.lengthOfArgument(thread, index));
      bytes += length;
      if (bytes > bytesMax) return undefined;
      texts.push(this.readText(at, at + length));
    }
    return texts;
  }

  readText(start: number, end: number): string {
    if (end - start > loopMax) return this.bytes.toString('latin1', start, end);
    let text = '';
    for (let at = start; at < end; at++) text += String.fromCharCode(this.bytes[at] as number);
    return text;
  }

  /** Whether the script belongs to a transaction. */
  get isQueued(): boolean {
    return this.#exports.scriptIsQueued(this.#thread) !== 0;
  }

  /** The database of the script's keys. */
  get database(): number {
    return this.#exports.currentDatabase(this.#thread);
  }

  /** Returns the slot of `count` arguments, or -1 if they have several slots. */
  slotOf(first: number, count: number): number {
    return this.#exports.slotOfArguments(this.#thread, first, count);
  }

  /**
   * Begins the script. `slot`: -1 if it has no keys. Returns undefined, or what `runScript` must return because the
   * shard can't serve it.
   */
  begin(slot: number, writes: boolean): number | undefined {
    this.#start = this.replyAddress;
    const started = this.#exports.beginScript(this.#thread, slot, writes ? 1 : 0);
    if (started === CallResult.Done) return undefined;
    return started === CallResult.Failed ? ScriptResult.Replied : ScriptResult.Parks;
  }

  /** Whether `begin` has written a redirect to another node. */
  get isMoved(): boolean {
    return this.readText(this.#start, this.#start + 6) === '-MOVED';
  }

  undo(): void {
    this.#exports.undoScript(this.#thread);
  }

  /** `work`: as `callWorkMax`. Returns false if the script must be undone and run again. */
  end(work: number): boolean {
    return this.#exports.endScript(this.#thread, work) !== 0;
  }

  /** Whether `call` refuses a command because of its length. */
  isTooLong(words: readonly string[]): boolean {
    return lengthOfWords(words) > commandBytesMax;
  }

  /** Executes a command. */
  call(words: readonly string[]): CallResult {
    const exports = this.#exports;
    const thread = this.#thread;
    const length = lengthOfWords(words);
    if (length > commandBytesMax) return CallResult.TooLong;
    if (exports.reserveArguments(thread, words.length) === 0) return CallResult.NoMemory;
    const isShort = length <= sharedBytes;
    if (isShort && this.#buffer === 0) {
      this.#buffer = exports.allocateBuffer(thread, sharedBytes);
    }
    const buffer = isShort ? this.#buffer : exports.allocateBuffer(thread, length);
    if (buffer === 0) return CallResult.NoMemory;
    this.#writeWords(words, buffer);
    const result = exports.callFromScript(thread, words.length);
    this.lastWork = result >>> 8;
    if (!isShort) exports.freeBuffer(thread, buffer);
    return (result & 255) as CallResult;
  }

  /** Frees the buffer for commands. */
  flush(): void {
    if (this.#buffer !== 0) this.#exports.freeBuffer(this.#thread, this.#buffer);
    this.#buffer = 0;
  }

  #writeWords(words: readonly string[], buffer: number): void {
    const exports = this.#exports;
    const thread = this.#thread;
    let at = buffer;
    let index = 0;
    for (const word of words) {
      this.writeText(word, at);
      exports.putArgument(thread, index++, at, word.length);
      at += word.length + stepBytes;
    }
  }

  writeText(text: string, start: number): void {
    const { bytes } = this;
    if (text.length > loopMax) {
      // In optimised code, `write` aborts the process if its Buffer has more than 4 GiB.
      bytes.subarray(start, start + text.length).write(text, 0, 'latin1');
      return;
    }
    for (let at = 0; at < text.length; at++) bytes[start + at] = text.charCodeAt(at);
  }

  /** Address of the reply to the last command. */
  get replyAddress(): number {
    return this.#exports.scriptReply(this.#thread);
  }

  get foundSlot(): number {
    return this.#exports.scriptSlot(this.#thread);
  }

  /** Sets the RESP version of replies to commands. Each script begins with 2. */
  setProtocol(version: 2 | 3): void {
    this.#exports.setScriptProtocol(this.#thread, version);
  }

  /**
   * Runs `task` with room for longer replies, at `replyAddress`. Returns false if there is no memory. `task` was not
   * called then.
   */
  withReplyBuffer(bytes: number, task: () => void): boolean {
    if (this.#exports.openReplyBuffer(this.#thread, bytes) === 0) return false;
    try {
      task();
    } finally {
      this.#exports.closeReplyBuffer(this.#thread);
    }
    return true;
  }

  /**
   * Writes the reply of the script. Returns what `runScript` must return. Undefined: there is no memory, and the
   * script must be undone.
   */
  reply(text: string): number | undefined {
    if (text.length <= this.#exports.scriptReplyRoom(this.#thread) >>> 0) {
      this.writeText(text, this.replyAddress);
      return text.length;
    }
    if (this.isQueued) {
      // EXEC runs all its commands again, with more room.
      this.undo();
      return ScriptResult.OutputFull;
    }
    const buffer = this.#exports.makeLongReply(this.#thread, text.length);
    if (buffer === 0) return undefined;
    this.writeText(text, buffer);
    return ScriptResult.LongReply;
  }
}
