/**
 * Skips a command that has no room in memory. The client gets an error for this one command, and
 * its connection can stay open. The skipper receives the command from its first byte, in pieces of any
 * length. The engine has already validated the part of the frame that had arrived.
 */
import { inputLimits } from './limits.ts';

const star = 0x2a;
const lineFeed = 0x0a;
const nameInHead = /^\*[1-9]\d*\r\n\$\d+\r\n([^\r]*)/;
/** These commands change what the next commands of their connection do. */
const changesConnection =
  /^(MULTI|EXEC|DISCARD|(UN)?WATCH|SELECT|AUTH|HELLO|RESET|QUIT|CLIENT|READ(ONLY|WRITE)|[PS]?UNSUBSCRIBE)$/i;

export class CommandSkipper {
  #head = '';
  /**
   * Number of arguments that are not complete; undefined: the first line of the command is not
   * complete.
   */
  #arguments: number | undefined;
  /** Missing bytes of the current argument, including its line end. */
  #missing = 0;
  /** The number in the current, incomplete line. */
  #number = 0;

  /**
   * Whether a command with this first byte can be skipped. An inline command can't: it has no
   * length prefixes.
   */
  static canSkip(first: number | undefined): boolean {
    return first === star;
  }

  /** Whether the next commands mean the same without this one. Valid when the command is over. */
  get isIndependent(): boolean {
    const name = nameInHead.exec(this.#head)?.[1];
    return name !== undefined && !changesConnection.test(name);
  }

  /**
   * Returns how many of these bytes belong to the command, and whether the command ends with them.
   */
  skip(bytes: Uint8Array): { readonly length: number; readonly isOver: boolean } {
    const head = bytes.subarray(0, inputLimits.skippedHeadBytes - this.#head.length);
    this.#head += String.fromCharCode(...head);
    let at = 0;
    while (at < bytes.length) {
      if (this.#missing > 0) {
        const taken = Math.min(this.#missing, bytes.length - at);
        this.#missing -= taken;
        at += taken;
      } else {
        this.#readHeader(bytes[at++] ?? 0);
      }
      if (this.#arguments === 0 && this.#missing === 0) return { length: at, isOver: true };
    }
    return { length: at, isOver: false };
  }

  #readHeader(byte: number): void {
    if (byte >= 0x30 && byte <= 0x39) {
      this.#number = this.#number * 10 + (byte - 0x30);
    } else if (byte === lineFeed) {
      if (this.#arguments === undefined) {
        this.#arguments = this.#number;
      } else {
        this.#arguments--;
        this.#missing = this.#number + 2;
      }
      this.#number = 0;
    }
  }
}
