/** Reads elements of ASN.1 in the format DER. Each function throws RangeError for other bytes. */
import { ensure } from './ensure.ts';

export const tags = {
  integer: 2,
  bits: 3,
  octets: 4,
  object: 6,
  list: 0x30,
  version: 0xa0,
  extensions: 0xa3,
};

export interface Element {
  readonly tag: number;
  readonly content: Buffer;
}

export function contentOf(element: Element | undefined, tag: number): Buffer {
  ensure(element?.tag === tag);
  return element.content;
}

export function membersOf(list: Element | undefined): Element[] {
  return readElements(contentOf(list, tags.list));
}

export function readList(bytes: Buffer): Element[] {
  const elements = readElements(bytes);
  ensure(elements.length === 1);
  return membersOf(elements[0]);
}

/** Accepts only DER. With the long tags or open lengths of BER, OpenSSL could find other elements in the same bytes. */
export function readElements(bytes: Buffer): Element[] {
  const elements: Element[] = [];
  for (let at = 0; at < bytes.length;) {
    const tag = bytes.readUInt8(at++);
    let length = bytes.readUInt8(at++);
    if (length >= 0x80) {
      const width = length - 0x80;
      ensure(width >= 1 && width <= 3);
      length = bytes.readUIntBE(at, width);
      ensure(length >= 0x80 && bytes[at] !== 0);
      at += width;
    }
    ensure((tag & 0x1f) !== 0x1f && at + length <= bytes.length);
    elements.push({ tag, content: bytes.subarray(at, at + length) });
    at += length;
  }
  return elements;
}
