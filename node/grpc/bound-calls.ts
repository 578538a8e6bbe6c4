/**
 * Counts the memory of each gRPC call while bytes arrive and leave, and refuses calls without room.
 * grpc-js has no hook for this. The HTTP/2 stream of a call is a private field, so its shape is
 * checked before use.
 */
import {
  constants,
  type Http2Server,
  type Http2Session,
  type ServerHttp2Stream,
  type ServerOptions,
} from 'node:http2';
import {
  type Metadata,
  type Server,
  ServerInterceptingCall,
  type ServerInterceptor,
} from '@grpc/grpc-js';
import type { OperationError } from '@r-db/proto/generated/rdb/v1/errors.ts';
import {
  compactLastChunk,
  copyChunks,
  pushCompactly,
  waitingChunksOf,
} from '../sockets/compact-chunks.ts';
import { limits } from '../sockets/limits.ts';
import type { CallMemory, CallShare } from './call-memory.ts';
import { CallRefusal } from './call-refusal.ts';
import { attachShare } from './held-calls.ts';
import {
  callStreamBytes,
  callWindowBytes,
  connectionWindowBytes,
  headersBytesMax,
} from './limits.ts';
import { RequestMemory } from './request-memory.ts';
import { resetStream } from './reset-stream.ts';
import { noRoomError, toStatus } from './status.ts';
import { type AnswerConnection, countAnswerBytes } from './unsent-answers.ts';

type Call = Parameters<ServerInterceptor>[1];

interface CallInside extends Call {
  readonly stream?: ServerHttp2Stream;
  readonly metadata?: Metadata;
  /** It keeps views of the chunks of an incomplete message. */
  readonly decoder?: { readonly readPartialMessage: Buffer[]; readCompressFlag: Buffer };
  decompressAndMaybePush?: (entry: { readonly compressedMessage: Buffer }) => Promise<void>;
}

interface CallShape extends AnswerConnection {
  /** How long its client can leave an answer unread, until the call has a status. Default: `clientPatienceMs`. */
  readonly readingMs?: number | undefined;
  readonly messageBytesMax: number;
  readonly requestStream: boolean;
  readonly responseStream: boolean;
}

/** Returns the private fields of a call. */
export function insideOf(
  call: Call,
): Required<Pick<CallInside, 'stream' | 'metadata' | 'decoder'>> {
  const { stream, metadata, decoder } = call as CallInside;
  if (
    typeof stream?.close !== 'function' ||
    metadata === undefined ||
    decoder?.readPartialMessage === undefined
  ) {
    throw new Error('calls of grpc-js have other private fields now: bound-calls.ts needs them');
  }
  return { stream, metadata, decoder };
}

/** Ends a new call with an error. Its request is not read, so it needs no memory. */
export function refuseCall(call: Call, error: OperationError): ServerInterceptingCall {
  const { stream } = insideOf(call);
  dropInput(stream);
  const onReceiveMetadata = (): void => new CallRefusal(call, stream).refuseRest(toStatus(error));
  return new ServerInterceptingCall(call, { start: (next) => next({ onReceiveMetadata }) });
}

/**
 * Must be called for each new call before anything else uses it. Throws if the private fields of
 * grpc-js have changed, because a node must not run without this bound.
 */
