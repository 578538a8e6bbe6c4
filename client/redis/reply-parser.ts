/** Parses replies of the Redis protocol (RESP2), which arrive in chunks of any length. */
import { lineBytesMax, listDepthMax, replyBytesMax, replyElementsMax } from './limits.ts';

/** An error that the server has returned as a reply. */
export class ReplyError extends Error {}

/** An integer is a bigint only if a number would lose digits. */
export type Reply = string | number | bigint | null | Buffer | ReplyError | readonly Reply[];

/** The other side doesn't speak the Redis protocol. */
export class ProtocolError extends Error {}

/** A reply exceeds a limit, although it can follow the protocol. */
export class LongReplyError extends ProtocolError {
  /** Such as `more than 1024 MiB`. */
  readonly excess: string;

  constructor(excess: string) {
    super(`a reply has ${excess}`);
    this.excess = excess;
  }
}

/** The result for an element whose end has not arrived. */
const incomplete = Symbol('incomplete');
/** The result for the start of a list that has elements. */
const opened = Symbol('opened');

type Element = Reply | typeof incomplete | typeof opened;

interface OpenList {
  readonly length: number;
  readonly elements: Reply[];
}

const lineEnd = 13;
const lineFeed = 10;

export class ReplyParser {
  #chunk: Buffer = Buffer.alloc(0);
  #at = 0;
  #later: Buffer[] = [];
  #laterBytes = 0;
  /** Length that the next element has at least. So a long value is joined only once. */
  #bytesMin = 1;
  /** End of an incomplete value in `#chunk`. */
  #valueEnd = 0;
  /** The incomplete lists of the current reply, the outermost first. So each element is parsed only once. */
  readonly #lists: OpenList[] = [];
  /** Sum of the lengths of all lists that have begun in the current reply. */
  #elements = 0;
  /** Bytes of the current reply that are parsed. */
  #parsedBytes = 0;

  /** Bytes that are not parsed yet. Directly after a reply, these are all bytes behind it. */
  get unusedBytes(): number {
    return this.#chunk.length - this.#at + this.#laterBytes;
  }

  push(chunk: Buffer): void {
    this.#later.push(chunk);
    this.#laterBytes += chunk.length;
  }

  /** Returns the next reply, or undefined if it has not arrived completely. Throws ProtocolError. */
  next(): Reply | undefined {
    while (this.unusedBytes >= this.#bytesMin) {
      if (this.#chunk.length - this.#at < this.#bytesMin) this.#join();
      // Servers send empty lines while a reply takes long, to keep the connection open.
      while (this.#lists.length === 0 && this.#chunk[this.#at] === lineFeed) this.#at++;
      const start = this.#at;
      this.#valueEnd = 0;
      const element = this.#parseElement();
      if (element === incomplete) {
        this.#at = start;
        this.#bytesMin = Math.max(this.#valueEnd, this.#chunk.length + 1) - start;
      } else {
        this.#parsedBytes += this.#at - start;
        this.#bytesMin = 1;
        const reply = element === opened ? undefined : this.#addElement(element);
        if (reply !== undefined) return reply;
      }
      if (this.#parsedBytes + this.#bytesMin > replyBytesMax) {
        throw new LongReplyError(`more than ${replyBytesMax / 2 ** 20} MiB`);
      }
    }
    return undefined;
  }

  /** Returns the reply if this element completes it. */
  #addElement(element: Reply): Reply | undefined {
    let complete = element;
    for (let list = this.#lists.at(-1); list !== undefined; list = this.#lists.at(-1)) {
      if (list.elements.push(complete) < list.length) return undefined;
      complete = list.elements;
      this.#lists.pop();
    }
    this.#elements = 0;
    this.#parsedBytes = 0;
    return complete;
  }

  /** Returns all bytes behind the last reply. They begin something that is no reply. */
  takeUnused(): Buffer {
    this.#join();
    const rest = this.#chunk.subarray(this.#at);
    this.#at = this.#chunk.length;
    this.#bytesMin = 1;
    return rest;
  }

  #join(): void {
    if (this.#later.length === 0) return;
    const rest = this.#chunk.subarray(this.#at);
    const [first] = this.#later;
    this.#chunk =
      rest.length === 0 && this.#later.length === 1 && first !== undefined
        ? first
        : Buffer.concat([rest, ...this.#later]);
    this.#at = 0;
    this.#later = [];
    this.#laterBytes = 0;
  }

  #parseElement(): Element {
    const kind = this.#chunk[this.#at];
    const end = this.#chunk.indexOf(lineEnd, this.#at);
    if (end < 0 && this.#chunk.length - this.#at > lineBytesMax) {
      throw new ProtocolError(`a line is longer than ${lineBytesMax} bytes`);
    }
    // The line feed must have arrived, too.
    if (kind === undefined || end < 0 || end + 1 >= this.#chunk.length) return incomplete;
    const line = this.#chunk.toString('latin1', this.#at + 1, end);
    this.#at = end + 2;
    switch (kind) {
      case 43: // +
        return line;
      case 45: // -
        return new ReplyError(line);
      case 58: // :
        return parseInteger(line);
      case 36: // $
        return this.#parseText(parseLength(line));
      case 42: // *
        return this.#openList(parseLength(line));
      default:
        throw new ProtocolError(`unexpected ${JSON.stringify(String.fromCharCode(kind) + line)}`);
    }
  }

  #parseText(length: number): Buffer | null | typeof incomplete {
    if (length < 0) return null;
    const end = this.#at + length;
    if (end + 2 > this.#chunk.length) {
      this.#valueEnd = end + 2;
      return incomplete;
    }
    const text = this.#chunk.subarray(this.#at, end);
    this.#at = end + 2;
    return text;
  }

  #openList(length: number): Element {
    if (this.#lists.length >= listDepthMax) {
      throw new ProtocolError(`more than ${listDepthMax} lists are nested`);
    }
    if (length < 0) return null;
    if (length === 0) return [];
    this.#elements += length;
    if (this.#elements > replyElementsMax) {
      throw new LongReplyError(`more than ${replyElementsMax} elements`);
    }
    this.#lists.push({ length, elements: [] });
    return opened;
  }
}

/** NaN would pass each comparison with a limit. */
function parseLength(line: string): number {
  const length = Number(line);
  if (Number.isInteger(length)) return length;
  throw new ProtocolError('a value or a list has no length');
}

function parseInteger(line: string): number | bigint {
  const number = Number(line);
  return Number.isSafeInteger(number) || !/^-?\d+$/.test(line) ? number : BigInt(line);
}
