/**
 * The commands of one client that run at the same time. Reads for the same node share a request. If
 * a shard is written to, all its commands are in a request of their own, so that they keep their
 * order and can be repeated. The replies are merged in the order of the commands.
 *
 * Chunks are reused, because garbage collection would take longer than everything else here.
 */
import { shardsMax } from '@r-db/proto/limits.ts';
import { serverLimits } from '../../runtime/limits.ts';
import type { Attempts, ClientRequest } from './client-request.ts';
import { forwardingLimits } from './limits.ts';
import { replyEnd } from './reply-end.ts';
import type { RequestRouter } from './request-router.ts';
import { isRedirect } from './routed-request.ts';
import { explainSeveralSlots } from './several-slots.ts';
import type { SplitCommand } from './split-command.ts';

export interface ChunkOptions {
  readonly router: RequestRouter;
  readonly protocol: 2 | 3;
  readonly database: number;
  /** The patterns of the keys that scripts can use. Undefined: all keys. */
  readonly keys: readonly string[] | undefined;
  /** Whether the client has closed its connection. */
  readonly owner: { readonly isClosed: boolean; readonly client: { readonly hasLeft: boolean } };
  /** Called for the replies in order, as far as they are known. */
  readonly onReplies: (delivery: Delivery) => void;
}

export interface Delivery {
  /** Valid during the call, unless they are longer than `merged`. */
  readonly replies: Uint8Array;
  readonly length: number;
  /** Bytes that the router counts until the client has the replies. */
  readonly heldBytes: number;
  /** The chunk, if it has more commands. It waits for `continue` or `abandon`. */
  readonly rest: ClientChunk | undefined;
}

/** A command for one shard: the range [start, end) of `bytes`. */
interface Part {
  bytes: Uint8Array;
  start: number;
  end: number;
  /** The slot of its keys. Its shard can change until the command is sent again. */
  slot: number;
  writes: boolean;
  /** The node that got it did not execute it, because it no longer led the shard, or the shard was split. */
  isRedirected: boolean;
  /** It writes, and was in a request that had a lost attempt. */
  hasLostAttempt: boolean;
  /** The reply is the range [replyStart, replyEnd) of `replies`. The end is 0 if there is none. */
  replies: Uint8Array;
  replyStart: number;
  replyEnd: number;
}

/** A command of the client that was split, with the index of its first part. */
interface Split {
  readonly first: number;
  readonly command: SplitCommand;
}

const nothing = new Uint8Array(0);
/** In the place of a node: the request contains a single read. */
const alone = Number.NEGATIVE_INFINITY;
const { anyChunksKept, anyChunkPartsKept } = forwardingLimits;
const { partObjectBytes, requestObjectBytes, splitObjectBytes, splitPlaceBytes } = forwardingLimits;
const { loopCopyBytesMax } = serverLimits;
const free: ClientChunk[] = [];
/** Buffer for merged replies. Longer ones get their own. */
const merged = Buffer.allocUnsafeSlow(forwardingLimits.anyRepliesBytes);

export class ClientChunk {
  /** Number of commands of the client. */
  count = 0;
  /** Estimate of the heap that the commands keep. `run` adds their requests. */
  memoryBytes = 0;
  hasScript = false;
  /** Called when all commands have their replies. */
  onAnswered: (() => void) | undefined;
  #options: ChunkOptions | undefined;
  readonly #parts: Part[] = [];
  #partCount = 0;
  #splits: Split[] = [];
  #requests: readonly PartsRequest[] | undefined;
  #unanswered = 0;
  /** Length of the replies that were not passed on. */
  #heldBytes = 0;
  /** Number of parts whose replies were passed on. */
  #delivered = 0;
  /** Whether the last requests have brought no reply that could be passed on. */
  #isStuck = false;

  static take(): ClientChunk {
    return free.pop() ?? new ClientChunk();
  }

