/**
 * CHANGEDKEYS, a command between nodes: returns the keys that this node has changed since the last call, or waits for
 * some. So other nodes can notify their clients on the port `any`. Clients can't call it.
 */
import { setTimeout as wait } from 'node:timers/promises';
import { type ChangedKeyList, ChangedKeys } from '../../engine/changed-keys.ts';
import { serverLimits } from '../../runtime/limits.ts';
import { parseInteger, type ServerCommand } from '../commands/command.ts';
import type { Services } from '../resp-context.ts';

/** What one other node has read. */
interface NodeReader {
  readonly changed: ChangedKeys;
  /** Number of the last call. If a reply was lost, the next number is wrong. */
  number: number;
  usedMs: number;
}

/** The other nodes that read changed keys here. Each has an entry, so their number is limited. */
export class NodeReaders {
  readonly #readers = new Map<string, NodeReader>();
  readonly #forgetMs: number;
  #timer: NodeJS.Timeout | undefined;

  /** `forgetMs`: how long keys are recorded for a node that doesn't read them. */
  constructor(forgetMs: number = serverLimits.changedKeysForgetMs) {
    this.#forgetMs = forgetMs;
  }

  /** Waits for changes, but not for long: the caller repeats its call. */
  async read(services: Services, id: string, number: number): Promise<ChangedKeyList> {
    const { clock, engine } = services;
    const untilMs = clock.monotonicMs() + serverLimits.changedKeysWaitMs;
    this.#timer ??= setInterval(
      () => this.#closeUnused(clock.monotonicMs() - this.#forgetMs),
      this.#forgetMs,
    ).unref();
    const reader = this.#readers.get(id);
    if (reader === undefined || number !== reader.number + 1) {
      // The call whose reply is lost can still wait. It must not take the keys of later calls.
      const changed = new ChangedKeys(engine.arena);
      changed.listen();
      reader?.changed.close();
      this.#readers.set(id, { changed, number, usedMs: untilMs });
      return { keys: [], isIncomplete: true };
    }
    reader.number = number;
    reader.usedMs = untilMs;
    for (;;) {
      const list = reader.changed.read(serverLimits.changedKeysOfNode);
      const isLate = clock.monotonicMs() >= untilMs;
      if (list.isIncomplete || list.keys.length > 0 || isLate) return list;
      await wait(serverLimits.changedKeysMs);
    }
  }

  #closeUnused(beforeMs: number): void {
    for (const [id, { changed, usedMs }] of this.#readers) {
      if (usedMs >= beforeMs) continue;
      changed.close();
      this.#readers.delete(id);
    }
    if (this.#readers.size > 0) return;
    clearInterval(this.#timer);
    this.#timer = undefined;
  }
}

/** `CHANGEDKEYS reader number`. */
export const changedKeysCommand: ServerCommand = {
  name: 'CHANGEDKEYS',
  arity: 3,
  run: async ({ arguments: given, services, reply }) => {
    const number = parseInteger(given[2]) ?? 0;
    const id = given[1]?.toString('latin1') ?? '';
    return reply.bulk(packList(await services.tracking.readers.read(services, id, number)));
  },
};

/** One byte for `isIncomplete`. Then each key with its length. */
function packList({ keys, isIncomplete }: ChangedKeyList): Buffer {
  const bytes = keys.reduce((sum, { length }) => sum + 4 + length, 1);
  const packed = Buffer.allocUnsafe(bytes);
  let at = packed.writeUInt8(isIncomplete ? 1 : 0);
  for (const key of keys) {
    at = packed.writeUInt32LE(key.length, at);
    at += packed.write(key, at, 'latin1');
  }
  return packed;
}

/** Reads the reply to CHANGEDKEYS. Undefined: it is an error, or the node is gone. */
export function unpackList(reply: Uint8Array): ChangedKeyList | undefined {
  const packed = Buffer.from(reply.buffer, reply.byteOffset, reply.length);
  if (packed[0] !== 0x24) return undefined;
  const start = packed.indexOf(0x0a) + 1;
  const end = packed.length - 2;
  const keys: string[] = [];
  for (let at = start + 1; at < end;) {
    const from = at + 4;
    at = from + packed.readUInt32LE(at);
    keys.push(packed.toString('latin1', from, at));
  }
  return { keys, isIncomplete: packed[start] !== 0 };
}
