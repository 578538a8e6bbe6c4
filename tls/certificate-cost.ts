/**
 * Checks a certificate (RFC 5280, section 4.1) before OpenSSL parses it. OpenSSL can need half a second or a
 * gigabyte for one crafted certificate. Node.js has no option against that.
 */
import { ensure } from './ensure.ts';
import { certificateNameBytesMax, distributionPointsMax } from './limits.ts';
import { contentOf, type Element, membersOf, readElements, readList, tags } from './read-der.ts';

const distributionPoints = '551d1f';
/** RSA and RSA-PSS. */
const rsaAlgorithms: ReadonlySet<string> = new Set(['2a864886f70d010101', '2a864886f70d01010a']);
const ellipticCurve = '06072a8648ce3d0201';
/**
 * Algorithms with all their parameters. Another curve can have very costly square roots. A TLS client of Node.js 24.21
 * also crashes if a trusted chain has a curve without a name of the NIST, such as secp256k1 or a brainpool curve.
 */
const fixedAlgorithms: ReadonlySet<string> = new Set([
  `${ellipticCurve}06082a8648ce3d030107`, // P-256
  `${ellipticCurve}06052b81040022`, // P-384
  `${ellipticCurve}06052b81040023`, // P-521
  '06032b6570', // Ed25519
  '06032b6571', // Ed448
  '0609608648016503040311', // ML-DSA-44
  '0609608648016503040312', // ML-DSA-65
  '0609608648016503040313', // ML-DSA-87
]);

/** Only for the text of a refusal. */
const refusedCurves: ReadonlyMap<string, string> = new Map([
  ['06052b8104000a', 'secp256k1'],
  ['06092b2403030208010107', 'brainpoolP256r1'],
  ['06092b240303020801010b', 'brainpoolP384r1'],
  ['06092b240303020801010d', 'brainpoolP512r1'],
  ['06082a8648ce3d030101', 'P-192'],
  ['06052b81040021', 'P-224'],
  ['06082a811ccf5501822d', 'SM2'],
]);

/** Its message is the end of a sentence about the certificate. */
export class RefusedKeyError extends RangeError {}

export interface CertificateFields {
  /** Only for RSA. Its length doesn't matter until OpenSSL checks a signature. */
  readonly rsa?: { readonly modulus: Buffer; readonly exponent: Buffer };
  readonly extensions: readonly Extension[];
}

export interface Extension {
  /** In hex. */
  readonly id: string;
  readonly value: Buffer;
}

/** Throws RangeError unless the bytes are one ordinary certificate in the format DER. */
export function checkCertificate(bytes: Buffer): CertificateFields {
  return checkFields(readList(bytes));
}

/** A block `TRUSTED CERTIFICATE` also has rules of trust, which follow the certificate and contain no key. */
export function checkCertificateBlock(bytes: Buffer): void {
  checkFields(membersOf(readElements(bytes)[0]));
}

function checkFields([signed]: Element[]): CertificateFields {
  const fields = membersOf(signed);
  if (fields[0]?.tag === tags.version) fields.shift();
  const [_serial, _signature, issuer, _validity, subject, key, ...optional] = fields;
  for (const name of [issuer, subject]) {
    ensure(contentOf(name, tags.list).length <= certificateNameBytesMax);
  }
  const extensions = optional
    .flatMap(({ tag, content }) => (tag === tags.extensions ? readList(content) : []))
    .map(checkExtension);
  return { ...checkKey(membersOf(key)), extensions };
}

function checkKey([algorithm, key]: Element[]): Pick<CertificateFields, 'rsa'> {
  const whole = contentOf(algorithm, tags.list).toString('hex');
  if (fixedAlgorithms.has(whole)) return {};
  if (!rsaAlgorithms.has(contentOf(membersOf(algorithm)[0], tags.object).toString('hex'))) {
    throw new RefusedKeyError(`has ${describeAlgorithm(whole)}`);
  }
  const [modulus, exponent] = readList(contentOf(key, tags.bits).subarray(1));
  return {
    rsa: { modulus: contentOf(modulus, tags.integer), exponent: contentOf(exponent, tags.integer) },
  };
}

function describeAlgorithm(hex: string): string {
  if (!hex.startsWith(ellipticCurve)) return 'another kind of key';
  const curve = refusedCurves.get(hex.slice(ellipticCurve.length));
  return curve === undefined
    ? 'another curve, or one with explicit parameters'
    : `the curve ${curve}`;
}

function checkExtension(extension: Element): Extension {
  const fields = membersOf(extension);
  const id = contentOf(fields[0], tags.object).toString('hex');
  const value = contentOf(fields.at(-1), tags.octets);
  if (id === distributionPoints) ensure(readList(value).length <= distributionPointsMax);
  return { id, value };
}
