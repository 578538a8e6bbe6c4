/**
 * Bounds the work of decoding a request. A message must have room for the longest value, but that is
 * also room for millions of empty fields. They would take seconds and a gigabyte.
 */
import { BinaryReader, getTextEncoding, WireType } from '@bufbuild/protobuf/wire';
import { Metadata, status } from '@grpc/grpc-js';
import { CallError } from './calls.ts';
import { batchOperationsMax, requestNumbersMax, requestTextBytesMax } from './limits.ts';
import { operationError, serviceError } from './status.ts';

/**
 * Decodes a message of a client. Throws CallError TOO_LARGE as soon as it has more than `numbersMax` tags,
 * lengths and elements. Throws the error of grpc-js if it is malformed.
 */
export function decodeRequest<Message>(
  bytes: Uint8Array,
  decode: (reader: BinaryReader) => Message,
  numbersMax = requestNumbersMax,
): Message {
  try {
    return decode(new BoundedReader(bytes, numbersMax));
  } catch (error) {
    if (error instanceof CallError) throw error;
    const details = 'Error deserializing request';
    throw serviceError({ code: status.INTERNAL, details, metadata: new Metadata() });
  }
}

class BoundedReader extends BinaryReader {
  readonly #readNumber: () => number;
  #numbersLeft: number;

  constructor(bytes: Uint8Array, numbersMax: number) {
    super(bytes, decodeShortText);
    this.#numbersLeft = numbersMax;
    // It is a property, so a method can't override it.
    this.#readNumber = this.uint32;
    this.uint32 = this.#countNumber;
  }

  #countNumber(): number {
    if (this.#numbersLeft-- > 0) return this.#readNumber();
    throw tooLarge(
      `the request has too many fields; a batch can have at most ${batchOperationsMax} operations`,
    );
  }

  /** The library would skip a number of any length. */
  override skip(type: WireType, field?: number, depthMax?: number): Uint8Array {
    const { pos } = this;
    if (type === WireType.Varint) this.bool();
    this.pos = pos;
    return super.skip(type, field, depthMax);
  }
}

function decodeShortText(bytes: Uint8Array, isStrict?: boolean): string {
  if (bytes.length <= requestTextBytesMax) return getTextEncoding().decodeUtf8(bytes, isStrict);
  throw tooLarge(`a name has ${bytes.length} bytes; at most ${requestTextBytesMax} are allowed`);
}

const tooLarge = (message: string): CallError =>
  new CallError(operationError('TOO_LARGE', message));
