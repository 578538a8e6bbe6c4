/** Finds the end of a reply in the Redis protocol, version 2 or 3. */
const carriageReturn = 0x0d;
const minus = 0x2d;

/** Replies that follow the first line, for each element that it announces. By type. */
const repliesOfElement = new Uint8Array(256);
for (const type of '*~>') repliesOfElement[type.charCodeAt(0)] = 1;
repliesOfElement['%'.charCodeAt(0)] = 2;
/** Types whose first line announces a length in bytes. */
const hasLength = new Uint8Array(256);
for (const type of '$=!') hasLength[type.charCodeAt(0)] = 1;

/** Returns the elements of an array. They are views. An error has none. */
export function* elementsOf(reply: Uint8Array): Generator<Uint8Array> {
  let at = reply[0] === minus ? reply.length : reply.indexOf(0x0a) + 1;
  while (at < reply.length) {
    const end = replyEnd(reply, at);
    yield reply.subarray(at, end);
    at = end;
  }
}

/** Returns the offset behind the reply at `start`. The reply must be whole. */
export function replyEnd(bytes: Uint8Array, start: number): number {
  let at = start;
  for (let left = 1; left > 0 && at < bytes.length; left--) {
    const type = bytes[at++] as number;
    const replies = repliesOfElement[type] as number;
    if (replies === 0 && hasLength[type] === 0) {
      while (at < bytes.length && bytes[at] !== carriageReturn) at++;
      at += 2;
      continue;
    }
    const isNull = bytes[at] === minus;
    let value = 0;
    for (; at < bytes.length && bytes[at] !== carriageReturn; at++) {
      value = value * 10 + (bytes[at] as number) - 0x30;
    }
    at += 2;
    if (isNull) continue;
    if (replies > 0) left += value * replies;
    else at += value + 2;
  }
  return at;
}

export const isErrorReply = (reply: Uint8Array): boolean => reply[0] === minus;
