/**
 * Encodes answers with one copy of their values. The generated serializers make three, and all of them stay until the next
 * garbage collection. grpc-js adds one more, and the budget has room for two (`messageCopies`).
 */
import type { BinaryWriter } from '@bufbuild/protobuf/wire';

interface Encoder<Message> {
  encode(message: Message): BinaryWriter;
}

/** Replaces `finish`, which copies the bytes. The writer must not be used again. */
export function writtenBytesOf(writer: BinaryWriter): Buffer {
  const { buffer, pos } = writer as unknown as { buffer?: Uint8Array; pos?: number };
  if (buffer === undefined || pos === undefined) {
    throw new Error('BinaryWriter has other private fields now: encode-message.ts needs them');
  }
  return Buffer.from(buffer.buffer, buffer.byteOffset, pos);
}

/** Replaces the serializer of a method whose answers can contain long values. */
export function encodeOnce<Method extends object, Message>(method: Method, type: Encoder<Message>) {
  return { ...method, responseSerialize: (answer: Message) => writtenBytesOf(type.encode(answer)) };
}
