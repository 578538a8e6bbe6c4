/** Hashes whose fields can expire. Redis (from 7.4 on) and Valkey (from 9.0 on) store them differently. */
import type { ByteReader } from './byte-reader.ts';
import { partElementsMax } from './limits.ts';
import { readListpack } from './packed-elements.ts';
import { readElement, readLength, readString } from './rdb-strings.ts';
import type { EmitPart } from './rdb-values.ts';

type ReadHash = (reader: ByteReader, emit: EmitPart) => Promise<void>;

/** Collects fields with their values and expiries, and emits them in parts. */
class ExpiringHash {
  readonly #emit: EmitPart;
  #elements: Buffer[] = [];
  #expiries = new Map<number, number>();

  constructor(emit: EmitPart) {
    this.#emit = emit;
  }

  /** `expireAtMs` is undefined if the field never expires. */
  async add(field: Buffer, value: Buffer, expireAtMs: number | undefined): Promise<void> {
    if (expireAtMs !== undefined) this.#expiries.set(this.#elements.length, expireAtMs);
    this.#elements.push(field, value);
    if (this.#elements.length >= partElementsMax) await this.end();
  }

  async end(): Promise<void> {
    if (this.#elements.length === 0) return;
    await this.#emit({
      type: 'hash',
      elements: this.#elements,
      fieldExpiries: this.#expiries,
    });
    this.#elements = [];
    this.#expiries = new Map();
  }
}

/** Each field has a Unix time in milliseconds, or -1. */
const valkeyHash: ReadHash = async (reader, emit) => {
  const hash = new ExpiringHash(emit);
  for (let left = await readLength(reader); left > 0; left--) {
    const field = await readElement(reader);
    const value = await readElement(reader);
    const expireAtMs = Number((await reader.read(8)).readBigInt64LE());
    await hash.add(field, value, expireAtMs < 0 ? undefined : expireAtMs);
  }
  await hash.end();
};

/** Each field has the distance from the earliest expiry, which comes first. 0: it never expires. */
const redisHash: ReadHash = async (reader, emit) => {
  const hash = new ExpiringHash(emit);
  const earliestMs = Number((await reader.read(8)).readBigInt64LE());
  for (let left = await readLength(reader); left > 0; left--) {
    const distance = await readLength(reader);
    const field = await readElement(reader);
    const value = await readElement(reader);
    await hash.add(field, value, distance === 0 ? undefined : earliestMs + distance - 1);
  }
  await hash.end();
};

/** A listpack with the field, the value, and the Unix time in milliseconds or 0. */
const packedRedisHash: ReadHash = async (reader, emit) => {
  const hash = new ExpiringHash(emit);
  await reader.skip(8);
  const elements = readListpack(await readString(reader));
  for (let index = 0; index + 2 < elements.length; index += 3) {
    const [field, value, expiry] = elements.slice(index, index + 3) as [Buffer, Buffer, Buffer];
    await hash.add(field, value, Number(expiry) || undefined);
  }
  await hash.end();
};

export const valkeyHashes: Readonly<Record<number, ReadHash>> = { 22: valkeyHash };
export const redisHashes: Readonly<Record<number, ReadHash>> = {
  24: redisHash,
  25: packedRedisHash,
};
