/** The service `rdb.v1.KeyValue`. Every method except Scan uses `runBatch`. */
import type {
  handleUnaryCall,
  ServerDuplexStream,
  ServerUnaryCall,
  ServerWritableStream,
  UntypedHandleCall,
} from '@grpc/grpc-js';
import { Consistency } from '@r-db/proto/generated/rdb/v1/common.ts';
import type { OperationError } from '@r-db/proto/generated/rdb/v1/errors.ts';
import {
  GetResponse,
  KeyValueService,
  type OperationResult,
  ScanResponse,
} from '@r-db/proto/generated/rdb/v1/key_value.ts';
import { listenForAbort } from './abort-listeners.ts';
import type { RequestCase } from './accept-operation.ts';
import { userOf } from './authorize.ts';
import { runBatch } from './batch.ts';
import { decodeRequest } from './bounded-reader.ts';
import {
  CallError,
  endWithError,
  readRequests,
  unaryHandler,
  waitLimitOf,
  writeMessage,
} from './calls.ts';
import { encodeOnce } from './encode-message.ts';
import { runEncodedBatch } from './encoded-batch.ts';
import type { GrpcContext } from './grpc-context.ts';
import { holdCall } from './held-calls.ts';
import { parkMsMax } from './limits.ts';
import { decodeLater, EncodedRequest } from './pace-calls.ts';
import { runScan } from './scan-stream.ts';
import { operationError, shutdownError, unimplemented } from './status.ts';
import { decodeStreamRequest, encodeStreamAnswer } from './stream-messages.ts';

type Case = RequestCase['$case'];
type RequestOf<C extends Case> = Extract<RequestCase, { $case: C }>['value'];
type ResponseOf<C extends Case> = Extract<
  NonNullable<OperationResult['outcome']>,
  { $case: C }
>['value'];

const defaultOptions = {
  consistency: Consistency.UNSPECIFIED,
  requestId: undefined,
};

/** The definition of the service. Batches and their answers are bytes, because the engine decodes and encodes them. */
export const encodedKeyValueService = {
  ...decodeLater({
    ...KeyValueService,
    get: encodeOnce(KeyValueService.get, GetResponse),
    scan: encodeOnce(KeyValueService.scan, ScanResponse),
  }),
  batch: keepEncoded(KeyValueService.batch),
  stream: keepEncoded(KeyValueService.stream),
};

function keepEncoded<Method extends object>(method: Method) {
  return {
    ...method,
    requestDeserialize: (bytes: Buffer) => new EncodedRequest(() => bytes),
    responseSerialize: ({ buffer, byteOffset, length }: Uint8Array): Buffer =>
      Buffer.from(buffer, byteOffset, length),
  };
}

/** Implements `encodedKeyValueService`. */
export function keyValueService(
  context: GrpcContext,
  onFault: (fault: unknown) => void,
): Record<keyof typeof KeyValueService, UntypedHandleCall> {
  function singleHandler<C extends Case>($case: C): handleUnaryCall<RequestOf<C>, ResponseOf<C>> {
    return unaryHandler(async (call) => {
      const request = { $case, value: call.request } as RequestCase;
      const results = await runBatch(
        context,
        { operations: [{ request }], ...defaultOptions },
        { ...waitLimitOf(call, context.clock), user: userOf(context, call) },
      );
      return singleResponse($case, results);
    }, onFault);
  }
  return {
    get: singleHandler('get'),
    set: singleHandler('set'),
    delete: singleHandler('delete'),
    increment: singleHandler('increment'),
    append: singleHandler('append'),
    touch: singleHandler('touch'),
    batch: unaryHandler(async (call: ServerUnaryCall<Uint8Array, Uint8Array>) => {
      const answer = await runEncodedBatch(context, call.request, {
        ...waitLimitOf(call, context.clock),
        user: userOf(context, call),
      });
      if (answer instanceof Uint8Array) return answer;
      throw new CallError(answer);
    }, onFault),
    stream: (call: EncodedStream) => {
      answerStream(context, call).catch((error: unknown) => endWithError(call, error, onFault));
    },
    scan: (call: Parameters<typeof runScan>[1]) => {
      runScan(context, call)
        .finally(holdCall(call))
        .then(
          () => call.end(),
          (error: unknown) => endWithError(call, error, onFault),
        );
    },
    watch: (call: ServerWritableStream<unknown, unknown>) => {
      call.emit('error', unimplemented('KeyValue.Watch'));
    },
  };
}

type EncodedStream = ServerDuplexStream<Uint8Array, Uint8Array>;

/**
 * Answers batches in order. Reads the next batch only when the client has accepted the last answer.
 * When the node shuts down, the current batch is still answered. Batches after it aren't executed,
 * so the call must not end with OK.
 */
async function answerStream(context: GrpcContext, call: EncodedStream): Promise<void> {
  const { closing, clock } = context;
  const user = userOf(context, call);
  const requests = readRequests(call);
  // A waiting function keeps its old variables. So each batch has its own, or idle streams would hold uncounted memory.
  async function answerNextBatch(): Promise<boolean> {
    const next = closing.aborted ? undefined : await readUnlessAborted(requests, closing);
    if (next === undefined) throw shutdownError();
    if (next.done) return false;
    const { tag, batch, timeoutMs } = decodeRequest(next.value, decodeStreamRequest);
    const patience = {
      deadlineMs: clock.monotonicMs() + (timeoutMs ?? parkMsMax),
      cancelled: () => call.cancelled,
      user,
    };
    const answer =
      batch === undefined
        ? operationError('INVALID', 'batch must be set')
        : await runEncodedBatch(context, batch, patience).finally(holdCall(call));
    return writeMessage(call, encodeStreamAnswer(answer, tag));
  }
  let isOpen = true;
  while (isOpen) isOpen = await answerNextBatch();
  if (!call.cancelled) call.end();
}

/** Returns undefined if the signal aborts first. */
async function readUnlessAborted(requests: AsyncIterator<Uint8Array>, signal: AbortSignal) {
  // Each read needs its own promise, because a pending one keeps the results of all its races.
  const { promise, resolve } = Promise.withResolvers<undefined>();
  const onAbort = (): void => resolve(undefined);
  const stopListening = listenForAbort(signal, onAbort);
  try {
    return await Promise.race([requests.next(), promise]);
  } finally {
    stopListening();
  }
}

function singleResponse<C extends Case>(
  $case: C,
  results: OperationResult[] | OperationError,
): ResponseOf<C> {
  if (!Array.isArray(results)) throw new CallError(results);
  const outcome = results[0]?.outcome;
  if (outcome?.$case === 'error') throw new CallError(outcome.value);
  if (outcome?.$case !== $case) throw new Error(`a ${$case} was answered by ${outcome?.$case}`);
  return outcome.value as ResponseOf<C>;
}
