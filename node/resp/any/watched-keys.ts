/**
 * The keys that a client watches on the port `any`, with their versions. The next transaction takes them to the
 * leader of the keys, which compares the versions.
 */
import { engineLimits } from '../../engine/limits.ts';
import { messages } from '../../engine/reply-texts.ts';
import type { InputAllowance } from '../input-allowance.ts';
import { inputLimits } from '../limits.ts';
import type { ClientRequest } from './client-request.ts';
import { encodeCommand } from './encode-command.ts';
import { replyEnd } from './reply-end.ts';
import type { RequestRouter } from './request-router.ts';

/** Memory of a key in addition to its name. */
const entryBytes = 64;

const unknownCommand = Buffer.from('-ERR');

export interface ReadOptions extends Pick<ClientRequest, 'protocol' | 'database'> {
  readonly router: RequestRouter;
  readonly isGone: () => boolean;
  /** Called once, with the reply to WATCH. The caller releases the held bytes. */
  readonly onReply: (reply: Uint8Array, heldBytes: number) => void;
}

export class WatchedKeys {
  readonly slot: number;
  readonly #allowance: InputAllowance;
  /** The keys are Latin-1 texts, because a short buffer would keep its whole pool alive. */
  readonly #words: string[] = ['WATCHVERSION'];
  #bytes = 0;

  constructor(allowance: InputAllowance, slot: number) {
    this.#allowance = allowance;
    this.slot = slot;
  }

  /** Returns whether there is memory for the keys. */
  reserve(keys: readonly Uint8Array[]): boolean {
    const bytes = keys.reduce((sum, { length }) => sum + length + entryBytes, 0);
    const isLong =
      this.#words.length + 2 * keys.length > engineLimits.commandArgumentsMax ||
      this.#bytes + bytes > engineLimits.watchedBytesMax;
    const isShort = this.#bytes + bytes <= inputLimits.queuedShortBytes;
    if (isLong || !this.#allowance.takeQueued('heap', bytes, isShort)) return false;
    this.#bytes += bytes;
    return true;
  }

  /** Asks the leader for the versions of keys, and adds them. */
  read(keys: readonly Buffer[], options: ReadOptions, subcommand = 'WATCHED'): void {
    const { router, protocol, database, isGone, onReply } = options;
    router.send({
      ...{ firstSlot: this.slot, lastSlot: this.slot, protocol, database, count: keys.length },
      commands: Buffer.concat(keys.map((key) => encodeCommand(['OBJECT', subcommand, key]))),
      // Only requests with writes are always executed by the leader of their shard.
      writes: true,
      get isGone() {
        return isGone();
      },
      onReplies: (all) => {
        // During an upgrade, the leader can be an older node.
        if (
          subcommand === 'WATCHED' &&
          unknownCommand.equals(all.subarray(0, unknownCommand.length))
        ) {
          router.release(all.length);
          this.read(keys, options, 'VERSION');
          return;
        }
        const added = this.#add(keys, all);
        if (typeof added !== 'number') onReply(added, all.length);
        else if (added === keys.length) onReply(Buffer.from('+OK\r\n'), all.length);
        else {
          router.release(all.length);
          this.read(keys.slice(added), options, subcommand);
        }
      },
    });
  }

  /** Adds keys with the replies to `OBJECT`, of which the last ones can be missing. Returns their number, or an error. */
  #add(keys: readonly Buffer[], replies: Uint8Array): number | Uint8Array {
    let at = 0;
    for (const [index, key] of keys.entries()) {
      if (at >= replies.length) return index > 0 ? index : Buffer.from(messages.CLUSTER_DOWN);
      const end = replyEnd(replies, at);
      const reply = Buffer.from(replies.subarray(at, end));
      if (reply[0] === 0x2d) return reply;
      // An older leader replies with a null for an absent key.
      this.addVersion(key, reply[0] === 0x3a ? reply.toString('latin1', 1, reply.length - 2) : '0');
      at = end;
    }
    return keys.length;
  }

  /** Adds a key with a version that the client has read before. */
  addVersion(key: Buffer, version: string): void {
    this.#words.push(key.toString('latin1'), version);
  }

  /** Returns the command that lets EXEC fail if a key has changed. */
  encode(): Buffer {
    return encodeCommand(this.#words);
  }

  free(): void {
    this.#allowance.releaseQueued('heap', this.#bytes);
    this.#bytes = 0;
  }
}
