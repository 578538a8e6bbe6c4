/**
 * Bounds of the gRPC services of a data thread. Their relations are checked when the module loads.
 */
import { strict as assert } from 'node:assert';
import { shardsMax } from '@r-db/proto/limits.ts';
import { limits as replication } from '../replication/core/limits.ts';

const MiB = 1024 * 1024;

/**
 * Operations in a batch. Decoding it and encoding its answer occupy the thread for some
 * milliseconds.
 */
export const batchOperationsMax = 4096;
/** Tags, lengths and other short numbers in an encoded batch. An operation with all its fields has 19. */
export const batchNumbersMax = 20 * batchOperationsMax;
/** The same for other requests. A scan can name every shard, each with its own tag. */
export const requestNumbersMax = 2 * shardsMax + 64;
/** Length of a text in a request, such as the name of a node or a service. Answers and errors repeat it. */
export const requestTextBytesMax = 4096;
/** Operations that run before the next look at the clock. They take about 2 ms. */
export const batchSliceOperations = 1024;
/** The same for appends. Each copies its whole value, which takes about 0.1 ms for each MiB. */
export const batchSliceAppends = 4;
/** Bytes of keys and values in a batch of several operations. A single operation can be larger. */
export const batchBytesMax = MiB;
/**
 * Bytes of values in the answer to several reads. The client must repeat the other reads. gRPC
 * clients accept messages of 4 MiB by default.
 */
export const answerBytesMax = 3 * MiB;
/** Bytes that a message can have in addition to the longest key and the longest value. */
export const messageOverheadBytesMax = MiB;
/** Reads in the first engine call of a batch, when the size of the values is still unknown. */
export const firstReadsMax = 16;
/** Reads in one engine call, even if the values are small. */
export const batchReadsMax = 1024;

/**
 * How long operations wait for a shard that is busy or changes its leader. An earlier deadline
 * counts instead.
 */
export const parkMsMax = 5_000;
/**
 * How long a write can wait for its commit without a deadline. A client without a deadline wants to
 * know the outcome, so this is the longest time that `setTimeout` supports.
 */
export const commitMsMax = 2 ** 31 - 1;
/**
 * How long a hand-over can take until the topology shows it. An earlier deadline counts instead.
 */
export const handOverMsMax = 5_000;
/** The part of that time within which it must begin. The rest is for the hand-over itself. */
export const handOverBeginShare = 0.5;
/** The longest single wait for a shard. After it, the operation is tried again in any case. */
export const parkStepMsMax = 250;
/** Operations of one thread that wait at the same time. Further ones get OVERLOADED. */
export const parkedOperationsMax = 16_384;
/** Bytes of the operations of one thread that wait at the same time. */
export const parkedBytesMax = 64 * MiB;
/** The minimum wait before a retry that OVERLOADED and NO_LEADER ask for. */
export const retryAfterMs = 50;
/** The minimum wait before a backup reads a shard again. */
export const backupRetryMs = 1_000;

/** Keys in a page of a scan: the default, and the maximum that a request can ask for. */
export const scanPageKeysDefault = 256;
export const scanPageKeysMax = 4096;
/**
 * The largest page that is sent, whatever the request asks for. To read and encode it takes about 3
 * ms.
 */
export const scanSliceKeys = 512;
/** Bytes of keys and values after which a page ends. */
export const scanPageBytesMax = MiB;
/**
 * The longest pattern. The time to match is proportional to the length of the pattern times that of
 * the key.
 */
export const scanMatchBytesMax = 1024;

/**
 * Concurrent calls on one connection (`SETTINGS_MAX_CONCURRENT_STREAMS` of HTTP/2). Clients queue
 * further ones. All of them can begin in one turn of the event loop, and each takes about 50 µs to
 * begin.
 */
export const callsPerConnectionMax = 128;
/** A connection that is silent for this time gets a ping. Without an answer it is closed. */
export const keepaliveMs = 60_000;
export const keepaliveTimeoutMs = 20_000;
/** After the end of its HTTP/2 session, a socket has this time to deliver the last bytes. */
export const endedSessionMs = 3_000;

/** Bytes of an open call without content: its objects in grpc-js, in Node.js and in HTTP/2. */
export const callBytes = 8 * 1024;
/** After so many new calls, the node measures its memory. So many can also be open in a full process. More: it grows unnoticed. */
export const measuredCalls = 256;
/**
 * Refused calls whose errors are unsent. Beyond this, the node closes connections that have more than a few of them.
 * More: their objects exceed the memory limit. Fewer: a short overload ends connections.
 */
export const refusedCallsMax = 1024;
export const refusedCallsOfConnection = 4;
/** Further bytes for each direction in which a call is a stream. Measured: 11 KB of heap with one, and 16 KB with both. */
export const callStreamBytes = 6 * 1024;
/** Bytes of the objects of a decoded operation and its result, without key and value. */
export const decodedOperationBytes = 1280;
/** An empty operation has only a tag and a length. */
export const encodedOperationBytesMin = 2;
/**
 * Part of the memory for calls from which batches wait before they are decoded. Larger: requests and answers are refused
 * earlier. Smaller: fewer writes share a commit.
 */
export const decodedShare = 1 / 2;
/** Batches with at most so many tags and lengths pass the waiting ones, so that bulk work doesn't delay single operations. */
export const shortBatchNumbers = 512;
/**
 * Part of the memory for calls that strangers can use, for health checks and reflection. Larger: they can take more of it
 * away from users.
 */
export const strangersShare = 1 / 16;
/**
 * Calls of all connections without a login in one period, which take about 10 ms. After that, a connection is closed unless
 * it has only a few.
 */
