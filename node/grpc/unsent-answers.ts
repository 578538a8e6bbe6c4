/**
 * Counts the answers of a call until Node.js has freed them. The end of a call is not enough: bytes that wait for a full
 * socket stay until the client reads them, or until the connection is closed.
 */
import type { ServerHttp2Stream } from 'node:http2';
import { listenForAbort } from './abort-listeners.ts';
import type { CallShare } from './call-memory.ts';
import { delayWriteCallback } from './late-write-callback.ts';
import { droppedAnswerMs, smallAnswerBytes, stuckAnswerMs } from './limits.ts';

export interface AnswerConnection {
  readonly closeConnection: () => void;
  /** Aborts when the socket has closed. Node.js then frees the answers without a callback. */
  readonly closed?: AbortSignal | undefined;
  /** Gets each change of the call's unsent bytes. */
  readonly countUnsent?: ((bytes: number) => void) | undefined;
}

/** Returns a function to call when the call is closed or cut off. */
export function countAnswerBytes(
  stream: ServerHttp2Stream,
  share: CallShare,
  { closeConnection, closed, countUnsent }: AnswerConnection,
): () => void {
  let unsent = 0;
  let timer: NodeJS.Timeout | undefined;
  let release: (() => void) | undefined;
  let stopListening: (() => void) | undefined;
  const stopWaiting = (): void => {
    clearTimeout(timer);
    stopListening?.();
    release?.();
    release = undefined;
  };
  delayWriteCallback(stream);
  const write = stream.write.bind(stream);
  // grpc-js writes each message as one buffer, with a callback.
  stream.write = ((answer: Buffer, onSent: (error?: Error | null) => void): boolean => {
    const bytes = answer.length;
    if (bytes <= smallAnswerBytes) share.addBytes(bytes);
    else if (!share.reserve(bytes)) {
      share.cutOff();
      return false;
    }
    unsent++;
    countUnsent?.(bytes);
    return write(answer, (error) => {
      share.release(bytes);
      countUnsent?.(-bytes);
      if (--unsent === 0) stopWaiting();
      onSent(error);
    });
  }) as typeof stream.write;
  return () => {
    if (unsent === 0) return;
    timer ??= setTimeout(() => {
      if (closed?.aborted) return;
      stopListening = closed && listenForAbort(closed, stopWaiting);
      release = share.holdBytes();
      timer = setTimeout(() => {
        closeConnection();
        stopWaiting();
      }, stuckAnswerMs).unref();
    }, droppedAnswerMs).unref();
  };
}
