/** Encodes one element of ASN.1. Java checks signatures only if each length has no leading zeros. */
export function der(tag: number, ...content: readonly Uint8Array[]): Buffer {
  const body = Buffer.concat(content);
  const hex = body.length.toString(16);
  const length = Buffer.from(hex.padStart(hex.length + (hex.length % 2), '0'), 'hex');
  const size = body.length < 128 ? length : [0x80 + length.length, ...length];
  return Buffer.concat([Buffer.from([tag, ...size]), body]);
}
