/**
 * Sends a transaction to the leader of its keys. With `transactions: PerSlot`, the keys can be in several slots. Then each
 * slot gets a transaction of its own, and EXEC has the replies in the order of the commands. Each of these transactions is
 * atomic, but the others are executed even if one fails.
 */

import type { AnyTransaction, QueuedCommand } from './any-transaction.ts';
import { reasonOfAbort } from './ask-leader.ts';
import type { ClientRequest } from './client-request.ts';
import { encodeCommand } from './encode-command.ts';
import { forwardingLimits } from './limits.ts';
import { isUnknown } from './partial-writes.ts';
import { isErrorReply, replyEnd } from './reply-end.ts';
import { notServed } from './request-errors.ts';
import type { RequestRouter } from './request-router.ts';
import { explainSeveralSlots } from './several-slots.ts';
import type { WatchedKeys } from './watched-keys.ts';

const begin = encodeCommand(['MULTI']);
const end = encodeCommand(['EXEC']);
const nothing = Buffer.alloc(0);
const star = 0x2a;
const noRoom = Buffer.from(
  '-UNKNOWN the command was executed, but there is no memory for the replies of its slot: read long values outside of MULTI\r\n',
);

export interface ExecuteOptions extends Pick<ClientRequest, 'protocol' | 'database' | 'keys'> {
  readonly router: RequestRouter;
  readonly transaction: AnyTransaction;
  readonly watched: WatchedKeys | undefined;
  /** The client has closed its connection. */
  readonly isGone: () => boolean;
  /** The client has closed its side of the connection. */
  readonly hasLeft: () => boolean;
  /** Called once, with the reply to EXEC. The caller releases the held bytes. */
  readonly onReply: (reply: Uint8Array, heldBytes: number) => void;
}

export function executeTransaction(options: ExecuteOptions): void {
  const { transaction, watched, onReply } = options;
  const { queued, slots } = transaction;
  if (slots.size > 1) {
    new SlotTransactions(options).sendNext();
    return;
  }
  const [slot = watched?.slot ?? 0] = slots;
  const commands = queued.map(({ command }) => command);
  send(options, {
    ...{ slot, isGone: options.isGone, hasLeft: options.hasLeft },
    commands: [watched?.encode() ?? nothing, begin, ...commands, end],
    onReplies: (all) => onReply(replyToExec(splitReplies(all)), all.length),
  });
}

interface SlotRequest {
  readonly slot: number;
  /** From MULTI to EXEC. */
  readonly commands: readonly Uint8Array[];
  readonly isGone: () => boolean;
  readonly hasLeft: () => boolean;
  readonly onReplies: (replies: Uint8Array) => void;
}

function send(
  { router, protocol, database, keys }: ExecuteOptions,
  { slot, commands, isGone, hasLeft, onReplies }: SlotRequest,
): void {
  router.send({
    ...{ firstSlot: slot, lastSlot: slot, protocol, database, keys, onReplies },
    commands: Buffer.concat(commands),
    // All writes are in one log entry, which needs one number of the session.
    count: 1,
    isTransaction: true,
    // Only requests with writes are always executed by the leader of their shard.
    writes: true,
    get isGone() {
      return isGone();
    },
    get hasLeft() {
      return hasLeft();
    },
  });
}

/** Returns the replies to all commands, or the only one if the leader was not reached. */
function splitReplies(bytes: Uint8Array): Uint8Array[] {
  const replies: Uint8Array[] = [];
  for (let at = 0; at < bytes.length;) {
    const next = replyEnd(bytes, at);
    replies.push(bytes.subarray(at, next));
    at = next;
  }
  return replies;
}

/**
 * Returns the reply to EXEC, which is the last one. The client has got QUEUED for each command. So if the leader has refused
 * one, the reply is its error, which names the reason.
 */
function replyToExec(replies: readonly Uint8Array[]): Uint8Array {
  const last = replies.at(-1) ?? nothing;
  const reason = isErrorReply(last) ? replies.find(isErrorReply) : undefined;
  return reason === undefined ? last : (explainSeveralSlots(reason, 0) ?? reason);
}

/** The part of a transaction that concerns one slot. */
interface SlotPart {
  readonly slot: number;
  readonly commands: Uint8Array[];
  /** For each command: its position in the whole transaction, and its place among the parts of a split command. */
  readonly places: { readonly position: number; readonly place: number }[];
}

