/**
 * Sends all output of one RESP connection. Replies leave in the order of their commands, even if
 * the first ones wait for their commit. Also tracks whether the client reads its replies.
 */
import type { Outcome } from '../replication/batches.ts';
import { compactLastChunk, copyChunks } from '../sockets/compact-chunks.ts';
import { limits } from '../sockets/limits.ts';
import { HeldReply } from './any/held-reply.ts';
import type { Client } from './client-state.ts';
import { findExternalTarget } from './commands/external-topology.ts';
import { HeldReplies } from './held-replies.ts';
import type { LongReply } from './long-value.ts';
import type { Recipient } from './outbox.ts';
import type { PushFrame } from './pubsub/push-frames.ts';
import { bytesOf, memoryOf, PushQueue } from './pubsub/push-queue.ts';
import type { Subscriber } from './pubsub/subscriptions.ts';
import { RedirectRewriter } from './redirect-rewriter.ts';
import type { ConnectionContext } from './resp-context.ts';
import { Reply } from './resp-reply.ts';
import { SharedOutput } from './shared-output.ts';
import type { SpoolingSocket } from './spooling-socket.ts';

const lineEnd = Buffer.from('\r\n');

export class ConnectionOutput implements Recipient, Subscriber {
  outStart = 0;
  outEnd = 0;
  holdsOutbox = false;
  readonly client: Client;
  readonly isDirect: boolean;

  readonly #context: ConnectionContext;
  readonly #socket: SpoolingSocket;
  /** Only for clients outside of Kubernetes that get redirects. */
  readonly #redirects: RedirectRewriter | undefined;
  /** Bytes of the replies that wait for their commit. */
  #heldBytes = 0;
  /** Replies to writes that are not committed yet, and all replies after them. */
  #uncommitted: HeldReplies | undefined;
  #long: LongReply | undefined;
  #choked = false;
  #chokedSinceMs = 0;
  /** The number of bytes that were written to the socket. */
  #writtenBytes = 0;
  /** While the client is choked: `#sentBytes` when it last read something. */
  #readBytes = 0;
  /** The unsent bytes of the socket stay in the arena, so they count as no extra memory. */
  #isUnsentInArena = false;
  /** Heap of the commands that can't continue until the choked client reads. */
  #commandBytes = 0;
  /** Copies of the last output of a choked client, which the socket gets in one write. */
  #tail: Buffer[] | undefined;
  /** Only for clients that get messages. */
  #pushes: PushQueue | undefined;
  #shared: SharedOutput | undefined;
  #isInReply = false;

  constructor(
    context: ConnectionContext,
    socket: SpoolingSocket,
    { client, isDirect }: Pick<Subscriber, 'client' | 'isDirect'>,
  ) {
    this.#context = context;
    this.#socket = socket;
    this.client = client;
    this.isDirect = isDirect;
    if (isDirect && client.isExternal) {
      this.#redirects = new RedirectRewriter((address) => findExternalTarget(context, address));
    }
  }

  get unsentBytes(): number {
    return this.#socket.unsentBytes;
  }

  /** When the client stopped reading replies, monotonic milliseconds; 0: it reads them. */
  get chokedSinceMs(): number {
    return this.#choked ? this.#chokedSinceMs : 0;
  }

  /**
   * True: run no further commands. The client does not read its replies, or the last writes are not
   * committed.
   */
  get isBlocked(): boolean {
    // A client that only listens can always end its subscriptions.
    const isChoked = this.#choked && !this.client.isListening;
    return isChoked || this.#uncommitted !== undefined;
  }

  /** Whether further commands must wait until other connections have sent their replies (`flowing-replies.ts`). */
  isCrowded(hasWaited: boolean): boolean {
    return this.#context.unsent.flowing.isCrowded(hasWaited) && this.#socket.isStream;
  }

  get holdsReplyRoom(): boolean {
    return this.#long instanceof HeldReply;
  }

  get holdsArena(): boolean {
    return this.isInReply && !this.holdsReplyRoom;
  }

  get isClosed(): boolean {
    return this.#socket.destroyed;
  }

  get isEmpty(): boolean {
    return this.outStart === this.outEnd;
  }

  get uncommitted(): HeldReplies | undefined {
    return this.#uncommitted;
  }

  /** Sends an error that is the reply to no single command. */
  emitError(error: string): void {
    const reply = new Reply(this.client.protocol);
    reply.error(error);
    this.#context.statistics.countError(reply.errorCode);
    const bytes = reply.bytes();
    this.emit(bytes, bytes.length);
  }

