/** Bytes of HTTP/2 that no client library would send. Without `stream`, a frame belongs to the first call. */
const frameTypes = {
  data: 0,
  headers: 1,
  priority: 2,
  reset: 3,
  settings: 4,
  promise: 5,
  ping: 6,
  goaway: 7,
  window: 8,
  continuation: 9,
  unknown: 99,
} as const;
export const endOfHeaders = 4;
export const acknowledgement = 1;

/** RFC 9113, section 4.1. */
export function frame(
  type: keyof typeof frameTypes,
  payload: Buffer,
  {
    endsCall = false,
    flags = type === 'headers' ? endOfHeaders : 0,
    stream = Number(['headers', 'data', 'reset'].includes(type)),
  }: { endsCall?: boolean; flags?: number; stream?: number } = {},
): Buffer {
  const head = Buffer.alloc(9);
  head.writeUIntBE(payload.length, 0, 3);
  head[3] = frameTypes[type];
  head[4] = flags | Number(endsCall);
  head.writeUInt32BE(stream, 5);
  return Buffer.concat([head, payload]);
}

export const headersOf = (path: string) => ({
  ...{ ':method': 'POST', ':scheme': 'http', ':authority': 'a', ':path': path },
  'content-type': 'application/grpc',
});

export function beginConnection(): Buffer {
  const preface = Buffer.from('PRI * HTTP/2.0\r\n\r\nSM\r\n\r\n');
  return Buffer.concat([preface, frame('settings', Buffer.alloc(0))]);
}

/** Returns the start of a connection, and the headers of its call. */
export function beginCall(path: string, others: Readonly<Record<string, string>> = {}): Buffer {
  const headers = encodeHeaders(Object.entries({ ...headersOf(path), ...others }));
  return Buffer.concat([beginConnection(), frame('headers', headers)]);
}

/** RFC 7541, section 6.2.2: literal names and values. */
export function encodeHeaders(fields: readonly (readonly [string, string])[]): Buffer {
  const literal = (text: string): string =>
    String.fromCharCode(...encodeLength(text.length)) + text;
  return Buffer.from(fields.map((pair) => `\0${pair.map(literal).join('')}`).join(''), 'latin1');
}

/** RFC 7541, section 5.1, with a prefix of seven bits. */
function encodeLength(length: number): number[] {
  if (length < 127) return [length];
  const bytes = [127];
  let rest = length - 127;
  for (; rest > 127; rest >>= 7) bytes.push((rest & 127) | 128);
  return [...bytes, rest];
}