/** A command without a key belongs to the slot of the command before it, or to the first slot. */
function divide(queued: readonly QueuedCommand[], firstSlot: number): SlotPart[] {
  const parts = new Map<number, SlotPart>();
  let current = firstSlot;
  const add = (slot: number, command: Uint8Array, position: number, place: number): void => {
    const known = parts.get(slot);
    const part = known ?? { slot, commands: [], places: [] };
    if (known === undefined) parts.set(slot, part);
    part.commands.push(command);
    part.places.push({ position, place });
  };
  for (const [position, { command, slot = current, split }] of queued.entries()) {
    if (split === undefined) {
      add(slot, command, position, 0);
      current = slot;
    } else {
      for (const [place, part] of split.parts.entries()) {
        add(part.slot, part.command, position, place);
      }
    }
  }
  return [...parts.values()];
}

class SlotTransactions {
  readonly #options: ExecuteOptions;
  readonly #parts: readonly SlotPart[];
  /** For each command: the replies to its parts. */
  readonly #replies: Uint8Array[][];
  /** The reason if no part was executed. */
  #error: Uint8Array | undefined;
  #mayBeExecuted = false;
  #next = 0;
  #inFlight = 0;
  #heldBytes = 0;

  constructor(options: ExecuteOptions) {
    const { queued, slots } = options.transaction;
    const [firstSlot = 0] = slots;
    this.#options = options;
    this.#parts = divide(queued, firstSlot);
    this.#replies = queued.map(() => []);
  }

  /** Sends as many transactions as can run at the same time, or replies to EXEC. */
  sendNext(): void {
    const { slotTransactions } = forwardingLimits;
    while (this.#next < this.#parts.length && this.#inFlight < slotTransactions) {
      this.#send(this.#parts[this.#next++] as SlotPart);
    }
    if (this.#inFlight === 0 && this.#next === this.#parts.length) this.#finish();
  }

  #send(part: SlotPart): void {
    this.#inFlight++;
    // The router can reply before it returns.
    let isHere = true;
    send(this.#options, {
      ...{ slot: part.slot, commands: [begin, ...part.commands, end] },
      // Another slot can be changed already, also if its reply has not arrived. So all others follow, without the client.
      isGone: () => false,
      hasLeft: () => false,
      onReplies: (all) => {
        this.#inFlight--;
        this.#takeReplies(part, all);
        if (!isHere) this.sendNext();
      },
    });
    isHere = false;
  }

  #takeReplies(part: SlotPart, all: Uint8Array): void {
    const { router } = this.#options;
    const replies = splitReplies(all);
    const last = replies.at(-1) ?? notServed;
    const isExecuted = last[0] === star;
    this.#mayBeExecuted ||= isExecuted || replies.some(isUnknown);
    const isTooLong = this.#heldBytes + all.length > forwardingLimits.anyRepliesBytes;
    if (isExecuted && isTooLong && router.isCrowded) {
      // These replies would wait for others, which could then wait for room.
      router.release(all.length);
      this.#setAll(part, noRoom);
      return;
    }
    this.#heldBytes += all.length;
    if (!isExecuted) {
      const error = replies.length === 0 ? notServed : replyToExec(replies);
      this.#error ??= error;
      this.#setAll(part, reasonOfAbort(error));
      return;
    }
    let at = last.indexOf(0x0a) + 1;
    for (const { position, place } of part.places) {
      const next = replyEnd(last, at);
      (this.#replies[position] as Uint8Array[])[place] = last.subarray(at, next);
      at = next;
    }
  }

  #setAll({ places }: SlotPart, reply: Uint8Array): void {
    for (const { position, place } of places) {
      (this.#replies[position] as Uint8Array[])[place] = reply;
    }
  }

  #finish(): void {
    const { transaction, onReply } = this.#options;
    if (!this.#mayBeExecuted && this.#error !== undefined) {
      onReply(this.#error, this.#heldBytes);
      return;
    }
    const { queued } = transaction;
    const replies = queued.map(({ split }, position) => {
      const own = this.#replies[position] as Uint8Array[];
      const reply = split === undefined ? (own[0] as Uint8Array) : split.merge(own, split.parts);
      return explainSeveralSlots(reply, 0) ?? reply;
    });
    onReply(Buffer.concat([Buffer.from(`*${queued.length}\r\n`), ...replies]), this.#heldBytes);
  }
}