  /** Sends a copy of the first `length` bytes, after the replies that wait for their commit. */
  emit(bytes: Uint8Array, length: number): void {
    if (this.#uncommitted === undefined) {
      const changed = this.#redirects?.rewriteRedirects(bytes, length);
      this.#context.outbox.append(this, changed ?? bytes, changed?.length ?? length);
    } else {
      this.#uncommitted.append(bytes, length);
      // Without room, the client can't know whether its writes were kept, as after the loss of a leader.
      if (this.#context.unsent.hold(length)) this.#heldBytes += length;
      else this.destroy();
    }
  }

  /** A part of a reply was sent, so no message can follow it. */
  get isInReply(): boolean {
    return this.#isInReply || this.#long !== undefined;
  }

  /** The last output ended inside of a reply (`isInReply`), or at its end. */
  endPart(isInReply: boolean): void {
    const held = this.#uncommitted;
    if (held !== undefined) {
      // Only the commit sends this output.
      held.hasPart ||= isInReply || this.#isInReply;
      held.endsInReply = isInReply;
      return;
    }
    this.#isInReply = isInReply;
    this.#sendPushes();
  }

  /**
   * Sends a message, which is not a reply. It doesn't wait for the commit of writes. Returns whether the socket needs
   * another write for it.
   */
  push(frame: PushFrame): boolean {
    if (this.isClosed) return false;
    const { clock, outbox } = this.#context;
    this.#pushes ??= new PushQueue();
    const pushes = this.#pushes;
    const isSlow = pushes.isTooSlow(this.#socket.unsentBytes + bytesOf(frame), clock.monotonicMs());
    if (isSlow) {
      this.#context.unsent.cutOff(this);
      return false;
    }
    if (this.isInReply) {
      pushes.add(frame);
      if (this.#choked) this.#countUnsent();
      return false;
    }
    const isFirst = this.isEmpty;
    const [first] = frame;
    if (frame.length === 1 && first !== undefined && first.length < limits.shortChunkBytes) {
      outbox.append(this, first, first.length);
      return isFirst;
    }
    outbox.flushOne(this);
    for (const part of frame) {
      // All subscribers share a long part.
      if (part.length < limits.shortChunkBytes) this.write(part);
      else this.#write(part, 'shared');
    }
    return true;
  }

  #sendPushes(): void {
    if (this.isInReply) return;
    for (const frame of this.#pushes?.take() ?? []) this.push(frame);
  }

  /** Sends the replies that have waited for their commit. */
  emitHeld({ replies, endsInReply }: HeldReplies): void {
    for (const reply of replies) this.emit(reply, reply.length);
    this.endPart(endsInReply);
    this.endReplies();
  }

  /** The client doesn't have the replies to all commands that were executed. */
  get hasMissingReplies(): boolean {
    return this.#uncommitted !== undefined || this.client.awaitsReplies;
  }

  /** Call this when the client may have all its replies. It then gets the messages that have waited for them. */
  endReplies(): void {
    if (this.client.tracking !== undefined) this.#context.tracking.sendTo(this);
  }

  /** Holds back all further replies until `batches` more batches are resolved. */
  holdReplies(batches: number, arrivedMs: number): void {
    this.#uncommitted ??= new HeldReplies(arrivedMs);
    this.#uncommitted.waitFor(batches);
  }

  /**
   * Records the outcome of one batch. Returns the held replies if it was the last one; the caller
   * sends them or fails.
   */
  resolveBatch(outcome: Outcome): HeldReplies | undefined {
    const held = this.#uncommitted;
    if (held?.resolved(outcome) !== true) {
      return undefined;
    }
    this.#uncommitted = undefined;
    this.#releaseHeld();
    return held;
  }

  /**
   * Writes to the socket; called by the outbox. Returns false if the socket still uses the bytes.
   */
  write(bytes: Uint8Array): boolean {
    if (!this.#choked || this.isClosed) return this.#write(bytes, 'own');
    // Messages continue to arrive. Each waiting write would keep its objects and a whole outbox alive.
    this.#tail ??= [];
    this.#tail.push(copyChunks([bytes]));
    compactLastChunk(this.#tail);
    if (bytesOf(this.#tail) >= limits.shortChunkBytes) this.#writeTail();
    else {
      this.#noticeProgress();
      this.#countUnsent();
    }
    return true;
  }

  #writeTail(): void {
    const tail = this.#tail;
    if (tail === undefined) return;
    this.#tail = undefined;
    this.#write(tail.length === 1 ? (tail[0] as Buffer) : copyChunks(tail), 'own');
  }

  /** Sends all output, and then closes this side of the connection. */
  endOutput(): void {
    this.#context.outbox.flushOne(this);
    this.#writeTail();
    this.#socket.end();
    // The client can keep its side open for seconds, and must not count as a receiver meanwhile.
    void this.#context.pubsub.removeClient(this);
  }

  #write(bytes: Uint8Array, memory: 'own' | 'arena' | 'shared'): boolean {
    this.#writeTail();
    if (this.#socket.destroyed) {
      return true;
    }
    this.#context.statistics.addOutputBytes(bytes.length);
    this.#writtenBytes += bytes.length;
    if (this.#socket.write(bytes)) {
      return true;
    }
    if (memory === 'shared') {
      this.#shared ??= new SharedOutput(this.#context.unsent);
      this.#shared.addPart(bytes, this.#writtenBytes - bytes.length);
    }
    if (!this.#choked) {
      this.#choked = true;
      this.#chokedSinceMs = this.#context.clock.monotonicMs();
      this.#readBytes = this.#sentBytes;
    } else {
      this.#noticeProgress();
    }
    this.#isUnsentInArena = memory === 'arena';
    // Commands don't wait for messages, which can arrive without end.
    const isReply = memory === 'own' && this.#pushes === undefined;
    if (isReply && this.#socket.isStream) this.#context.unsent.flowing.addOutput(this);
    this.#countUnsent();
    return false;
  }

  /** Counts the heap of commands like unsent replies, until the choked client reads. This can disconnect it. */
  countStalledCommands(bytes: number): void {
    this.#commandBytes = bytes;
    if (!this.isClosed) this.#countUnsent();
  }

  /** Reports the memory of a choked client. This can disconnect it. */
  #countUnsent(): void {
    const sharedBytes = this.#shared?.releaseSent(this.#sentBytes) ?? 0;
    const inSocket = this.#isUnsentInArena ? 0 : this.#socket.unsentBytes - sharedBytes;
    const waiting = memoryOf(this.#tail ?? []) + (this.#pushes?.memoryBytes ?? 0);
    const objects = this.#shared?.objectBytes ?? 0;
    this.#context.unsent.set(this, inSocket + waiting + objects + this.#commandBytes);
  }

  /** All bytes that the kernel has accepted. */
  get #sentBytes(): number {
    return this.#writtenBytes - this.#socket.unsentBytes;
  }

  /**
   * Messages arrive although the client has not read the earlier ones. If it reads, it doesn't count as choked for
   * longer and longer.
   */
  #noticeProgress(): void {
    const readBytes = this.#sentBytes;
    if (readBytes <= this.#readBytes) return;
    this.#readBytes = readBytes;
    this.#chokedSinceMs = this.#context.clock.monotonicMs();
    // Its place among the slow clients follows from this time.
    this.#context.unsent.delete(this);
  }

  spoolInput(): void {
    if (this.client.user.isLoggedIn) this.#socket.spoolInput(this.#context.spools);
  }

  /** The kernel has accepted everything that was written. */
  onSent(): void {
    this.#choked = false;
    this.#commandBytes = 0;
    this.#shared?.releaseAll();
    this.#context.unsent.delete(this);
    this.#context.outbox.releaseBuffer(this);
    this.#writeTail();
  }

  beginLongValue(value: LongReply): void {
    this.#long = value;
  }

  dropLongValue(): void {
    this.#long?.unpin();
    this.#long = undefined;
  }

  /**
   * Sends as much of the long value as the socket accepts and the time for clients allows. Returns
   * true when all is sent.
   */
  sendLongValue(): boolean {
    const { outbox, time } = this.#context;
    const long = this.#long;
    outbox.flushOne(this);
    if (this.#choked || time.isOver) {
      return false;
    }
    if (long?.send((bytes) => this.#write(bytes, 'arena') && !time.isOver) !== true) {
      return false;
    }
    this.#long = undefined;
    if (!long.silent) {
      this.#redirects?.endValue();
      outbox.append(this, lineEnd, lineEnd.length);
    }
    this.#sendPushes();
    return true;
  }

  #releaseHeld(): void {
    this.#context.unsent.release(this.#heldBytes);
    this.#heldBytes = 0;
  }

  /** Drops the connection, and the replies that are not sent. */
  destroy(): void {
    this.#socket.destroy();
    // The bound must see at once that it has room again, or it disconnects further clients.
    this.#shared?.releaseAll();
  }

  /**
   * Releases the memory and buffers of unsent replies. Called once, when the connection is closed.
   */
  free(): void {
    void this.#context.pubsub.removeClient(this);
    this.#context.tracking.stop(this);
    this.#shared?.releaseAll();
    this.#context.unsent.delete(this);
    this.#releaseHeld();
    this.#long?.unpin();
    this.outEnd = this.outStart;
    this.#context.outbox.releaseBuffer(this);
  }
}