export const strangerCallsMax = 100;
export const strangerCallsOfConnection = 3;
export const strangerPeriodMs = 250;
/** Other work counts as so many of these calls, by the time that it can take. */
export const strangerCosts = {
  frame: 1 / 10,
  /** Five bytes are enough for a message. */
  decodedByte: 1 / 256,
  /** Each compressed message gets its own stream of zlib. */
  compressedByte: 1 / 32,
  receivedByte: 1 / 32_768,
  /** Node.js accepts a thousand invalid frames before it ends their connection. */
  protocolError: 10,
} as const;
/**
 * The work of all frames of one such call, which is enough for a hundred requests of reflection. More: frames that wait in
 * open calls take more memory.
 */
export const strangerCostOfCallMax = 50;
/** A frame is copied if its read was more than so many times as long. Lower: long values are copied once more. */
export const sharedReadRatioMax = 4;
/** How often the received bytes of strangers are counted. Longer: a flood can fill more connections before it is noticed. */
export const strangerSweepMs = 50;
/** Bytes of a message without content in a stream. Many empty messages must also count. */
export const messageObjectsBytes = 256;
/** The same if it is compressed. grpc-js unpacks all messages of a frame at once, each with its own buffers of zlib. */
export const compressedMessageBytes = 32 * 1024;
/** The largest factor by which gzip data can grow when it is decompressed. */
export const gzipRatioMax = 1032;
/**
 * Bytes that a client can send on one connection, and in one call, before the server reads them
 * (flow control of HTTP/2). A busy thread reads once in a turn of its event loop, so a client can
 * send one window in each turn. With the default of 64 KiB, long values had a ninth of the
 * throughput of the Redis protocol. With more, one read would occupy the thread for longer.
 */
export const connectionWindowBytes = MiB;
export const callWindowBytes = MiB / 4;
/**
 * Time for reading all connections in one turn of the event loop. The current read of up to 64 KiB is completed. Longer:
 * heartbeats are later. Shorter: ordinary clients with long values are paused on a busy host.
 */
export const readTurnMs = 50;
/** How often a paused connection checks whether its write still waits. Shorter: clients that read nothing cost more time. */
export const blockedWriteCheckMs = 20;
/**
 * Bytes of the names and values of a call's headers. A connection can have many calls, and each
 * keeps its headers.
 */
export const headersBytesMax = 16 * 1024;
/**
 * Answers up to this length are sent even without room, because their write is already executed.
 */
export const smallAnswerBytes = 4 * 1024;
/**
 * When memory for calls is short, a call whose client was silent for this time can be cut off. Less
 * would hit clients on slow networks.
 */
export const callQuietMs = 1_000;
/**
 * If no call can be cut off, the next search begins after this time. A search looks at all calls.
 */
export const callSearchMs = 50;
/**
 * A client that doesn't finish its request, or doesn't read its answer, is cut off after this time.
 * Large messages get additional time, for slow networks.
 */
export const clientPatienceMs = 30_000;
export const callBytesPerMsMin = 64;
/** The time for a backup. It reads nothing while it uploads a part, which can take five minutes. */
export const backupPatienceMs = 330_000;
/** The longest time of a timer, about 25 days. A call with a longer time-out has no deadline in the node. */
export const callTimeoutSecondsMax = 2_147_483;
/** Node.js drops the unsent answer of an ended call within this time, unless its socket is full. Then it counts again. */
export const droppedAnswerMs = 20;
/** After this time, the connection of such an answer is closed. Less would hit clients on slow networks. */
export const stuckAnswerMs = 5_000;
/** Connections with shorter TLS buffers stay, even if memory is short. Smaller: more clients must connect again. */
export const retiredBufferBytesMin = 256 * 1024;
/** Time for the running calls of a connection that must end because of this buffer. Longer: data can grow more meanwhile. */
export const retiredConnectionMs = 5_000;
/** How often the thread searches for clients whose time is over. */
export const callSweepMs = 1_000;

/** Bytes that each end of a tunnel reads ahead, in addition to one read of 64 KiB. Longer: more memory. */
export const tunnelBufferBytes = 16 * 1024;
/**
 * A tunnel takes the memory of this many further connections, because both ends can wait for their readers. A
 * connection has 24 KiB, and 80 KiB more if clients use TLS.
 */
export const connectionsPerTunnel = { plain: 7, secure: 2 };
/** Tunnels need no password, so they get only this share of the connections. More: they can keep other clients out. */
export const tunnelsShare = 7 / 8;

/** Length of a session ID. */
export const sessionBytes = 16;
/**
 * The highest number of a request ID. Followers refuse numbers from 2^53 on, and each operation of a
 * batch adds its index.
 */
export const requestNumberMax = 2n ** 52n;

assert(batchBytesMax <= messageOverheadBytesMax + 16 * MiB, 'a full batch fits a message');
assert(firstReadsMax <= batchReadsMax && batchReadsMax <= batchOperationsMax);
assert(scanPageBytesMax < answerBytesMax, 'a page fits a default client');
assert(parkStepMsMax < parkMsMax);
assert(
  replication.handOverAskMs <= handOverMsMax * handOverBeginShare,
  'the caller of a refused hand-over receives the reason',
);
assert(batchOperationsMax <= parkedOperationsMax, 'one batch can wait as a whole');

/**
 * Above this stream ID, a connection ends after its open calls, and the client opens another one.
 * HTTP/2 has twice as many. After the last one, grpc-js would keep the connection and fail every call.
 */
export const streamIdMax = 2 ** 30;
