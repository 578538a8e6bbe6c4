/**
 * Collects the replies of one request (request-execution.ts), and converts them to and from records of
 * the session table. Each `end` is a byte offset in the commands of the request.
 */
import { copyChunks } from '../../sockets/compact-chunks.ts';
import { dropLastReply } from './too-long-replies.ts';

const lineEnd = Buffer.from('\r\n');
const nothing = Buffer.alloc(0);
/** A recorded answer begins with the length of the commands that it covers. */
const coveredBytes = 4;

export class RequestReplies {
  readonly #replies: Uint8Array[] = [];
  /** The first command without a record, and the index of its reply. */
  #unrecordedAt = 0;
  #unrecordedReply = 0;

  get hasUnrecorded(): boolean {
    return this.#replies.length > this.#unrecordedReply;
  }

  add(bytes: Uint8Array): void {
    this.#replies.push(bytes);
  }

  /** Copies the value, so that the caller can unpin it. */
  addLongValue(value: Uint8Array): void {
    // The copy includes a single piece before it, so `joinReplies` need not copy the reply to a GET again.
    const head = this.#replies.length === 1 ? this.#replies.splice(this.#unrecordedReply) : [];
    this.#replies.push(Buffer.concat([...head, value, lineEnd]));
  }

  /** Adds the replies that an earlier attempt has recorded. Returns the end of their commands. */
  addRecord(record: Uint8Array): number {
    const covered = Buffer.from(record.buffer, record.byteOffset).readUInt32LE();
    this.#replies.push(record.subarray(coveredBytes));
    return this.#unrecordedAt + covered;
  }

  /** Returns a record of the replies since the last `markRecorded`. */
  encodeRecord(end: number): Uint8Array {
    const covered = Buffer.alloc(coveredBytes);
    covered.writeUInt32LE(end - this.#unrecordedAt);
    // A session table can keep it for hours. A buffer from the pool would keep 64 KiB alive.
    return copyChunks([covered, ...this.#replies.slice(this.#unrecordedReply)]);
  }

  markRecorded(end: number): void {
    this.#unrecordedAt = end;
    this.#unrecordedReply = this.#replies.length;
  }

  /** Gives the command before `end` an error instead of its incomplete reply. */
  refuseLast(commands: Uint8Array, end: number, error: Buffer): void {
    const unrecorded = this.#replies.splice(this.#unrecordedReply);
    this.#replies.push(
      dropLastReply(unrecorded, commands.subarray(this.#unrecordedAt, end)),
      error,
    );
  }

  /** Call this once. The pieces become garbage, so the next copy can use their memory. */
  joinReplies(): Uint8Array {
    const [first = nothing] = this.#replies;
    return this.#replies.length > 1 ? Buffer.concat(this.#replies.splice(0)) : first;
  }
}
