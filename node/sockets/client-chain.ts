/**
 * Checks a client's chain of certificates (RFC 5280, section 4.1) before OpenSSL parses it. OpenSSL can need half a
 * second for one short certificate, long before it looks for a known issuer. Node.js has no option against that.
 */
import { limits } from './limits.ts';

const tags = {
  integer: 2,
  bits: 3,
  octets: 4,
  object: 6,
  list: 0x30,
  version: 0xa0,
  extensions: 0xa3,
};
const alternativeNames = '551d11';
const nameConstraints = '551d1e';
const distributionPoints = '551d1f';
/** RSA and RSA-PSS. */
const rsaAlgorithms: ReadonlySet<string> = new Set(['2a864886f70d010101', '2a864886f70d01010a']);
const ellipticCurve = '06072a8648ce3d0201';
/** Algorithms with all their parameters. A curve of the client's choice can have very costly square roots. */
const fixedAlgorithms: ReadonlySet<string> = new Set([
  `${ellipticCurve}06082a8648ce3d030107`, // P-256
  `${ellipticCurve}06052b81040022`, // P-384
  `${ellipticCurve}06052b81040023`, // P-521
  `${ellipticCurve}06052b8104000a`, // secp256k1
  `${ellipticCurve}06092b2403030208010107`, // brainpoolP256r1
  `${ellipticCurve}06092b240303020801010b`, // brainpoolP384r1
  `${ellipticCurve}06092b240303020801010d`, // brainpoolP512r1
  '06032b6570', // Ed25519
  '06032b6571', // Ed448
  '0609608648016503040311', // ML-DSA-44
  '0609608648016503040312', // ML-DSA-65
  '0609608648016503040313', // ML-DSA-87
]);

/** Throws unless the body of the message Certificate has only a few ordinary certificates. */
export function checkChain(body: Buffer, isTls13: boolean): void {
  // TLS 1.3 adds a context, and extensions after each certificate. Both are empty, because the server requests none.
  let at = isTls13 ? 4 : 3;
  ensure(body.readUIntBE(0, at) === body.length - at);
  const extensions: Element[] = [];
  for (let count = 1; at < body.length; count++) {
    const end = at + 3 + body.readUIntBE(at, 3);
    ensure(count <= limits.chainCertificatesMax && end <= body.length);
    ensure(!isTls13 || body.readUInt16BE(end) === 0);
    extensions.push(...checkCertificate(body.subarray(at + 3, end)));
    at = isTls13 ? end + 2 : end;
  }
  checkExtensions(extensions);
}

/** Refuses the handshake with an exception, as a read beyond the end of a buffer does. */
export function ensure(condition: boolean): asserts condition {
  if (!condition) throw new RangeError('The TLS handshake is invalid or too costly');
}

/** Returns the extensions, which are not checked yet. */
function checkCertificate(bytes: Buffer): Element[] {
  const fields = membersOf(readList(bytes)[0]);
  if (fields[0]?.tag === tags.version) fields.shift();
  const [_serial, _signature, issuer, _validity, subject, key, ...optional] = fields;
  for (const name of [issuer, subject]) {
    ensure(contentOf(name, tags.list).length <= limits.certificateNameBytesMax);
  }
  checkKey(membersOf(key));
  return optional.flatMap(({ tag, content }) => (tag === tags.extensions ? readList(content) : []));
}

function checkKey([algorithm, key]: Element[]): void {
  if (fixedAlgorithms.has(contentOf(algorithm, tags.list).toString('hex'))) return;
  ensure(rsaAlgorithms.has(contentOf(membersOf(algorithm)[0], tags.object).toString('hex')));
  const [modulus, exponent] = readList(contentOf(key, tags.bits).subarray(1));
  ensure(contentOf(modulus, tags.integer).length <= limits.rsaModulusBytesMax);
  ensure(contentOf(exponent, tags.integer).length <= limits.rsaExponentBytesMax);
}

function checkExtensions(extensions: Element[]): void {
  let nameBytes = 0;
  let constraintBytes = 0;
  for (const fields of extensions.map(membersOf)) {
    const id = contentOf(fields[0], tags.object).toString('hex');
    const value = contentOf(fields.at(-1), tags.octets);
    if (id === distributionPoints) ensure(readList(value).length <= limits.distributionPointsMax);
    if (id === alternativeNames) nameBytes += value.length;
    if (id === nameConstraints) constraintBytes += value.length;
  }
  ensure(nameBytes * constraintBytes <= limits.constrainedBytePairsMax);
}

interface Element {
  readonly tag: number;
  readonly content: Buffer;
}

function contentOf(element: Element | undefined, tag: number): Buffer {
  ensure(element?.tag === tag);
  return element.content;
}

function membersOf(list: Element | undefined): Element[] {
  return readElements(contentOf(list, tags.list));
}

function readList(bytes: Buffer): Element[] {
  const elements = readElements(bytes);
  ensure(elements.length === 1);
  return membersOf(elements[0]);
}

/** Accepts only DER. With the long tags or open lengths of BER, OpenSSL could find other elements in the same bytes. */
function readElements(bytes: Buffer): Element[] {
  const elements: Element[] = [];
  for (let at = 0; at < bytes.length; ) {
    const tag = bytes.readUInt8(at++);
    let length = bytes.readUInt8(at++);
    if (length >= 0x80) {
      const width = length - 0x80;
      ensure(width === 1 || width === 2);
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