export function boundCall(
  call: Call,
  memory: CallMemory,
  { messageBytesMax, requestStream, responseStream, readingMs, ...connection }: CallShape,
): CallRefusal {
  const { stream, metadata, decoder } = insideOf(call);
  const refusal = new CallRefusal(call, stream);
  widenWindow(stream.session);
  const requests = new RequestMemory(messageBytesMax);
  // Frames from the first read of a connection are already there.
  const waitingBytes =
    stream.readableLength + waitingChunksOf(stream).length * limits.chunkObjectBytes;
  const streamBytes = (Number(requestStream) + Number(responseStream)) * callStreamBytes;
  // The handler of a single request only starts when the client has ended its side of the call.
  const lacksRequest = (): boolean =>
    requests.isBegun || (!requestStream && stream.state.remoteClose === 0);
  const share = memory.openCall(bytesOf(metadata) + streamBytes + waitingBytes, {
    patienceMs: () => (stream.headersSent && !stream.writableEnded ? readingMs : undefined),
    waitsForClient: () =>
      stream.writableLength > 0 || (refusal.isRefused ? !refusal.waitsForAnswers : lacksRequest()),
    cutOff: () => {
      resetStream(stream, constants.NGHTTP2_ENHANCE_YOUR_CALM);
      watchUnsent();
    },
  });
  // grpc-js keeps and unpacks all bytes that it gets, also those of a refused call.
  const decoders = stream.listeners('data');
  stream.removeAllListeners('data');
  if (share === undefined) {
    dropInput(stream);
    // grpc-js must begin the call before it can be refused.
    process.nextTick(() => refusal.refuseRest(noRoom));
    return refusal;
  }
  attachShare(metadata, share);
  attachShare(stream, share);
  countDecompression(call, share);
  const watchUnsent = countAnswerBytes(stream, share, connection);
  stream.once('close', () => {
    share.close();
    watchUnsent();
  });
  // A client can fill its window while the call reads nothing, so chunks count from their arrival.
  stream.push = (chunk: Buffer | null) => {
    if (chunk === null || (!refusal.isRefused && share.reserve(chunk.length))) {
      return pushCompactly.call(stream, chunk);
    }
    refusal.refuseRest(noRoom);
    return false;
  };
  stream.on('data', (chunk: Buffer<ArrayBuffer>) => {
    share.release(chunk.length);
    if (refusal.isRefused || !share.reserve(requests.add(chunk))) return refusal.refuseRest(noRoom);
    for (const decode of decoders) decode.call(stream, chunk);
    decoder.readCompressFlag = copyChunks([decoder.readCompressFlag]);
    if (requests.isBegun) compactLastChunk(decoder.readPartialMessage);
    else decoder.readPartialMessage.length = 0;
  });
  // In a stream, a request is held until its answer is sent. Others are held until their call ends.
  if (!requestStream) return refusal;
  const send = call.sendMessage.bind(call);
  call.sendMessage = (message, sent) => {
    const requestBytes = requests.removeOldest();
    send(message, () => {
      share.release(requestBytes);
      sent();
    });
  };
  return refusal;
}

/** grpc-js continues to decompress a request after its call has ended, so its bytes count until then. */
function countDecompression(call: CallInside, share: CallShare): void {
  const decompress = call.decompressAndMaybePush;
  if (decompress === undefined) {
    throw new Error('grpc-js decompresses requests elsewhere now: bound-calls.ts must count that');
  }
  call.decompressAndMaybePush = (entry) => {
    const isCompressed = entry.compressedMessage[0] === 1;
    const release = isCompressed ? share.holdBytes() : undefined;
    const done = decompress.call(call, entry);
    return release === undefined ? done : done.finally(release);
  };
}

/** A refused call stays open while its client reads nothing, so further chunks must not wait in it. */
function dropInput(stream: ServerHttp2Stream): void {
  stream.push = (chunk: Buffer | null) => chunk === null && pushCompactly.call(stream, null);
}

const widened = new WeakSet<Http2Session>();

/**
 * Enlarges the receive window of the connection. grpc-js keeps the default of HTTP/2 and reports no
 * new connections, so the first call does it.
 */
function widenWindow(session: Http2Session | undefined): void {
  if (session === undefined || session.destroyed || widened.has(session)) return;
  widened.add(session);
  session.setLocalWindowSize(connectionWindowBytes);
}

/**
 * Sets HTTP/2 settings that grpc-js has no options for. By default, Node.js allows four times as
 * long headers, and a quarter of this window for each call.
 */
export function setHttp2Settings(server: Server): void {
  const { commonServerOptions } = server as unknown as { commonServerOptions?: ServerOptions };
  if (commonServerOptions?.settings === undefined) {
    throw new Error('grpc-js keeps its HTTP/2 settings elsewhere now: bound-calls.ts needs them');
  }
  commonServerOptions.settings.maxHeaderListSize = headersBytesMax;
  commonServerOptions.settings.initialWindowSize = callWindowBytes;
}

/** Returns the server of Node.js behind the only connection injector. */
export function http2ServerOf(server: Server): Http2Server {
  const { http2Servers } = server as unknown as { http2Servers?: Map<Http2Server, unknown> };
  const [found] = http2Servers?.keys() ?? [];
  if (found !== undefined) return found;
  throw new Error('grpc-js keeps its HTTP/2 servers elsewhere now: bound-calls.ts needs them');
}

const noRoom = toStatus(noRoomError);

function bytesOf(metadata: Metadata): number {
  let bytes = 0;
  for (const [name, value] of Object.entries(metadata.getMap())) {
    bytes += name.length + value.length;
  }
  return bytes;
}
