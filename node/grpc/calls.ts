/**
 * Helpers for all kinds of calls: deadlines, cancellation, errors, and writes with flow control.
 */
import {
  type handleUnaryCall,
  Metadata,
  type ServerDuplexStream,
  type ServerUnaryCall,
  type sendUnaryData,
  status,
} from '@grpc/grpc-js';
import type { OperationError } from '@r-db/proto/generated/rdb/v1/errors.ts';
import type { WaitLimit } from './batch.ts';
import type { Clock } from './grpc-context.ts';
import { holdCall } from './held-calls.ts';
import { serviceError, toServiceError } from './status.ts';

/**
 * A waiting call gets its error this long before its deadline, so that the error still arrives in
 * time. It is a fifth of the remaining time, within these bounds. A busy machine would answer too
 * late with less.
 */
const answerAheadMs = { least: 10, most: 100 };

interface Call {
  readonly cancelled: boolean;
  getDeadline(): Date | number;
}

export function waitLimitOf(call: Call, clock: Clock): WaitLimit {
  const leftMs = Number(call.getDeadline()) - Date.now();
  const aheadMs = Math.min(answerAheadMs.most, Math.max(answerAheadMs.least, leftMs / 5));
  return {
    deadlineMs: clock.monotonicMs() + leftMs - aheadMs,
    cancelled: () => call.cancelled,
  };
}

/**
 * Turns an async function into a unary handler. Unexpected errors are reported to `onFault`, and
 * the client gets INTERNAL.
 */
export function unaryHandler<Request, Response>(
  handle: (call: ServerUnaryCall<Request, Response>) => Promise<Response>,
  onFault: (fault: unknown) => void,
): handleUnaryCall<Request, Response> {
  return (call, callback: sendUnaryData<Response>) => {
    handle(call)
      .finally(holdCall(call))
      .then(
        (response) => callback(null, response),
        (error: unknown) => callback(asServiceError(error, onFault)),
      );
  };
}

/** Thrown by handlers to end the call with an error. */
export class CallError extends Error {
  readonly error: OperationError;

  constructor(error: OperationError) {
    super(error.message);
    this.error = error;
  }
}

/** Ends a streaming call with an error. */
export function endWithError(
  call: { emit(event: 'error', error: Error): unknown; readonly cancelled: boolean },
  error: unknown,
  onFault: (fault: unknown) => void,
): void {
  if (!call.cancelled) call.emit('error', asServiceError(error, onFault));
}

/** The part of a streaming call that sends messages. */
interface Writable<Response> {
  readonly cancelled: boolean;
  write(message: Response, onSent: () => void): unknown;
  once(event: string, listener: () => void): unknown;
  off(event: string, listener: () => void): unknown;
}

/**
 * Writes a message and waits until it is sent. Returns false if the client has gone.
 * grpc-js would queue 16 messages of any size, but the memory for calls only counts the first.
 * Only its encoded copy counts, so no closure or waiting function may keep `message`.
 */
export function writeMessage<Response>(
  call: Writable<Response>,
  message: Response,
): Promise<boolean> {
  if (call.cancelled) return Promise.resolve(false);
  const { promise, resolve } = Promise.withResolvers<boolean>();
  const settle = (): void => {
    for (const event of ['cancelled', 'close']) call.off(event, settle);
    resolve(!call.cancelled);
  };
  for (const event of ['cancelled', 'close']) call.once(event, settle);
  call.write(message, settle);
  return promise;
}

function asServiceError(error: unknown, onFault: (fault: unknown) => void): Error {
  if (error instanceof CallError) return toServiceError(error.error);
  if (error instanceof Error && 'code' in error && typeof error.code === 'number') return error;
  onFault(error);
  return serviceError({
    code: status.INTERNAL,
    details: 'a fault of the server; its log has the details',
    metadata: new Metadata(),
  });
}

/** Iterates over the requests of a stream. The default iterator would destroy the call after the last one, before its status is sent. */
export function readRequests<Request, Response>(
  call: ServerDuplexStream<Request, Response>,
): AsyncIterableIterator<Request> {
  return call.iterator({ destroyOnReturn: false });
}
