/** The messages of `KeyValue.Stream`. Their batches and answers stay encoded. */
import { type BinaryReader, BinaryWriter, WireType } from '@bufbuild/protobuf/wire';
import type { OperationError } from '@r-db/proto/generated/rdb/v1/errors.ts';
import { StreamResponse } from '@r-db/proto/generated/rdb/v1/key_value.ts';
import { writtenBytesOf } from './encode-message.ts';

/** Numbers of the fields of `StreamRequest` and `StreamResponse`. */
const fields = { batch: 1, tag: 2, timeoutMs: 3 } as const;

/** A `StreamRequest` with an encoded batch. */
export interface EncodedStreamRequest {
  readonly batch: Uint8Array | undefined;
  readonly tag: bigint;
  readonly timeoutMs: number | undefined;
}

/** Throws if the bytes are no message. */
export function decodeStreamRequest(reader: BinaryReader): EncodedStreamRequest {
  let [batch, tag, timeoutMs]: [Uint8Array?, bigint?, number?] = [];
  while (reader.pos < reader.len) {
    const [field, type] = reader.tag();
    if (field === fields.batch && type === WireType.LengthDelimited) batch = reader.bytes();
    else if (field === fields.tag && type === WireType.Varint) tag = BigInt(reader.uint64());
    else if (field === fields.timeoutMs && type === WireType.Varint) timeoutMs = reader.uint32();
    else reader.skip(type, field);
  }
  return { batch, tag: tag ?? 0n, timeoutMs };
}

/** Encodes a `StreamResponse`. `answer`: an encoded `BatchResponse`, or the error of the whole batch. */
export function encodeStreamAnswer(answer: Uint8Array | OperationError, tag: bigint): Uint8Array {
  if (!(answer instanceof Uint8Array)) {
    return StreamResponse.encode({ batch: undefined, tag, error: answer }).finish();
  }
  const writer = new BinaryWriter();
  writer.tag(fields.batch, WireType.LengthDelimited).bytes(answer);
  return writtenBytesOf(writer.tag(fields.tag, WireType.Varint).uint64(tag));
}
