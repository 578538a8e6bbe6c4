/**
 * Parses an answer of the API server without ever holding an object that is too large.
 *
 * The limit of etcd is no protection. JSON needs six bytes for each `<`, and each `{}` takes more
 * than fifty bytes of memory. So the size must be known before `JSON.parse` runs.
 */
import { jsonDepthMax, jsonEntryBytes, jsonKeyBytesMax, watchLineBytesMax } from './limits.ts';

/** Keys from the outside to a value. The key of each element of an array is empty. */
type Path = readonly string[];

export interface ObjectBound {
  /** Bytes of the JSON text, plus `jsonEntryBytes` for each field and element. An object with more than `jsonDepthMax` levels is above any bound. */
  readonly bytesMax: number;
  /** Strings that an `OversizedObject` keeps in addition to its identity. */
  readonly keptFields?: readonly Path[];
  /** Removes unused fields from each object at once, so that a long list needs less memory. */
  trimObject?(object: object): object;
}

/** Replaces an object above its bound. It has only the kept fields, so never write it back. */
export class OversizedObject {
  readonly isOversized = true;
}

/** Places of the bounded objects in each kind of answer. */
const objectPaths = { whole: [], list: ['items', ''], watch: ['object'] } as const;
const identity = ['name', 'namespace', 'uid', 'resourceVersion'].map((key) => ['metadata', key]);
const [quote, backslash, colon, comma, openBrace, closeBrace, openBracket, closeBracket] =
  Buffer.from('"\\:,{}[]');

/** Parses one JSON text. Its methods throw SyntaxError if the text is invalid. */
export class BoundedJson {
  readonly #bytesMax: number;
  readonly #objectPath: Path;
  readonly #keptPaths: readonly Path[];
  readonly #trimObject: (object: object) => object;
  readonly #path: string[] = [];
  /** The text around the objects. It has `{"$":index}` in the place of each. */
  #envelope = '';
  readonly #objects: unknown[] = [];
  #object: { parts: Buffer[]; bytes: number; readonly rest: OversizedObject } | undefined;
  #state: 'outside' | 'string' | 'escape' = 'outside';
  /** The start of the last string, and its path if it is a kept field. */
  #text: number[] = [];
  #keptPath: Path | undefined;

  constructor(
    answer: keyof typeof objectPaths,
    { bytesMax, keptFields = [], trimObject = (object) => object }: ObjectBound,
  ) {
    this.#trimObject = trimObject;
    this.#bytesMax = bytesMax;
    this.#objectPath = objectPaths[answer];
    this.#keptPaths = [...identity, ...keptFields].map((path) => [...this.#objectPath, ...path]);
  }

  addChunk(chunk: Buffer): void {
    const path = this.#path;
    let start = 0;
    for (let at = 0; at < chunk.length; at++) {
      const byte = chunk[at] as number;
      if (this.#state !== 'outside') at = this.#readString(chunk, at);
      else if (byte === quote) {
        this.#state = 'string';
        this.#text = [];
      } else if (byte === colon) {
        path[path.length - 1] = String.fromCharCode(...this.#text);
        this.#keptPath = this.#keptPaths.find((kept) => this.#isAt(kept));
      } else if (byte === comma) this.#startEntry();
      else if (byte === openBrace || byte === openBracket) {
        if (this.#isAt(this.#objectPath)) {
          this.#storePart(chunk.subarray(start, at));
          start = at;
          this.#object = { parts: [], bytes: 0, rest: new OversizedObject() };
        }
        path.push('');
        this.#startEntry();
      } else if (byte === closeBrace || byte === closeBracket) {
        path.pop();
        if (!this.#isAt(this.#objectPath)) continue;
        this.#storePart(chunk.subarray(start, at + 1));
        start = at + 1;
        this.#finishObject();
      }
    }
    this.#storePart(chunk.subarray(start));
  }

  /** Returns the value after the last chunk; undefined if the text is blank. */
  finishText(): unknown {
    if (this.#path.length === 0 && this.#envelope.trim() === '') return undefined;
    return JSON.parse(this.#envelope, (_, value: { readonly $?: number } | null) =>
      value?.$ === undefined ? value : this.#objects[value.$],
    );
  }

  #isAt(path: Path): boolean {
    return path.length === this.#path.length && path.every((key, at) => key === this.#path[at]);
  }

  #startEntry(): void {
    this.#keptPath = undefined;
    if (this.#object === undefined) return;
    this.#object.bytes += this.#path.length > jsonDepthMax ? Infinity : jsonEntryBytes;
  }

  /** Returns the position of the closing quote, or the end of the chunk. */
  #readString(chunk: Buffer, start: number): number {
    let at = this.#state === 'escape' ? start + 1 : start;
    while (at < chunk.length && chunk[at] !== quote) at += chunk[at] === backslash ? 2 : 1;
    const bytesMax = this.#keptPath === undefined ? jsonKeyBytesMax : this.#bytesMax;
    const end = Math.min(at, chunk.length, start + bytesMax - this.#text.length);
    for (let index = start; index < end; index++) this.#text.push(chunk[index] as number);
    if (at < chunk.length) {
      this.#state = 'outside';
      this.#keepField();
    } else this.#state = at > chunk.length ? 'escape' : 'string';
    return at;
  }

  #keepField(): void {
    if (this.#keptPath === undefined || this.#object === undefined) return;
    const keys = this.#keptPath.slice(this.#objectPath.length);
    let parent = this.#object.rest as object as Record<string, unknown>;
    for (const key of keys.slice(0, -1)) {
      parent[key] ??= {};
      parent = parent[key] as Record<string, unknown>;
    }
    // The name of a Role can have any length.
    const isWhole = this.#text.length < this.#bytesMax;
    parent[keys.at(-1) ?? ''] = isWhole ? JSON.parse(`"${Buffer.from(this.#text)}"`) : '';
  }

  #storePart(part: Buffer): void {
    const object = this.#object;
    if (object === undefined) {
      this.#envelope += part.toString();
      if (this.#envelope.length > watchLineBytesMax) throw new SyntaxError('the text is too long');
      return;
    }
    object.bytes += part.length;
    if (object.bytes > this.#bytesMax) object.parts = [];
    else object.parts.push(part);
  }

  #finishObject(): void {
    if (this.#object === undefined) return;
    const { parts, bytes, rest } = this.#object;
    this.#object = undefined;
    this.#envelope += `{"$":${this.#objects.length}}`;
    if (bytes > this.#bytesMax) this.#objects.push(rest);
    else this.#objects.push(this.#trimObject(JSON.parse(Buffer.concat(parts).toString())));
  }
}