  /** Adds the command in the range [start, end). The bytes must not change before `run`. */
  add(bytes: Uint8Array, start: number, end: number, slot: number, writes: boolean): void {
    this.count++;
    this.memoryBytes += end - start + partObjectBytes;
    if (this.#partCount === this.#parts.length) this.#parts.push(newPart());
    const added = this.#parts[this.#partCount++] as Part;
    added.bytes = bytes;
    added.start = start;
    added.end = end;
    added.slot = slot;
    added.writes = writes;
    added.isRedirected = false;
    added.hasLostAttempt = false;
    added.replyEnd = 0;
  }

  addSplit(command: SplitCommand, writes: boolean): void {
    this.#splits.push({ first: this.#partCount, command });
    for (const part of command.parts) {
      this.add(part.command, 0, part.command.length, part.slot, writes);
      this.memoryBytes +=
        part.command.length + splitPlaceBytes * part.places.length + splitObjectBytes;
    }
    this.count -= command.parts.length - 1;
  }

  /** Sends the commands to the leaders of their shards. The chunk ends with its last reply. */
  run(options: ChunkOptions): void {
    this.#options = options;
    const requests = this.#makeRequests(0);
    this.memoryBytes += requests.length * requestObjectBytes;
    this.#send(requests);
  }

  /** Makes requests of the parts from `first` on that have no reply. */
  #makeRequests(first: number): readonly PartsRequest[] {
    const { router } = this.#options as ChunkOptions;
    const { engine } = router.services;
    const parts = this.#parts.slice(first, this.#partCount).filter(isMissing);
    let written: Set<number> | undefined;
    for (const { slot, writes } of parts) {
      if (writes) written = (written ?? new Set()).add(engine.shardOfSlot(slot));
    }
    const requests: PartsRequest[] = [];
    for (const part of parts) {
      const shard = engine.shardOfSlot(part.slot);
      const writes = written?.has(shard) === true;
      // The router repeats a redirected read only if it is alone.
      const isAlone = part.isRedirected && !writes;
      const target = isAlone ? alone : this.#targetOf(part, shard, writes);
      const known = isAlone ? undefined : requests.find((one) => one.target === target);
      if (known !== undefined) known.add(part);
      else requests.push(new PartsRequest(this, part, { writes, target }));
    }
    return requests;
  }

  /** Shards have numbers from 0, slots come behind them, and nodes have negative numbers. */
  #targetOf({ slot, isRedirected }: Part, shard: number, writes: boolean): number {
    if (!writes) return (this.#options as ChunkOptions).router.numberOfLeader(shard);
    // This node may not know yet how the shard was split, but a slot is never divided.
    return isRedirected ? shardsMax + slot : shard;
  }

