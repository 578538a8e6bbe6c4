/** Payloads of DUMP. The CRC is computed bit by bit. */
const table = Array.from({ length: 256 }, (_, byte) => {
  let crc = BigInt(byte);
  for (let bit = 0; bit < 8; bit++) crc = (crc >> 1n) ^ (crc & 1n ? 0x95ac9329ac4bc9b5n : 0n);
  return crc;
});

function crc64(bytes: Buffer): bigint {
  return bytes.reduce((crc, byte) => (crc >> 8n) ^ (table[Number(crc & 255n) ^ byte] ?? 0n), 0n);
}

export function encodeString(value: string): Buffer {
  const text = Buffer.from(value, 'latin1');
  const number = Number(value);
  const isInteger = value.length <= 11 && /^(0|-?[1-9]\d*)$/.test(value);
  if (isInteger && number >= -128 && number < 128) return Buffer.from([0xc0, number & 255]);
  const bytes = Buffer.alloc(5);
  if (isInteger && number >= -(2 ** 15) && number < 2 ** 15) {
    bytes[0] = 0xc1;
    bytes.writeInt16LE(number, 1);
    return bytes.subarray(0, 3);
  }
  if (isInteger && number >= -(2 ** 31) && number < 2 ** 31) {
    bytes[0] = 0xc2;
    bytes.writeInt32LE(number, 1);
    return bytes;
  }
  if (text.length < 64) return Buffer.concat([Buffer.from([text.length]), text]);
  if (text.length < 16_384) {
    bytes.writeUInt16BE(0x4000 | text.length);
    return Buffer.concat([bytes.subarray(0, 2), text]);
  }
  bytes[0] = 0x80;
  bytes.writeUInt32BE(text.length, 1);
  return Buffer.concat([bytes, text]);
}

/** Adds the version of the format and the CRC to a type and its value. */
export function sealPayload(content: Buffer): Buffer {
  const body = Buffer.concat([content, Buffer.from([11, 0])]);
  const footer = Buffer.alloc(8);
  footer.writeBigUInt64LE(crc64(body));
  return Buffer.concat([body, footer]);
}

/** The values of payloads that were made, because parsing them would repeat the engine's code. */
const made = new Map<string, string>();

/** Long values appear often, and their CRC takes long. */
const payloads = new Map<string, string>();

export function dumpPayload(value: string): string {
  const known = payloads.get(value);
  if (known !== undefined) return known;
  const content = Buffer.concat([Buffer.from([0]), encodeString(value)]);
  const payload = sealPayload(content).toString('latin1');
  made.set(payload, value);
  payloads.set(value, payload);
  return payload;
}

export function valueInPayload(payload: string): string | undefined {
  return made.get(payload);
}

export function encodeNumber(value: number | bigint): Buffer {
  const bytes = Buffer.alloc(9, 0x81);
  bytes.writeBigUInt64BE(BigInt.asUintN(64, BigInt(value)), 1);
  return bytes;
}

/** Returns an element of a listpack, with its length behind it. */
function packElement(value: string | number): string {
  if (typeof value === 'number' && value < 128) return String.fromCharCode(value, 1);
  const isText = typeof value === 'string';
  const head = Buffer.alloc(5, isText ? 0xf0 : 0xf3);
  head.writeInt32LE(isText ? value.length : value, 1);
  const element = head.toString('latin1') + (isText ? value : '');
  const tail: number[] = [];
  for (let left = element.length; left > 0; left >>= 7) {
    tail.unshift((left & 127) | (left > 127 ? 128 : 0));
  }
  return element + String.fromCharCode(...tail);
}

/** The first part of the ID, and then fields and values. */
export type PackedEntry = readonly [ms: number, ...fields: (string | number)[]];

/** Returns a node of a stream. Entries with the fields of the first one omit their names. */
export function encodeStreamNode(entries: readonly PackedEntry[]): Buffer {
  const namesOf = (entry: PackedEntry = [0]) => entry.filter((_, at) => at % 2 === 1);
  const names = namesOf(entries[0]);
  const elements = entries.flatMap((entry) => {
    const [ms, ...fields] = entry;
    const isSame = namesOf(entry).join() === names.join();
    const rest = isSame ? fields.filter((_, at) => at % 2 === 1) : [fields.length / 2, ...fields];
    return [isSame ? 2 : 0, ms, 0, ...rest, rest.length + 3];
  });
  const all = [entries.length, 0, names.length, ...names, 0, ...elements];
  const pack = Buffer.from(`${'\xff'.repeat(6)}${all.map(packElement).join('')}\xff`, 'latin1');
  pack.writeUInt32LE(pack.length);
  return Buffer.concat(['\0'.repeat(16), pack.toString('latin1')].map(encodeString));
}

/** Returns the payload of a stream without groups. */
export function streamPayload(
  entries: readonly PackedEntry[],
  { added = entries.length, deletedMs = 0 } = {},
): Buffer {
  const head = [entries.length, entries.at(-1)?.[0] ?? 0, 0, 0, 0, deletedMs, 0, added, 0];
  return sealPayload(
    Buffer.concat([Buffer.from([21, 1]), encodeStreamNode(entries), ...head.map(encodeNumber)]),
  );
}

/** Some bytes, and how often they occur. */
export type Part = readonly [bytes: readonly number[], times: number];

export function bytesOf(number: number): number[] {
  return [number >>> 24, (number >> 16) & 255, (number >> 8) & 255, number & 255];
}

/** Returns a string of an RDB file, compressed with LZF. */
export function compressParts(parts: readonly Part[]): number[] {
  const packed: number[] = [];
  let length = 0;
  for (const [bytes, times] of parts) {
    packed.push(bytes.length - 1, ...bytes);
    length += bytes.length * times;
    for (let left = bytes.length * (times - 1); left > 0;) {
      // A repetition has 9 to 264 bytes.
      const repeated = left > 264 ? 200 : left;
      packed.push(0xe0, repeated - 9, bytes.length - 1);
      left -= repeated;
    }
  }
  return [0xc3, 0x80, ...bytesOf(packed.length), 0x80, ...bytesOf(length), ...packed];
}
