/**
 * Limits the time in which gRPC connections are read in one turn of the event loop. Node.js would handle all calls and
 * frames that have arrived, before any heartbeat. It has no public way to pause an HTTP/2 session, so this stops the TCP handles.
 */
import type { ServerHttp2Session } from 'node:http2';
import type { Socket } from 'node:net';
import { peekHandle, type TcpHandle } from '../sockets/private-handle.ts';
import { blockedWriteCheckMs, readTurnMs } from './limits.ts';

/** Frames that belong to no call, and have an event. */
export const frameEvents = ['goaway', 'ping', 'remoteSettings'] as const;

export class ReadPace {
  readonly #monotonicMs: () => number;
  readonly #open = new Set<TcpHandle>();
  readonly #stopped = new Set<TcpHandle>();
  /** The connections that were read in this round. They wait for its end, because the kernel would report them first again. */
  readonly #served = new Set<TcpHandle>();
  #turnsOfRound = 0;
  /** When the time for reading ends in this turn, in monotonic milliseconds; 0: nothing was read. */
  #overMs = 0;
  #isOver = false;
  #turnEnd: NodeJS.Immediate | undefined;
  #writeCheck: NodeJS.Timeout | undefined;

  constructor(monotonicMs: () => number) {
    this.#monotonicMs = monotonicMs;
  }

  /** Call this for each new connection. `socket`: the accepted one, below TLS. */
  watchSession(session: ServerHttp2Session, socket: Socket): void {
    const handle = peekHandle(socket);
    if (handle === undefined) return;
    this.#open.add(handle);
    socket.once('close', () => {
      this.#open.delete(handle);
      this.#stopped.delete(handle);
    });
    const countWork = (): void => this.#countWork(handle);
    for (const event of frameEvents) session.on(event, countWork);
    session.on('stream', (stream) => {
      countWork();
      stream.once('close', countWork);
      const push = stream.push.bind(stream);
      stream.push = (chunk: Buffer | null) => {
        countWork();
        return push(chunk);
      };
    });
  }

  #countWork(handle: TcpHandle): void {
    const nowMs = this.#monotonicMs();
    this.#overMs ||= nowMs + readTurnMs;
    this.#served.add(handle);
    this.#requestTurnEnd();
    if (this.#isOver || nowMs < this.#overMs) return;
    this.#isOver = true;
    for (const other of this.#open) {
      other.readStop();
      this.#stopped.add(other);
    }
  }

  #requestTurnEnd(): void {
    this.#turnEnd ??= setImmediate(() => this.#endTurn());
  }

  #endTurn(): void {
    this.#turnEnd = undefined;
    // A round ends when a turn has time left. New connections must not prolong it for ever.
    if (!this.#isOver || ++this.#turnsOfRound >= this.#open.size) {
      this.#served.clear();
      this.#turnsOfRound = 0;
    }
    this.#overMs = 0;
    this.#isOver = false;
    for (const handle of this.#stopped) {
      if (this.#served.has(handle)) this.#keepStopped(handle);
      else this.#resumeReading(handle);
    }
  }

  /** Node.js reads again after each write that had to wait. */
  #keepStopped(handle: TcpHandle): void {
    handle.readStop();
    this.#requestTurnEnd();
  }

  /** Node.js itself stops reading while a write waits. Otherwise a client that reads nothing could fill the memory. */
  #resumeReading(handle: TcpHandle): void {
    if (handle.writeQueueSize > 0) {
      this.#writeCheck ??= setTimeout(() => {
        this.#writeCheck = undefined;
        this.#requestTurnEnd();
      }, blockedWriteCheckMs).unref();
      return;
    }
    this.#stopped.delete(handle);
    handle.readStart();
  }
}
