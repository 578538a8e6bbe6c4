/** Makes the frames of one HTTP/2 connection: calls of real methods, mixed with everything that can disturb them. */
import { gzipSync } from 'node:zlib';
import { BatchRequest, SetRequest } from '@r-db/proto/generated/rdb/v1/key_value.ts';
import { acknowledgement, encodeHeaders, endOfHeaders, frame, headersOf } from './http2-frames.ts';

/** The key of a value that is longer than the first window of HTTP/2. */
export const longKey = 'long';

type Field = readonly [string, string];

const field = (number: number, bytes: Uint8Array | string): Buffer =>
  Buffer.concat([Buffer.of(number * 8 + 2, bytes.length), Buffer.from(bytes)]);
const word = (value: number): Buffer => Buffer.from(value.toString(16).padStart(8, '0'), 'hex');

const key = Buffer.from(longKey);
const reads = BatchRequest.fromPartial({ operations: Array(3).fill({ get: { key } }) });
const batch = BatchRequest.encode(reads).finish();
const set = SetRequest.encode(SetRequest.fromPartial({ key: Buffer.from('short') })).finish();
const reflection = '/grpc.reflection.v1.ServerReflection/ServerReflectionInfo';
const nothing = Buffer.alloc(0);
const requests: readonly (readonly [path: string, request: Uint8Array])[] = [
  ['/grpc.health.v1.Health/Watch', nothing],
  ['/grpc.health.v1.Health/Check', nothing],
  [reflection, field(4, 'rdb.v1.KeyValue')],
  [reflection, field(7, '')],
  ['/rdb.v1.KeyValue/Get', field(1, key)],
  ['/rdb.v1.KeyValue/Set', set],
  ['/rdb.v1.KeyValue/Batch', batch],
  ['/rdb.v1.KeyValue/Stream', field(1, batch)],
  ['/rdb.v1.KeyValue/Scan', nothing],
  ['/rdb.v1.Cluster/Topology', nothing],
  ['/unknown', nothing],
];
const moreHeaders: readonly (readonly Field[])[] = [
  [],
  [],
  [['grpc-encoding', 'gzip']],
  [['grpc-timeout', '1n']],
  [['grpc-timeout', '3m']],
  [['expect', '100-continue']],
  [['content-length', '5']],
  [['a-bin', '\xff=']],
  Array<Field>(200).fill(['cookie', 'a']),
  [['long', 'y'.repeat(9_000)]],
];
/** RFC 9113, section 6.5.2: the identifier and the value. */
const settings = [
  ...[0, 1, 2 ** 24, 2 ** 31 - 1].map((windowBytes) => [4, windowBytes] as const),
  ...([
    [1, 0],
    [1, 2 ** 32 - 1],
    [3, 0],
    [5, 2 ** 24 - 1],
    [6, 0],
    [8, 1],
    [99, 1],
  ] as const),
];
const gzipBomb = gzipSync(Buffer.alloc(15_000_000));

export class RandomFrames {
  readonly #random: () => number;
  readonly #login: readonly Field[];
  /** The request of each call so far. The call at index i has the stream 2i + 1. */
  readonly #calls: Uint8Array[] = [];

  /** `random` returns numbers in [0, 1). All calls get the headers `login`. */
  constructor(random: () => number, login: readonly Field[]) {
    this.#random = random;
    this.#login = login;
  }

  nextFrames(): Buffer {
    if (this.#calls.length === 0 || this.#happens(1 / 3)) return this.#beginCall();
    const index = Math.floor(this.#random() * this.#calls.length);
    const stream = 2 * index + 1;
    if (this.#happens(1 / 40)) return this.#endConnection(stream);
    const data = () => {
      const whole = this.#frameMessage(this.#calls[index] ?? nothing);
      const bytes = this.#pick([whole, whole, nothing, Buffer.of(0)]);
      return frame('data', bytes, { stream, endsCall: this.#happens(1 / 2) });
    };
    const reset = () => frame('reset', word(this.#pick([0, 2, 7, 8, 99])), { stream });
    const trailers = () =>
      frame('headers', encodeHeaders([['a', 'b']]), { stream, endsCall: true });
    const window = () => {
      const bytes = this.#pick([0, 1, 99_999, 2 ** 24, 2 ** 24, 2 ** 31 - 1]);
      return frame('window', word(bytes), { stream: this.#pick([0, stream]) });
    };
    const setting = () => {
      const [identifier, value] = this.#pick(settings);
      return frame('settings', Buffer.concat([Buffer.of(0, identifier), word(value)]));
    };
    const other = () =>
      this.#pick([
        frame('ping', Buffer.alloc(8)),
        frame('priority', Buffer.concat([word(stream + 2), Buffer.of(1)]), { stream }),
        frame('unknown', Buffer.alloc(3)),
      ]);
    const often = [data, reset, window, setting];
    return this.#pick([...often, ...often, data, reset, trailers, other])();
  }

  #beginCall(): Buffer {
    const [path, request] = this.#pick(requests);
    const stream = 2 * this.#calls.push(request) - 1;
    const method = this.#happens(1 / 5) ? this.#pick(['GET', 'HEAD', 'CONNECT']) : 'POST';
    const standard = Object.entries({ ...headersOf(path), ':method': method }).filter(
      ([name]) => method !== 'CONNECT' || ![':scheme', ':path'].includes(name),
    );
    const headers = encodeHeaders([...standard, ...this.#login, ...this.#pick(moreHeaders)]);
    const frames = this.#happens(1 / 7)
      ? [
          frame('headers', headers.subarray(0, 9), { stream, flags: 0 }),
          frame('continuation', headers.subarray(9), { stream, flags: endOfHeaders }),
        ]
      : [frame('headers', headers, { stream, endsCall: this.#happens(1 / 7) })];
    if (this.#happens(2 / 3)) {
      const message = this.#frameMessage(request);
      frames.push(frame('data', message, { stream, endsCall: this.#happens(1 / 2) }));
    }
    return Buffer.concat(frames);
  }

  /** Returns a GOAWAY, or a frame that breaks the protocol. */
  #endConnection(stream: number): Buffer {
    const lastStream = this.#pick([0, 2, stream, 2 ** 31 - 1]);
    return this.#pick([
      frame('goaway', Buffer.concat([word(lastStream), word(this.#pick([0, 0, 2, 11]))])),
      frame('ping', Buffer.alloc(8), { flags: acknowledgement }),
      frame('settings', nothing, { flags: acknowledgement }),
      frame('promise', word(2), { stream, flags: endOfHeaders }),
      frame('headers', Buffer.alloc(3, 255), { stream: 2 * this.#calls.length + 1 }),
    ]);
  }

  /** Adds the prefix of gRPC: whether the message is compressed, and its length. */
  #frameMessage(request: Uint8Array): Buffer {
    const isCompressed = this.#happens(1 / 6);
    const bytes = isCompressed ? this.#compress(request) : request;
    const length = this.#happens(1 / 12) ? this.#pick([0, 1, 2 ** 24, 2 ** 32 - 1]) : bytes.length;
    return Buffer.concat([Buffer.of(Number(isCompressed)), word(length), bytes]);
  }

  #compress(request: Uint8Array): Buffer {
    if (this.#happens(1 / 20)) return gzipBomb;
    return gzipSync(request).subarray(0, this.#pick([undefined, -3]));
  }

  #happens(probability: number): boolean {
    return this.#random() < probability;
  }

  #pick<Choice>(choices: readonly Choice[]): Choice {
    return choices[Math.floor(this.#random() * choices.length)] as Choice;
  }
}
