/** Bytes of HTTP/2 that no client library would send. There is only one call on a connection. */
const frameTypes = {
  data: 0,
  headers: 1,
  reset: 3,
  settings: 4,
  ping: 6,
  goaway: 7,
  window: 8,
  unknown: 99,
} as const;
const endOfHeaders = 4;

/** RFC 9113, section 4.1. */
export function frame(
  type: keyof typeof frameTypes,
  payload: Buffer,
  { endsCall = false } = {},
): Buffer {
  const head = Buffer.alloc(9);
  head.writeUIntBE(payload.length, 0, 3);
  head[3] = frameTypes[type];
  head[4] = (type === 'headers' ? endOfHeaders : 0) | Number(endsCall);
  head[8] = ['headers', 'data', 'reset'].includes(type) ? 1 : 0;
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
  const literal = (text: string): string => String.fromCharCode(text.length) + text;
  const fields = Object.entries({ ...headersOf(path), ...others }).map(
    (pair) => `\0${pair.map(literal).join('')}`,
  );
  return Buffer.concat([
    beginConnection(),
    frame('headers', Buffer.from(fields.join(''), 'latin1')),
  ]);
}