  #send(requests: readonly PartsRequest[]): void {
    const { router } = this.#options as ChunkOptions;
    this.#requests = requests;
    this.#unanswered = requests.length;
    for (const request of requests) request.copyCommands();
    for (const request of requests) router.send(request);
  }

  /** One slot of each request that has no answer yet. */
  get awaitedSlots(): number[] {
    return (this.#requests ?? []).filter((one) => !one.isAnswered).map((one) => one.firstSlot);
  }

  get protocol(): 2 | 3 {
    return this.#options?.protocol ?? 2;
  }

  get database(): number {
    return this.#options?.database ?? 0;
  }

  get keys(): readonly string[] | undefined {
    return this.hasScript ? this.#options?.keys : undefined;
  }

  get isGone(): boolean {
    return this.#options?.owner.isClosed ?? true;
  }

  get hasLeft(): boolean {
    return this.#options?.owner.client.hasLeft ?? true;
  }

  get heldBytes(): number {
    return this.#heldBytes;
  }

  /** The client has closed its connection. */
  abandon(): void {
    this.#options?.router.release(this.#heldBytes);
    this.#heldBytes = 0;
    this.release();
  }

  /** Called when a request has its replies. */
  countAnswer(bytes: number): void {
    this.#heldBytes += bytes;
    this.#unanswered--;
    if (this.#unanswered === 0) this.#deliver();
  }

  /** Passes the replies on, up to the first command without one. */
  #deliver(): void {
    const { onReplies } = this.#options as ChunkOptions;
    this.#requests = undefined;
    const first = this.#delivered;
    const end = this.#endOfReplies();
    for (const { first: at, command } of this.#splits) {
      if (at >= first && at < end) this.#mergeSplit(at, command);
    }
    let length = 0;
    for (let index = first; index < end; index++) {
      const part = this.#parts[index] as Part;
      length += part.replyEnd - part.replyStart;
    }
    const replies = this.#takeReplies(end, length);
    this.#delivered = end;
    this.#isStuck = end === first;
    const isLast = end === this.#partCount;
    // Merged replies are shorter than those that the router has counted.
    const heldBytes = isLast ? this.#heldBytes : Math.min(length, this.#heldBytes);
    this.#heldBytes -= heldBytes;
    if (isLast) {
      this.onAnswered?.();
      this.release();
    }
    onReplies({ replies, length, heldBytes, rest: isLast ? undefined : this });
  }

  /** Moves the undelivered replies before the part `end` into one buffer. They have `length` bytes. */
  #takeReplies(end: number, length: number): Uint8Array {
    const isLong = length > merged.length;
    const whole = isLong ? findWholeBuffer(this.#parts.slice(this.#delivered, end)) : undefined;
    const replies = whole ?? (isLong ? Buffer.allocUnsafeSlow(length) : merged);
    let at = 0;
    for (let index = this.#delivered; index < end; index++) {
      const part = this.#parts[index] as Part;
      if (whole === undefined) {
        at = copyRange(part.replies, part.replyStart, part.replyEnd, replies, at);
      }
      part.replies = nothing;
    }
    return replies;
  }

  /** Returns the index of the first part without a reply. It never is inside of a split command. */
  #endOfReplies(): number {
    let end = this.#delivered;
    while (end < this.#partCount && !isMissing(this.#parts[end] as Part)) end++;
    const split = this.#splits.find(
      ({ first, command }) => first < end && end < first + command.parts.length,
    );
    return split?.first ?? end;
  }

  /** Sends the commands that have no replies yet. Called when the client has read the others. */
  continue(): void {
    // The router can answer before it returns, so attempts without progress would fill the stack.
    if (this.#isStuck) setImmediate(() => this.#sendRest());
    else this.#sendRest();
  }

  #sendRest(): void {
    const requests = this.#makeRequests(this.#delivered);
    // If long replies wait already, only the first missing one helps to pass them on.
    this.#send(
      this.#heldBytes > forwardingLimits.requestReplyBytes ? requests.slice(0, 1) : requests,
    );
  }

  /** The first part gets the merged reply, and the others get none. */
  #mergeSplit(first: number, { parts, merge }: SplitCommand): void {
    const own = this.#parts.slice(first, first + parts.length);
    const reply = merge(
      own.map((part) => part.replies.subarray(part.replyStart, part.replyEnd)),
      parts,
    );
    for (const part of own) part.replyEnd = part.replyStart;
    Object.assign(own[0] as Part, { replies: reply, replyStart: 0, replyEnd: reply.length });
  }

  /** Ends the use of this chunk. */
  release(): void {
    for (let index = 0; index < this.#partCount; index++) {
      const part = this.#parts[index] as Part;
      part.bytes = nothing;
      part.replies = nothing;
    }
    this.count = 0;
    this.memoryBytes = 0;
    this.hasScript = false;
    this.onAnswered = undefined;
    this.#partCount = 0;
    this.#delivered = 0;
    if (this.#splits.length > 0) this.#splits = [];
    this.#options = undefined;
    if (free.length < anyChunksKept && this.#parts.length <= anyChunkPartsKept) free.push(this);
  }
}

const isMissing = ({ replyEnd: end }: Part): boolean => end === 0;

/** Returns the buffer that consists of exactly these replies, if there is one. It needs no copy. */
function findWholeBuffer(parts: readonly Part[]): Uint8Array | undefined {
  const { replies } = parts[0] as Part;
  let at = 0;
  for (const part of parts) {
    // The first part of a split command has its whole reply.
    if (part.replyStart === part.replyEnd) continue;
    if (part.replies !== replies || part.replyStart !== at) return undefined;
    at = part.replyEnd;
  }
  return at === replies.length ? replies : undefined;
}

function newPart(): Part {
  return {
    ...{ bytes: nothing, start: 0, end: 0, slot: 0, writes: false, isRedirected: false },
    ...{ hasLostAttempt: false, replies: nothing, replyStart: 0, replyEnd: 0 },
  };
}

/** Copies the range [start, end), and returns the end of the copy. */
function copyRange(
  source: Uint8Array,
  start: number,
  end: number,
  target: Uint8Array,
  at: number,
): number {
  const length = end - start;
  if (length > loopCopyBytesMax) {
    target.set(source.subarray(start, end), at);
  } else {
    for (let offset = 0; offset < length; offset++) {
      target[at + offset] = source[start + offset] as number;
    }
  }
  return at + length;
}

interface Destination {
  readonly writes: boolean;
  /** A shard or a slot that is written to, or a node. */
  readonly target: number;
}

/** The parts of a chunk that go to the same place. */
class PartsRequest implements ClientRequest {
  readonly target: number;
  readonly parts: Part[];
  readonly writes: boolean;
  firstSlot: number;
  lastSlot: number;
  commands: Uint8Array = nothing;
  isAnswered = false;
  hasLostAttempt: boolean;
  readonly #chunk: ClientChunk;

  constructor(chunk: ClientChunk, first: Part, { writes, target }: Destination) {
    this.#chunk = chunk;
    this.parts = [first];
    this.firstSlot = first.slot;
    this.lastSlot = first.slot;
    this.target = target;
    this.writes = writes;
    this.hasLostAttempt = first.hasLostAttempt;
  }

  add(part: Part): void {
    this.parts.push(part);
    // Reads can be for several shards of a node. Then the first one decides where they go.
    if (!this.writes) return;
    this.hasLostAttempt ||= part.hasLostAttempt;
    if (part.slot < this.firstSlot) this.firstSlot = part.slot;
    if (part.slot > this.lastSlot) this.lastSlot = part.slot;
  }

  get count(): number {
    return this.parts.length;
  }

  get protocol(): 2 | 3 {
    return this.#chunk.protocol;
  }

  get database(): number {
    return this.#chunk.database;
  }

  get keys(): readonly string[] | undefined {
    return this.#chunk.keys;
  }

  get isGone(): boolean {
    return this.#chunk.isGone;
  }

  get hasLeft(): boolean {
    return this.#chunk.hasLeft;
  }

  get collectedBytes(): number {
    return this.#chunk.heldBytes;
  }

  /** Copies the commands, because the bytes of the connection are reused. */
  copyCommands(): void {
    const { parts } = this;
    let length = 0;
    for (const part of parts) length += part.end - part.start;
    const commands = Buffer.allocUnsafe(length);
    let at = 0;
    for (const part of parts) {
      const end = copyRange(part.bytes, part.start, part.end, commands, at);
      part.bytes = commands;
      part.start = at;
      part.end = end;
      at = end;
    }
    this.commands = commands;
  }

  onReplies(replies: Uint8Array, attempts?: Attempts): void {
    if (attempts?.hasLostAttempt) for (const part of this.parts) part.hasLostAttempt = part.writes;
    // The shard was split.
    if (replies.length === 0) for (const part of this.parts) part.isRedirected = true;
    let at = 0;
    for (const part of this.parts) {
      // The last replies can be missing.
      if (at >= replies.length) break;
      const end = replyEnd(replies, at);
      part.isRedirected = !attempts?.isFinal && this.parts.length > 1 && isRedirect(replies, at);
      if (!part.isRedirected) {
        const explained = explainSeveralSlots(replies, at);
        part.replies = explained ?? replies;
        part.replyStart = explained === undefined ? at : 0;
        part.replyEnd = explained?.length ?? end;
      }
      at = end;
    }
    this.isAnswered = true;
    this.#chunk.countAnswer(replies.length);
  }
}
